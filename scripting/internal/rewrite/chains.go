package rewrite

import (
	"slices"

	"github.com/dop251/goja/ast"
	"github.com/dop251/goja/token"

	"outrider/scripting/internal/srcfile"
)

// isolateChains turns a?.f(...b) into (() => a?.f(...b))(). When ?. skips certain calls, the engine leaves a
// value on its stack, which shifts the operands of the expression around it, such as those of a checkpoint.
// A return removes that value. A chain that cannot move into a function becomes a conditional expression.
func isolateChains(nodes []any) {
	for _, node := range nodes {
		if optional, ok := node.(*ast.Optional); ok {
			if inner, ok := optional.Expression.(*ast.OptionalChain); ok { // (a?.b)?.() is a?.b?.()
				optional.Expression = inner.Expression
			}
		}
	}
	var chains []*ast.OptionalChain
	for _, node := range nodes {
		for e := range operandsOf(node) {
			if !mayLeaveValue(*e) || needsReference(node, *e) {
				continue
			}
			if !suspends(*e) {
				at := (*e).Idx0()
				f := &ast.ArrowFunctionLiteral{Start: at, ParameterList: &ast.ParameterList{Opening: at, Closing: at}, Body: &ast.ExpressionBody{Expression: *e}}
				*e = &ast.CallExpression{Callee: f, LeftParenthesis: at, RightParenthesis: at}
			} else if chain, ok := (*e).(*ast.OptionalChain); ok {
				chains = append(chains, chain)
			}
		}
	}
	for _, chain := range chains {
		expandChain(chain)
	}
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
		return e.Operator == token.DELETE && mayLeaveValue(e.Operand)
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

// suspends reports whether an expression has a yield or an await, which cannot move into another function.
func suspends(e ast.Expression) (found bool) {
	srcfile.Walk(e, func(node any) bool {
		switch node.(type) {
		case *ast.YieldExpression, *ast.AwaitExpression:
			found = true
		case *ast.FunctionLiteral, *ast.ArrowFunctionLiteral:
			return false
		}
		return !found
	})
	return found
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
