package scripting

import (
	"net/http"
	"slices"

	"outrider/scripting/internal/call/input"
)

// status returns what the script gets for the status of an answer. A server that has failed might have refused.
func (rt *runtime) status(answer *input.Answer, status int, optional bool) int {
	if m := &rt.again.meaning; m.failed == answer {
		status = m.status
	}
	switch {
	case status == http.StatusUnauthorized, status == http.StatusForbidden:
		rt.seen.lookedForKey = true
	case status >= http.StatusInternalServerError && !optional && rt.script.options.Guard && !slices.Contains(rt.seen.failed, answer):
		rt.seen.failed = append(rt.seen.failed, answer)
	}
	return status
}

// checkFailedSubrequests ends the run if a request passes only because the server that would refuse it has failed.
func (rt *runtime) checkFailedSubrequests(base *verdict) {
	for _, answer := range base.seen.failed {
		with := func(status int) *verdict {
			m := base.meaning
			m.failed, m.status = answer, status
			return new(rt.imagine(m))
		}
		if (rt.keepsOut(with(http.StatusUnauthorized), base) || rt.keepsOut(with(http.StatusForbidden), base)) && !rt.handlesFailure(base, with) {
			rt.refuse(refusal{RuleFailedSubrequest, "the subrequest to " + answer.Cluster() + " has failed, and might have refused this request",
				"to let requests pass while that cluster is down, add optional: true to ctx.ask"})
		}
	}
}

// handlesFailure reports whether a script means to let a request pass after 5xx: it treats that status unlike another
// that it does not expect, or it asks a spare.
func (rt *runtime) handlesFailure(base *verdict, with func(status int) *verdict) bool {
	s, other := rt.script, with(http.StatusBadRequest)
	if rt.keepsOut(other, base) || other.Cluster != base.Cluster || s.constants(other.Rule) != s.constants(base.Rule) ||
		s.treatmentOf(&other.Decision) != s.treatmentOf(&base.Decision) {
		return true
	}
	asksFewer := func(v *verdict) bool { return admits(&v.Decision) && len(v.seen.answers) < len(base.seen.answers) }
	return len(base.seen.answers) > 1 && (asksFewer(other) || asksFewer(with(http.StatusOK)))
}
