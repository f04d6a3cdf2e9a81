package rewrite

import (
	"slices"

	"github.com/dop251/goja/ast"
	"github.com/dop251/goja/token"
)

// expandChains turns chains such as a?.f(...b) into conditional expressions. When ?. skips certain calls, the
// engine leaves a value on its stack, which shifts the operands of the expression around it.
func expandChains(nodes []any) {
	for _, node := range nodes {
		if optional, ok := node.(*ast.Optional); ok {
			if inner, ok := optional.Expression.(*ast.OptionalChain); ok { // (a?.b)?.() is a?.b?.()
				optional.Expression = inner.Expression
			}
		}
	}
	for _, node := range slices.Backward(nodes) { // the inner ones first, since an expansion moves them
		for e := range operandsOf(node) {
			if !mayLeaveValue(*e) || needsReference(node, *e) {
				continue
			}
			switch operand := (*e).(type) {
			case *ast.OptionalChain:
				expandChain(operand)
			case *ast.UnaryExpression:
				*e = expandDelete(operand)
			}
		}
	}
}

// expandDelete turns delete a?.b into Hold(a) == null ? true : delete Hold().b.
func expandDelete(e *ast.UnaryExpression) ast.Expression {
	chain := e.Operand.(*ast.OptionalChain)
	expandChain(chain)
	split := chain.Expression.(*ast.ConditionalExpression)
	e.Operand = split.Alternate
	split.Consequent, split.Alternate = &ast.BooleanLiteral{Idx: e.Idx, Value: true}, e
	return split
}

// expandChain replaces each ?. of a chain by a condition.
func expandChain(chain *ast.OptionalChain) {
	isCallee := false
	for link := &chain.Expression; link != nil; link = previousLink(*link) {
		if optional, ok := (*link).(*ast.Optional); ok {
			method := optional.Expression
			before := splitChain(chain, link)
			expandChain(before)
			if isCallee {
				bindMethod(before, method)
			}
			return
		}
		_, isCallee = (*link).(*ast.CallExpression)
	}
}

// splitChain turns a?.b into Hold(a) == null ? void null : Hold().b, and returns the chain a. link is the last ?.
// to replace.
func splitChain(chain *ast.OptionalChain, link *ast.Expression) (before *ast.OptionalChain) {
	at := (*link).Idx0()
	before = &ast.OptionalChain{Expression: *previousLink(*link)}
	*link = call(Hold, at)
	chain.Expression = &ast.ConditionalExpression{
		Test:       &ast.BinaryExpression{Operator: token.EQUAL, Left: call(Hold, at, before), Right: &ast.NullLiteral{Idx: at}, Comparison: true},
		Consequent: &ast.UnaryExpression{Operator: token.VOID, Idx: at, Operand: &ast.NullLiteral{Idx: at}},
		Alternate:  &ast.OptionalChain{Expression: chain.Expression},
	}
	return before
}

// bindMethod turns the last link a.f of an expanded chain into Bind(Hold(a), Hold().f).
func bindMethod(chain *ast.OptionalChain, last ast.Expression) {
	object, at := previousLink(last), last.Idx0()
	if _, isResult := last.(*ast.CallExpression); isResult || object == nil {
		return
	}
	if split, ok := chain.Expression.(*ast.ConditionalExpression); ok {
		chain = split.Alternate.(*ast.OptionalChain)
	}
	var this ast.Expression = &ast.ThisExpression{Idx: at}
	if _, inherited := (*object).(*ast.SuperExpression); !inherited {
		this, *object = call(Hold, at, *object), call(Hold, at)
	}
	chain.Expression = call(Bind, at, this, last)
}

// mayLeaveValue reports whether an expression is an optional chain, or deletes one, that can skip a call for
// which the engine has already pushed a value.
func mayLeaveValue(e ast.Expression) bool {
	switch e := e.(type) {
	case *ast.UnaryExpression:
		chain, ok := e.Operand.(*ast.OptionalChain)
		return ok && e.Operator == token.DELETE && mayLeaveValue(chain)
	case *ast.OptionalChain:
		for link := &e.Expression; link != nil; link = previousLink(*link) {
			if c, ok := (*link).(*ast.CallExpression); ok && pushesEarly(c) {
				return true
			}
		}
	}
	return false
}

// pushesEarly reports whether the engine pushes a value for a call before it evaluates a ?. in the callee: a
// marker if there is a spread argument, and an undefined this if the callee is the result of another call.
func pushesEarly(c *ast.CallExpression) bool {
	callee := c.Callee
	if optional, ok := callee.(*ast.Optional); ok {
		callee = optional.Expression
	}
	_, isResult := callee.(*ast.CallExpression)
	return isResult && isOptional(callee) || slices.ContainsFunc(c.ArgumentList, isSpread) && isOptional(c)
}

// needsReference reports whether a node uses the object of a property, and not only its value.
func needsReference(node any, operand ast.Expression) bool {
	switch n := node.(type) {
	case *ast.CallExpression:
		return n.Callee == operand
	case *ast.TemplateLiteral:
		return n.Tag == operand
	case *ast.UnaryExpression:
		return n.Operator == token.DELETE
	}
	return false
}

// isOptional reports whether a chain has ?. up to this link.
func isOptional(link ast.Expression) bool {
	for e := &link; e != nil; e = previousLink(*e) {
		if _, ok := (*e).(*ast.Optional); ok {
			return true
		}
	}
	return false
}
