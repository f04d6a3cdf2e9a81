package health

import (
	"time"

	"outrider/sidecar/health/check"
)

// patientSpacing is the least time between two patient checks that fail, as a multiple of their timeout.
const patientSpacing = 10

// patience decides which TCP checks wait for the rest of a response until their timeout.
//
// A check usually closes its sending side when the response pauses, to fail soon. But some servers and proxies
// then drop what they have yet to send. So a backend that is out because of a wrong response gets a patient
// check now and then. If that passes after a pause, all further checks are patient.
type patience struct {
	needed  bool      // a patient check has passed after a pause
	wrong   bool      // the last check got a wrong response
	running bool      // the check that runs is patient
	next    time.Time // no patient check before then, unless it is needed
}

// checkerFor returns the check that begins now.
func (w *watch) checkerFor(now time.Time) check.Checker {
	p := &w.patience
	_, tcp := w.target.checker().(check.TCP)
	p.running = tcp && (p.needed || p.wrong && (w.pending || w.streak.Down) && !now.Before(p.next))
	return w.target.patientChecker(p.running)
}

// patientChecker returns the target's check, and makes it patient if it can be and is asked to.
func (t *Target) patientChecker(patient bool) check.Checker {
	checker := t.checker()
	if tcp, ok := checker.(check.TCP); patient && ok {
		tcp.Patient = true
		return tcp
	}
	return checker
}

// note records the result of a check, which has taken some time.
func (p *patience) note(err error, took, timeout time.Duration, now time.Time) {
	p.wrong = check.IsWrongResponse(err)
	switch {
	case !p.running:
	case p.wrong:
		p.next = now.Add(patientSpacing * timeout)
	case err == nil && took > check.ResponsePause:
		p.needed = true
	}
}
