package lint

import (
	"slices"

	"github.com/dop251/goja/ast"

	"outrider/scripting/internal/analysis/flow"
	"outrider/scripting/internal/engine/srcfile"
)

// discarded warns of a response that a statement makes, but does not return.
func (f *openCheckFinder) discarded(e ast.Expression, in ast.Statement) {
	switch n := e.(type) {
	case *ast.BinaryExpression:
		f.discarded(n.Right, in)
	case *ast.ConditionalExpression:
		f.discarded(n.Consequent, in)
		f.discarded(n.Alternate, in)
	case *ast.ObjectLiteral, *ast.Identifier:
		if slices.ContainsFunc(f.flow.Values(n), isResponse) {
			f.report(n, discarding(in, mayRefuse(f.flow, n)), "this decision has no effect: return it")
		}
	case *ast.CallExpression:
		f.discardedResult(n, in)
	}
}

func (f *openCheckFinder) discardedResult(call *ast.CallExpression, in ast.Statement) {
	isPure := func(functions []flow.Value) bool {
		return !hasSideEffects(f.flow, functions, make(map[flow.Value]bool))
	}
	switch _, method := flow.MethodOf(call); {
	case f.flow.Is(call.Callee, flow.Function):
		if slices.ContainsFunc(f.flow.Values(call), isResponse) && !f.passesContainer(call) {
			proven := discarding(in, mayRefuse(f.flow, call) && isPure(f.flow.Values(call.Callee)))
			f.report(call, proven, "the decision that this call returns has no effect: return it")
		}
	case method == "forEach" && len(call.ArgumentList) > 0:
		if callback := f.flow.Values(call.ArgumentList[0]); len(callback) == 1 && slices.ContainsFunc(f.flow.Results(callback[0]), isResponse) {
			proven := discarding(in, areRefusals(statusesOf(f.flow, f.flow.Results(callback[0]))) && isPure(callback))
			f.report(call.ArgumentList[0], proven, "forEach ignores the decision that this function returns: use a for loop")
		}
	}
}

// discarding returns the effect of a statement that drops a decision.
func discarding(statement ast.Statement, isRefusal bool) effect {
	if !isRefusal {
		return effect{}
	}
	return effect{discards: statement}
}

// labelledStatus returns the status in a decision that JavaScript has read as a block with labels.
func (f *openCheckFinder) labelledStatus(decision *ast.LabelledStatement) (statuses []flow.Value) {
	srcfile.Walk(decision, func(node any) bool {
		if label, ok := node.(*ast.LabelledStatement); ok && label.Label.Name == "status" {
			if value, ok := label.Statement.(*ast.ExpressionStatement); ok {
				statuses = f.flow.Values(value.Expression)
			}
		}
		return true
	})
	return statuses
}

// passesContainer reports whether a call may return an object that it is given, as one does that logs or
// changes a decision.
func (f *openCheckFinder) passesContainer(call *ast.CallExpression) bool {
	return slices.ContainsFunc(call.ArgumentList, func(argument ast.Expression) bool {
		return slices.ContainsFunc(f.flow.Values(argument), func(v flow.Value) bool {
			return v.Kind == flow.Container && slices.Contains(f.flow.Values(call), v)
		})
	})
}

// hasSideEffects reports whether a function, or one that it calls, may throw or store a value. It may then refuse
// a request in another way than by its result.
func hasSideEffects(graph *flow.Graph, functions []flow.Value, visited map[flow.Value]bool) (found bool) {
	for _, f := range functions {
		if f.Kind != flow.Function || visited[f] {
			continue
		}
		visited[f] = true
		srcfile.Walk(f.Node, func(node any) bool {
			switch n := node.(type) {
			case *ast.AssignExpression, *ast.ThrowStatement:
				found = true
			case *ast.CallExpression:
				_, method := flow.MethodOf(n)
				found = found || slices.Contains([]string{"push", "unshift", "add", "set", "assign"}, method) ||
					hasSideEffects(graph, graph.Values(n.Callee), visited)
			}
			return !found
		})
	}
	return found
}
