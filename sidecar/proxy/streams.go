package proxy

import (
	"bytes"
	"time"
)

// Ordinary returns the number of active requests that can be expected to end soon: all but tunnels
// and event streams.
func (s *Server) Ordinary() int { return int(s.active.Load() - s.streams.Load()) }

// isEventStream reports whether the response is an event stream, which may never end.
func (x *forwarding) isEventStream() bool {
	contentType, _ := x.responseField("content-type")
	return bytes.HasPrefix(bytes.ToLower(contentType), []byte("text/event-stream"))
}

// streamEndWait is the time for which the end of an event stream may still follow after its client has left. Chat
// clients leave at the last event, and their response is complete.
const streamEndWait = 100 * time.Millisecond

// hasLeftStream reports whether the client has closed its connection during an event stream. One that closes only
// its sending side, and still listens, does so within Limits.HalfClose of the end of its request.
func (x *forwarding) hasLeftStream() bool {
	limit := x.settings.Limits.HalfClose
	closedAt := x.waiting.goneAt - limit
	return x.summary.Stream && x.halfClosed && closedAt-x.receivedAt > limit
}
