package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

// startGroup starts a contender and checks it. After an Outrider it starts the scenario's gossip peers,
// which get no requests and are not measured. It returns all that it started, also with an error.
func (b *bench) startGroup(ctx context.Context, e entry) ([]*proxy, error) {
	size := 1
	if e.config == outrider().config {
		size += b.peers
	}
	var group []*proxy
	for i := range size {
		member := e
		if size > 1 {
			var err error
			if member.Gossip, err = freeAddress(); err != nil {
				return group, err
			}
		}
		if i > 0 {
			member.name, member.Join = fmt.Sprintf("%s-peer%d", e.name, i), group[0].site.Gossip
		}
		p, err := b.start(member)
		if err != nil {
			return group, err
		}
		group = append(group, p)
		if err := p.ready(ctx); err != nil {
			return group, err
		}
	}
	if size > 1 {
		if err := group[0].awaitPeers(ctx, b.peers); err != nil {
			return group, err
		}
	}
	return group, b.check(ctx, e, group[0])
}

// awaitPeers returns when an Outrider's metrics show that many peers.
func (p *proxy) awaitPeers(ctx context.Context, peers int) error {
	want := fmt.Sprintf(`outrider_gossip_members{state="serving"} %d`, peers)
	ctx, cancel := context.WithTimeoutCause(ctx, slack, fmt.Errorf("its metrics lack %s after %v", want, slack))
	defer cancel()
	client := http.Client{Timeout: patience, Transport: &http.Transport{DisableKeepAlives: true}}
	for {
		if response, err := client.Get("http://" + p.site.Metrics + "/metrics"); err == nil {
			text, _ := io.ReadAll(response.Body) // the next attempt follows
			response.Body.Close()
			if strings.Contains(string(text), want+"\n") {
				return nil
			}
		}
		if err := pause(ctx, 100*time.Millisecond); err != nil {
			return err
		}
	}
}
