package scripting

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"outrider/scripting/internal/call/input"
)

// withAnswers answers each question with itself.
func withAnswers(asked *[]Question) func(*Options) {
	return func(o *Options) {
		o.Ask = func(_ LiveRequest, q Question) (string, *Respond) {
			*asked = append(*asked, q)
			return NewAnswer(201, http.Header{"X-To": {q.Cluster}}, []byte(`{"path":"`+q.Path+`","list":[1,2]}`)), nil
		}
	}
}

func TestScriptSendsSubrequestsToOtherClusters(t *testing.T) {
	for code, want := range map[string]string{
		`const a = ctx.ask('two', { path: '/x?y=1' }); return text(a.status, a.headers['x-to'], a.json.path, a.json.list[1])`:                             "201,two,/x?y=1,2",
		`const a = ctx.ask('two'), b = ctx.ask('three', { method: 'HEAD' }); return text(a.json.path, b.headers['x-to'], ctx.ask('two').status)`:          "/,three,201",
		`ctx.ask('two', { headers: { 'X-A': 1, 'X-B': req.headers.get('x-b') } }); return text('sent')`:                                                   "sent",
		`try { ctx.ask('one'); ctx.ask('two'); ctx.ask('three') } catch (e) { return text(e.message) }`:                                                   "ctx.ask: a script can make at most 2 subrequests per request",
		`try { ctx.ask('tow') } catch (e) { return text(e.message) }`:                                                                                     `ctx.ask: there is no cluster "tow"; did you mean "two"?`,
		`try { ctx.ask('two', { json: {} }) } catch (e) { return text(e.message) }`:                                                                       `ctx.ask: there is no option "json"; write body: JSON.stringify(...), with a method such as 'POST' and a Content-Type`,
		`try { ctx.ask('two', { pfad: '/' }) } catch (e) { return text(e.message) }`:                                                                      `ctx.ask: there is no option "pfad"; expected one of method, path, headers, body, optional`,
		`try { ctx.ask('two', { path: 'x' }) } catch (e) { return text(e.message) }`:                                                                      `ctx.ask: path is "x"; it must begin with a slash`,
		`try { ctx.ask('two', { method: 'A B' }) } catch (e) { return text(e.message) }`:                                                                  `ctx.ask: method is the string "A B"; expected a method such as 'GET'`,
		`try { ctx.ask('two', { headers: { 'X-A': ['b'] } }) } catch (e) { return text(e.message) }`:                                                      `ctx.ask: headers has an array for "X-A"; expected a string, a number, or null`,
		"try { ctx.ask('two', { headers: { 'X-A': 'a\\r\\nX-B: b' } }) } catch (e) { return text(e.message) }":                                            `ctx.ask: headers has a control character in the value of "X-A"`,
		`try { ctx.ask('two').status = 1 } catch (e) { return text(e.message) }`:                                                                          "req is read-only: cannot set status",
		`const u = req.json, a = ctx.ask('two'), r = Math.random(), b = ctx.ask('three'); return text(u, a.status, b.status, r === globalThis.r || true)`: ",201,201,true",
	} {
		var asked []Question
		s := load(t, "const text = (...all) => ({ respond: { body: all.join() } }); function route(req, ctx) { "+code+" }", withAnswers(&asked))
		if got := s.eval(t, get("/")); got != want {
			t.Errorf("%s: got %s, want %s", code, got, want)
		}
		if len(asked) > input.MaxQuestions {
			t.Errorf("%s: %d questions were sent", code, len(asked))
		}
	}
}

func TestOnlyReadFieldsOfASubrequestResponseAreRecorded(t *testing.T) {
	var asked []Question
	var read []input.AskedQuestion
	s := load(t, "function route(req, ctx) { return ctx.ask('two', { path: '/may', headers: { Authorization: 'secret' } }).status === 201 ? 'one' : 'two' }", withAnswers(&asked), func(o *Options) {
		o.OnCall = func(n *Inputs, _ Decision) { read = append([]input.AskedQuestion{}, n.Asked...) }
	})
	if d := s.Route(get("/")); d.Cluster != "one" || len(asked) != 1 || len(asked[0].Headers) != 1 {
		t.Errorf("%+v, asked %+v", d, asked)
	}
	if want := (input.AskedQuestion{Cluster: "two", Method: "GET", Path: "/may", Answer: `{"status":201,"...":[]}`}); len(read) != 1 || read[0] != want {
		t.Errorf("recorded %+v, want %+v", read, want)
	}
}

func TestInvalidSubrequestsAreReportedAtLoad(t *testing.T) {
	s := load(t, `function route(req, ctx) {
  if (req.path === '/a') return ctx.ask('tow').status === 200 ? 'one' : 'two';
  if (req.path === '/b') return ctx.ask('two', { pth: '/' }).status === 200 ? 'one' : 'two';
  return 'one';
}`)
	for _, want := range []string{`route.js:2:41: ctx.ask: there is no cluster "tow"; did you mean "two"?`, `route.js:3:50: ctx.ask: there is no option "pth"; did you mean "path"?`} {
		if log := s.messages(); !strings.Contains(log, want) {
			t.Errorf("the log lacks %s:\n%s", want, log)
		}
	}
}

func TestSubrequestResponseHeadersHaveMethods(t *testing.T) {
	answering := func(o *Options) {
		o.Ask = func(LiveRequest, Question) (string, *Respond) {
			return NewAnswer(200, http.Header{"X-User": {"ann"}, "Set-Cookie": {"a=1; Expires=Thu, 01 Jan 2032", "b=2"}}, nil), nil
		}
	}
	for code, want := range map[string]string{
		`h.get('X-User'), h['x-user'], h['X-User'], String(h.get('none'))`: "ann|ann|ann|null",
		`h.has('X-USER'), h.has('none'), h.hasOwnProperty('x-user')`:       "true|false|true",
		`...h.getSetCookie()`:                   "a=1; Expires=Thu, 01 Jan 2032|b=2",
		`h['set-cookie']`:                       "a=1; Expires=Thu, 01 Jan 2032, b=2",
		`JSON.stringify(h), Object.isFrozen(h)`: `{"set-cookie":"a=1; Expires=Thu, 01 Jan 2032, b=2","x-user":"ann"}|true`,
	} {
		s := load(t, "function route(req, ctx) { const h = ctx.ask('two').headers; return { respond: { body: ["+code+"].join('|') } } }", answering)
		if got := s.eval(t, get("/")); got != want {
			t.Errorf("%s: got %s, want %s", code, got, want)
		}
	}
}

// The proxy refuses a question that still has several spellings with different values.
func TestOnlyACapitalizedHeaderNameReplacesAllClientSpellings(t *testing.T) {
	for own, want := range map[string]string{
		``:                 "[[x-user root] [x_user eve]]",
		`'X-User': 'ann'`:  "[[X-User ann]]",
		`'x-user': 'ann'`:  "[[x-user ann] [x_user eve]]",
		`'X_User': 'ann'`:  "[[X_User ann]]",
		`'X-User': null`:   "[]",
		`'TE': 'trailers'`: "[[x-user root] [x_user eve]]",
	} {
		var asked []Question
		s := load(t, "function route(req, ctx) { const { host, ...all } = req.headers; ctx.ask('two', { headers: { ...all, "+own+" } }); return 'one' }", withAnswers(&asked))
		d := s.Route(get("/").with("x-user", "root").with("x_user", "eve").with("content-length", "3").with("via", "1.1 a").with("accept-encoding", "gzip"))
		if d.Err != nil || len(asked) != 1 || fmt.Sprint(asked[0].Headers) != want {
			t.Errorf("%s: asked %v, want %s; %v", own, asked, want, d.Err)
		}
	}
}

// A record gives each answer once, so a second question would find none.
func TestMockedSubrequestResponseSurvivesARerun(t *testing.T) {
	s := load(t, "function route(req, ctx) { const { status } = ctx.ask('two'); return req.token('user') || status !== 200 ? 'two' : 'one' }", withTokens)
	asked := 0
	d := s.RouteWith(get("/"), CallOptions{Answer: func(Question) string {
		asked++
		return NewAnswer(200, nil, nil)
	}})
	if d.Cluster != "one" || asked != 1 {
		t.Errorf("%+v after %d questions, want 1", d, asked)
	}
}
