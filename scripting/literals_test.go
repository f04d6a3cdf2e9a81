package scripting

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"outrider/integration/testkit/seed"
)

// A grammar has the alternatives for each symbol, such as <text>. The first one must not be recursive.
type grammar map[string][]string

var symbols = regexp.MustCompile(`<[a-z]+>`)

func (g grammar) expand(t *rapid.T, text string, depth int) string {
	return symbols.ReplaceAllStringFunc(text, func(symbol string) string {
		choices := g[symbol]
		if depth == 0 {
			choices = choices[:1]
		}
		return g.expand(t, choices[rapid.Uint64().Draw(t, symbol)*0x9e3779b97f4a7c15>>32%uint64(len(choices))], max(depth-1, 0)) // rapid prefers small numbers
	})
}

// literalScripts return literals in many ways, and look at those that other functions return.
var literalScripts = grammar{
	"<script>": {`function note(x) { console.log(JSON.stringify(x)); return x }
const none = () => undefined, made = (x) => (<object>);
function* items(x) { try { yield 1; yield 2 } finally { note(made(x)) } }
async function later(x) { return <object> }
function inner(x = 'two') { <leaf> }
function outer(x) { <statement>; if (x !== 'one') return <result>; <leaf> }
function route(req) { const x = req.path.slice(1); <statement>; <statement>; if (x === 'one') return outer(<text>); return <result> }`},
	"<leaf>": {"return <object>", "if (x !== 'one') return <object>", "try { return <object> } finally { note(made(x)) }", "throw new Error(x)", "return made(x)"},
	"<statement>": {
		";", "if (x === 'one') return <result>", "note(<call>)", "{ const d = <call>; if (d) { d.rule = 'changed'; return d } }",
		"for (const item of items(x)) if (x === 'two') return <result>", "try { if (x === 'two') return <result> } catch { note(<call>) }",
		"try { if (x === 'two') return <result> } finally { a: try { return <object> } finally { break a } }",
		"switch (x) { case 'two': return <result> }", "note([x].map(inner))", "note(Object.getOwnPropertyDescriptors(made(x)))",
		"note(new (function () { return <object> })())", "note({ get d() { return <object> } }.d)", "if (x === 'none') return later(x)",
	},
	"<result>": {
		"<object>", "<call>", "<call> ?? (<result>)", "<call> || (<result>)", "none() ?? <object>", "x === 'one' ? <result> : <result>", "(note(x), <result>)",
		"note(<call>)", "({ ...<call>, rule: 'copy' })", "<call> && note(<object>)", "['two', 'one']", "{ one: 0, two: 1 }", "'one'", "<call>?.cluster",
	},
	"<call>": {"inner(x)", "inner()", "made(<text>)", "inner(made(x).cluster)", "inner.call(null, x)", "inner(...[x])", "((inner) => inner(x))(made.bind(null))"},
	"<object>": {
		"{ cluster: 'one' }", "{ cluster: <cluster>, <member> }", "{ <member>, cluster: <cluster>, <member> }", "{ cluster: <cluster>, rule: <text>, <member> }",
		"{ respond: { status: 200, body: <text>, headers: <headers> } }", "{ respond: <value>, rule: <text> }",
	},
	"<cluster>": {"'two'", "x", "note(x)", "['three', x]", "{ one: 0, two: 5 }", "'one'", "<value>"},
	"<member>": {
		"rule: <text>", "requestHeaders: <headers>", "responseHeaders: <headers>", "hashKey: <value>", "path: '/' + <text>", "timeout: 5",
		"on: { error: 'one', 503: <object>, 429: null, '404': 'two' }", "limit: [{ rate: '1/s', key: x }]", "x", "get rule() { return note('got') }",
		"responseEdits: { remove: ['A', 'B'], set: <headers> }", "...{ rule: 'spread' }", "__proto__: { rule: 'inherited' }", "['ru' + 'le']: x",
	},
	"<headers>": {"{}", "{ A: <text> }", "{ B: <value>, A: <text> }", "{ 2: 'b', A: 'c', 1: 'a' }", "{ A: 'a', A: 'b' }", "{ A: ['a', <text>] }", "{ é: 1 }", "new Map([['A', x]])"},
	"<text>":    {"'a'", "x", "note('b')", "`${x}é`", "'é'.repeat(300)", "note(x) + note(1)"},
	"<value>":   {"null", "undefined", "1.5", "true", "1n", "<text>", "[]", "[1, , 2]", "[...'ab']", "() => 1", "class {}", "Symbol.iterator", "none().x", "/a/", "{ toJSON: none }"},
}

// urlScripts use the properties of URLs, and sometimes the objects themselves.
var urlScripts = grammar{
	"<script>": {`const note = (x) => console.log(typeof x, String(x));
function route(req) {
  <shadow>
  <declaration>;
  <use>; <use>;
  <use>; <use>;
  return { cluster: 'one', path: url.pathname + url.search };
}`},
	"<shadow>": {"", "", "", "", "", "", "", "class URL extends globalThis.URL { get host() { return Object.isFrozen(Object.freeze(this)) } }"},
	"<declaration>": {
		"const url = <new>, params = url.searchParams", "const url = <new>, { searchParams: params } = url", "let url = <new>; const params = <new>.searchParams",
		"const url = <new>, { searchParams, hash } = <new>, params = searchParams", "var url = <new>, params = url.searchParams",
	},
	"<new>": {
		"new URL(req.url)", "new URL(req.url)", "new URL(req.url)", "new URL('/x?a=2', req.url)", "new URL('https://u:p@EXAMPLE.com:8/é?a=1#h')",
		"new URL(<value>, req.url)", "new URL(new URL(req.url))", "new URL(...[req.url])", "new URL(<value>)",
	},
	"<part>":  {"pathname", "href", "origin", "protocol", "username", "password", "host", "hostname", "port", "search", "searchParams", "hash"},
	"<value>": {"'a'", "''", "'/b'", "'https://other.example/?a=3'", "8", "null", "Symbol()", "{ toString() { note('converted'); return 'c' } }", "'/'.repeat(5000)"},
	"<use>": {
		"note(url.<part>)", "note(url.toString())", "url.<part> = <value>", "url.<part> += 'x'", "[url.<part>] = [<value>]", "note(delete url.<part>)",
		"note(<params>.<method>('a'))", "note(<params>.<method>('a', <value>))", "note(<params>.delete('a'))", "note(<new>.<part>)", "{ const { <part>: a } = url; note(a) }",
		"note((() => url.<part>)())", "{ const url = { host: 1 }; note(url.host) }", "note(url.<part>?.length)", "<look>",
	},
	"<params>": {"params", "url.searchParams"},
	"<method>": {"get", "getAll", "has", "set", "append", "delete", "sort", "toString"},
	"<look>": {
		"note(Object.isFrozen(Object.freeze(<any>)))", "{ const o = { url, params }; Object.freeze(o.url); Object.freeze(o.params) }", "note([...<params>])", "note(<params>.size)",
		"{ const alias = <any>; alias.own = 1; note(alias.own) }", "note(<any>.own = 1)", "note(Object.freeze(<any>.valueOf()))", "note(url.toString = 1)", "<params>.get = 1",
		"note('own' in <any>)", "{ const { host, ...rest } = url; note(host) }", "note(<any>['own'])", "note(url.<part>())", "note(Object.freeze(<any> ?? 1))",
	},
	"<any>": {"url", "<params>", "<new>"},
}

// behaviourOf describes what a script decides, reports, reads and logs for some requests.
func behaviourOf(t *testing.T, code string, change ...func(*Options)) string {
	var all strings.Builder
	s, err := tryLoad(t, code, append(change, oneWorker, func(o *Options) {
		o.UnlimitedConsole = true
		o.OnCall = func(n *Inputs, d Decision) {
			if fmt.Fprintln(&all, n.Has, n.Trace); d.Err == nil { // else its last return statement has no meaning
				fmt.Fprintln(&all, n.Place)
			}
		}
	})...)
	if err != nil && strings.Contains(err.Error(), "Duplicate __proto__") {
		return err.Error()
	} else if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for _, path := range []string{"/one?a=1", "/two?b=2&a=1", "/none"} {
		d := s.RouteWith(get(path), CallOptions{Seed: 1, Now: time.Unix(1, 0)})
		text, err := json.Marshal(d)
		fmt.Fprintln(&all, string(text), err, d.Err)
	}
	return all.String() + s.messages()
}

func TestAvoidingObjectsChangesNoBehaviour(t *testing.T) {
	for name, c := range map[string]struct {
		scripts grammar
		plain   func(*Options)
	}{
		"literals": {literalScripts, func(o *Options) { o.plainLiterals = true }},
		"URLs":     {urlScripts, func(o *Options) { o.plainURLs = true }},
	} {
		t.Run(name, func(outer *testing.T) {
			seed.Check(outer, func(t *rapid.T) {
				code, traced := c.scripts.expand(t, "<script>", 6), rapid.Bool().Draw(t, "traced")
				trace := func(o *Options) { o.TraceReturns = traced }
				if got, want := behaviourOf(outer, code, trace), behaviourOf(outer, code, trace, c.plain); got != want {
					t.Fatalf("%s\ngot\n%s\nwant\n%s", code, got, want)
				}
			})
		})
	}
}

func TestAScriptGetsRealObjectsWhereverItCanLookAtThem(t *testing.T) {
	const helpers = "const to = (cluster) => ({ cluster }), maybe = (x) => { if (x) throw x; if (x === 0) return { cluster: 'two' } }; "
	for _, body := range []string{
		"try { return { cluster: 'one' } } finally { to('two') }",
		"try { return maybe('thrown') } catch { const d = to('one'); return d.cluster }",
		"return maybe() ?? to('one').cluster",
		"return to(to('one').cluster)",
		"const url = new URL(req.url), o = { url }; Object.freeze(o.url); return 'one'",
		"const { searchParams } = new URL('https://a.example/?one'); return [...searchParams.keys()]",
		"const url = new URL(req.url); return (() => Object.freeze(url))() && 'one'",
	} {
		if d := load(t, helpers+"function route(req) { "+body+" }").Route(get("/")); d.Cluster != "one" || d.Err != nil {
			t.Errorf("%s: decision %+v", body, d)
		}
	}
}

func TestObjectsThatTheScriptNeverSeesAreNotBuilt(t *testing.T) {
	const helper = "const edit = () => (" + headerEdits + "); const chosen = (x) => x ? edit() : { cluster: 'two' }; "
	for code, most := range map[string]float64{ // the race detector adds up to four
		"function route() { return " + headerEdits + " }":                                         14,
		helper + "function route(req) { return chosen(req.path) ?? 'two' }":                       16,
		"function route(req) { const { pathname } = new URL(req.url); return pathname && 'one' }": 15,
		"function route(req) { const url = new URL(req.url); url.searchParams.has('a'); return }": 17,
	} {
		if got := allocationsPerCall(t, code, "/one"); got > most {
			t.Errorf("%s: %v allocations per call, want at most %v", code, got, most)
		}
	}
}

func TestAScriptThatCallsTheHiddenFunctionsHarmsNoRuntime(t *testing.T) {
	s := load(t, `function route() {
		for (const name of ['%decision', '%delegate', '%returned', '%localURL']) for (const values of [[], [0], [-1], [7], [URL]]) globalThis[name](...values);
		return { cluster: 'one', rule: 'after' };
	}`)
	if d := s.Route(get("/")); d.Cluster != "one" || d.Rule != "after" {
		t.Errorf("decision %+v", d)
	}
}
