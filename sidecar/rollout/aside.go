package rollout

import (
	"errors"
	"time"

	"outrider/scripting"
)

var errNoReturn = errors.New("the version did not return in time")

// routeAside routes a copy of a request; see decideAside.
func (s *version) routeAside(c requestCopy, r Request) scripting.Decision {
	if d, returned := decideAside(s.route, s.limit(), c, r); returned {
		return d
	}
	return s.fail(scripting.Timeout, errNoReturn)
}

// decideAside decides on a copy of a request on another goroutine, so that the caller can go on after the limit if
// the call is stuck. Meanwhile the caller gets the inputs that the script asks for from r, as if the
// version were the only one. Without r, the script has only the inputs in the copy.
func decideAside(decide func(scripting.Request) scripting.Decision, limit time.Duration, c requestCopy, r Request) (_ scripting.Decision, returned bool) {
	o := &original{work: make(chan func(scripting.LiveRequest)), gone: make(chan struct{})}
	defer close(o.gone)
	if r != nil {
		c.original = o
		r.BeforeLongCall()
		r.ReleaseParsed()
	}
	decided := make(chan scripting.Decision, 1)
	go func() { decided <- decide(&c) }()
	const steps = 16 // a pause of the process counts as one
	ticker := time.NewTicker(limit / steps)
	defer ticker.Stop()
	for left := steps; left > 0; {
		select {
		case d := <-decided:
			return d, true
		case work := <-o.work:
			work(r)
			ticker.Reset(limit / steps)
			left = steps
		case <-ticker.C:
			left--
		}
	}
	return scripting.Decision{}, false
}

// An original is a request that waits in decideAside. Only its own goroutine may use the request.
type original struct {
	work chan func(scripting.LiveRequest)
	gone chan struct{} // closed when it no longer waits
}

// do runs work on the request's goroutine and waits for it. It reports false if the request is gone.
func (o *original) do(work func(scripting.LiveRequest)) bool {
	done := make(chan struct{})
	select {
	case o.work <- func(r scripting.LiveRequest) { defer close(done); work(r) }:
		<-done
		return true
	case <-o.gone:
		return false
	}
}
