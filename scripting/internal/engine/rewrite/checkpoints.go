package rewrite

import (
	"slices"

	"github.com/dop251/goja/ast"
	"github.com/dop251/goja/file"
	"github.com/dop251/goja/token"

	"outrider/scripting/internal/engine/srcfile"
)

// A script has a checkpoint wherever it can repeat itself or resume after an exception, and after each
// operation that can take long or double a value. So there is little more than one such operation between
// two checkpoints, however the code is written.

// checkLoop adds a checkpoint to the body of a loop.
func checkLoop(node any) {
	var body *ast.Statement
	switch n := node.(type) {
	case *ast.ForStatement:
		body = &n.Body
	case *ast.ForInStatement:
		body = &n.Body
	case *ast.ForOfStatement:
		body = &n.Body
	case *ast.WhileStatement:
		body = &n.Body
	case *ast.DoWhileStatement:
		body = &n.Body
	default:
		return
	}
	at := node.(ast.Node).Idx0()
	*body = &ast.BlockStatement{LeftBrace: at, List: []ast.Statement{check(at), *body}, RightBrace: at}
}

// checkEntry adds a checkpoint to the start of a function, and of catch and finally.
func checkEntry(node any) {
	switch n := node.(type) {
	case *ast.FunctionLiteral:
		checkBlock(n.Body, n.Idx0())
	case *ast.ArrowFunctionLiteral:
		switch body := n.Body.(type) {
		case *ast.BlockStatement:
			checkBlock(body, n.Idx0())
		case *ast.ExpressionBody:
			sequence := &ast.SequenceExpression{Sequence: []ast.Expression{call(Check, n.Idx0()), body.Expression}}
			checkOperands(sequence, nil)
			body.Expression = sequence
		}
	case *ast.TryStatement:
		if n.Catch != nil {
			checkBlock(n.Catch.Body, n.Catch.Idx0())
		}
		if n.Finally != nil {
			checkBlock(n.Finally, n.Finally.Idx0())
		}
	}
}

// checkBlock adds a checkpoint after directives such as 'use strict'.
func checkBlock(block *ast.BlockStatement, at file.Idx) {
	i := 0
	for i < len(block.List) && isDirective(block.List[i]) {
		i++
	}
	block.List = slices.Insert(block.List, i, check(at))
}

func isDirective(s ast.Statement) (ok bool) {
	if e, isExpression := s.(*ast.ExpressionStatement); isExpression {
		_, ok = e.Expression.(*ast.StringLiteral)
	}
	return ok
}

func check(at file.Idx) ast.Statement {
	return &ast.ExpressionStatement{Expression: call(Check, at)}
}

// checkOperands passes the costly expressions directly below a node through a checkpoint.
func checkOperands(node any, chained map[ast.Expression]bool) {
	for e := range operandsOf(node) {
		if at, ok := costlyAt(*e); ok && !chained[*e] {
			*e = call(checkpointFor(*e), at, *e)
		}
	}
}

// costlyAt reports whether an expression calls a function, joins strings or copies a collection, and returns
// the position that the engine notes for it.
func costlyAt(e ast.Expression) (at file.Idx, ok bool) {
	switch e := e.(type) {
	case *ast.CallExpression:
		return e.LeftParenthesis, !isAdded(e)
	case *ast.OptionalChain:
		if last, ok := e.Expression.(*ast.CallExpression); ok {
			return last.LeftParenthesis, !mayLeaveValue(e) // see expandChains
		}
	case *ast.NewExpression:
		return e.New, true
	case *ast.TemplateLiteral:
		return e.OpenQuote, e.Tag != nil || len(e.Expressions) > 0
	case *ast.BinaryExpression:
		if e.Operator == token.PLUS && !isNumber(e.Left) && !isNumber(e.Right) {
			return e.Right.Idx0(), true
		}
	case *ast.AssignExpression:
		if e.Operator == token.PLUS && !isNumber(e.Right) {
			return e.Right.Idx0(), true
		}
	case *ast.ArrayLiteral:
		return e.LeftBracket, slices.ContainsFunc(e.Value, isSpread)
	case *ast.ObjectLiteral:
		return e.LeftBrace, slices.ContainsFunc(e.Value, isSpread)
	}
	return 0, false
}

// checkpointFor returns the global function for a costly expression.
func checkpointFor(e ast.Expression) string {
	switch e.(type) {
	case *ast.BinaryExpression, *ast.AssignExpression, *ast.TemplateLiteral:
		return Joined
	}
	return Check
}

// checked returns the expression that e passes through [Check]; e itself if it is no such call.
func checked(e ast.Expression) ast.Expression {
	if c, ok := e.(*ast.CallExpression); ok && srcfile.IsIdentifier(c.Callee, Check) && len(c.ArgumentList) == 1 {
		return c.ArgumentList[0]
	}
	return e
}

func isAdded(e *ast.CallExpression) bool {
	name, ok := e.Callee.(*ast.Identifier)
	return ok && name.Name[0] == '%'
}

func isSpread[N ast.Node](n N) bool {
	_, ok := ast.Node(n).(*ast.SpreadElement)
	return ok
}

// isNumber reports whether an expression is evidently a number, so that adding it cannot double a string.
func isNumber(e ast.Expression) bool {
	if binary, ok := e.(*ast.BinaryExpression); ok {
		return slices.Contains([]token.Token{
			token.MINUS, token.MULTIPLY, token.SLASH, token.REMAINDER,
			token.AND, token.OR, token.EXCLUSIVE_OR, token.SHIFT_LEFT, token.SHIFT_RIGHT, token.UNSIGNED_SHIFT_RIGHT,
		}, binary.Operator)
	}
	_, ok := e.(*ast.NumberLiteral)
	return ok
}
