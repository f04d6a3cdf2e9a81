package scripting

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"outrider/scripting/internal/input"
)

// A scriptWriter writes random scripts in the subset that is translated to Go functions. It
// also writes mistakes: members of null, unknown clusters, values of the wrong type.
type scriptWriter struct {
	*rand.Rand
	locals []string // declared so far; their types are not known
	depth  int
}

func (w *scriptWriter) one(of ...string) string { return of[w.IntN(len(of))] }

// choose returns the result of one of the functions; deep in an expression, of the first.
func (w *scriptWriter) choose(of ...func() string) string {
	w.depth++
	defer func() { w.depth-- }()
	if w.depth > 4 {
		return of[0]()
	}
	return of[w.IntN(len(of))]()
}

func (w *scriptWriter) text() string {
	if w.IntN(80) == 0 {
		return w.anything()
	}
	return w.choose(
		func() string {
			return w.one("'one'", "'/one/'", "'one'", "'a'", w.one("''", "'a'", "'ü'"), "'x-stage'", "'beta'", "req.path", "req.path", "req.method", "req.host", "req.cleanPath", "req.ip", "req.url", "req.origin", "ctx.env.ZONE", "ctx.data.name")
		},
		func() string {
			return "(" + w.one("req.headers.get", "req.cookies.get", "req.query.get") + "(" + w.one("'x-stage'", "'a'", "'cookie'", w.text()) + ")" + w.one(" ?? ''", " || 'none'", " ?? 'b'", " || 'one'", w.one("", " ?? req.path")) + ")"
		},
		func() string { return "(" + w.text() + " + " + w.one(w.text(), w.number()) + ")" },
		func() string { return "`<${" + w.text() + "}|${" + w.anything() + "}>`" },
		func() string { return w.text() + "." + w.one("toLowerCase", "toUpperCase", "trim") + "()" },
		func() string { return w.text() + ".slice(" + w.one("1", "-2", "1, 3", w.number()) + ")" },
		func() string {
			return w.text() + ".split(" + w.one("'/'", "'.'", "''", "'e'") + ")" + w.one("[0]", "[0]", "[0]", "[0]", w.one("[1]", "[9]"))
		},
		func() string { return "(" + w.condition() + " ? " + w.text() + " : " + w.text() + ")" },
		func() string { return "(TABLE[" + w.text() + "] ?? 'one')" },
		func() string { return "(" + w.one("PREFIXES", "PLANS") + ".get(" + w.text() + ") || 'two')" },
		func() string { return "name(" + w.text() + ")" },
		func() string { return "(ctx.data.paths.find((p) => " + w.text() + ".startsWith(p)) || '')" },
		func() string { return "(/^\\/(\\w+)/.exec(" + w.text() + ")?.[1] ?? '/')" },
	)
}

func (w *scriptWriter) number() string {
	return w.choose(
		func() string {
			return w.one("0", "1", "2.5", "(-3)", "1e3", "0x10", "ctx.data.share", "ctx.clusters.one.healthy", "ctx.clusters['two'].total", "ctx.clusters.one.errors", "ctx.clusters.two.inFlight")
		},
		func() string { return w.text() + ".length" },
		func() string { return w.text() + ".indexOf(" + w.text() + ")" },
		func() string { return "ctx.hash(" + w.text() + ")" },
		func() string { return "Math." + w.one("floor", "ceil", "trunc", "abs") + "(" + w.number() + ")" },
		func() string { return "Math.random()" },
		func() string { return "(" + w.number() + w.one(" + ", " - ", " * ", " / ", " % ") + w.number() + ")" },
	)
}

func (w *scriptWriter) condition() string {
	if w.IntN(80) == 0 {
		return w.anything()
	}
	return w.choose(
		func() string { return w.one("true", "false", "req.path === '/'", "req.method === 'GET'") },
		func() string {
			return w.text() + "." + w.one("startsWith", "endsWith", "includes") + "(" + w.text() + ")"
		},
		func() string {
			return "(" + w.text() + w.one(" === ", " !== ", " == ", " != ", " < ", " >= ") + w.text() + ")"
		},
		func() string {
			return "(" + w.number() + w.one(" === ", " !== ", " < ", " <= ", " > ", " >= ") + w.number() + ")"
		},
		func() string { return "(" + w.anything() + w.one(" === ", " == ", " != ") + w.anything() + ")" },
		func() string { return "!" + w.condition() },
		func() string { return "(" + w.condition() + w.one(" && ", " || ") + w.condition() + ")" },
		func() string {
			return w.one("req.headers", "req.cookies", "req.query", "SEEN", "PLANS") + ".has(" + w.text() + ")"
		},
		func() string { return w.one("/^\\/ONE/i", "/\\d+$/", "/a.b/s") + ".test(" + w.text() + ")" },
		func() string { return "LIST." + w.one("includes", "indexOf") + "(" + w.text() + ")" },
		func() string { return "LIST." + w.one("some", "every") + "((s) => s === " + w.text() + ")" },
		func() string { return "isBeta(req, " + w.text() + ")" },
	)
}

func (w *scriptWriter) anything() string {
	return w.choose(
		func() string {
			return w.one(append(w.locals, "null", "undefined", "NaN", "LIST", "TABLE", "ctx.data", "ctx.clusters.none", "req.headers.missing", "req.query.a", "ctx.data.none?.x", "[]")...)
		},
		w.text, w.number, w.condition,
		func() string { return "(" + w.anything() + w.one(" ?? ", " && ", " || ")[:4] + w.text() + ")" },
	)
}

func (w *scriptWriter) target() string {
	return w.choose(
		func() string {
			return w.one("'one'", "'two'", "'three'", "'one'", "'two'", "null", w.one("'none'", "undefined", "req.path.slice(1)"))
		},
		func() string {
			return "[" + w.one("'one', 'two'", "'two', 'three', 'one'", "'two', 'one'", w.one("", "'none', 'one'", w.text())) + "]"
		},
		func() string {
			return "{ one: " + w.one("1", "0.5", "ctx.clusters.one.healthy", w.number()) + ", two: " + w.one("1", "0", w.number()) + " }"
		},
		func() string {
			extras := []string{
				"mirror: " + w.one("'two'", "'one'", "null", "'nowhere'", "5", "''"),
				"limit: { rate: " + w.one("'10/s'", "'5/min'", w.one("10", "'x'")) + ", key: " + w.one("req.headers.get('x-a')", "null", w.text(), w.number()) + w.one("", ", burst: 5", ", fleet: true", w.one(", burst: 0", ", fleet: 1", ", more: 1")) + " }",
				"rule: " + w.text(), "hashKey: " + w.text(), "timeout: " + w.one("'2s'", "1500", "'100ms'", w.one("'x'", "0")), "path: " + w.one("'/x'", "'/a?b'", "'/%41'", "'/ü'", w.one("'x'", w.text())),
				"requestHeaders: " + w.one("PLANS", "SEEN", "TABLE"), "requestHeaders: { 'x-a': " + w.one(w.text(), w.number(), "null") + " }", "responseHeaders: { 'set-cookie': cookie('a', " + w.text() + ") }",
				"respond: { status: " + w.one("404", "200", "503", w.one("99", w.number())) + ", body: " + w.text() + " }",
			}
			if w.depth < 5 { // of one another, up to a depth that is refused
				extras = append(extras, "on: { "+w.one("'5xx'", "503")+": "+w.target()+", "+w.one("429", "404", "'4xx'", w.one("'6xx'", "99"))+": "+w.target()+", error: "+w.one("null", "'two'", w.target())+" }")
			}
			w.Shuffle(len(extras), func(i, j int) { extras[i], extras[j] = extras[j], extras[i] })
			cluster := w.one("cluster: 'one', ", "cluster: ['two', 'one'], ", "cluster: { one: 1, two: 2 }, ", "cluster: 'two', ", w.one("cluster: "+w.text()+", ", "", "unknown: 1, "))
			return "{ " + cluster + strings.Join(extras[:w.IntN(3)], ", ") + " }"
		},
		func() string { return w.one("'one'", "'two'", "'two'", w.anything()) },
	)
}

func (w *scriptWriter) statement(depth int) string {
	switch w.IntN(6) {
	case 0:
		name := "v" + strconv.Itoa(len(w.locals))
		code := w.one("const ", "let ") + name + " = " + w.anything() + ";\n"
		w.locals = append(w.locals, name)
		return code
	case 1:
		if depth > 0 {
			before := slices.Clone(w.locals)
			code := "if (" + w.condition() + ") {\n" + w.statement(depth-1) + w.statement(depth-1) + "}"
			w.locals = slices.Clone(before)
			if w.IntN(2) == 0 {
				code += " else {\n" + w.statement(depth-1) + "}"
				w.locals = before
			}
			return code + "\n"
		}
	case 2:
		return "switch (" + w.text() + ") {\ncase " + w.text() + ": return " + w.target() + ";\ncase 'GET':\ncase '/': " + w.one("break;", "", "return 'two';") + "\n" + w.one("default: return 'three';", "") + "\n}\n"
	}
	return "if (" + w.condition() + ") return " + w.target() + ";\n"
}

func (w *scriptWriter) script() string {
	w.locals = nil
	code := `
const LIST = ['one', '/one/', 'beta'], TABLE = { one: 'two', 'x-stage': 'one', n: 3 };
const SEEN = new Set(['a', 'one']), PLANS = new Map([['one', 'two'], ['a', 'one'], ['one', 'three']]);
const PREFIXES = new PrefixMap({ '/one/': 'one', '/one/x/': 'two', '/': 'three' });
function name(s) { const n = s.split('/'); if (n.length > 2) return n[1]; return s; }
const isBeta = ({ headers }, s) => headers.get('x-stage') === s;
function route(req, ctx) {
`
	for range 1 + w.IntN(5) {
		code += w.statement(2)
	}
	return code + "return " + w.target() + ";\n}\n"
}

func (w *scriptWriter) request() *req {
	r := get(w.one("/", "/one/", "/one/x/y", "/one", "/ONE/7", "/a/b/beta", "/%41", "/a", "/users/7", w.one("/\xc3\xbc", "/\xff", "")) + w.one("", "", "?a=one&b", "?a=%C3%BC&a=2"))
	r.method = w.one("GET", "POST")
	r.host = w.one("one.example.com", "two", "")
	for range w.IntN(3) {
		r.with(w.one("x-stage", "cookie", "x-a"), w.one("beta", "one", "a=1; b=2", "", "x", w.one("\xff", "a=\xc3\xa4")))
	}
	return r
}

// outcomeOf is a decision with everything that was recorded about it, as text.
func outcomeOf(s *Script, r *req, seed uint64, health Clusters) string {
	var inputs Inputs
	d := s.RouteWith(r, CallOptions{Now: time.Unix(1, 0), Seed: seed, Clusters: health, OnCall: func(n *Inputs, _ Decision) {
		inputs = *n
		inputs.Headers, inputs.Cookies, inputs.Clusters = slices.Clone(n.Headers), slices.Clone(n.Cookies), slices.Clone(n.Clusters)
	}})
	var loads []ClusterLoad
	for i, c := range inputs.Clusters {
		if c.Load != nil {
			loads = append(loads, *c.Load)
			inputs.Clusters[i].Load = nil
		}
	}
	return fmt.Sprintf("%s\n%+v %v", wholeOf(d), inputs, loads)
}

// wholeOf is a decision without pointers.
func wholeOf(d Decision) string {
	respond, limit, on := Respond{}, Limit{}, ""
	if d.Respond != nil {
		respond = *d.Respond
	}
	if d.Limit != nil {
		limit = *d.Limit
	}
	for _, r := range d.On {
		on += fmt.Sprintf(" [%v %s]", r.Response, wholeOf(r.Decision))
	}
	d.Respond, d.Limit, d.On = nil, nil, nil
	return fmt.Sprintf("%+v %+v %+v%s", d, respond, limit, on)
}

// compareWithEngine runs a script as Go functions and in the engine, and returns how many calls
// the Go functions decided. Scripts that the engine refuses, or has to run, are passed over.
func compareWithEngine(t *testing.T, w *scriptWriter, code string, requests int) (decided int, reason string) {
	t.Helper()
	env := func(o *Options) {
		o.Env, o.Data = map[string]string{"ZONE": "one"}, []byte(`{ "name": "two", "share": 0.25, "paths": ["/one/", "/a"], "list": [1, null, true] }`)
		o.Workers = 1
	}
	plain, err := tryLoad(t, code, env)
	if err != nil {
		return 0, err.Error()
	}
	if plain.NeedsEngine() != "" {
		return 0, plain.NeedsEngine()
	}
	engine := load(t, code, env)
	engine.plain = nil
	for range requests {
		r, seed := w.request(), w.Uint64()|1
		health := newTestClusters()
		health.set("one", w.IntN(3))
		health.set("two", w.IntN(3))
		got, want := outcomeOf(plain.Script, r, seed, health), outcomeOf(engine.Script, r, seed, health)
		if got != want {
			t.Fatalf("%s\n%+v:\nGo functions %s\nthe engine   %s", code, r, got, want)
		}
		if _, ok, _ := plain.plain.Route(r, &input.State{CallOptions: CallOptions{Seed: seed, Clusters: health}}); ok {
			decided++
		}
	}
	return decided, ""
}

func TestRandomScriptsDecideTheSameAsGoFunctionsAndInTheEngine(t *testing.T) {
	w := &scriptWriter{Rand: rand.New(rand.NewPCG(3, 4))}
	decided, translated := 0, 0
	reasons := make(map[string]int)
	for range 150 {
		n, reason := compareWithEngine(t, w, w.script(), 30)
		if reason == "" {
			translated++
		} else {
			reasons[reason[strings.Index(reason, ": ")+2:]]++
		}
		decided += n
	}
	if translated < 100 || decided < 1000 {
		t.Errorf("%d of 150 scripts were translated, and decided %d requests: the test compares too little: %v", translated, decided, reasons)
	}
}

// scriptsOfTests returns the scripts in the test files of this package, but not those that are
// written to use up time or memory.
func scriptsOfTests(t testing.TB) []string {
	t.Helper()
	files, err := filepath.Glob("*_test.go")
	if err != nil {
		t.Fatal(err)
	}
	var scripts []string
	for _, file := range files {
		if file == "hostile_test.go" || file == "watchdog_test.go" {
			continue
		}
		parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(parsed, func(n ast.Node) bool {
			if literal, ok := n.(*ast.BasicLit); ok && literal.Kind == token.STRING {
				if text, err := strconv.Unquote(literal.Value); err == nil && strings.Contains(text, "route") && strings.Contains(text, "return") {
					scripts = append(scripts, text)
				}
			}
			return true
		})
	}
	return scripts
}

func FuzzScriptsDecideTheSameAsGoFunctionsAndInTheEngine(f *testing.F) {
	for _, code := range scriptsOfTests(f) {
		f.Add(code, uint64(1))
	}
	w := &scriptWriter{Rand: rand.New(rand.NewPCG(5, 6))}
	for range 20 {
		f.Add(w.script(), w.Uint64())
	}
	f.Fuzz(func(t *testing.T, code string, seed uint64) {
		w := &scriptWriter{Rand: rand.New(rand.NewPCG(seed, 0))}
		compareWithEngine(t, w, code, 5)
	})
}
