package rewrite

import (
	"slices"

	"github.com/dop251/goja/ast"
	"github.com/dop251/goja/unistring"

	"outrider/scripting/internal/engine/srcfile"
)

// A usage is an index of the nodes of a function, for finding out what it does with a value.
type usage struct {
	parents map[any]any
	names   map[unistring.String][]ast.Expression
}

func usageIn(function ast.Expression) *usage {
	u := &usage{parents: make(map[any]any), names: make(map[unistring.String][]ast.Expression)}
	srcfile.Walk(function, func(node any) bool {
		srcfile.WalkChildren(node, func(child any) bool {
			u.parents[child] = node
			return false
		})
		switch n := node.(type) {
		case *ast.Identifier:
			u.names[n.Name] = append(u.names[n.Name], n)
		case *ast.PropertyShort:
			u.names[n.Name.Name] = append(u.names[n.Name.Name], &n.Name)
		}
		return true
	})
	return u
}

// holders returns the expressions that have the value of e: the uses of the variable that it initializes, or e itself.
func (u *usage) holders(e ast.Expression) []ast.Expression {
	if b, ok := u.parents[e].(*ast.Binding); ok {
		if name, ok := b.Target.(*ast.Identifier); ok {
			return u.usesOf(name, b)
		}
	}
	return []ast.Expression{e}
}

// usesOf returns all other mentions of a name in the block that declares it by let or const, including those of inner
// variables of that name. For any other target of a binding it returns the target itself, which is no known use.
func (u *usage) usesOf(target ast.Expression, b *ast.Binding) []ast.Expression {
	name, isName := target.(*ast.Identifier)
	declaration, isLexical := u.parents[b].(*ast.LexicalDeclaration)
	block, inBlock := u.parents[declaration].(*ast.BlockStatement)
	if !isName || !isLexical || !inBlock {
		return []ast.Expression{target}
	}
	return slices.DeleteFunc(slices.Clone(u.names[name.Name]), func(e ast.Expression) bool {
		return e == target || e.Idx0() < block.LeftBrace || e.Idx0() > block.RightBrace
	})
}

// isCalled reports whether e is the object of a call of one of these methods.
func (u *usage) isCalled(e ast.Expression, methods ...unistring.String) bool {
	method := u.parents[e]
	c, ok := u.parents[method].(*ast.CallExpression)
	return ok && c.Callee == method && isProperty(method, methods...)
}

// valueOf returns the value of a property in a literal, or its target in a pattern; nil for a spread.
func valueOf(p ast.Property) ast.Expression {
	switch p := p.(type) {
	case *ast.PropertyShort:
		return &p.Name
	case *ast.PropertyKeyed:
		return p.Value
	}
	return nil
}
