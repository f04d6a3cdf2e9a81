package proxy

import (
	"bytes"
)

// Ordinary returns the number of active requests that can be expected to end soon: all but tunnels
// and event streams.
func (s *Server) Ordinary() int { return int(s.active.Load() - s.streams.Load()) }

// isEventStream reports whether the response is an event stream, which may never end.
func (x *forwarding) isEventStream() bool {
	contentType, _ := x.responseField("content-type")
	return bytes.HasPrefix(bytes.ToLower(contentType), []byte("text/event-stream"))
}
