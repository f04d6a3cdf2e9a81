package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// client sends requests as an app does: each when it is due, on a pooled connection, or on a new one if
// all are busy. Its connections last from one round to the next.
type client struct {
	pools  []*http.Transport // take turns, so that there are at least as many connections
	turn   atomic.Uint32
	origin string // scheme://host:port
	cookie string // empty: none
	call   bool   // requests are unary gRPC calls
	want   string // the body of each response, and the message of each call
}

// clientOf returns a client that speaks the scenario's protocol to a proxy.
func (b *bench) clientOf(p *proxy) *client {
	if b.encrypted {
		return b.newClient("https://"+p.streams, b.streams)
	}
	return b.newClient("http://"+p.streams, b.streams)
}

// directClient returns a client of the backend itself, in the one protocol that the backend speaks.
func (b *bench) directClient() *client {
	return b.newClient("http://"+b.backend.one, b.calls)
}

func (b *bench) newClient(origin string, streams bool) *client {
	protocols := new(http.Protocols)
	protocols.SetHTTP1(!streams)
	protocols.SetHTTP2(streams)
	protocols.SetUnencryptedHTTP2(streams)
	c := &client{origin: origin, cookie: b.cookie, call: b.calls, want: b.backend.body("one")}
	for range max(1, b.pool) {
		c.pools = append(c.pools, &http.Transport{
			Protocols: protocols, DisableCompression: true, MaxIdleConnsPerHost: b.clients,
			TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, //nolint:gosec // the benchmark made the certificate
		})
	}
	if c.call {
		c.want = "\x00\x00\x00\x00\x7b" + strings.Repeat(".", 0x7b)
	}
	return c
}

func (c *client) nextPool() *http.Transport { return c.pools[int(c.turn.Add(1))%len(c.pools)] }

func (c *client) close() {
	for _, pool := range c.pools {
		pool.CloseIdleConnections()
	}
}

// reopen closes all connections, and opens them again with one request each, all at once.
func (c *client) reopen(ctx context.Context) error {
	c.close()
	return atOnce(len(c.pools), func(int) error { return c.ask(ctx) })
}

// arrivals returns the sorted times at which requests are due: a Poisson process, given that it has
// exactly the expected number of them, so that all contenders get the same number.
func arrivals(rate int, d time.Duration) []time.Duration {
	due := make([]time.Duration, int(float64(rate)*d.Seconds()))
	for i := range due {
		due[i] = rand.N(d)
	}
	slices.Sort(due)
	return due
}

// arrive sends requests at random for d, without waiting for responses in between, and returns how long
// each took, sorted. It ends at the first wrong response.
func (c *client) arrive(ctx context.Context, rate int, d time.Duration) (latencies, error) {
	clock, err := newAlarm()
	if err != nil {
		return nil, err
	}
	defer clock.close()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	due := arrivals(rate, d)
	took := make(latencies, len(due))
	var requests sync.WaitGroup
	began := time.Now()
	for i := 0; i < len(due) && ctx.Err() == nil; i++ {
		if err := clock.sleepUntil(began.Add(due[i])); err != nil {
			fail(err)
		}
		requests.Go(func() {
			sent := time.Now()
			if err := c.ask(ctx); err != nil {
				fail(err)
			}
			took[i] = time.Since(sent)
		})
	}
	requests.Wait()
	slices.Sort(took)
	return took, pause(ctx, d-time.Since(began))
}

// ask sends the usual request.
func (c *client) ask(ctx context.Context) error {
	if c.call {
		return c.expect(ctx, target, c.want, c.want)
	}
	return c.expect(ctx, target, "", c.want)
}

// expect sends a request, a POST if there is an upload, and compares the response with want.
func (c *client) expect(ctx context.Context, path, upload, want string) error {
	method := http.MethodGet
	if upload != "" {
		method = http.MethodPost
	}
	request, err := http.NewRequestWithContext(ctx, method, c.origin+path, strings.NewReader(upload))
	if err != nil {
		return err
	}
	if c.call {
		request.Header = http.Header{"Content-Type": {"application/grpc"}, "Te": {"trailers"}}
	}
	if c.cookie != "" {
		request.Header.Set("Cookie", c.cookie)
	}
	response, err := c.nextPool().RoundTrip(request)
	if err != nil {
		return fmt.Errorf("ask for %s: %w", path, err)
	}
	defer response.Body.Close()
	got, err := io.ReadAll(response.Body)
	switch status := response.Trailer.Get("Grpc-Status"); {
	case err != nil:
		return fmt.Errorf("read the body of %s: %w", path, err)
	case response.StatusCode != http.StatusOK || string(got) != want:
		return fmt.Errorf("%s answers %s %.200q, want 200 %.200q", path, response.Status, got, want)
	case c.call && status != "0":
		return fmt.Errorf("the call of %s ends with the gRPC status %q, want 0", path, status)
	}
	return nil
}

// pause waits for d; the error says why ctx has ended.
func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return context.Cause(ctx)
}
