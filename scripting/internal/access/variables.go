package access

import (
	"slices"
	"strings"

	"github.com/dop251/goja/ast"
	"github.com/dop251/goja/token"

	"outrider/scripting/internal/flow"
)

// RequiredVariables returns the expressions where a missing variable of ctx.env could let a client in: those
// that are compared with request data, or built into a text or a key. A missing header equals a missing
// variable, and any client can send "undefined". The map has the names of the variables; "" is a computed one.
func RequiredVariables(graph *flow.Graph) map[ast.Expression][]string {
	f := useFinder{graph: graph, required: make(map[ast.Expression][]string), logged: make(map[any]bool)}
	for _, node := range graph.Nodes {
		f.visit(node)
	}
	return f.required
}

type useFinder struct {
	graph    *flow.Graph
	required map[ast.Expression][]string
	logged   map[any]bool // texts that only go to the console
}

func (f *useFinder) visit(node any) {
	switch n := node.(type) {
	case *ast.BinaryExpression:
		f.binary(n)
	case *ast.AssignExpression:
		if n.Operator == token.PLUS {
			f.require(n.Right)
		}
		if target, ok := n.Left.(*ast.BracketExpression); ok {
			f.require(target.Member)
		}
	case *ast.TemplateLiteral:
		if !f.logged[n] {
			f.require(n.Expressions...)
		}
	case *ast.SwitchStatement:
		for _, c := range n.Body {
			if c.Test != nil {
				f.compare(n.Discriminant, c.Test)
			}
		}
	case *ast.PropertyKeyed:
		f.require(n.Key)
	case *ast.BracketExpression:
		f.search(n.Left, n.Member)
	case *ast.CallExpression:
		f.call(n)
	case *ast.NewExpression:
		// A Set or Map is empty then, and the code of the script's own classes is followed.
		if name := f.graph.Global(n.Callee); name != "Set" && name != "Map" && !f.graph.Is(n.Callee, flow.Container) {
			f.require(n.ArgumentList...)
		}
	}
}

func (f *useFinder) binary(e *ast.BinaryExpression) {
	switch e.Operator {
	case token.PLUS:
		if f.logged[e] {
			f.logged[e.Left], f.logged[e.Right] = true, true
		} else {
			f.require(e.Left, e.Right)
		}
	case token.EQUAL, token.NOT_EQUAL, token.STRICT_EQUAL, token.STRICT_NOT_EQUAL, token.LESS, token.GREATER, token.LESS_OR_EQUAL, token.GREATER_OR_EQUAL, token.IN:
		f.compare(e.Left, e.Right)
	}
}

func (f *useFinder) compare(a, b ast.Expression) {
	f.search(a, b)
	f.search(b, a)
}

// search notes a value that is looked for in something that may depend on the request.
func (f *useFinder) search(in, value ast.Expression) {
	if !f.graph.IsFixed(in) {
		f.require(value)
	}
}

// call notes the arguments of a function whose code is not followed, since it may make a text of them.
func (f *useFinder) call(e *ast.CallExpression) {
	receiver, method := flow.MethodOf(e)
	switch global := f.graph.Global(e.Callee); {
	case strings.HasPrefix(global, "console."):
		for _, argument := range e.ArgumentList {
			f.logged[argument] = true
		}
	case global == "Object.fromEntries":
		f.requireKeys(e)
	case f.graph.Is(e.Callee, flow.Function, flow.Container), f.graph.IsNumeric(e), global == "Boolean", global == "isNaN":
	case slices.Contains([]string{"push", "unshift", "add", "set"}, method) && f.graph.Is(receiver, flow.Container):
	case slices.Contains([]string{"includes", "indexOf", "lastIndexOf", "has", "get", "test"}, method) && len(e.ArgumentList) > 0:
		f.search(receiver, e.ArgumentList[0])
		if !f.graph.IsFixed(e.ArgumentList[0]) {
			f.requireKeys(receiver)
		}
	case method == "join":
		f.requireKeys(receiver)
		fallthrough
	default:
		f.require(e.ArgumentList...)
	}
}

func (f *useFinder) require(operands ...ast.Expression) {
	for _, e := range operands {
		f.note(e, f.graph.Values(e))
	}
}

// requireKeys notes an array, Set or Map that may have a variable as an element or a key.
func (f *useFinder) requireKeys(e ast.Expression) {
	for _, v := range f.graph.Values(e) {
		f.note(e, f.graph.Keys(v))
	}
}

func (f *useFinder) note(e ast.Expression, values []flow.Value) {
	for _, v := range values {
		if v.Kind == flow.Variable && !slices.Contains(f.required[e], v.Name) {
			f.required[e] = append(f.required[e], v.Name)
		}
	}
}
