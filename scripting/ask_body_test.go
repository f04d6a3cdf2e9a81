package scripting

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

func TestSubrequestHasABody(t *testing.T) {
	const post = "const post = (body, more) => ctx.ask('two', { method: 'POST', body, ...more }); "
	for _, c := range []struct {
		code, thrown string
		sent         []string
	}{
		{code: "post('é')", sent: []string{"é"}},
		{code: "post('a'); post('b'); post('a')", sent: []string{"a", "b"}},
		{code: "post(''); post(null); post(undefined)", sent: []string{""}},
		{code: "ctx.ask('two', { body: null })", sent: []string{""}},
		{code: "post('x'.repeat(65536))", sent: []string{strings.Repeat("x", 64<<10)}},
		{code: "post('x'.repeat(65537))", thrown: "body is too large; the limit is 65536 bytes"},
		{code: "post('é'.repeat(32769))", thrown: "body is too large"},
		{code: "ctx.ask('two', { body: 'a' })", thrown: "the method GET cannot have a body; write method: 'POST'"},
		{code: "post('', { method: 'head' })", thrown: "the method HEAD cannot have a body"},
		{code: "post({ a: 1 })", thrown: "body is an object; expected a string, as from JSON.stringify"},
		{code: "post(String(++runs))", thrown: "a body that changes between these runs", sent: []string{"1", "2"}},
	} {
		var asked []Question
		s := load(t, "let runs = 0; function route(req, ctx) { "+post+c.code+"; return 'one' }", withAnswers(&asked), oneWorker)
		if d := s.Route(get("/")); (d.Err == nil) != (c.thrown == "") || !strings.Contains(fmt.Sprint(d.Err), c.thrown) {
			t.Errorf("%s: the error is %v, want %q", c.code, d.Err, c.thrown)
		}
		var sent []string
		for _, q := range asked {
			sent = append(sent, q.Body)
		}
		if fmt.Sprintf("%q", sent) != fmt.Sprintf("%q", c.sent) {
			t.Errorf("%s: sent %.20q, want %.20q", c.code, sent, c.sent)
		}
	}
}

func TestClientCannotDeclareAnEncodingForTheBodyOfASubrequest(t *testing.T) {
	var asked []Question
	s := load(t, "function route(req, ctx) { const { host, ...all } = req.headers; ctx.ask('two', { method: 'POST', body: '{}', headers: { ...all, 'Content-Type': 'application/json' } }); return 'one' }", withAnswers(&asked))
	d := s.Route(get("/").with("content-encoding", "gzip").with("content-length", "9").with("content-type", "text/plain"))
	if d.Err != nil || len(asked) != 1 || fmt.Sprint(asked[0].Headers) != "[[Content-Type application/json]]" {
		t.Errorf("asked %v; %v", asked, d.Err)
	}
}

func TestSubrequestResponseHasAText(t *testing.T) {
	live := func(body string) string { return NewAnswerWithBody(http.StatusOK, nil, []byte(body)) }
	s := load(t, "function route(req, ctx) { const r = ctx.ask('two'); return { respond: { body: [r.text, JSON.stringify(r.json), Object.keys(r)].join('|') } } }")
	for answer, want := range map[string]string{
		live(""):                  "||status,headers",
		live("a=1\x00&b=é"):       "a=1\x00&b=é||status,headers",
		live("caf\xe9"):           "café||status,headers",
		live("\ufeffyes"):         "yes||status,headers",
		live(" {\"a\": \"<\"}\n"): " {\"a\": \"<\"}\n" + `|{"a":"<"}|status,headers,json`,
		live(`1,"status":403`):    `1,"status":403||status,headers`,

		`{"status":200,"headers":{},"json":[1]}`:            "[1]|[1]|status,headers,json",
		`{"status":200,"headers":{},"text":"[1]"}`:          "[1]|[1]|status,headers,json",
		`{"status":200,"headers":{},"text":"no"}`:           "no||status,headers",
		`{"status":200,"headers":{},"text":"no","json":[]}`: "no|[]|status,headers,json",
	} {
		d := s.RouteWith(get("/"), CallOptions{Answer: func(Question) string { return answer }})
		if d.Respond == nil || d.Respond.Body != want {
			t.Errorf("%q: got %s, want %q", answer, wholeOf(d), want)
		}
	}
}

func TestScriptThatReadsNoTextSeesAndRecordsTheSameWithIt(t *testing.T) {
	s := load(t, "function route(req, ctx) { const r = ctx.ask('two'); return { respond: { body: JSON.stringify(req.path === '/all' ? { ...r } : [r.status, r.json?.a]) } } }")
	run := func(path, answer string) (result string) {
		s.RouteWith(get(path), CallOptions{
			Answer: func(Question) string { return answer },
			OnCall: func(n *Inputs, d Decision) { result = fmt.Sprint(n.Asked, d.Respond) },
		})
		return result
	}
	header := http.Header{"X-A": {"b"}}
	for _, body := range []string{"", "<p>", "null", `{ "a": "<\u00e9>", "b": 2 }`, "{\"a\":\"\xff\"}", strings.Repeat("[", 99) + strings.Repeat("]", 99), strings.Repeat("[", 100) + strings.Repeat("]", 100)} {
		for _, path := range []string{"/all", "/some"} {
			if got, want := run(path, NewAnswerWithBody(200, header, []byte(body))), run(path, NewAnswer(200, header, []byte(body))); got != want || got == "" {
				t.Errorf("%s, %q: got %s, want %s", path, body, got, want)
			}
		}
	}
}
