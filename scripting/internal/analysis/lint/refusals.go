package lint

import (
	"net/http"
	"slices"

	"github.com/dop251/goja/ast"

	"outrider/scripting/internal/analysis/flow"
	"outrider/scripting/internal/engine/srcfile"
)

// mayRefuse reports whether an expression can be a decision that refuses the request.
func mayRefuse(graph *flow.Graph, e ast.Expression) bool {
	if choice, ok := e.(*ast.ConditionalExpression); ok {
		return mayRefuse(graph, choice.Consequent) || mayRefuse(graph, choice.Alternate)
	}
	return areRefusals(statusesAt(graph, e))
}

// statusesAt returns the statuses that an expression can respond with.
func statusesAt(graph *flow.Graph, e ast.Expression) []flow.Value {
	statuses := statusesOf(graph, graph.Values(e))
	if call, ok := e.(*ast.CallExpression); ok { // a helper such as reply(401) has the statuses of all its calls
		for _, argument := range call.ArgumentList {
			if given := graph.Values(argument); len(given) == 1 && slices.Contains(statuses, given[0]) {
				statuses = given
			}
		}
	}
	return statuses
}

// areRefusals reports whether some of these statuses are known, and all of those keep a client out. A temporary
// redirect counts, since it may lead to a login.
func areRefusals(statuses []flow.Value) (found bool) {
	for _, v := range statuses {
		switch status := v.Status(); {
		case status == 0:
		case status == http.StatusFound, status == http.StatusSeeOther, status == http.StatusTemporaryRedirect, status/100 == 4:
			found = true
		default:
			return false
		}
	}
	return found
}

// movesPage reports whether an expression only responds with a redirect, or with 410 Gone.
func movesPage(graph *flow.Graph, e ast.Expression) bool {
	statuses := statusesAt(graph, e)
	return len(statuses) > 0 && !slices.ContainsFunc(statuses, func(v flow.Value) bool { return v.Status()/100 != 3 && v.Status() != http.StatusGone })
}

// statusesOf returns the values of respond.status in some decisions.
func statusesOf(graph *flow.Graph, decisions []flow.Value) []flow.Value {
	return graph.Property(graph.Property(decisions, "respond"), "status")
}

// isResponse reports whether a value is an object with the key respond.
func isResponse(v flow.Value) bool {
	for key := range namedProperties(v.Node) {
		if isKey(key, "respond") {
			return true
		}
	}
	return false
}

// findLogin returns the value of [Findings.Login].
func findLogin(s *srcfile.File, graph *flow.Graph) srcfile.Position {
	var objects []flow.Value
	for _, node := range graph.Nodes {
		if e, ok := node.(*ast.ObjectLiteral); ok {
			objects = append(objects, graph.Values(e)...)
		}
	}
	if len(graph.Property(objects, "respond")) == 0 {
		return srcfile.Position{}
	}
	for _, status := range graph.Property(objects, "status") { // of any object, since the graph can lose one on its way
		if status.Status() == http.StatusUnauthorized {
			return s.At(status.Node.Idx0())
		}
	}
	return srcfile.Position{}
}
