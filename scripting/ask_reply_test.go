package scripting

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"outrider/scripting/internal/call/decision"
)

// loadWithRefusal loads a script in which r is the response of a service that asks for a login.
func loadWithRefusal(t *testing.T, code string, change ...func(*Options)) *loadedScript {
	t.Helper()
	return load(t, "function route(req, ctx) { const r = ctx.ask('two'); "+code+" }", append(change, func(o *Options) {
		o.Ask = func(LiveRequest, Question) (string, *Respond) {
			return NewAnswerWithBody(401, http.Header{
				"Content-Length": {"6"}, "Proxy-Status": {"a"}, "Set-Cookie": {"a=1; Expires=Mon, 4 Jan", "b=2"}, "X-Blocked": {"yes"},
			}, []byte("log in")), nil
		}
	})...)
}

func TestHeadersOfAResponseAreFoundAndRecordedAlikeInAnyLetterCase(t *testing.T) {
	const reads = `[r.headers['X-Blocked'], 'PROXY-Status' in r.headers, 'X-None' in r.headers, r.headers['X-Other']]`
	for _, code := range []string{reads, strings.ToLower(reads)} {
		var recorded string
		s := loadWithRefusal(t, "return { respond: { body: "+code+".join() } }", func(o *Options) {
			o.OnCall = func(n *Inputs, _ Decision) { recorded = n.Asked[0].Answer }
		})
		if got := s.eval(t, get("/")); got != "yes,true,false," {
			t.Errorf("%s is %s", code, got)
		}
		if want := `{"headers":{"proxy-status":"a","x-blocked":"yes","...":["x-none","x-other"]},"...":[]}`; recorded != want {
			t.Errorf("%s records %s, want %s", code, recorded, want)
		}
	}
}

func TestHeadersOfAResponseCanBePassedOnToTheClient(t *testing.T) {
	const cookies = "[set-cookie a=1; Expires=Mon, 4 Jan] [set-cookie b=2]"
	for headers, want := range map[string]string{
		"{ ...r.headers }":                                      cookies + " [x-blocked yes]",
		"Object.fromEntries(r.headers)":                         cookies + " [x-blocked yes]",
		"new Map(r.headers)":                                    cookies + " [x-blocked yes]",
		"(o => (r.headers.forEach((v, k) => o[k] = v), o))({})": cookies + " [x-blocked yes]",
		"r.headers":                                     cookies + " [x-blocked yes]",
		"new Map(Object.entries(r.headers))":            cookies + " [x-blocked yes]",
		"{ ...r.headers, 'X-Blocked': 'no' }":           cookies + " [X-Blocked no]",
		"{ ...r.headers, 'Set-Cookie': 'c=3' }":         cookies + " [x-blocked yes] [Set-Cookie c=3]",
		"{ ...r.headers, 'Set-Cookie': null }":          "[x-blocked yes]",
		"{ 'set-cookie': r.headers.get('Set-Cookie') }": cookies,
		"{ 'X-All': r.headers['set-cookie'] }":          "[X-All a=1; Expires=Mon, 4 Jan, b=2]",
	} {
		d := loadWithRefusal(t, "return { respond: { headers: "+headers+" } }").Route(get("/"))
		if d.Err != nil || fmt.Sprint(d.Respond.Header) != "["+want+"]" {
			t.Errorf("%s: got %v, %v; want %s", headers, d.Respond, d.Err, want)
		}
	}
	d := loadWithRefusal(t, "return { cluster: 'one', responseHeaders: { ...r.headers } }").Route(get("/"))
	if len(d.ResponseHeaders) != 2 || len(d.ResponseHeaders[0].Values) != 2 {
		t.Errorf("responseHeaders: %v, %v", d.ResponseHeaders, d.Err)
	}
	d = loadWithRefusal(t, "return { cluster: 'one', responseEdits: { append: r.headers }, limit: { rate: '1/s', respond: { headers: r.headers } } }").Route(get("/"))
	if d.Err != nil || len(d.ResponseEdits[0].Values) != 2 {
		t.Errorf("responseEdits: %v, %v", d.ResponseEdits, d.Err)
	}
}

func TestScriptsOwnFramingHeaderIsAnErrorBesideACopy(t *testing.T) {
	d := loadWithRefusal(t, "return { respond: { headers: { ...r.headers, 'content-length': '7' } } }").Route(get("/"))
	if d.Outcome != decision.BadReturn {
		t.Errorf("%+v", d)
	}
}

func TestMisuseOfAResponseIsLoggedOnce(t *testing.T) {
	for code, want := range map[string]string{
		"r.text":                        `reads the text of ctx.ask("two"), but not its status`,
		"r.status; ctx.ask('one').text": `reads the text of ctx.ask("one"), but not its status`,
		"r.statusCode":                  "reads statusCode of the response to ctx.ask, which does not exist: write status",
		"const { ok } = r":              "write status === 200",
		"r.body":                        "write text or json",
		"r.user":                        "it has status, headers, json and text",

		"r.text; ctx.ask('one'); r.status": "",
		"r.json; r.headers.none":           "",
		"console.log(r, JSON.stringify(r), { ...r }, structuredClone(r), String(r))": "",
	} {
		s := loadWithRefusal(t, code+"; return 'one'")
		for range 2 {
			if d := s.Route(get("/")); d.Err != nil {
				t.Errorf("%s: %v", code, d.Err)
			}
		}
		if log := s.messages(); !strings.Contains(log, want) || strings.Count(log, "the script reads") != min(len(want), 1) {
			t.Errorf("%s: want %q, logged %s", code, want, log)
		}
	}
}

func TestStandardMethodOfASubrequestIsSentInUpperCase(t *testing.T) {
	var asked []Question
	load(t, "function route(req, ctx) { ctx.ask('two', { method: 'post' }); ctx.ask('two', { method: 'purge' }); return 'one' }", withAnswers(&asked)).Route(get("/"))
	if len(asked) != 2 || asked[0].Method != "POST" || asked[1].Method != "purge" {
		t.Errorf("%+v", asked)
	}
}

func TestHeadersOfAResponseAreLoggedAndClonedAsAPlainObject(t *testing.T) {
	s := loadWithRefusal(t, "console.log(r.headers); console.log(structuredClone(r.headers)); return 'one'")
	plain := loadWithRefusal(t, "console.log({ ...r.headers }); console.log({ ...r.headers }); return 'one'")
	plain.Route(get("/"))
	if d := s.Route(get("/")); d.Err != nil || s.messages() != plain.messages() {
		t.Errorf("got %s, %v; want %s", s.messages(), d.Err, plain.messages())
	}
}
