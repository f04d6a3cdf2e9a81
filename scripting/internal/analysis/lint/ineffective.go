package lint

import (
	"slices"
	"strings"

	"github.com/dop251/goja/ast"
	"github.com/dop251/goja/token"

	"outrider/scripting/internal/analysis/flow"
	"outrider/scripting/internal/engine/srcfile"
)

// An effect is what a mistake is proven to do. The zero value proves nothing, as for a guess.
type effect struct {
	// test always counts as value, because the script is mistaken about subject.
	test, subject ast.Expression
	value         bool
	// neverMatches is set if subject is a literal that no request has.
	neverMatches bool
	// discards is a statement that makes a refusal and drops it.
	discards ast.Statement
}

// A prover finds the mistakes because of which a check never refuses. Such a script does not load, and no setting
// overrules that, so every doubt is resolved in favour of the script.
type prover struct {
	source    *srcfile.File
	flow      *flow.Graph
	constants map[ast.Expression]*Warning       // by effect.test
	following map[ast.Statement][]ast.Statement // in the same block
	outer     map[ast.Statement]ast.Statement   // the block or the if that contains a statement
	words     map[string]int                    // how often each string and property name occurs, in lower case
	branches  int                               // in the author's own files
	delegates []ast.Expression                  // calls of ctx.ask and req.token
}

// markIneffective sets [Warning.Ineffective]. body is the top-level code, which decides no request.
func markIneffective(s *srcfile.File, body []ast.Statement, graph *flow.Graph, warnings []Warning) {
	if !slices.ContainsFunc(warnings, func(w Warning) bool { return w.effect != effect{} }) {
		return
	}
	p := &prover{
		source: s, flow: graph, outer: make(map[ast.Statement]ast.Statement),
		constants: make(map[ast.Expression]*Warning), following: make(map[ast.Statement][]ast.Statement), words: make(map[string]int),
	}
	for _, node := range graph.Nodes {
		p.index(node)
	}
	for i := range warnings {
		if w := &warnings[i]; w.effect.test != nil {
			p.constants[w.effect.test] = w
		} else if w.effect.discards != nil {
			w.Ineffective = !slices.Contains(body, w.effect.discards) && !p.alwaysRefuses(p.after(w.effect.discards))
		}
	}
	for _, node := range graph.Nodes {
		switch n := node.(type) {
		case *ast.IfStatement:
			p.judge(n)
		case *ast.ConditionalExpression:
			p.judge(&ast.IfStatement{Test: n.Test, Consequent: &ast.ReturnStatement{Argument: n.Consequent}, Alternate: &ast.ReturnStatement{Argument: n.Alternate}})
		}
	}
}

func (p *prover) index(node any) {
	var block []ast.Statement
	switch n := node.(type) {
	case *ast.BlockStatement:
		block = n.List
		for _, statement := range block {
			p.outer[statement] = n
		}
	case *ast.IfStatement:
		p.outer[n.Consequent] = n
		if n.Alternate != nil {
			p.outer[n.Alternate] = n
		}
	case *ast.CaseStatement:
		block = n.Consequent
	case *ast.CallExpression:
		if receiver, method := flow.MethodOf(n); p.flow.Is(n, flow.Reply) || method == "token" && p.flow.Is(receiver, flow.Request) {
			p.delegates = append(p.delegates, n)
		}
	case *ast.StringLiteral, *ast.DotExpression:
		p.words[wordOf(n.(ast.Expression))]++
	case *ast.PropertyShort:
		p.words[strings.ToLower(n.Name.Name.String())]++
	}
	for i, statement := range block {
		p.following[statement] = block[i+1:]
	}
	if p.isBranch(node) {
		p.branches++
	}
}

// isBranch reports whether a node of the author can decide between a refusal and something else.
func (p *prover) isBranch(node any) bool {
	var at ast.Node
	switch n := node.(type) {
	case *ast.IfStatement:
		at = n.Test
	case *ast.ConditionalExpression:
		at = n.Test
	case *ast.SwitchStatement:
		at = n.Discriminant
	case *ast.TryStatement:
		at = n.Body
	case *ast.BinaryExpression:
		if (isLogical(n) || n.Operator == token.COALESCE) && slices.ContainsFunc(p.flow.Values(n), isResponse) {
			at = n
		}
	}
	return at != nil && isOwn(p.source.At(at.Idx0()))
}

// after returns the statements that run after one, up to the end of its function, loop or try.
func (p *prover) after(statement ast.Statement) (rest []ast.Statement) {
	for ; statement != nil; statement = p.outer[statement] {
		rest = append(rest, p.following[statement]...)
	}
	return rest
}

// judge marks the mistake that makes a test constant, if a refusal is out of reach as a result.
func (p *prover) judge(choice *ast.IfStatement) {
	value, mistake := p.fold(choice.Test, 0)
	if mistake == nil {
		return
	}
	taken, skipped := choice.Consequent, []ast.Statement{choice.Alternate}
	if !value {
		taken, skipped[0] = skipped[0], taken
	}
	if srcfile.AlwaysReturns(taken) && !srcfile.AlwaysReturns(skipped[0]) {
		skipped = append(skipped, p.following[choice]...)
	}
	refuses, onlyMoves, otherBranches := false, true, p.branches-1
	srcfile.Walk(skipped, func(node any) bool {
		if p.isBranch(node) {
			otherBranches--
		}
		if p.returnsRefusal(node) {
			refuses, onlyMoves = true, onlyMoves && movesPage(p.flow, node.(*ast.ReturnStatement).Argument)
		}
		return true
	})
	if test, ok := choice.Test.(*ast.BinaryExpression); mistake.effect.neverMatches && onlyMoves && otherBranches == p.branches-1 &&
		(!ok || test.Operator != token.LOGICAL_AND) {
		return // a rule without a further condition checks nobody
	}
	mayBeRedundant := otherBranches > 0 && p.isReadAgain(mistake.effect.subject, 0)
	if refuses && !mayBeRedundant && !p.alwaysRefuses(slices.Insert(p.after(choice), 0, taken)) {
		mistake.Ineffective = true
	}
}

// fold returns the constant value of a condition, and the mistake that makes it so; nil if it can vary, or is
// constant for another reason.
func (p *prover) fold(e ast.Expression, depth int) (value bool, mistake *Warning) {
	if w := p.constants[e]; w != nil {
		return w.effect.value, w
	}
	switch e := e.(type) {
	case *ast.UnaryExpression:
		if e.Operator == token.NOT {
			value, mistake = p.fold(e.Operand, depth)
			return !value, mistake
		}
	case *ast.BinaryExpression:
		if isLogical(e) {
			return p.foldLogical(e, depth)
		}
	case *ast.CallExpression:
		if _, method := flow.MethodOf(e); (method == "some" || method == "find") && len(e.ArgumentList) == 1 && depth < maxFolded {
			if value, mistake = p.fold(resultOf(p.flow, e.ArgumentList[0]), depth+1); !value {
				return false, mistake
			}
			return false, nil // the list may be empty
		}
	}
	if definition := definitionOf(p.flow, e); definition != nil && depth < maxFolded {
		return p.fold(definition, depth+1)
	}
	return false, nil
}

// maxFolded limits how many variables and functions are followed. Each can lead to several others.
const maxFolded = 3

func (p *prover) foldLogical(e *ast.BinaryExpression, depth int) (value bool, mistake *Warning) {
	decisive := e.Operator == token.LOGICAL_OR
	left, ofLeft := p.fold(e.Left, depth)
	if ofLeft != nil && left == decisive {
		return left, ofLeft
	}
	if right, ofRight := p.fold(e.Right, depth); ofRight != nil && (right == decisive || ofLeft != nil) {
		return right, ofRight
	}
	return false, nil
}

// definitionOf returns the only expression that gives a variable or a call its value; nil if there is none.
func definitionOf(graph *flow.Graph, e ast.Expression) ast.Expression {
	switch e := e.(type) {
	case *ast.Identifier:
		return graph.Initializer(e)
	case *ast.CallExpression:
		return resultOf(graph, e.Callee)
	}
	return nil
}

// resultOf returns the only expression that a function returns; nil if there is none.
func resultOf(graph *flow.Graph, function ast.Expression) ast.Expression {
	values := graph.Values(function)
	if len(values) != 1 || values[0].Kind != flow.Function {
		return nil
	}
	f := srcfile.FunctionOf(values[0].Node)
	block, isBlock := f.Body.(*ast.BlockStatement)
	if returned := returnedBy(f.Body); len(returned) == 1 && !f.Async && !f.Generator && (!isBlock || srcfile.AlwaysReturns(block)) {
		return returned[0]
	}
	return nil
}

// comesFromCall reports whether a value comes straight from a call or from a table of the request. The graph may
// miss a value of other expressions, such as undefined for an element that a filter has removed.
func comesFromCall(graph *flow.Graph, e ast.Expression) bool {
	for range maxIndirections {
		switch n := e.(type) {
		case *ast.Identifier:
			e = graph.Initializer(n)
		case *ast.CallExpression:
			return true
		case *ast.DotExpression:
			return graph.Is(n.Left, flow.Lookup)
		case *ast.BracketExpression:
			return graph.Is(n.Left, flow.Lookup)
		}
	}
	return false
}

// isReadAgain reports whether another test may look at the subject of a mistake, and so do the job.
func (p *prover) isReadAgain(subject ast.Expression, depth int) bool {
	if id, ok := subject.(*ast.Identifier); ok {
		return depth > maxIndirections || p.flow.Reads(id) > 1 || p.isReadAgain(p.flow.Initializer(id), depth+1)
	}
	// A subrequest or a token can check a header that the script does not name again.
	mayBeDelegated := p.flow.Is(subject, flow.NullIfAbsent, flow.UndefinedIfAbsent, flow.Reply) &&
		slices.ContainsFunc(p.delegates, func(call ast.Expression) bool { return call != subject })
	if p.flow.Is(subject, flow.Reply, flow.Promise, flow.Function) {
		return mayBeDelegated
	}
	word := wordOf(subject)
	return mayBeDelegated || word == "" || p.words[word] > 1
}

// wordOf returns a string, the name of a property, or the key in a call such as get('a'), in lower case; "" if
// it is computed.
func wordOf(e ast.Expression) string {
	switch e := e.(type) {
	case *ast.StringLiteral:
		return strings.ToLower(e.Value.String())
	case *ast.DotExpression:
		return strings.ToLower(e.Identifier.Name.String())
	case *ast.BracketExpression:
		return wordOf(e.Member)
	case *ast.CallExpression:
		if len(e.ArgumentList) == 1 {
			return wordOf(e.ArgumentList[0])
		}
	}
	return ""
}

// returnsRefusal reports whether a node is a return statement that can refuse the request.
func (p *prover) returnsRefusal(node any) bool {
	statement, ok := node.(*ast.ReturnStatement)
	return ok && mayRefuse(p.flow, statement.Argument)
}

// alwaysRefuses reports whether some statements end in nothing but an exception or a response that is no success.
func (p *prover) alwaysRefuses(statements []ast.Statement) bool {
	last := slices.IndexFunc(statements, srcfile.AlwaysReturns)
	return last >= 0 && !slices.ContainsFunc(returnedBy(&ast.BlockStatement{List: statements[:last+1]}), p.mayAdmit)
}

// mayAdmit reports whether a returned expression can forward a request, or answer it with a success.
func (p *prover) mayAdmit(e ast.Expression) bool {
	statuses := statusesAt(p.flow, e)
	return len(statuses) == 0 ||
		slices.ContainsFunc(statuses, func(v flow.Value) bool { return v.Status()/100 == 2 }) ||
		slices.ContainsFunc(p.flow.Values(e), func(v flow.Value) bool { return !isResponse(v) })
}
