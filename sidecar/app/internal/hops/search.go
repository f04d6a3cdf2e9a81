package hops

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"outrider/sidecar/admin"
)

const (
	defaultPeerTimeout = 2 * time.Second
	furtherTime        = 4 * time.Second // for the whole search, beyond one timeout; the command line waits for ten
	maxAsked           = 32              // peers at a time
	maxRounds          = 4
	maxReportSize      = 256 << 10 // bytes
)

// A Sidecar is a member of a service.
type Sidecar struct {
	Service, Name string
	Address       string // of its service port
}

// A Search finds the hops of a request.
type Search struct {
	Self   Sidecar
	Record Record
	Peers  []Sidecar // of several at one address, the first is asked
	// TLS returns the configuration of a control connection to a service. It is called concurrently.
	TLS func(service string) *tls.Config
	// PeerTimeout limits the time for one report. Zero means the default.
	PeerTimeout time.Duration
}

// A witness is a sidecar with what it has reported so far.
type witness struct {
	Sidecar
	Report       // Requests are those of all rounds
	err    error // of the last round; it is not asked again
}

// Run returns the hops of a request id, a trace id or a traceparent. One app may pass on only the
// request id, and the next only the trace, so it asks again for the ids that the reports reveal.
func (s Search) Run(ctx context.Context, id string) admin.Trail {
	s.PeerTimeout = cmp.Or(s.PeerTimeout, defaultPeerTimeout)
	ctx, cancel := context.WithTimeout(ctx, s.PeerTimeout+furtherTime)
	defer cancel()
	all := []*witness{{Sidecar: s.Self}}
	taken := map[string]bool{s.Self.Address: true}
	for _, peer := range s.Peers {
		if !taken[peer.Address] {
			all, taken[peer.Address] = append(all, &witness{Sidecar: peer}), true
		}
	}
	asked := make(map[string]bool)
	for round, q := 0, newQuery(id); round < maxRounds && len(q) > 0; round++ {
		for _, key := range q {
			asked[key] = true
		}
		all[0].add(s.Record.Report(q))
		s.askAll(ctx, all[1:], q)
		q = revealed(all, asked)
	}
	return trailOf(all)
}

// revealed returns the ids and traces in the reports that were not asked for yet, traces first.
func revealed(all []*witness, asked map[string]bool) (q Query) {
	for _, keyOf := range []func(*Request) string{func(r *Request) string { return r.Trace }, func(r *Request) string { return r.ID }} {
		for _, w := range all {
			for i := range w.Requests {
				if key := keyOf(&w.Requests[i]); !asked[key] {
					q.add(key)
				}
			}
		}
	}
	return q
}

func (s Search) askAll(ctx context.Context, peers []*witness, q Query) {
	var tasks sync.WaitGroup
	slots := make(chan struct{}, maxAsked)
	for _, w := range peers {
		if w.err != nil {
			continue
		}
		slots <- struct{}{}
		tasks.Go(func() {
			defer func() { <-slots }()
			var report Report
			if report, w.err = s.ask(ctx, w.Sidecar, q); w.err == nil {
				w.add(report)
			}
		})
	}
	tasks.Wait()
}

// add merges the report of another round.
func (w *witness) add(r Report) {
	earlier := slices.DeleteFunc(w.Requests, func(known Request) bool {
		return slices.ContainsFunc(r.Requests, func(again Request) bool { return again.UID == known.UID })
	})
	r.Requests, r.Omitted = append(earlier, r.Requests...), max(w.Omitted, r.Omitted)
	w.Report = r
}

var (
	errNotAsked = errors.New("the time for all peers was over")
	errTooLarge = errors.New("its report is too large")
)

// ask gets the report of a peer, on a connection of its own.
func (s Search) ask(ctx context.Context, peer Sidecar, q Query) (Report, error) {
	limited, cancel := context.WithTimeout(ctx, s.PeerTimeout)
	defer cancel()
	text, err := s.get(limited, peer, q)
	switch {
	case err == nil:
		return decodeReport(text)
	case ctx.Err() != nil:
		return Report{}, errNotAsked
	case limited.Err() != nil:
		return Report{}, fmt.Errorf("it took longer than %v", s.PeerTimeout)
	}
	return Report{}, err
}

func (s Search) get(ctx context.Context, peer Sidecar, q Query) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+peer.Address+Path+"?"+q.encode(), nil)
	if err != nil {
		return nil, err
	}
	config := s.TLS(peer.Service).Clone()
	config.NextProtos = []string{"http/1.1"}
	transport := &http.Transport{
		DisableKeepAlives: true, DisableCompression: true, MaxResponseHeaderBytes: maxReportSize,
		// With its own context, a Transport would go on with the handshake after the deadline.
		DialTLSContext: func(_ context.Context, network, address string) (net.Conn, error) {
			return (&tls.Dialer{Config: config}).DialContext(ctx, network, address)
		},
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("it responded with status %d", response.StatusCode)
	}
	return io.ReadAll(io.LimitReader(response.Body, maxReportSize+1))
}

func decodeReport(text []byte) (Report, error) {
	if len(text) > maxReportSize {
		return Report{}, errTooLarge
	}
	var r Report
	if err := json.Unmarshal(text, &r); err != nil {
		return Report{}, fmt.Errorf("its report is invalid: %w", err)
	}
	if len(r.Requests) > maxReported {
		return Report{}, errTooLarge
	}
	r.Omitted = max(r.Omitted, 0)
	return r, nil
}
