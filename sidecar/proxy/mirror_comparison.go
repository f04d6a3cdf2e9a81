package proxy

import (
	"errors"
	"sync/atomic"

	"outrider/sidecar/stream"
	"outrider/sidecar/summary"
)

// A comparison collects the statuses of a request and of its copy. That of a gRPC call is known only at its
// end, so the side that ends last compares them, and neither waits for the other.
type comparison struct {
	Copied
	to         *Mirror
	isCall     bool
	call, copy callEnd
	oneEnded   atomic.Bool
}

// sideEnded is called by the copy's task, and for a gRPC call also by its exchange, after each has set its fields.
func (c *comparison) sideEnded() {
	if c.isCall && !c.oneEnded.Swap(true) {
		return
	}
	if c.isCall {
		c.GRPC, c.MirroredGRPC = c.call.name(), c.copy.name()
	}
	switch {
	case errors.Is(c.Err, stream.ErrStopped):
		c.Result = CopyDropped
	case c.Err != nil:
		c.Result = NoMirror
	case c.Mirrored == c.Status && c.call.agrees(c.copy):
		c.Result = SameStatus
	default:
		c.Result = DifferentStatus
	}
	c.to.OnDone(c.Copied)
}

// agrees reports whether two calls have ended alike. Of an unfinished one it is only known that it had not failed.
func (e callEnd) agrees(other callEnd) bool {
	if e.unfinished || other.unfinished {
		return !summary.IsGRPCServerError(e.status) && !summary.IsGRPCServerError(other.status)
	}
	return e.status == other.status
}
