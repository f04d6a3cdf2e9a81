package demo

import (
	"encoding/json"
	"net"
	"net/http"
	"sync"
	"time"
)

// slowness is the delay of a slow backend's responses.
const slowness = 2 * time.Second

// backend is a sample app. Its response names it and repeats the request.
type backend struct {
	name string
	addr string

	mu     sync.Mutex // guards what follows
	net    net.Listener
	server *http.Server
	delay  time.Duration // of each response

	tasks sync.WaitGroup // the server, and its connections
}

// newBackend returns a backend that will serve on ln.
func newBackend(name string, ln net.Listener) *backend {
	return &backend{name: name, addr: ln.Addr().String(), net: ln}
}

func (b *backend) address() string { return b.addr }

// revive starts the backend again if it was killed, at normal speed.
func (b *backend) revive() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.delay = 0
	if b.server != nil {
		return
	}
	if b.net == nil {
		ln, err := net.Listen("tcp", b.addr)
		if err != nil {
			return // state reports it as dead
		}
		b.net = ln
	}
	server, ln := newServer(b, &b.tasks), b.net
	b.server = server
	b.tasks.Go(func() { _ = server.Serve(ln) })
}

// newServer returns a server whose connections count as tasks: http.Server.Close does not
// wait for them.
func newServer(h http.Handler, tasks *sync.WaitGroup) *http.Server {
	return &http.Server{Handler: h, ReadHeaderTimeout: 5 * time.Second, ConnState: func(_ net.Conn, state http.ConnState) {
		switch state {
		case http.StateNew:
			tasks.Add(1)
		case http.StateClosed:
			tasks.Done()
		}
	}}
}

// close stops the backend and waits for its goroutines.
func (b *backend) close() {
	b.kill()
	b.tasks.Wait()
}

// kill stops the backend as a crash would: its port refuses connections.
func (b *backend) kill() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.server != nil {
		_ = b.server.Close()
	}
	if b.net != nil {
		_ = b.net.Close()
	}
	b.server, b.net = nil, nil
}

func (b *backend) slow() {
	b.revive()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.delay = slowness
}

func (b *backend) state() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case b.server == nil:
		return "dead"
	case b.delay > 0:
		return "alive, but slow"
	}
	return "alive"
}

func (b *backend) currentDelay() time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.delay
}

// echo is the response of a sample backend.
type echo struct {
	Backend string            `json:"backend"`
	Method  string            `json:"method"`
	Path    string            `json:"path"`
	Headers map[string]string `json:"headers"`
}

func (b *backend) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	select {
	case <-time.After(b.currentDelay()):
	case <-r.Context().Done():
		return
	}
	headers := make(map[string]string)
	for name, values := range r.Header {
		headers[name] = values[0]
	}
	w.Header().Set("Content-Type", "application/json")
	encoder := json.NewEncoder(w)
	encoder.SetIndent("", "  ")
	_ = encoder.Encode(echo{Backend: b.name, Method: r.Method, Path: r.URL.RequestURI(), Headers: headers})
}
