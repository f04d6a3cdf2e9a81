package scripting

import (
	"slices"
	"strings"
	"testing"

	"outrider/scripting/internal/call/decision"
)

func TestPathInTakesPrefixesAndListsOfThem(t *testing.T) {
	const list = `["/login", "/login.css", "/café/"]`
	for _, arguments := range []string{list, "...LIST", "ctx.data.list", "[], '/x', LIST"} {
		s := load(t, "const LIST = "+list+"; function route(req, ctx) { return req.pathIn("+arguments+") ? 'one' : 'two' }", withData(`{"list": `+list+`}`), oneWorker)
		for path, want := range map[string]string{"/login?a": "one", "/login.css": "one", "/caf%C3%A9": "one", "/logins": "two", "/login.js": ""} {
			if d := s.Route(get(path)); d.Cluster != want || d.Err != nil {
				t.Errorf("%s, %s: %s", arguments, path, wholeOf(d))
			}
		}
		if logged := s.messages(); logged != "" {
			t.Errorf("%s: %s", arguments, logged)
		}
	}
}

func TestAnAmbiguousPathGets400WhateverTheScriptDoes(t *testing.T) {
	for _, body := range []string{
		"req.pathIn('/other', '/admin')",
		"try { req.pathIn('/admin') } catch { return 'two' }",
		"try { req.pathIn('/admin') } finally { return 'one' }",
		"(async () => req.pathIn('/admin'))()",
		"[...(function* () { yield req.pathIn('/admin') })()]",
		"return { get cluster() { req.pathIn('/admin'); return 'one' } }",
	} {
		s := load(t, route(body+"; return 'one'"), oneWorker, func(o *Options) { o.OnError = "three" })
		if d := s.Route(get("/ADMIN")); d.Outcome != decision.Responded || d.Cluster != "" || d.Err != nil || d.Respond.Status != 400 || !strings.HasSuffix(d.Respond.Body, " /admin\n") {
			t.Errorf("%s: %s", body, wholeOf(d))
		}
		if d := s.Route(get("/")); d.Cluster != "one" {
			t.Errorf("%s: the next request: %s", body, wholeOf(d))
		}
	}
}

func TestPathInRevealsNoPrefixThatTheClientDoesNotKnow(t *testing.T) {
	var traced []string
	s := load(t, "function route(req, ctx) { req.pathIn('/hidden'); req.pathIn('/hook/' + ctx.env.KEY); req.pathIn('/hook'); return 'one' }", func(o *Options) {
		o.Env, o.Secrets = map[string]string{"KEY": "Sesame"}, []string{"KEY"}
		o.TraceReturns, o.OnCall = true, func(n *Inputs, _ Decision) { traced = n.Trace.Prefixes }
	})
	for _, path := range []string{"/..", "/hook/sesame"} {
		if body := s.eval(t, get(path)); strings.Contains(body, "/") {
			t.Errorf("%s: %s", path, body)
		}
	}
	if s.Route(get("/hook/Sesame")); !slices.Equal(traced, []string{"false", "true: in a secret prefix", "true: in /hook"}) {
		t.Errorf("%q", traced)
	}
}

func TestAnInvalidPrefixFailsEvenAfterAMatch(t *testing.T) {
	for argument, want := range map[string]string{
		"'admin'": "begins with a slash", "''": "begins with a slash", "ctx.data.typo": "got undefined", "['/a', 7]": "the number 7 at index 1",
		"'/admin/*'": "no wildcards", "'/users/:id'": "placeholders", "'/users/{id}'": "placeholders", "'/a?b'": "only the path", "'//'": "repeated slashes", "'/a/..'": "dot segments",
	} {
		s := load(t, "function route(req, ctx) { return req.pathIn('/', "+argument+") ? 'one' : 'two' }", withData("{}"), oneWorker)
		if logged := s.messages(); !strings.Contains(logged, "every request fails here: req.pathIn") || !strings.Contains(logged, want) {
			t.Errorf("%s: at load: %s", argument, logged)
		}
		if d := s.Route(get("/")); d.Outcome != Exception || !strings.Contains(d.Err.Error(), want) {
			t.Errorf("%s: %s", argument, wholeOf(d))
		}
	}
}

func TestPathInAllocatesNoMoreThanStartsWith(t *testing.T) {
	for _, path := range []string{"/admin/users", "/Some/caf%C3%A9/page.html"} {
		allocations := func(method string) float64 {
			return allocationsPerCall(t, route("return req."+method+"('/admin') ? 'one' : 'two'"), path)
		}
		if got, most := allocations("pathIn"), allocations("path.startsWith"); got > most {
			t.Errorf("%s: %v allocations, want at most %v", path, got, most)
		}
	}
}
