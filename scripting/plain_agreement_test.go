package scripting

import (
	"fmt"
	"strings"
	"testing"

	"outrider/scripting/internal/input"
)

func TestTranslationAndEngineGiveTheValuesOfJavaScript(t *testing.T) {
	for expression, want := range map[string]string{
		"[NaN].includes(NaN)":                         "true",
		"[NaN].indexOf(NaN)":                          "-1",
		"[-0].includes(0)":                            "true",
		"[0].includes(-0)":                            "true",
		"[-0].includes(-0)":                           "true",
		"[-0].includes(0, 1)":                         "false",
		"['0', null].includes(0)":                     "false",
		`/^a.b$/s.test('a\nb')`:                       "true",
		`/^a.b$/.test('a\nb')`:                        "false",
		`/^A.b$/ims.test('\na\rb')`:                   "true",
		"req === ctx":                                 "false",
		"fresh() === fresh()":                         "false",
		"new Map([['a', path]]).get('a')":             "/x",
		"new PrefixMap({ '/': path }).get(path)":      "/x",
		"cookie('a', 'b', { secure: path === '/x' })": "a=b; Path=/; Secure",
		"!fresh(req.query.none.x)":                    "TypeError",
		"ctx.data ? 1 : 2":                            "ctx.data is not available",
		"ctx.data === undefined":                      "ctx.data is not available",
	} {
		code := "const fresh = () => /a/; function route(req, ctx) { const path = req.path; return { respond: { body: `${" + expression + "}` } } }"
		bothWays(t, code, func(t *testing.T, s *loadedScript) {
			d := s.Route(get("/x"))
			if d.Err == nil && d.Respond.Body != want || d.Err != nil && !strings.Contains(d.Err.Error(), want) {
				t.Errorf("%s: %v %v, want %s", expression, d.Respond, d.Err, want)
			}
		})
	}
}

func TestRouteMayDestructureItsParameters(t *testing.T) {
	bothWays(t, "function route({ path }, { clusters }) { return path === '/x' && clusters ? 'one' : 'two' }", func(t *testing.T, s *loadedScript) {
		if d := s.Route(get("/x")); d.Cluster != "one" || s.NeedsEngine() != "" {
			t.Error(d.Cluster, d.Err, s.NeedsEngine())
		}
	})
}

func TestHeadersMayBeAMap(t *testing.T) {
	for decision, want := range map[string]string{
		"cluster: 'one', requestHeaders: new Map([['X-A', 1], ['X-B', null]])": "RequestHeaders:[{Name:X-A Values:[1]} {Name:X-B Values:[]}]",
		"cluster: 'one', responseHeaders: new Map([['X-A', ['a', 'b']]])":      "ResponseHeaders:[{Name:X-A Values:[a b]}]",
		"respond: { headers: new Map([['X-A', 'a']]) }":                        "Header:[[X-A a]]",
		"cluster: 'one', requestHeaders: new Map([[1, 'a']])":                  "requestHeaders has the number 1 as a name",
		"cluster: 'one', requestHeaders: new Map([['Connection', 'a']])":       "connection-specific",
		"cluster: 'one', requestHeaders: new Set(['X-A'])":                     "requestHeaders is a set",
		"respond: new Map([['status', 403]])":                                  "respond is a map",
	} {
		bothWays(t, "function route() { return { "+decision+" } }", func(t *testing.T, s *loadedScript) {
			if got := wholeOf(s.Route(get("/"))); !strings.Contains(got, want) {
				t.Errorf("%s: %s, want %s", decision, got, want)
			}
		})
	}
}

func TestHeadersTakenFromTheBodyAreRecorded(t *testing.T) {
	bothWays(t, "function route(req) { return { cluster: 'one', requestHeaders: req.json } }", func(t *testing.T, s *loadedScript) {
		const body = `{"a":"b"}`
		s.RouteWith(recordedJSON{get("/"), body}, CallOptions{OnCall: func(n *Inputs, _ Decision) {
			if n.JSON != body {
				t.Errorf("recorded %s", n.JSON)
			}
		}})
	})
}

type recordedJSON struct {
	*req
	body string
}

func (r recordedJSON) RecordedBody(bool) (text string, known bool) { return r.body, true }

func TestOperationsAgreeOnEveryPairOfEdgeValues(t *testing.T) {
	values := []string{"0", "-0", "NaN", "1", "-1", "-3", "0.5", "-0.5", "1 / 0", "9007199254740992", "''", "'0'", `'a\nb'`, "'ü'", "null", "undefined", "true", "[]", "{}", "new Set(['0'])"}
	for _, operation := range []string{
		"a === b", "a == b", "a < b", "a >= b", "a + b", "a - b", "a * b", "a / b", "a % b", "a ?? b", "a || b",
		"1 / (a * b) > 0", "1 / (a % b) > 0", "1 / (a / b) > 0", "1 / Math.ceil(a - b) > 0", "Math.floor(a) === Math.trunc(b)",
		"[a].includes(b)", "[a * b].includes(0)", "[-a].includes(b)", "[a].indexOf(b)", "[a][b]", "a?.[b]", "a.includes(b)", "a.has(b)", "'abc'.slice(a, b)",
	} {
		s := load(t, fmt.Sprintf("const V = [%s]; function route(req) { const a = V[req.path.length], b = V[req.id.length]; return { respond: { body: `${%s}` } } }", strings.Join(values, ", "), operation))
		plain := s.plain
		if s.plain = nil; plain == nil {
			t.Fatal(s.NeedsEngine())
		}
		for i, a := range values {
			for j, b := range values {
				r := &req{path: strings.Repeat("/", i), id: strings.Repeat("x", j)}
				got, decided, _ := plain.Route(r, new(input.State))
				if want := s.Route(r); decided && wholeOf(got) != wholeOf(want) {
					t.Errorf("%s of %s and %s: translated %v, engine %v %v", operation, a, b, got.Respond, want.Respond, want.Err)
				}
			}
		}
	}
}
