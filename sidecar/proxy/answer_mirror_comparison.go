package proxy

import (
	"errors"
	"strconv"
	"sync/atomic"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/internal/wire/bodydiff"
	"outrider/sidecar/internal/wire/http1"
	"outrider/sidecar/internal/wire/stream"
)

// A comparison collects the responses to a request and to its copy. Bodies, and the status of a gRPC call, are
// known only at their end. So the side that ends last compares them, and neither waits for the other.
type comparison struct {
	Copied
	server *Server
	ignore []string
	report func(*Copied)

	// These say what is compared besides the HTTP status. They do not change once the copy is under way.
	isCall, keepsBodies bool

	// Each side sets its own part of these, before it calls sideEnded.
	call, copy     callEnd
	body, copyBody bodydiff.Body

	oneEnded atomic.Bool
}

// newComparison begins a comparison with the response whose head has arrived.
func (x *exchange) newComparison() *comparison {
	m := x.decision.Mirror
	c := &comparison{Copied: x.copied(), server: x.server, ignore: m.Ignore, report: m.Target.Begin(), isCall: x.isGRPC()}
	if c.isCall || x.isEventStream() || m.ignoresAll() {
		c.StatusOnly = true
		return c
	}
	x.collectBody(&c.body)
	c.keepsBodies = c.body.Err() == nil
	return c
}

// copied returns what a result says about the request itself.
func (x *exchange) copied() Copied {
	return Copied{
		ID: string(x.requestID()), UID: x.UID(), Method: x.Method(), Path: x.ShownPath(),
		Rule: x.decision.Rule, HealthCheck: x.IsHealthCheck(), Status: x.resp.Status,
	}
}

// collectBody makes forwardResponse add the response body to b, unless b has no room for it.
func (x *exchange) collectBody(b *bodydiff.Body) {
	contentType, _ := x.responseField("content-type")
	encoding, _ := x.responseField("content-encoding")
	head := bodydiff.Head{Type: string(contentType), Encoding: string(encoding)}
	if framing := x.resp.Body(); framing.Kind == http1.Length {
		head.Length = framing.Length
	}
	if b.Begin(head, x.settings.Limits.Body, &x.server.budget.Compared); b.Err() == nil {
		x.collected = b
	}
}

// collectingFilter adds a response body to a comparison. It holds nothing back.
type collectingFilter struct {
	bodyFilter
	x *exchange
}

func (f collectingFilter) write(data []byte) error {
	if f.x.collected.Write(data); f.x.respBody.Done() {
		f.x.collected.End() // even if the client does not take the last piece
	}
	return f.bodyFilter.write(data)
}

func (f collectingFilter) end() error {
	f.x.collected.End()
	return f.bodyFilter.end()
}

// needsEnds reports whether the heads of the responses do not suffice.
func (c *comparison) needsEnds() bool { return c.isCall || c.keepsBodies }

// sendCopy runs on the copy's task. If the heads suffice, it reports at once, because a stream may last long.
func (c *comparison) sendCopy(copied *subrequest, d *Decision, reached []*cluster.Backend) {
	reported := false
	copied.onResponse = func(x *exchange) {
		switch c.Mirrored = x.resp.Status; {
		case !c.needsEnds():
			c.conclude()
			reported = true
		case c.keepsBodies && c.Mirrored == c.Status:
			x.collectBody(&c.copyBody)
		}
	}
	status, err := copied.send(d, reached)
	if reported {
		return
	}
	c.Mirrored, c.Err, c.copy = status, err, copied.callEnd
	c.sideEnded()
}

// endRequest notes that err, which may be nil, has ended the request itself.
func (x *exchange) endRequest(c *comparison, err error) {
	if c.isCall {
		c.call = x.callEnd(err)
	}
	if c.needsEnds() {
		c.sideEnded()
	}
}

func (c *comparison) sideEnded() {
	if !c.needsEnds() || c.oneEnded.Swap(true) {
		c.conclude()
	}
}

// conclude finds the result. The client's next request may wait for this task, so long work gets its own goroutine.
func (c *comparison) conclude() {
	switch result := c.compareStatuses(); {
	case result != SameStatus || c.StatusOnly:
		c.finish(result)
	case bodydiff.Settled(&c.body, &c.copyBody):
		c.compareBodies()
	default:
		go c.compareInTurn()
	}
}

func (c *comparison) compareStatuses() CopyResult {
	if c.isCall {
		c.GRPC, c.MirroredGRPC = c.call.name(), c.copy.name()
	}
	switch {
	case errors.Is(c.Err, stream.ErrStopped):
		return CopyDropped
	case c.Err != nil:
		return NoMirror
	case c.Mirrored == c.Status && c.call.agrees(c.copy):
		return SameStatus
	}
	return DifferentStatus
}

// longComparison is the size of a body from which parsing it may keep other connections waiting.
const longComparison = 32 << 10

// compareInTurn lets all comparisons together use one processor, and the temporary memory of one. Those that
// wait keep their memory, so further bodies are not kept when the comparisons fall behind.
func (c *comparison) compareInTurn() {
	s := c.server
	s.comparing.Lock()
	defer s.comparing.Unlock()
	if c.body.MayExceed(longComparison) || c.copyBody.MayExceed(longComparison) {
		s.options.Processors.Raise()
	}
	c.compareBodies()
}

func (c *comparison) compareBodies() {
	c.NotCompared = c.server.contained(func() (err error) {
		c.Differences, err = bodydiff.Compare(&c.body, &c.copyBody, c.ignore)
		return err
	})
	c.finish(SameStatus)
}

func (c *comparison) finish(result CopyResult) {
	c.body.Release()
	c.copyBody.Release()
	c.Result = result
	c.report(&c.Copied)
}

// agrees reports whether two calls have ended alike. Of an unfinished one it is only known that it had not failed.
func (e callEnd) agrees(other callEnd) bool {
	switch {
	case e.isCutShort() && other.isCutShort():
		return true
	case e.unfinished || other.unfinished:
		return !summary.IsGRPCServerError(e.status) && !summary.IsGRPCServerError(other.status)
	}
	return e.status == other.status
}

// isCutShort reports whether a cancellation or the deadline has ended the call. At the deadline the two race, and a
// copy runs on to its deadline after the call itself is cancelled.
func (e callEnd) isCutShort() bool {
	return e.status == strconv.Itoa(grpcCancelled) || e.status == strconv.Itoa(grpcDeadlineExceeded)
}
