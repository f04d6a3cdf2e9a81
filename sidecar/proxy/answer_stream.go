package proxy

import (
	"bytes"
	"time"

	"outrider/sidecar/internal/wire/http1"
	"outrider/sidecar/internal/wire/stream"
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

// restAfter is the silence after which a response body without a length rests, as that of a gRPC stream. An event
// stream rests from the start.
//
// A resting response keeps its task, but waits for its backend without buffers. The memory limit and pacing
// charge it only for lent buffers, so it counts as little more than half of a running request.
const restAfter = time.Second

// leastClientCheck is the shortest time between two looks at the memory while a stream's client may have left.
const leastClientCheck = 100 * time.Millisecond

// fillBody waits at most limit for more of the response body, and for the loss of the client.
func (x *exchange) fillBody(limit time.Duration) error {
	switch {
	case x.halfClosed && (x.summary.Stream || x.resting) && !x.uploading():
		return x.fillWhileMemoryLasts(limit)
	case x.resting || limit <= restAfter || !x.mayRest():
		return x.fillResponse(limit)
	case !x.summary.Stream:
		if err := x.fillResponse(restAfter); err != stream.ErrTimeout { //nolint:errorlint // never wrapped
			return err
		}
		limit -= restAfter
	}
	x.beginRest()
	return x.fillResponse(limit)
}

// fillWhileMemoryLasts is fillBody for a stream whose client has closed its side. It gives up after
// Limits.HalfClose if memory is short, because that client probably needs the memory to reconnect.
func (x *exchange) fillWhileMemoryLasts(limit time.Duration) error {
	for step := max(x.settings.Limits.HalfClose, leastClientCheck); limit > step; limit -= step {
		if err := x.fillResponse(step); err != stream.ErrTimeout || x.server.budget.IsShort() { //nolint:errorlint // never wrapped
			return err
		}
	}
	return x.fillResponse(limit)
}

// mayRest reports whether the response may last long, and nothing needs the request's body any more.
func (x *exchange) mayRest() bool {
	return x.resp.Body().Kind != http1.Length && x.unfiltered() && !x.upload.running && !x.traits.translated && x.decision.Mirror == nil
}

// beginRest frees the buffers of the request. A long head keeps its own, so that it still counts for the memory limit.
func (x *exchange) beginRest() {
	if len(x.head) <= stream.SmallBuffer {
		x.headBuf.Abandon() // what was parsed may still point into it
		x.head, x.headBuf = bytes.Clone(x.head), nil
	}
	x.replay.Drop()
	x.upload.buf, x.resting = nil, true
	if x.restsInBudget() {
		x.server.budget.BeginRest()
	}
}

// restsInBudget reports whether the response rests, and belongs to a handler that the budget counts. A subrequest has none.
func (x *exchange) restsInBudget() bool { return x.resting && !x.client.inMemory }

// fillResponse waits once for more of the response body.
func (x *exchange) fillResponse(limit time.Duration) error {
	up := x.up.conn
	up.SetReadLimit(limit)
	if !x.resting {
		return up.Fill(stream.BodyBuffer, x.clientToWatch())
	}
	if !up.Flows() && !x.keepsOutput() {
		x.out = nil
	}
	if !x.server.budget.Fits(stream.BodyBuffer) { // all streams may wake at once, and none is refused
		return up.FillLate(stream.SmallBuffer, x.clientToWatch())
	}
	return up.FillLate(stream.BodyBuffer, x.clientToWatch())
}

// keepsOutput reports whether the output buffer, which no limit counts, is small enough to wait for the next event.
func (x *exchange) keepsOutput() bool {
	return cap(x.out) <= stream.SmallBuffer/2 || cap(x.out) <= stream.SmallBuffer && !x.server.budget.IsShort()
}
