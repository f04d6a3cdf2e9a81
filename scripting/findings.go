package scripting

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/dop251/goja/ast"

	"outrider/scripting/internal/analysis/lint"
	"outrider/scripting/internal/call/input"
	"outrider/scripting/support/headroom"
	"outrider/scripting/support/spelling"
)

// unlessGuard ends the message of a rule that applies only to guards.
const unlessGuard = "if the script checks no access, set script.guard: false"

// review reports what the analysis has found: as an error if the options refuse it, and otherwise as warnings.
func (s *Script) review(job *headroom.Job) error {
	found := s.found
	if err := errors.Join(s.refuseIneffective(found.Warnings), s.checkUnlisted()); err != nil {
		return err
	}
	if s.options.Guard {
		s.warnOfEmpty()
		s.warnOfUnset()
	} else if found.Login.Line > 0 && len(s.options.Secrets) == 0 { // with secrets, guard: false is a deliberate choice
		s.warnf("%s responds with 401, but script.guard is false, so a client may get in by making the script fail; remove script.guard", s.source.Place(found.Login))
	}
	tree, err := s.source.Parse(job) // compile has rewritten its own
	if err != nil {
		return err
	}
	s.warnOfFindings(found, s.findFailures(tree))
	return nil
}

// refuseIneffective returns an error for each check of a guard that provably never refuses a request.
func (s *Script) refuseIneffective(findings []lint.Warning) error {
	if !s.options.Guard || !s.options.RejectIneffective {
		return nil
	}
	var refused []error
	for _, w := range findings {
		if w.Ineffective && len(refused) < maxWarnings {
			refused = append(refused, s.source.ErrorAt(w.At, w.Message+". A guard does not load with a check that never refuses; "+unlessGuard))
		}
	}
	return errors.Join(refused...)
}

// warnOfFindings lists the findings, and notes the first one by which every request fails.
func (s *Script) warnOfFindings(found *lint.Findings, failures []lint.Warning) {
	if i := slices.IndexFunc(found.Literals, func(l lint.Literal) bool { return l.Mistake != "" }); i >= 0 && found.AlwaysInvalid {
		s.failsEveryRequest = s.source.ErrorAt(s.source.At(found.Literals[i].At), "every request fails, because route returns no valid decision: "+found.Literals[i].Mistake)
	}
	s.warnOfUnknownLiterals(found.Literals)
	for _, w := range slices.Concat(found.Warnings, failures) {
		if w.Missing != "" {
			s.missing = append(s.missing, Missing{What: w.Missing, Message: s.source.Place(w.At) + ": " + w.Message})
		}
		if w.Certain {
			w.Message = "every request fails here: " + w.Message
			s.failsEveryRequest = cmp.Or[error](s.failsEveryRequest, s.source.ErrorAt(w.At, w.Message))
		}
		s.warnf("%s: %s", s.source.Place(w.At), w.Message)
	}
}

// warnOfUnknownLiterals warns of returned cluster names that do not exist, and of
// invalid decisions. They are not errors: clusters change with the configuration, and the
// return statement may never be reached.
func (s *Script) warnOfUnknownLiterals(literals []lint.Literal) {
	for _, l := range literals {
		if l.Mistake != "" {
			s.warnf("%s: returning this fails the request: %s", s.source.At(l.At), l.Mistake)
			continue
		}
		if _, _, ok := s.options.Configured.Health(l.Name); !ok {
			message := fmt.Sprintf("%s: route returns %q, which is not a cluster%s", s.source.At(l.At), l.Name, spelling.DidYouMean(l.Name, s.options.Configured.Names()))
			s.missing = append(s.missing, Missing{What: "cluster " + l.Name, Message: message, Returned: true})
			s.Warn(message)
		}
	}
}

// findFailures finds nothing if the script has replaced a global object that the check reads, such as
// console, by another value.
func (s *Script) findFailures(tree *ast.Program) (warnings []lint.Warning) {
	rt, _ := s.acquire(input.Live(nil))
	if rt == nil {
		return nil
	}
	s.watch()
	defer func() {
		if recover() != nil {
			warnings, rt.broken = nil, true
		}
		s.release(rt)
	}()
	return lint.FindFailures(s.source, tree, lint.Environment{
		Realm: &rt.Realm, Clusters: s.options.Configured, Tokens: s.options.Tokens, Throttle: s.throttle, Data: s.data, Ranges: s.ranges,
	})
}
