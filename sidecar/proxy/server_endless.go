package proxy

import (
	"runtime"
	"sync"

	"outrider/sidecar/internal/wire/stream"
)

// EndStreams ends the WebSockets of visitors, and their event streams that answer a GET, now and from now on. Those
// never end by themselves, and their clients reconnect. An app that waits for its connections could not stop otherwise.
func (s *Server) EndStreams() {
	for s.endless.dismissOne() {
		runtime.Gosched() // each end starts tasks, which must not pile up
	}
}

const endedForStop = "the sidecar has ended the stream, so that the app can stop"

// An endlessStream is one that EndStreams ends.
type endlessStream interface {
	// dismiss makes the stream end soon. It does not block, and any goroutine may call it.
	dismiss()
}

// endlessStreams holds the open ones.
type endlessStreams struct {
	mu     sync.Mutex // guards the fields below, and is held during dismiss
	open   map[endlessStream]struct{}
	ending bool
}

func (all *endlessStreams) add(s endlessStream) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.ending {
		s.dismiss()
		return
	}
	if all.open == nil {
		all.open = make(map[endlessStream]struct{})
	}
	all.open[s] = struct{}{}
}

// remove makes sure that s is not dismissed afterwards.
func (all *endlessStreams) remove(s endlessStream) {
	all.mu.Lock()
	defer all.mu.Unlock()
	delete(all.open, s)
}

// dismissOne reports whether a stream was left to dismiss.
func (all *endlessStreams) dismissOne() bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.ending = true
	for s := range all.open {
		delete(all.open, s)
		s.dismiss()
		return true
	}
	return false
}

func (r *Request) isFromVisitor() bool {
	return !r.client.inMemory && !r.isOwnCall() && !r.client.listener.isFromApp()
}

func (t *tunnel) dismiss() {
	t.dismissed.Store(true)
	t.stop()
}

// An eventStream is the connections of a response while its body is forwarded.
type eventStream struct {
	client, backend *stream.Conn
	dismissed       bool
}

func (s *eventStream) dismiss() {
	s.dismissed = true
	s.client.Stop()
	s.backend.Stop()
}

// forwardBodyUntilStop is forwardBody, but lets EndStreams cut an event stream off.
func (x *exchange) forwardBodyUntilStop() error {
	if !x.summary.Stream || !x.req.IsGet || !x.isFromVisitor() {
		return x.forwardBody()
	}
	s := &eventStream{client: x.conn, backend: x.up.conn}
	x.server.endless.add(s)
	defer x.server.endless.remove(s) // after a panic
	err := x.forwardBody()
	x.server.endless.remove(s)
	switch {
	case s.dismissed && err != nil:
		return &Fault{Type: "proxy_internal_response", Detail: endedForStop, CloseClient: true}
	case s.dismissed: // it was complete by then
		s.client.Continue()
		s.backend.Continue()
	}
	return err
}
