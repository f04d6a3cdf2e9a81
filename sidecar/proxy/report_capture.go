package proxy

import (
	"time"

	"outrider/sidecar/internal/report/summary"
)

// A Capture follows one request while it is in progress; see Settings.Capture. Its methods may be
// called on any goroutine, and must not block.
type Capture interface {
	// Body receives the next piece of the request body, which is valid during the call. See MaxCaptured.
	// A connection of a TCP listener has an empty body, which ends when it gets a backend. After that, each
	// empty piece says that its client has sent bytes.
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
func (r *Request) Capture() Capture { return r.tracker }

func (r *Request) beginTracking() {
	r.tracker = r.settings.Capture(r)
	r.tracker.Body(nil, r.body.Done())
}

func (x *routed) trackDecision() {
	name := ""
	if c := x.decision.Cluster; c != nil {
		name = c.Name()
	}
	x.tracker.Routed(name)
}

// trackInput reports that bytes have arrived, if they are those of a TCP listener's client.
func (d *direction) trackInput() {
	if d.tracker != nil {
		d.tracker.Body(nil, false)
	}
}

// nextBody returns the next piece of the body that has arrived, and its size with framing.
func (r *Request) nextBody() (data []byte, n int, err error) {
	data, n, err = r.body.Next(r.conn.Bytes())
	if r.tracker != nil && err == nil {
		r.tracker.Body(data, r.body.Done())
	}
	return data, n, err
}

// trackerWait limits the wait for a body that only the Capture needs.
const trackerWait = time.Second

// trackRest reads the body of a request that was decided without it, before its connection is
// closed. Many clients send the body apart from the head.
func (x *exchange) trackRest() {
	closes := x.ending == lingeringClose || x.ending == reset
	answeredHere := x.decision.Respond != nil || x.summary.Answered || !x.responseStarted
	sends := !x.req.ExpectContinue && !x.isGRPC() && x.early.err == nil && x.summary.By != summary.ByClient
	if closes && answeredHere && sends && x.body.Left() <= MaxCaptured {
		x.skipBodyWith(patience{x.conn, x.server.loop.Now() + trackerWait, trackerWait})
	}
}
