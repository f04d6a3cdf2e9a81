package proxy

import (
	"time"

	"outrider/sidecar/summary"
)

// A Capture follows one request while it is in progress; see Settings.Capture. Its methods may be
// called on any goroutine, and must not block.
type Capture interface {
	// Body receives the next piece of the request body, which is valid during the call. See MaxCaptured.
	Body(piece []byte, last bool)
	// Routed receives the cluster of each decision; "" if it has none.
	Routed(cluster string)
	// Abandon is called after a panic, or for a tunnel that turns out to carry requests, in place
	// of Settings.OnDone.
	Abandon()
}

// MaxCaptured is the size of the longest body that a Capture is sure to see, in bytes. Of a longer
// one it sees more than that, and the rest may be spliced.
const MaxCaptured = 64 << 10

// Capture returns the result of Settings.Capture, or nil.
func (r *Request) Capture() Capture { return r.capture }

func (r *Request) beginCapture() {
	r.capture = r.settings.Capture(r)
	r.capture.Body(nil, r.body.Done())
}

func (x *routed) captureDecision() {
	name := ""
	if c := x.decision.Cluster; c != nil {
		name = c.Name()
	}
	x.capture.Routed(name)
}

// nextBody returns the next piece of the body that has arrived, and its size with framing.
func (r *Request) nextBody() (data []byte, n int, err error) {
	data, n, err = r.body.Next(r.conn.Bytes())
	if r.capture != nil && err == nil {
		r.capture.Body(data, r.body.Done())
	}
	return data, n, err
}

// captureWait limits the wait for a body that only the Capture needs.
const captureWait = time.Second

// captureRest reads the body of a request that was decided without it, before its connection is
// closed. Many clients send the body apart from the head.
func (x *exchange) captureRest() {
	closes := x.ending == lingeringClose || x.ending == reset
	answeredHere := x.decision.Respond != nil || x.summary.Answered || !x.responseStarted
	sends := !x.req.ExpectContinue && !x.isGRPC() && x.early.err == nil && x.summary.By != summary.ByClient
	if closes && answeredHere && sends && x.body.Left() <= MaxCaptured {
		x.skipBodyWith(patience{x.conn, x.server.loop.Now() + captureWait, captureWait})
	}
}
