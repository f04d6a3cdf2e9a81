package rollout

import "slices"

// maxEvidence is the number of failed requests that a probation keeps.
const maxEvidence = 5

// The evidence of an automatic rollback shows whether a later change has removed its cause. It has the requests
// themselves, because a record hides the credentials that a guard needs in order to get to its error. It never
// leaves the process.
type evidence struct {
	of       *retained
	config   *Configuration
	requests []requestCopy // on which the version has thrown, and which a fallback has decided
}

// evidence returns what the probation has against the active version; nil if there is nothing.
func (r *routing) evidence() *evidence {
	if requests := r.probation.thrownOn(); len(requests) > 0 {
		return &evidence{r.active.retained, r.active.config, requests}
	}
	return nil
}

// isMended reports whether the data or the configuration of a proposal remove the cause of a ban. Only requests that
// still fail without the change count: one whose token has expired may no longer get to the error.
func (v *Versions) isMended(b *ban, p *proposal) bool {
	e := b.evidence
	if e == nil || p.from.hash() == e.of.hash && same(p.config.Settings, e.config.Settings) {
		return false
	}
	failing := v.failuresOf(e.of, e.config, e.requests)
	if len(failing) == 0 {
		return b.mayBeOver(p.config)
	}
	return 2*len(v.failuresOf(newRetained(p.from), p.config, failing)) < len(failing) // a client may be at fault for some
}

// failuresOf returns the requests on which a version fails; all of them if it does not load.
func (v *Versions) failuresOf(r *retained, c *Configuration, requests []requestCopy) []requestCopy {
	s, err := newVersion(c, r, v.trialOptions(c, r, silentLog()))
	if err != nil {
		return requests
	}
	defer v.retire(s)
	t := s.newTrial()
	defer v.closeTrials(t)
	return slices.DeleteFunc(slices.Clone(requests), func(request requestCopy) bool { return !t.repeat(request).Outcome.Failed() })
}
