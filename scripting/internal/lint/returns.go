package lint

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/dop251/goja/ast"
	"github.com/dop251/goja/file"
	"github.com/dop251/goja/token"

	"outrider/scripting/internal/decision"
	"outrider/scripting/internal/srcfile"
)

// Literal is a cluster name, or a mistake, in a return statement of route.
type Literal struct {
	Name    string
	At      file.Idx
	Mistake string // why a returned value is invalid, instead of a name
}

// A literalCollector finds values that route returns literally.
type literalCollector struct {
	body  []ast.Statement // of the module or the script
	found []Literal
	level int // number of decisions around the current one, see decision.MaxReactionDepth
}

// collectLiterals finds strings that route itself returns, ignoring functions within
// it.
func (c *literalCollector) collectLiterals(body ast.Node) {
	if expression, ok := body.(*ast.ExpressionBody); ok {
		c.collectTargets(expression.Expression)
		return
	}
	srcfile.Walk(body, func(node any) bool {
		switch node := node.(type) {
		case *ast.FunctionLiteral, *ast.ArrowFunctionLiteral, *ast.ClassLiteral:
			return false
		case *ast.ReturnStatement:
			c.collectTargets(node.Argument)
			return false
		}
		return true
	})
}

func (c *literalCollector) collectTargets(returned ast.Expression) {
	switch e := returned.(type) {
	case *ast.StringLiteral:
		c.found = append(c.found, Literal{Name: e.Value.String(), At: e.Idx})
	case *ast.ConditionalExpression:
		c.collectTargets(e.Consequent)
		c.collectTargets(e.Alternate)
	case *ast.BinaryExpression:
		if _, ok := e.Right.(*ast.StringLiteral); ok && e.Operator == token.LOGICAL_AND && isBoolean(e.Left) {
			c.found = append(c.found, Literal{At: e.Left.Idx0(), Mistake: "this is false if the condition does not hold, and false is not a cluster: write condition ? 'name' : null"})
		}
		if e.Operator == token.LOGICAL_AND || e.Operator == token.LOGICAL_OR || e.Operator == token.COALESCE {
			c.collectTargets(e.Right)
		}
	case *ast.CallExpression, *ast.NewExpression:
		if at, ok := c.promiseOf(e); ok {
			c.found = append(c.found, Literal{At: at, Mistake: "this is a Promise, but route must return its decision synchronously"})
		}
	case *ast.ArrayLiteral:
		for _, element := range e.Value {
			c.collectTargets(element)
		}
	case *ast.ObjectLiteral:
		decides := slices.ContainsFunc(e.Value, decidesBy)
		for key, value := range namedProperties(e) {
			c.collectProperty(key, value, decides)
		}
	}
}

// IsBoolean reports whether an expression is certainly true or false: a comparison, a negation, or
// a call such as text.startsWith('x').
func isBoolean(e ast.Expression) bool {
	switch e := e.(type) {
	case *ast.BinaryExpression:
		switch e.Operator {
		case token.EQUAL, token.NOT_EQUAL, token.STRICT_EQUAL, token.STRICT_NOT_EQUAL, token.LESS, token.GREATER, token.LESS_OR_EQUAL, token.GREATER_OR_EQUAL, token.IN, token.INSTANCEOF:
			return true
		}
	case *ast.UnaryExpression:
		return e.Operator == token.NOT
	case *ast.CallExpression:
		callee, ok := e.Callee.(*ast.DotExpression)
		return ok && slices.Contains([]string{"includes", "startsWith", "endsWith", "test", "has", "some", "every"}, callee.Identifier.Name.String())
	}
	return false
}

// promiseOf reports whether an expression creates a Promise: new Promise(...), Promise.resolve(...),
// or a call of an async function of the script.
func (c *literalCollector) promiseOf(e ast.Expression) (at file.Idx, ok bool) {
	callee := ast.Expression(nil)
	switch e := e.(type) {
	case *ast.CallExpression:
		callee = e.Callee
	case *ast.NewExpression:
		callee = e.Callee
	}
	switch callee := callee.(type) {
	case *ast.DotExpression:
		return callee.Idx0(), srcfile.IsIdentifier(callee.Left, "Promise")
	case *ast.Identifier:
		f, _ := findDeclaration(c.body, callee.Name.String())
		return callee.Idx, callee.Name == "Promise" || srcfile.FunctionOf(f).Async
	}
	return 0, false
}

// decidesBy reports whether a property marks its object as a decision rather than a
// table of weights.
func decidesBy(property ast.Property) bool {
	keyed, ok := property.(*ast.PropertyKeyed)
	if !ok || keyed.Computed {
		return false
	}
	switch keyed.Value.(type) {
	case *ast.NumberLiteral:
		return false
	case *ast.StringLiteral, *ast.ObjectLiteral, *ast.ArrayLiteral, *ast.TemplateLiteral:
		return true
	}
	return isKey(keyed.Key, "cluster") || isKey(keyed.Key, "respond")
}

// collectProperty inspects a property of a returned object: its cluster, a weight, or a
// key that decisions do not have.
func (c *literalCollector) collectProperty(key *ast.StringLiteral, value ast.Expression, decides bool) {
	_, weight := value.(*ast.NumberLiteral)
	switch name := key.Value.String(); {
	case decides && !slices.Contains(decision.Keys, name):
		c.mistake(key, decision.UnknownKey(name))
	case decides && name == "mirror":
		c.collectMirror(value)
	case weight && !decides && !decision.ExcludesWeights(name):
		c.found = append(c.found, Literal{Name: name, At: key.Idx})
	case name == "cluster":
		c.collectTargets(value)
	case name == "respond":
		c.collectRespond(value)
	case name == "on":
		c.collectReactions(value)
	case name == "fault":
		c.collectFault(value)
	case name == "limit":
		c.collectLimit(value)
	case name == "responseEdits":
		c.collectResponseEdits(value)
	}
}

// namedProperties yields the properties of an object literal that have the form `name: value`, and
// nothing for other expressions.
func namedProperties(e ast.Expression) iter.Seq2[*ast.StringLiteral, ast.Expression] {
	return func(yield func(*ast.StringLiteral, ast.Expression) bool) {
		object, _ := e.(*ast.ObjectLiteral)
		if object == nil {
			return
		}
		for _, property := range object.Value {
			if keyed, ok := property.(*ast.PropertyKeyed); ok && !keyed.Computed {
				if key, ok := keyed.Key.(*ast.StringLiteral); ok && !yield(key, keyed.Value) {
					return
				}
			}
		}
	}
}

// collectReactions inspects the value of on.
func (c *literalCollector) collectReactions(value ast.Expression) {
	object, ok := value.(*ast.ObjectLiteral)
	if !ok {
		return
	}
	c.level++
	defer func() { c.level-- }()
	if c.level > decision.MaxReactionDepth {
		c.mistake(object, decision.TooDeep)
		return
	}
	for _, property := range object.Value {
		keyed, ok := property.(*ast.PropertyKeyed)
		if !ok || keyed.Computed {
			continue
		}
		key := ""
		switch name := keyed.Key.(type) {
		case *ast.StringLiteral:
			key = name.Value.String()
		case *ast.NumberLiteral:
			key = name.Literal
		}
		if _, ok := decision.ParseResponseClass(key); !ok {
			c.mistake(keyed.Key, decision.UnknownResponse(key))
		}
		c.collectTargets(keyed.Value)
	}
}

// collectMirror inspects the value of mirror.
func (c *literalCollector) collectMirror(value ast.Expression) {
	switch v := value.(type) {
	case *ast.StringLiteral, *ast.ConditionalExpression, *ast.BinaryExpression:
		c.collectTargets(v)
	case *ast.NumberLiteral:
		c.mistake(v, decision.InvalidMirror("the number "+v.Literal))
	case *ast.BooleanLiteral:
		c.mistake(v, decision.InvalidMirror("the boolean "+v.Literal))
	case *ast.ArrayLiteral:
		c.mistake(v, decision.InvalidMirror("a list"))
	case *ast.ObjectLiteral:
		c.mistake(v, decision.InvalidMirror("an object"))
	}
}

// collectFault inspects the value of fault.
func (c *literalCollector) collectFault(fault ast.Expression) {
	for key := range namedProperties(fault) {
		if name := key.Value.String(); !slices.Contains(decision.FaultKeys, name) {
			c.mistake(key, decision.UnknownFaultKey(name).Error())
		}
	}
}

// collectResponseEdits inspects the value of responseEdits.
func (c *literalCollector) collectResponseEdits(value ast.Expression) {
	objects := []ast.Expression{value}
	if list, ok := value.(*ast.ArrayLiteral); ok {
		objects = list.Value
	}
	for _, object := range objects {
		for key := range namedProperties(object) {
			if name := key.Value.String(); !slices.Contains(decision.ResponseEditKeys, name) {
				c.mistake(key, decision.UnknownResponseEditKey(name))
			}
		}
	}
}

// collectLimit inspects the value of limit.
func (c *literalCollector) collectLimit(value ast.Expression) {
	object, ok := value.(*ast.ObjectLiteral)
	if !ok {
		return
	}
	rated := slices.ContainsFunc(object.Value, func(p ast.Property) bool {
		_, keyed := p.(*ast.PropertyKeyed)
		return !keyed // it may be the rate
	})
	for key, value := range namedProperties(object) {
		if name := key.Value.String(); !slices.Contains(decision.LimitKeys, name) {
			c.mistake(key, decision.UnknownLimitKey(name).Error())
		}
		if !isKey(key, "rate") {
			continue
		}
		rated = true
		switch rate := value.(type) {
		case *ast.NumberLiteral:
			c.mistake(rate, decision.InvalidRate("the number "+rate.Literal))
		case *ast.StringLiteral:
			if _, _, ok := decision.ParseRate(rate.Value.String()); !ok {
				c.mistake(rate, decision.InvalidRate("the string "+rate.Literal))
			}
		}
	}
	if !rated {
		c.mistake(object, decision.InvalidRate("undefined"))
	}
}

func (c *literalCollector) mistake(at ast.Node, message string) {
	c.found = append(c.found, Literal{At: at.Idx0(), Mistake: message})
}

// collectRespond inspects the value of respond.
func (c *literalCollector) collectRespond(respond ast.Expression) {
	for key, value := range namedProperties(respond) {
		if name := key.Value.String(); !slices.Contains(decision.RespondKeys, name) {
			c.mistake(key, fmt.Sprintf("respond has no key %q; expected one of %s", name, strings.Join(decision.RespondKeys, ", ")))
		}
		switch value.(type) {
		case *ast.ObjectLiteral, *ast.ArrayLiteral, *ast.NumberLiteral:
			if isKey(key, "body") {
				c.mistake(key, "respond.body takes a string: write JSON.stringify(...)")
			}
		}
	}
}

func isKey(key ast.Expression, name string) bool {
	literal, ok := key.(*ast.StringLiteral)
	return ok && literal.Value.String() == name
}
