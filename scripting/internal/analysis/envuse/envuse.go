// Package envuse finds the places at which a guard needs a variable of ctx.env.
package envuse

import (
	"slices"
	"strings"

	"github.com/dop251/goja/ast"
	"github.com/dop251/goja/token"

	"outrider/scripting/internal/analysis/flow"
)

// A Use is an expression at which a missing or empty variable of ctx.env could let a client in. A missing header equals
// a missing variable, and any client can send the text "undefined".
type Use struct {
	At        ast.Expression
	Kind      UseKind
	Variables []string // that its value may come from; "" is a computed name
	Emptied   []string // the variables that make an operand, or an element of it, empty if they are empty
	First     int      // the index of the FirstOperand that belongs to a use of a later kind
}

// A UseKind says what happens to the value of a Use.
type UseKind uint8

// The kinds of uses.
const (
	Converted    UseKind = iota // a value that becomes a text, a key or a number
	FirstOperand                // the left side of a test of equality, or the object of a search
	Compared                    // the right side of a strict test of equality
	Loose                       // the right side of == or !=
	Sought                      // the argument of a search
	Bytes                       // the second argument of timingSafeEqual
)

// Find returns the uses in a script. Secrets are never missing, so they have none.
func Find(graph *flow.Graph, secrets []string) []Use {
	f := useFinder{graph: graph, secrets: secrets, logged: make(map[any]bool)}
	for _, node := range graph.Nodes {
		f.visit(node)
	}
	return f.uses
}

// Detach returns the expressions of uses with their indexes. It leaves only their positions in the uses, which then
// neither keep the syntax tree nor change with it.
func Detach(uses []Use) map[ast.Expression]int {
	indexes := make(map[ast.Expression]int)
	for i, use := range uses {
		indexes[use.At], uses[i].At = i, &ast.Identifier{Idx: use.At.Idx0()}
	}
	return indexes
}

type useFinder struct {
	graph   *flow.Graph
	secrets []string
	uses    []Use
	logged  map[any]bool // texts that only go to the console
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
		var labels []ast.Expression
		for _, c := range n.Body {
			if c.Test != nil {
				labels = append(labels, c.Test)
			}
		}
		f.equality(Compared, n.Discriminant, labels...)
	case *ast.PropertyKeyed:
		f.require(n.Key)
	case *ast.BracketExpression:
		f.add(f.operand(n.Member, f.graph.Values(n.Member), n.Left))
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
	case token.STRICT_EQUAL, token.STRICT_NOT_EQUAL:
		f.equality(Compared, e.Left, e.Right)
	case token.EQUAL, token.NOT_EQUAL:
		f.equality(Loose, e.Left, e.Right)
	case token.LESS, token.GREATER, token.LESS_OR_EQUAL, token.GREATER_OR_EQUAL, token.IN:
		f.add(f.operand(e.Left, f.graph.Values(e.Left), e.Right))
		f.add(f.operand(e.Right, f.graph.Values(e.Right), e.Left))
	}
}

// equality notes that a value is compared with each of some others.
func (f *useFinder) equality(kind UseKind, left ast.Expression, rights ...ast.Expression) {
	first, number := Use{At: left, Kind: FirstOperand}, len(f.uses)
	var seconds []Use
	for _, right := range rights {
		ofLeft, second := f.operand(left, f.graph.Values(left), right), f.operand(right, f.graph.Values(right), left)
		if ofLeft.Emptied != nil {
			first.Variables, first.Emptied = ofLeft.Variables, ofLeft.Emptied
		}
		if ofLeft.Emptied != nil || second.Emptied != nil {
			second.Kind, second.First = kind, number
			seconds = append(seconds, second)
		}
	}
	if seconds != nil {
		f.uses = append(append(f.uses, first), seconds...)
	}
}

// search notes that a value is looked for in a collection or a text.
func (f *useFinder) search(in, sought ast.Expression) {
	first, second := f.operand(in, f.keys(in), sought), f.operand(sought, f.graph.Values(sought), in)
	first.Emptied = append(first.Emptied, f.operand(in, f.graph.Values(in), sought).Emptied...) // a list that split has made
	first.Kind, second.Kind, second.First = FirstOperand, Sought, len(f.uses)
	if _, isSuper := in.(*ast.SuperExpression); isSpread(sought) || isSuper { // neither has a value that could be checked
		first.Kind, second.Kind = Converted, Converted
		f.add(first)
		f.add(second)
	} else if first.Emptied != nil || second.Emptied != nil {
		f.uses = append(f.uses, first, second)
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
	case f.isTimingSafeEqual(e):
		f.equality(Bytes, e.ArgumentList[0], e.ArgumentList[1])
	case f.graph.Is(e.Callee, flow.Function, flow.Container), f.graph.IsNumeric(e), global == "Boolean", global == "isNaN":
	case slices.Contains([]string{"push", "unshift", "add", "set"}, method) && f.graph.Is(receiver, flow.Container):
	case slices.Contains([]string{"includes", "indexOf", "lastIndexOf", "has", "get", "test"}, method) && len(e.ArgumentList) > 0:
		f.search(receiver, e.ArgumentList[0])
	case method == "join":
		f.requireKeys(receiver)
		fallthrough
	default:
		f.require(e.ArgumentList...)
	}
}

// isTimingSafeEqual reports whether a call compares two values with that function of node:crypto.
func (f *useFinder) isTimingSafeEqual(e *ast.CallExpression) bool {
	_, name := flow.MethodOf(e)
	if id, ok := e.Callee.(*ast.Identifier); ok {
		name = id.Name.String()
	}
	return name == "timingSafeEqual" && !f.graph.Is(e.Callee, flow.Function) && len(e.ArgumentList) == 2 &&
		!slices.ContainsFunc(e.ArgumentList, isSpread)
}

func isSpread(e ast.Expression) bool {
	_, ok := e.(*ast.SpreadElement)
	return ok
}

func (f *useFinder) require(operands ...ast.Expression) {
	for _, e := range operands {
		f.add(Use{At: e, Variables: f.variables(f.graph.Values(e), flow.Variable)})
	}
}

// requireKeys notes an array, Set or Map that may have a variable as an element or a key.
func (f *useFinder) requireKeys(e ast.Expression) {
	f.add(Use{At: e, Variables: f.variables(f.keys(e), flow.Variable)})
}

func (f *useFinder) add(use Use) {
	if use.Variables != nil {
		f.uses = append(f.uses, use)
	}
}

func (f *useFinder) keys(e ast.Expression) (all []flow.Value) {
	for _, v := range f.graph.Values(e) {
		all = append(all, f.graph.Keys(v)...)
	}
	return all
}

// operand returns the use of an operand with these values. It has no variables unless the other operand may depend
// on the request.
func (f *useFinder) operand(at ast.Expression, values []flow.Value, other ast.Expression) Use {
	if f.graph.IsFixed(other) {
		return Use{At: at}
	}
	return Use{At: at, Variables: f.variables(values, flow.Variable), Emptied: f.variables(values, flow.Variable, flow.Defined)}
}

func (f *useFinder) variables(values []flow.Value, kinds ...flow.Kind) (names []string) {
	for _, v := range values {
		if slices.Contains(kinds, v.Kind) && !slices.Contains(names, v.Name) && !slices.Contains(f.secrets, v.Name) {
			names = append(names, v.Name)
		}
	}
	return names
}
