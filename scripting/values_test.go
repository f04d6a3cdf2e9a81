package scripting

import (
	"fmt"
	"strings"
	"testing"
)

func TestEdgeCasesHaveTheValuesOfJavaScript(t *testing.T) {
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
		s := load(t, code)
		d := s.Route(get("/x"))
		if d.Err == nil && d.Respond.Body != want || d.Err != nil && !strings.Contains(d.Err.Error(), want) {
			t.Errorf("%s: %v %v, want %s", expression, d.Respond, d.Err, want)
		}
	}
}

func TestRouteMayDestructureItsParameters(t *testing.T) {
	s := load(t, "function route({ path }, { clusters }) { return path === '/x' && clusters ? 'one' : 'two' }")
	if d := s.Route(get("/x")); d.Cluster != "one" {
		t.Error(d.Cluster, d.Err)
	}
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
		s := load(t, "function route() { return { "+decision+" } }")
		if got := wholeOf(s.Route(get("/"))); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", decision, got, want)
		}
	}
}

func TestHeadersTakenFromTheBodyAreRecorded(t *testing.T) {
	s := load(t, "function route(req) { return { cluster: 'one', requestHeaders: req.json } }")
	const body = `{"a":"b"}`
	s.RouteWith(recordedJSON{get("/"), body}, CallOptions{OnCall: func(n *Inputs, _ Decision) {
		if n.JSON != body {
			t.Errorf("recorded %s", n.JSON)
		}
	}})
}

type recordedJSON struct {
	*req
	body string
}

func (r recordedJSON) RecordedBody() *RecordedBody {
	return &RecordedBody{JSON: &r.body, Form: &r.body}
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
