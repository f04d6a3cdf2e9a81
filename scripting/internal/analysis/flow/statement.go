package flow

import (
	"strconv"

	"github.com/dop251/goja/ast"

	"outrider/scripting/internal/engine/srcfile"
)

// connectAll connects some nodes and all that they contain, except the rows that a long table can do without.
func (g *Graph) connectAll(nodes any) {
	srcfile.Walk(nodes, func(node any) bool {
		g.connect(node)
		switch n := node.(type) {
		case *ast.ArrayLiteral:
			g.connectAll(sample(n.Value))
		case *ast.ObjectLiteral:
			g.connectAll(sample(n.Value))
		default:
			return true
		}
		return false
	})
}

// connect adds the flows that a node causes.
func (g *Graph) connect(node any) {
	for _, binding := range srcfile.DeclaredBy(node) {
		if binding.Initializer == nil {
			g.assign(binding.Target, g.constant(Fixed))
		}
	}
	switch n := node.(type) {
	case *ast.Binding:
		if n.Initializer != nil {
			g.assign(n.Target, g.cellOf(n.Initializer))
		}
	case *ast.LexicalDeclaration:
		for _, binding := range n.List {
			if id, ok := binding.Target.(*ast.Identifier); ok {
				g.usageOf(id).initializer = binding.Initializer
			}
		}
	case *ast.FunctionDeclaration:
		g.assign(n.Function.Name, g.cellOf(n.Function))
	case *ast.ClassDeclaration:
		g.assign(n.Class.Name, g.cellOf(n.Class))
	case *ast.CatchStatement:
		g.assign(n.Parameter, g.constant(Unknown))
	case *ast.ForInStatement:
		g.assign(loopTarget(n.Into), g.constant(Unknown))
	case *ast.ForOfStatement:
		g.assign(loopTarget(n.Into), g.elementsOf(g.cellOf(n.Source)))
	case *ast.ReturnStatement:
		g.leave(n, n.Argument)
	case *ast.YieldExpression:
		g.leave(n, n.Argument)
	case ast.Expression:
		g.cellOf(n)
	}
}

// leave connects a return or a yield.
func (g *Graph) leave(at ast.Node, result ast.Expression) {
	if f := g.names.returns[at]; f != nil {
		g.flow(g.cellOf(result), g.functionOf(f).returned)
	}
}

func loopTarget(into ast.ForInto) ast.Expression {
	switch into := into.(type) {
	case *ast.ForIntoVar:
		return into.Binding.Target
	case *ast.ForDeclaration:
		return into.Target
	case *ast.ForIntoExpression:
		return into.Expression
	}
	return nil
}

// assign gives the values of a cell to a variable, a property or a pattern.
func (g *Graph) assign(target ast.Expression, from *cell) {
	switch t := target.(type) {
	case *ast.Identifier:
		if variable := g.names.variable(t); variable != nil {
			g.flow(from, variable)
			g.usageOf(t).writes++
		}
	case *ast.DotExpression:
		g.store(g.cellOf(t.Left), t.Identifier.Name.String(), from)
	case *ast.PrivateDotExpression:
		g.store(g.cellOf(t.Left), keyOf(&t.Identifier), from)
	case *ast.BracketExpression:
		g.store(g.cellOf(t.Left), keyOf(t.Member), from)
	case *ast.AssignExpression:
		g.assignWithDefault(t.Left, from, t.Right)
	case *ast.ArrayPattern:
		for i, element := range t.Elements {
			g.assign(element, g.member(from, strconv.Itoa(i), t))
		}
		g.assign(t.Rest, from)
	case *ast.ObjectPattern:
		for _, property := range t.Properties {
			switch p := property.(type) {
			case *ast.PropertyShort:
				g.assignWithDefault(&p.Name, g.member(from, p.Name.Name.String(), &p.Name), p.Initializer)
			case *ast.PropertyKeyed:
				g.assign(p.Value, g.member(from, keyOf(p.Key), p.Key))
			}
		}
		g.assign(t.Rest, from)
	}
}

// assignWithDefault is assign for a target that may have a default.
func (g *Graph) assignWithDefault(target ast.Expression, from *cell, otherwise ast.Expression) {
	if otherwise != nil {
		from = g.withDefault(from, g.cellOf(otherwise), g.isEmptyText(g.cellOf(otherwise)))
	}
	g.assign(target, from)
}

// keyOf returns the name of a property; "" if it is computed.
func keyOf(e ast.Expression) string {
	switch key := e.(type) {
	case *ast.StringLiteral:
		return key.Value.String()
	case *ast.PrivateIdentifier:
		return "#" + key.Name.String()
	}
	return ""
}
