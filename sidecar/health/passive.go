package health

import (
	"fmt"
	"time"
)

// Passive configures when failed requests alone eject a target. The zero value is off.
type Passive struct {
	Failures int           // failures within Window that eject it; 0 means never
	Majority bool          // they must also outnumber the successes within Window
	Window   time.Duration // time that a failure counts
	For      time.Duration // length of the first ejection; each further one is twice as long
	MaxOut   float64       // largest share of a cluster's targets that may be ejected at a time
	On       Kinds         // failures that count
}

// Kind classifies a failed request.
type Kind uint8

// The kinds of failures. ConnectRefused and ConnectFailure also count like a failed check;
// a check may not notice the others. Only ConnectRefused is certain: no request can succeed
// at the moment. Every other kind may have been one slow moment.
const (
	ConnectRefused  Kind = iota // the host refused the connection, or cannot be reached
	ConnectFailure              // no connection in time, or no TLS on it
	ResponseTimeout             // no response head in time
	ConnectionReset             // the connection ended inside an exchange
	FailureStatus               // a response whose status counts as a failure
)

// Kinds is a set of kinds, one bit each.
type Kinds uint8

// KindsOf returns the set of the given kinds.
func KindsOf(kinds ...Kind) (s Kinds) {
	for _, k := range kinds {
		s |= 1 << k
	}
	return s
}

func (s Kinds) has(k Kind) bool { return s&(1<<k) != 0 }

const (
	// maxEjection limits the doubling of the ejection time, unless For is longer.
	maxEjection = 5 * time.Minute
	// minHealthy is the time without an ejection after which the next one is as short as
	// the first; twice the length of the last ejection, if that is longer.
	minHealthy = time.Minute
)

// stage is the present step of an ejection.
type stage uint8

const (
	serving stage = iota
	ejected       // gets no requests until a time, or until checks saw it fail and recover
	onTrial       // gets one request at a time: the next result decides
)

// ejection is a circuit breaker: it takes a target out because of failed requests. Its
// methods are given the time by their caller.
type ejection struct {
	stage     stage
	until     time.Time       // end of the ejection
	failures  []failedRequest // within the window, the oldest first; at most Passive.Failures
	uncertain time.Time       // last failure that was not a refused connection
	ejections int             // in a row
	back      time.Time       // when the last trial succeeded
	duration  time.Duration
	reason    string // for the operator
	refused   bool   // only refused connections led to it: a connection ends it
}

type failedRequest struct {
	at     time.Time
	reason string
}

// fail records a failure. mayEject reports whether the target may be ejected; certain is
// true if all failures that count were refused connections.
func (e *ejection) fail(p Passive, ev Evidence, now time.Time, mayEject func(certain bool) bool) {
	if p.Failures == 0 || e.stage == ejected {
		return // the request was in flight when the target was ejected
	}
	for len(e.failures) > 0 && now.Sub(e.failures[0].at) >= p.Window {
		e.failures = e.failures[1:]
	}
	e.failures = append(e.failures, failedRequest{now, ev.Reason})
	if ev.Kind != ConnectRefused {
		e.uncertain = now
	}
	certain := e.uncertain.Before(e.failures[0].at)
	switch {
	case e.stage == onTrial:
		e.eject(p, now, e.reasons().describe(" on trial"))
		e.refused = certain
	case len(e.failures) >= p.Failures && mayEject(certain):
		e.eject(p, now, e.reasons().describe(" in "+p.Window.String()))
		e.refused = certain
	case len(e.failures) >= p.Failures:
		e.failures = e.failures[1:]
	}
}

// reasons returns the reasons of the failures that count.
func (e *ejection) reasons() (all reasons) {
	for _, f := range e.failures {
		all = all.add(f.reason)
	}
	return all
}

func (e *ejection) eject(p Passive, now time.Time, why string) {
	if e.stage == serving && now.Sub(e.back) > max(2*e.duration, minHealthy) {
		e.ejections = 0
	}
	e.duration = ejectionTime(p.For, e.ejections)
	e.stage, e.until = ejected, now.Add(e.duration)
	e.reason = fmt.Sprintf("%s; ejected for %v", why, e.duration)
	e.ejections++
	e.failures = nil
}

// isOut reports whether failed requests have taken the target out, and it is not back yet.
func (e *ejection) isOut() bool { return e.stage == ejected || e.stage == onTrial }

// ejectionTime returns the length of an ejection after that many earlier ones in a row.
func ejectionTime(first time.Duration, before int) time.Duration {
	d := first
	for ; before > 0 && d < maxEjection; before-- {
		d *= 2
	}
	return min(d, max(first, maxEjection))
}

// succeed records a success, which ends a trial and has no other effect.
func (e *ejection) succeed(now time.Time) {
	if e.stage == onTrial {
		e.stage, e.back = serving, now
	}
}

// startTrial starts the trial if the ejection is over.
func (e *ejection) startTrial(now time.Time) {
	if reached(e.due(), now) {
		e.stage = onTrial
	}
}

// endEarly forgets earlier failures and starts the trial: checks have seen the target fail and
// recover since, so it was restarted.
func (e *ejection) endEarly() {
	e.failures = nil
	if e.stage == ejected {
		e.stage = onTrial
	}
}

// due returns the end of the ejection; zero if there is none.
func (e *ejection) due() time.Time {
	if e.stage != ejected {
		return time.Time{}
	}
	return e.until
}

// cancel ends the ejection or trial at once.
func (e *ejection) cancel() {
	e.stage, e.failures = serving, nil
}

// adopt applies other settings. A running ejection continues unless Passive is now off.
func (e *ejection) adopt(p Passive) {
	if p.Failures == 0 {
		*e = ejection{}
	}
}

// mayEject reports whether one more target may be ejected when out of all already are.
func (p Passive) mayEject(out, all int) bool { return float64(out+1) <= p.MaxOut*float64(all) }
