package lint

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dop251/goja/ast"

	"outrider/scripting/internal/call/input"
	"outrider/scripting/support/spelling"
)

// Hints name the way to do here what other platforms do by these methods and properties: Cloudflare
// Workers, Node with Express, and njs.
//
//nolint:gochecknoglobals // immutable tables
var (
	requestHints = map[string]string{
		"get": "use req.headers.get(name)", "header": "use req.headers.get(name)", "headersIn": "use req.headers",
		"text": "use req.rawBody.toString()", "requestText": "use req.rawBody.toString()", "formData": "use req.form", "arrayBuffer": noBody, "body": noBody, "clone": "req is read-only, so it needs no copy",
		"originalUrl": "use req.path", "uri": "use req.path", "pathname": "use req.path", "baseUrl": "use req.path",
		"hostname": "use req.host", "protocol": "use req.scheme", "secure": "use req.scheme === 'https'", "remoteAddress": "use req.ip",
		"socket": "use req.ip for the client's address", "connection": "use req.ip for the client's address",
		"args": "use req.query", "params": "use req.query, or split req.path", "searchParams": "use req.query", "variables": "use the properties of req",
		"cf": "use a header such as req.headers.get('cf-ipcountry')", "geo": "use a header that your CDN sets",
		"log": "use console.log", "warn": "use console.warn", "error": "use console.error", "return": "write return { respond: { status, headers, body } }",
	}
	contextHints = map[string]string{
		"waitUntil": "a script must return its decision synchronously", "passThroughOnException": "script.on_error says what happens when a script fails",
	}
	lookupHints = map[string]string{
		"entries": "use `for (const [name, value] of ...)` or Object.entries(...)",
		"keys":    "use Object.keys(...)", "values": "use Object.values(...)",
		"set": changeHeaders, "append": changeHeaders, "delete": changeHeaders,
	}
)

const (
	noBody        = "use req.json, req.form or req.rawBody"
	changeHeaders = "to change what the backend gets, return { cluster, requestHeaders: { name: value } }"
)

// RequestHint returns the end of a message about a property that req does not have: what to use instead.
func RequestHint(name string) string { return hintFor(requestType, name, input.PropertyNames[:]) }

// hintFor returns ": " and what to use instead of a missing member, or a similar name, or "".
func hintFor(of hostType, name string, known []string) string {
	hints := map[hostType]map[string]string{
		requestType: requestHints, contextType: contextHints, headersType: lookupHints, queryType: lookupHints, cookiesType: lookupHints,
	}
	if hint, ok := hints[of][name]; ok {
		return ": " + hint
	}
	if isLookup(of) && requestHints[name] != "" {
		return ": " + requestHints[name]
	}
	return spelling.DidYouMean(name, known)
}

// method checks a call such as req.headers.fetch('x').
func (c *nameCheck) method(callee *ast.DotExpression, arguments []ast.Expression, in scope, certain bool) {
	of, name := c.typeOf(callee.Left, in), callee.Identifier.Name.String()
	if of == otherType || of == contextType && (name == "data" || name == "env") {
		return
	}
	if !slices.Contains(c.methods[of], name) {
		c.add(callee.Identifier.Idx, typeNames[of]+" has no method "+name+hintFor(of, name, c.methods[of]), certain)
		return
	}
	if of == requestType && name == input.TokenMethod {
		c.tokenName(callee, arguments, certain)
	}
	if of == requestType && (name == input.RangeMethod || name == input.PrefixMethod) {
		c.lists(callee, arguments, in, certain)
	}
	if of == contextType && name == "ask" {
		c.question(callee, arguments, certain)
	}
	c.absent(callee, in, certain)
}

// tokenName checks the argument of req.token.
func (c *nameCheck) tokenName(callee *ast.DotExpression, arguments []ast.Expression, certain bool) {
	if len(arguments) == 0 {
		c.add(callee.Identifier.Idx, input.UnknownToken("nothing", "", c.env.Tokens), certain)
		return
	}
	if name, ok := arguments[0].(*ast.StringLiteral); ok && !slices.Contains(c.env.Tokens, name.Value.String()) {
		c.addMissing("token", name, input.UnknownToken("the string "+name.Literal, name.Value.String(), c.env.Tokens), certain)
	}
}

// addMissing reports a name that the configuration lacks.
func (c *nameCheck) addMissing(kind string, name *ast.StringLiteral, message string, certain bool) {
	c.add(name.Idx, message, certain)
	w := c.warnings[name.Idx]
	w.Missing = kind + " " + name.Value.String()
	c.warnings[name.Idx] = w
}

// question checks the arguments of ctx.ask in the source.
func (c *nameCheck) question(callee *ast.DotExpression, arguments []ast.Expression, certain bool) {
	if len(arguments) == 0 {
		c.add(callee.Identifier.Idx, "ctx.ask takes a cluster name and { method, path, headers, body }", certain)
		return
	}
	if name, ok := arguments[0].(*ast.StringLiteral); ok {
		if _, _, known := c.env.Clusters.Health(name.Value.String()); !known {
			c.addMissing("cluster", name, "ctx.ask: "+input.NoCluster(name.Value.String(), c.env.Clusters).Error(), certain)
		}
	}
	if len(arguments) < 2 {
		return
	}
	for key := range namedProperties(arguments[1]) {
		if name := key.Value.String(); !slices.Contains(input.QuestionKeys, name) {
			c.add(key.Idx, "ctx.ask: "+input.UnknownQuestionKey(name), certain)
		}
	}
}

// visitObject visits an expression whose property is read, which fails if it is undefined.
func (c *nameCheck) visitObject(object ast.Expression, in scope, certain bool) {
	if n, ok := object.(*ast.DotExpression); ok {
		c.visitObject(n.Left, in, certain)
		c.property(n, in, certain, true)
		return
	}
	c.visit(object, in, certain)
}

// property checks a property such as req.hostname. needed is set if a property of its value is read.
func (c *nameCheck) property(n *ast.DotExpression, in scope, certain, needed bool) {
	of := c.typeOf(n.Left, in)
	c.unknownProperty(of, &n.Identifier, certain && needed)
	if of == maybeType {
		c.absent(n, in, certain)
	}
}

func (c *nameCheck) unknownProperty(of hostType, id *ast.Identifier, certain bool) {
	var known []string
	switch of {
	case requestType:
		known = input.PropertyNames[:]
	case contextType:
		known = []string{"clusters", "hash", "ask", "data", "env", "now"}
	case stringType, maybeType:
		known = []string{"length"}
	default:
		return
	}
	name := id.Name.String()
	if slices.Contains(known, name) || slices.Contains(c.methods[of], name) {
		return
	}
	hint := hintFor(of, name, known)
	if of == contextType && hint == "" && strings.ToUpper(name) == name {
		hint = ": use ctx.env." + name + ", and list the variable in script.env"
	}
	if of == requestType {
		c.env.Throttle.First("req." + name) // calls need not warn again
	}
	c.add(id.Idx, noProperty(of, name)+hint, certain)
}

func noProperty(of hostType, name string) string { return typeNames[of] + " has no property " + name }

// absent warns of req.headers.get('x').split(','), which fails for requests without the header. It
// only does so for code that runs for every request, because other code may have tested for it.
func (c *nameCheck) absent(n *ast.DotExpression, in scope, certain bool) {
	if _, optional := n.Left.(*ast.Optional); optional || !certain || c.typeOf(n.Left, in) != maybeType || isHost(n.Left) {
		return
	}
	c.add(n.Identifier.Idx, fmt.Sprintf("this throws if the request lacks the value: write ?.%s", n.Identifier.Name), false)
}

// isHost reports whether an expression reads the Host header, which every request has.
func isHost(e ast.Expression) bool {
	switch e := e.(type) {
	case *ast.DotExpression:
		return e.Identifier.Name == "host"
	case *ast.BracketExpression:
		return isKey(e.Member, "host")
	case *ast.CallExpression:
		return len(e.ArgumentList) == 1 && (isKey(e.ArgumentList[0], "host") || isKey(e.ArgumentList[0], "Host"))
	}
	return false
}

// write reports an assignment to a value of the host, or its deletion.
func (c *nameCheck) write(target ast.Expression, in scope, certain bool) bool {
	of := otherType
	switch n := target.(type) {
	case *ast.DotExpression:
		of = c.typeOf(n.Left, in)
	case *ast.BracketExpression:
		of = c.typeOf(n.Left, in)
	}
	switch {
	case isLookup(of):
		c.add(target.Idx0(), typeNames[of]+" is read-only: "+changeHeaders, certain)
	case of == requestType:
		c.add(target.Idx0(), "req is read-only: return the change, as in { cluster, path, requestHeaders }", certain)
	default:
		return false
	}
	return true
}
