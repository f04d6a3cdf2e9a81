package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
)

// idleTunnels are opened by the scenario "tcpidle"; fewer where the system allows fewer descriptors.
const idleTunnels = 10_000

// tunnels returns the scenarios for TCP listeners and CONNECT. The requests of their load are only bytes
// for the proxies, except in "intercept".
func tunnels() []scenario {
	all := []scenario{
		{name: "tcp", title: "TCP and CONNECT: small messages", contenders: tunnelling(), view: loadView()},
		{name: "tcp1m", title: "TCP and CONNECT: answers of 1 MB (1 us/request is 1 ms per GB)", bodyBytes: megabyte, contenders: tunnelling(), view: loadView()},
		{
			name: "tcpidle", title: "TCP and CONNECT: idle connections", contenders: tunnelling(),
			clients: 2*idleTunnels + spareDescriptors, // nginx counts both sides of a tunnel
			measure: (*bench).crowdTunnels, view: idleView(),
		},
		{name: "intercept", title: "An intercepted request, and one through a TLS listener", encrypted: true, contenders: intercepting(), view: loadView()},
	}
	all[len(all)-1].view.baselines = []string{outrider().name}
	for i := range all {
		all[i].furnish, all[i].before = furnishOutbound, (*bench).buildTunnelLoad
		if all[i].measure == nil {
			all[i].measure = (*bench).saturateTunnels
		}
	}
	return all
}

func tunnelling() []contender {
	plain := relaying(outrider(), "Outrider, TCP listener", "outrider-tunnel.yaml")
	return []contender{
		plain, connecting(plain, "Outrider, CONNECT"),
		relaying(nginx(), "nginx, stream", "nginx-tcp.conf"), relaying(haproxy(), "HAProxy, TCP mode", "haproxy-tcp.cfg"),
	}
}

func intercepting() []contender {
	plain := relaying(outrider(), "TLS listener", "outrider-tunnel.yaml")
	return []contender{plain, connecting(plain, "intercepted")}
}

// relaying returns the contender with a configuration that sends everything to backend one.
func relaying(c contender, title, config string) contender {
	c.title, c.config, c.floor = title, config, true
	return c
}

// connecting returns the contender with its load sent through CONNECT. The check and the warm-up use
// its other listener.
func connecting(c contender, title string) contender {
	c.name, c.title, c.Connect = "outrider-connect", title, true
	return c
}

func furnishOutbound(s *site) (err error) {
	if s.Connect {
		s.Outbound, err = freeAddress()
	}
	return err
}

func (b *bench) buildTunnelLoad(ctx context.Context) error {
	_, err := b.shop.path(ctx, program{name: "tunnel", pkg: "outrider/integration/measure/bench/tunnel"})
	return err
}

// saturateTunnels is saturate with a load generator that can send CONNECT.
func (b *bench) saturateTunnels(ctx context.Context, p *proxy) (measurement, error) {
	arguments := []string{
		"-address", p.address, "-path", target, "-body", strconv.Itoa(b.bodyBytes), "-tls=" + strconv.FormatBool(b.encrypted),
		"-connections", strconv.Itoa(b.connections), "-duration", b.duration.String(),
	}
	if p.site.Connect {
		arguments = append(arguments, "-address", p.site.Outbound, "-connect", b.tunnelTarget())
	}
	return b.meter(ctx, p, func() (load, error) { return b.ownLoad(ctx, "tunnel", arguments...) })
}

// tunnelTarget returns backend one: as the cluster has it if that is to intercept, and otherwise as
// another host, whose tunnels are opaque.
func (b *bench) tunnelTarget() string {
	if b.encrypted {
		return b.backend.one
	}
	_, port, _ := net.SplitHostPort(b.backend.one)
	return "localhost:" + port
}

// crowdTunnels is crowd for tunnels, each of which takes two descriptors of the proxy.
func (b *bench) crowdTunnels(ctx context.Context, p *proxy) (measurement, error) {
	return b.crowdOf(ctx, p, min(idleTunnels, crowdSize()/2), func(source net.IP) (net.Conn, error) {
		if !p.site.Connect {
			return b.visit(p.address, source)
		}
		return visitThrough(p.site.Outbound, b.tunnelTarget())
	})
}

// visitThrough opens a tunnel and asks once.
func visitThrough(outbound, to string) (net.Conn, error) {
	c, err := net.DialTimeout("tcp4", outbound, patience)
	if err != nil {
		return nil, err
	}
	if err = sendConnect(c, to); err == nil {
		err = askOnce(c, to)
	}
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

func sendConnect(c net.Conn, to string) error {
	if _, err := fmt.Fprintf(c, "CONNECT %s HTTP/1.1\r\nHost: %[1]s\r\n\r\n", to); err != nil {
		return err
	}
	//nolint:bodyclose // its body is the tunnel
	response, err := http.ReadResponse(bufio.NewReaderSize(c, 512), &http.Request{Method: http.MethodConnect})
	if err == nil && response.StatusCode != http.StatusOK {
		return fmt.Errorf("it answers CONNECT with %s", response.Status)
	}
	return err
}
