package envuse

import (
	"slices"

	"github.com/dop251/goja/ast"
	"github.com/dop251/goja/token"

	"outrider/scripting/internal/analysis/flow"
)

// Required returns the places at which a guard fails requests if a variable is missing. It leaves out the
// variables that the script tests anywhere, since such a test may keep a call from reaching the use.
func Required(graph *flow.Graph, uses []Use) (required []flow.VariableRead) {
	tested := testedVariables(graph)
	for _, use := range uses {
		for _, name := range use.failsWithout(graph, uses[use.First]) {
			if !tested[name] {
				required = append(required, flow.VariableRead{Name: name, At: use.At})
			}
		}
	}
	return required
}

// failsWithout returns the variables whose absence is known to make a use throw.
func (u Use) failsWithout(graph *flow.Graph, first Use) []string {
	mayBeAbsent := func(e ast.Expression) bool {
		return graph.Is(e, flow.UndefinedIfAbsent) || u.Kind == Loose && graph.Is(e, flow.NullIfAbsent)
	}
	switch {
	case u.Kind == FirstOperand:
		return nil
	case u.Kind == Converted, mayBeAbsent(first.At),
		u.Kind == Sought && graph.Is(first.At, flow.Host, flow.IP, flow.Path, flow.CleanPath, flow.NullIfAbsent):
		return u.Variables
	case mayBeAbsent(u.At):
		return first.Variables
	}
	return nil
}

func testedVariables(graph *flow.Graph) map[string]bool {
	tested := make(map[string]bool)
	for _, node := range graph.Nodes {
		for _, v := range graph.Values(testedBy(graph, node)) {
			if v.Kind == flow.Variable {
				tested[v.Name] = true
			}
		}
	}
	return tested
}

// testedBy returns the expression that a node takes as a condition or compares with a constant; nil if there is none.
func testedBy(graph *flow.Graph, node any) ast.Expression {
	switch n := node.(type) {
	case *ast.IfStatement:
		return n.Test
	case *ast.ConditionalExpression:
		return n.Test
	case *ast.UnaryExpression:
		if n.Operator == token.NOT || n.Operator == token.TYPEOF {
			return n.Operand
		}
	case *ast.BinaryExpression:
		isEquality := slices.Contains([]token.Token{token.EQUAL, token.NOT_EQUAL, token.STRICT_EQUAL, token.STRICT_NOT_EQUAL}, n.Operator)
		if n.Operator == token.LOGICAL_AND || isEquality && graph.IsFixed(n.Right) {
			return n.Left
		}
	}
	return nil
}
