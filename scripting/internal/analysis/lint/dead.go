package lint

import (
	"slices"

	"github.com/dop251/goja/ast"

	"outrider/scripting/internal/analysis/flow"
)

// A literalTest compares a property of the request with literals. It has a constant value if none of them can match.
type literalTest struct {
	test     ast.Expression
	value    bool
	literals []flow.Value
}

// noteTest notes a test that has a value unless the subject matches one of some values.
func (f *openCheckFinder) noteTest(test ast.Expression, value bool, subject ast.Expression, with []flow.Value) {
	f.comparesIP = f.comparesIP || f.flow.Is(subject, flow.IP)
	if len(with) > 0 && (f.flow.Is(subject, flow.Host, flow.IP, flow.Path, flow.LowerPath, flow.CleanPath, flow.CleanPathPart) || f.isAuthority(subject)) {
		f.tests = append(f.tests, literalTest{test, value, with})
	}
}

// reportDead reports the literals that never match, each with its reason, and with the test that is constant as a result.
func (f *openCheckFinder) reportDead(dead map[ast.Node]string) {
	for _, t := range f.tests {
		if slices.ContainsFunc(t.literals, func(v flow.Value) bool { return dead[v.Node] == "" }) {
			continue
		}
		first := t.literals[0].Node
		f.report(first, effect{test: t.test, value: t.value, subject: first, neverMatches: true}, dead[first])
	}
	for literal, reason := range dead { // the caller sorts the warnings
		f.report(literal, effect{}, reason)
	}
}
