package proxy

import (
	"math/bits"
	"sync"
	"sync/atomic"
)

// keepsBody reports whether the decision needs the request body after the response.
func (x *forwarding) keepsBody() bool { return x.decision.React != nil || x.decision.Mirror != nil }

// savesBody reports whether the rest of the request body is kept, however long a retry may be,
// because another decision or a copy may follow.
func (x *forwarding) savesBody() bool {
	return x.keepsBody() && x.replayable && int64(len(x.replay))+x.body.Left() <= x.longestReplay()
}

// longestKept returns the length of the longest body that can be sent again over HTTP/2.
func (x *forwarding) longestKept() int64 { return max(x.settings.Limits.Body, maxReplay) }

// longestReplay returns the limit for x.replay: a body of Limits.Body bytes in small chunks, and a
// head.
func (x *forwarding) longestReplay() int64 {
	body := x.settings.Limits.Body
	if x.policy.Sidecars {
		body = max(body, minKeptForReplica)
	}
	return body + int64(len(x.head)) + maxReplay
}

// reserve makes room for n more bytes in x.replay. It reports false if the request gets too long to
// be sent again.
func (x *forwarding) reserve(n int) bool {
	size := int64(len(x.replay) + n)
	switch {
	case size <= max(maxReplay, x.reserved):
		return true
	case size > x.longestReplay():
		return false
	case !x.keepsBody():
		return x.up.stream != nil && x.borrowReplay(size) // also the start of a longer body: a refusal comes early
	}
	size = min(2*size, x.longestReplay())
	if !x.server.reserveBody(size-x.reserved, x.settings.Limits.Memory/keptShare) {
		return false
	}
	x.reserved = size
	x.replay = append(make([]byte, 0, size), x.replay...)
	return true
}

// borrowReplay moves x.replay to a buffer of at least size bytes, in case an HTTP/2 backend refuses
// the stream. That happens to every large request, so the buffers are reused. They take only half
// of keptShare: the rest is for the bodies that routers need.
func (x *forwarding) borrowReplay(size int64) bool {
	class := bits.Len64(uint64(min(size+x.body.Left(), 8*size, x.longestReplay()) - 1)) // the client may never send what it has declared
	if !x.server.reserveBody(1<<class-x.reserved, x.settings.Limits.Memory/keptShare/2) {
		return false
	}
	next := lentReplay{home: &x.server.replays[class], own: x.replay}
	if next.buffer, _ = next.home.Get().(*[]byte); next.buffer == nil {
		next.buffer = new(make([]byte, 0, 1<<class))
	}
	x.replay, x.reserved = append(*next.buffer, x.replay...), 1<<class
	if x.lent.buffer != nil {
		next.own = x.lent.own
		x.lent.giveBack()
	}
	x.lent = next
	return true
}

// A lentReplay is a buffer of Server.replays.
type lentReplay struct {
	buffer *[]byte
	home   *sync.Pool
	own    []byte // the exchange's buffer, which it replaces
}

func (l *lentReplay) giveBack() {
	l.home.Put(l.buffer)
	*l = lentReplay{}
}

// forgetBody gives the memory of the request body back once the response has begun, unless the
// decision needs it: the response may last for hours.
func (x *forwarding) forgetBody() {
	switch {
	case x.keepsBody():
	case x.upload.running:
		x.upload.needless.Store(true)
	default:
		x.dropReplay()
	}
}

// dropReplay drops x.replay if it takes a part of the memory limit.
func (x *forwarding) dropReplay() {
	if x.reserved > 0 {
		if x.lent.buffer != nil {
			x.replay = x.lent.own
			x.lent.giveBack()
		}
		x.replay, x.replayable = keep(x.replay), false
		x.releaseReserved()
	}
}

// keptShare is the part of the memory limit that kept bodies may take, a quarter: slow requests
// with large bodies must not keep others waiting.
const keptShare = 4

// reserveBody takes bytes from the memory limit for kept bodies, of which all together may take
// most.
func (s *Server) reserveBody(bytes, most int64) bool {
	return s.reserveShare(&s.keptBodies, bytes, most)
}

// reserveShare takes bytes from the memory limit for something that may take most of it in total, which
// taken counts. It reports false if they do not fit. There is no limit if most is 0.
func (s *Server) reserveShare(taken *atomic.Int64, bytes, most int64) bool {
	if taken.Add(bytes) <= most || most == 0 {
		if s.loop.Reserve(bytes) {
			return true
		}
	}
	taken.Add(-bytes)
	return false
}

func (s *Server) releaseShare(taken *atomic.Int64, bytes int64) {
	taken.Add(-bytes)
	s.loop.Release(bytes)
}
