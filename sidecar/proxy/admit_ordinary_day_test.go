package proxy_test

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"strconv"
	"sync"
	"testing"
	"time"

	"outrider/integration/testkit/faketime"
	"outrider/integration/testkit/memnet"
	"outrider/integration/testkit/sweep"
	"outrider/sidecar/cluster"
)

func TestEveryRequestStartsAsWithoutALimitWhileRequestsTakeHalfOfTheMemory(t *testing.T) {
	for seed := range sweep.Size[uint64](2, 24) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			faketime.Parallel(t)
			d := drawDay(rand.New(rand.NewPCG(seed, 0)))
			unlimited, limited := d.play(t, 0), d.play(t, d.memory)
			if len(unlimited) != d.requests {
				t.Fatalf("without a limit, only %d of %d requests have started", len(unlimited), d.requests)
			}
			for target, want := range unlimited {
				if got, started := limited[target]; !started || got != want {
					t.Fatalf("%s starts after %v without a limit; with %d KiB: started %t, after %v\n%+v", target, want, d.memory>>10, started, got, d)
				}
			}
		})
	}
}

// A day is a mix of ordinary clients. If all its requests ran at once, they would take just half of the memory.
type day struct {
	memory   int64
	protocol cluster.Protocol
	buffered bool
	clients  []dayClient
	requests int
}

// A dayClient is one HTTP/2 connection with a slow link, or else opens an HTTP/1.1 connection for each request.
type dayClient struct {
	http2  bool
	bursts []burst
}

// A burst is a number of equal requests that a client sends together, after a pause.
type burst struct {
	pause    time.Duration
	path     string
	requests int
}

// These are the most bytes that each thing takes.
const (
	dayRequest    = 44 << 10  // a running request
	dayReadAhead  = 144 << 10 // what an HTTP/2 backend may send ahead, and the part of a buffer that was already read
	dayConnection = 32 << 10  // an idle connection with TLS and HTTP/2
	dayOutput     = 256 << 10 // the buffers of an HTTP/2 connection whose link is full
	dayUpload     = 30_000    // the body of an upload
)

const (
	burstsPerClient = 4
	longestPause    = 500 * time.Millisecond
)

func drawDay(r *rand.Rand) day {
	d := day{memory: int64(12+r.IntN(9)) << 20, protocol: cluster.HTTP1, buffered: r.IntN(2) == 0}
	if r.IntN(3) == 0 {
		d.protocol = cluster.HTTP2
	}
	paths := []string{"/events", "/poll", "/download", "/download", "/small", "/upload"}
	var idle, bodies int64
	taken := int64(dayOutput) // for a connection to the backend
	if d.protocol == cluster.HTTP2 {
		taken += d.memory / 6 // the windows of the backend may grow by this much
	}
	fits := func(requests, connections int64) bool { return taken+requests <= (d.memory-idle-connections)/2 }
	for fits(dayOutput+d.cost("/upload"), 2*dayConnection) {
		c := dayClient{http2: r.IntN(4) > 0}
		var perRequest int64 = dayConnection
		if c.http2 {
			idle, taken, perRequest = idle+dayConnection, taken+dayOutput, 0
		}
		for range 1 + r.IntN(burstsPerClient) {
			b := burst{pause: time.Duration(r.Int64N(longestPause.Milliseconds())) * time.Millisecond, path: paths[r.IntN(len(paths))]}
			for wanted := 1 + r.IntN(25); b.requests < wanted && fits(d.cost(b.path), perRequest); b.requests++ {
				if b.path == "/upload" {
					if bodies += dayUpload; bodies > d.memory/4 {
						break
					}
				}
				idle, taken = idle+perRequest, taken+d.cost(b.path)
			}
			c.bursts, d.requests = append(c.bursts, b), d.requests+b.requests
		}
		d.clients = append(d.clients, c)
	}
	return d
}

// cost returns the most memory that a request takes.
func (d *day) cost(path string) int64 {
	cost := int64(dayRequest)
	if d.protocol == cluster.HTTP2 {
		cost += dayReadAhead
	}
	if path == "/upload" {
		cost += 2 * dayUpload // as it arrives, and as it is kept
	}
	return cost
}

// play returns the time at which each request has reached the app.
func (d *day) play(t *testing.T, memory int64) map[string]time.Duration {
	app := &dayApp{started: map[string]time.Duration{}}
	memnet.Test(t, func(t *testing.T) {
		app.began = time.Now()
		sc := newSidecar(t, at(app.serve(t)), policy(func(p *cluster.Policy) { p.Protocol, p.Buffer = d.protocol, d.buffered }),
			func(s *setup) { s.settings.Limits.Memory, s.settings.Limits.HeadTimeout = memory, 10*time.Second })
		var clients sync.WaitGroup
		for i, c := range d.clients {
			clients.Go(func() { c.visit(t, sc, i) })
		}
		clients.Wait()
		<-time.After(50 * time.Millisecond)
		app.end()
	})
	return app.started
}

func (c dayClient) visit(t *testing.T, sc *sidecar, number int) {
	send := func(target string, upload bool) {
		request := "GET " + target + " HTTP/1.1\r\nHost: a\r\n\r\n"
		if upload {
			request = fmt.Sprintf("POST %s HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n%s", target, dayUpload, make([]byte, dayUpload))
		}
		dialRaw(t, sc.addr).send(request)
	}
	if c.http2 {
		send = newVisitor(t, sc).send
	}
	for i, b := range c.bursts {
		<-time.After(b.pause)
		for j := range b.requests {
			send(fmt.Sprintf("%s?%d.%d.%d", b.path, number, i, j), b.path == "/upload")
		}
	}
}

func (v *visitor) send(target string, upload bool) {
	if !upload {
		v.get(1, target)
		return
	}
	_ = v.head(v.next, false, ":method", "POST", ":scheme", "http", ":authority", "a", ":path", target, "content-length", strconv.Itoa(dayUpload))
	_ = v.WriteData(v.next, false, make([]byte, dayUpload/2))
	_ = v.WriteData(v.next, true, make([]byte, dayUpload/2))
	v.next += 2
}

// dayApp records when requests arrive. All except the small ones outlast the day.
type dayApp struct {
	began time.Time

	mu      sync.Mutex
	started map[string]time.Duration
	ended   bool
}

func (a *dayApp) serve(t *testing.T) netip.AddrPort {
	ln := listen(t)
	server := &http.Server{Handler: a, Protocols: new(http.Protocols)}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	go func() { _ = server.Serve(ln) }()
	t.Cleanup(func() { _ = server.Close() })
	return netip.MustParseAddrPort(ln.Addr().String())
}

func (a *dayApp) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	if !a.ended {
		a.started[r.RequestURI] = time.Since(a.began)
	}
	a.mu.Unlock()
	_, _ = io.Copy(io.Discard, r.Body)
	switch r.URL.Path {
	case "/small":
		_, _ = io.WriteString(w, "small")
		return
	case "/events":
		w.Header().Set("Content-Type", "text/event-stream")
		_, _ = io.WriteString(w, "data: 1\n\n")
		w.(http.Flusher).Flush()
	case "/download":
		w.Header().Set("Content-Length", "100000000")
		for piece, err := make([]byte, 16<<10), error(nil); err == nil; {
			_, err = w.Write(piece)
		}
	}
	<-r.Context().Done()
}

func (a *dayApp) end() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ended = true
}
