package scripting

import (
	"strings"
	"testing"

	"outrider/scripting/internal/call/decision"
)

func TestDecisionReactsToTheResponseStatus(t *testing.T) {
	s := load(t, `function route(req) {
  return { cluster: 'one', rule: 'ai', on: {
    429: 'two', '5xx': { cluster: 'three', rule: 'spare', path: '/x', on: { error: { respond: { status: 503 } } } },
    503: ['two', 'three'], error: { respond: { status: 502 } }, 404: req.query.get('none'),
  } };
}`)
	d := s.Route(get("/"))
	for status, want := range map[int]string{429: "two ai", 500: "three spare", 503: "two ai", 404: "none", 200: "none", 0: "502 ai"} {
		got := "none"
		if next, ok := d.React(status); ok {
			if got = next.Cluster + " " + next.Rule; next.Respond != nil {
				got = "502 " + next.Rule
			}
		}
		if got != want {
			t.Errorf("after %d: %s, want %s", status, got, want)
		}
	}
	if want := "429: two, 503: two, 5xx: three (error: respond 503), error: respond 502"; d.Reactions() != want {
		t.Errorf("%s, want %s", d.Reactions(), want)
	}
}

func TestInvalidReactionsFail(t *testing.T) {
	for on, want := range map[string]string{
		"'two'":                             "on is the string \"two\"",
		"{ 99: 'two' }":                     `on has the key "99"`,
		"{ '6xx': 'two' }":                  `on has the key "6xx"; expected a status such as 429, a class such as '5xx', or error`,
		"{ '0429': 'two' }":                 `on has the key "0429"`,
		"{ 429: 42 }":                       "route returned the number 42 (under on: 429)",
		"{ 429: 'nobody' }":                 `there is no cluster "nobody" (under on: 429)`,
		"{ 429: { cluster: 'two', x: 1 } }": `the unknown key "x"`,
		"(() => { const d = { cluster: 'one' }; d.on = { error: d }; return d.on; })()": "on is nested too deeply: at most 3 decisions can be chained (under on: error)",
		"Object.fromEntries(Array.from({ length: 30 }, (_, i) => [400 + i, 'two']))":    "on has 30 decisions; the limit is 20",
	} {
		s := load(t, "function route() { return { cluster: 'one', on: "+on+" }; }")
		if d := s.Route(get("/")); !d.Outcome.Failed() || d.Err == nil || !strings.Contains(d.Err.Error(), want) {
			t.Errorf("%s: %v %v, want %s", on, d.Outcome, d.Err, want)
		}
	}
	s := load(t, "function route() { return { respond: { status: 200 }, on: { 429: 'two' } }; }")
	if d := s.Route(get("/")); d.Outcome != decision.BadReturn {
		t.Errorf("%+v", d)
	}
}

func TestInvalidReactionsAreReportedAtLoad(t *testing.T) {
	s := load(t, `function route(req) {
  if (req.path === '/a') return { cluster: 'one', on: { 42: 'two', 'oops': 'two' } };
  if (req.path === '/b') return { cluster: 'one', on: { 429: 'nobody', '5xx': { cluster: 'two', on: { 500: { respond: { code: 1 } } } } } };
  return { cluster: 'one', on: { 429: { cluster: 'two', on: { 429: { cluster: 'one', on: { 429: { cluster: 'two', on: { 429: 'one' } } } } } } } };
}`)
	logged := ""
	for _, e := range s.logs.AllEntries() {
		logged += e.Message + "\n"
	}
	for _, want := range []string{
		`route.js:2:57: returning this fails the request: on has the key "42"`, `route.js:2:68: returning this fails the request: on has the key "oops"`,
		`route.js:3:62: route returns "nobody", which is not a cluster`, `route.js:3:121: returning this fails the request: respond has the unknown key "code"`,
		`route.js:4:119: returning this fails the request: on is nested too deeply`,
	} {
		if !strings.Contains(logged, want) {
			t.Errorf("the log lacks %s:\n%s", want, logged)
		}
	}
}

func TestNullExemptsAStatusFromItsClass(t *testing.T) {
	s := load(t, `function route(req) {
  return { cluster: 'one', on: { 504: null, 502: undefined, error: null, '5xx': req.query.get('spare') } };
}`)
	d := s.Route(get("/?spare=two"))
	for status, want := range map[int]bool{504: false, 502: true, 500: true, 0: false} {
		if _, got := d.React(status); got != want {
			t.Errorf("a reaction to %d: %v, want %v", status, got, want)
		}
	}
	if got, want := d.Reactions(), "504: keep the response, 5xx: two"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if d := s.Route(get("/")); d.On != nil {
		t.Errorf("the body would be kept for %s", d.Reactions())
	}
}
