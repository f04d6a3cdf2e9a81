package scripting

import (
	"net/http"
	"slices"

	"outrider/scripting/internal/call/decision"
	"outrider/scripting/internal/call/input"
	"outrider/scripting/internal/call/pathprefix"
)

// An input is doubtful if it may not mean what a guard takes it for. If the guard has read one and lets the request
// pass, it also decides the other meaning, and the client is refused if that would be kept out. The kinds of input are
// in doubt_paths.go, doubt_values.go and doubt_subrequests.go.

// The rules of the decisions that refuse a doubtful request.
const (
	RuleAmbiguousPath    = "ambiguous path"
	RuleAmbiguousValue   = "ambiguous value"
	RuleFailedSubrequest = "failed subrequest"
)

// IsDoubt reports whether a rule is one of those.
func IsDoubt(rule string) bool {
	return rule == RuleAmbiguousPath || rule == RuleAmbiguousValue || rule == RuleFailedSubrequest
}

// A meaning is one way to understand a request. The zero value is the request as it was sent.
type meaning struct {
	path       string // "" is the one that was sent
	reading    reading
	lastValues bool // of repeated parameters
	unknownKey bool // a word such as constructor is one that no object has

	failed *input.Answer // has this status in place of its own; nil if there is none
	status int

	stranger bool // the request has no credentials
}

// decisionReads holds what one decision of a guard has read.
type decisionReads struct {
	doubtfulPath bool
	usedPathIn   bool
	repeated     bool            // a parameter with several values
	inherited    bool            // a word such as constructor
	answers      []*input.Answer // of all its subrequests
	failed       []*input.Answer // those with 5xx that are not optional
	clusters     []string        // that it names, if there is a doubt

	credentials
}

func (r *decisionReads) hasDoubts() bool {
	return r.doubtfulPath || r.repeated || r.inherited || r.failed != nil
}

// A verdict is the decision for one meaning.
type verdict struct {
	Decision

	meaning meaning
	seen    decisionReads
}

// A doubt is another meaning that a verdict has left open.
type doubt struct {
	meaning meaning
	refusal refusal // for the case that it is kept out
}

// A refusal answers a doubtful request in place of the script. It is no failure, since any client can cause it.
type refusal struct {
	rule   string
	cause  string // for the client
	remedy string // for the script's author; "" if that has been logged
}

// maxMeanings limits the decisions for one request.
const maxMeanings = pathprefix.MaxRespelled

// examine decides the other meanings of a request, and those that they lead to. It returns their verdicts, or ends the
// run if it refuses the request or needs a further input. It may add limits to first.
func (rt *runtime) examine(first *verdict) (others []*verdict) {
	all := []*verdict{first}
	for i := 0; i < len(all); i++ { // the list grows
		base := all[i]
		if !admits(&base.Decision) {
			continue
		}
		rt.checkFailedSubrequests(base)
		for _, open := range slices.Concat(rt.pathDoubts(base), valueDoubts(base)) {
			if slices.ContainsFunc(all, func(known *verdict) bool { return known.meaning == open.meaning }) {
				continue
			}
			if len(all) == maxMeanings {
				rt.refuse(open.refusal)
			}
			other := rt.repeat(open.meaning)
			rt.endIfUndecided(&other, open.refusal)
			switch isPath := other.meaning.path != base.meaning.path; {
			case !rt.keepsOut(&other, base) && (!isPath || rt.reconcile(first, base, &other)):
			case isPath && rt.isLikeAnyOtherSpelling(&other, base):
				other.Decision = Decision{Outcome: Exception} // nothing follows from it
			default:
				rt.refuse(open.refusal)
			}
			all = append(all, &other)
		}
	}
	return all[1:]
}

// endIfUndecided ends the run if a repetition needs a further input, or if req.pathIn has refused it.
func (rt *runtime) endIfUndecided(other *verdict, otherwise refusal) {
	if rt.wanted != nil && !rt.state.Awaited.MayAskForDoubt(rt.wanted, other.seen.answers) {
		rt.wanted = nil
		otherwise.cause = "the request has a second meaning, for which the script would repeat a POST, or send too many subrequests"
		rt.refuse(otherwise)
	}
	if rt.wanted != nil || rt.refusal != nil {
		rt.unwind()
	}
}

// forwards reports whether a decision lets a request pass. Outbound calls and calls to a service need no cluster for that.
func forwards(d *Decision) bool { return d.Respond == nil && !d.Outcome.Failed() }

// admits reports whether the client gets what a guard may protect: a backend's response, or one of the script's own.
func admits(d *Decision) bool {
	return forwards(d) || d.Respond != nil && d.Respond.Status < http.StatusBadRequest
}

// keepsOut reports whether other refuses what base admits. After a look for a credential, a response may be a login page
// or the way to it. A permanent redirect is not, nor one to the page that the client wants.
func (rt *runtime) keepsOut(other, base *verdict) bool {
	switch r := other.Respond; {
	case !admits(&other.Decision):
		return true
	case r == nil:
		return other.Outcome == NoRoute && base.Outcome != NoRoute || rt.diverts(other, base)
	case base.Respond != nil && base.Respond.Status == r.Status, r.Status == http.StatusMovedPermanently, r.Status == http.StatusPermanentRedirect:
		return false
	}
	return other.seen.looked() && (other.meaning.path == "" || !other.Respond.RedirectsTo(rt.sentPath()))
}

// diverts reports whether other goes elsewhere than base after a look for a credential, as to a login page. The last
// value of a parameter is left to choose its own cluster.
func (rt *runtime) diverts(other, base *verdict) bool {
	s, hasLooked := rt.script, other.seen.lookedForKey || other.seen.addressChecks > base.seen.addressChecks
	return hasLooked && other.meaning.lastValues == base.meaning.lastValues &&
		(!slices.Equal(other.clusters(), base.clusters()) || s.constants(other.Path) != s.constants(base.Path))
}

// refuse ends the run.
func (rt *runtime) refuse(r refusal) {
	rt.refusal = &r
	rt.unwind()
}

// takeRefusal returns the decision that replaces one of a refused request. It logs the first real request for each
// cause, by its id, since the request may hold a credential.
func (rt *runtime) takeRefusal(replaced *Decision) Decision {
	r, s := rt.refusal, rt.script
	rt.refusal = nil
	d := Decision{Respond: input.Refusal(http.StatusBadRequest, r.cause), Outcome: decision.Responded, Rule: r.rule}
	if r.rule == RuleFailedSubrequest {
		d.Respond = input.Unavailable(r.cause)
	}
	d.InheritProtection(replaced) // without its CORS headers, a page could not read the status
	if r.remedy == "" {
		return d
	}
	if rt.isTraced() {
		rt.Inputs.Trace.Choices = [][2]string{{"remedy", r.remedy}}
	}
	if request := rt.view.request; request != nil && rt.ticket.live() && request.Origin() != (Origin{}) && s.throttle.First(r.cause) {
		s.log.WithField("id", request.ID()).Warnf("%s: a request has got %d, because %s; %s; further ones like it are not logged",
			s.source.Name, d.Respond.Status, r.cause, r.remedy)
	}
	return d
}
