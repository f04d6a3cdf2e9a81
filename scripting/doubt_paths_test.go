package scripting

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"outrider/integration/testkit/faketime"
	"outrider/scripting/internal/engine/chars"
)

func guarding(o *Options) { o.Guard, o.Workers = true, 1 }

func isRefused(d Decision) bool {
	return d.Rule == RuleAmbiguousPath && d.Respond.Status == http.StatusBadRequest && d.Cluster == "" && d.Err == nil
}

// expectPaths checks which of these space-separated paths a guard refuses as ambiguous, and which it lets pass.
func expectPaths(t *testing.T, body, refused, passed string) {
	t.Helper()
	s := load(t, "const seen = new WeakMap(); "+route(body), guarding)
	for path := range strings.FieldsSeq(refused) {
		if d := s.Route(get(path)); !isRefused(d) {
			t.Errorf("%s: %s is not refused: %s", body, path, wholeOf(d))
		}
	}
	for path := range strings.FieldsSeq(passed) {
		if d := s.Route(get(path)); !forwards(&d) {
			t.Errorf("%s: %s does not pass: %s", body, path, wholeOf(d))
		}
	}
}

func TestNoSpellingPassesAGuardsCheck(t *testing.T) {
	const (
		spellings = `//private/a /./private/a /%70rivate/a /private%2Fa /private\a /%2fprivate/a //host/private/a /x/../private/a /x/%2e%2e/y /x/..;/y`
		harmless  = "/a /a//b /a%2Fb /%61 /./a /%7Eann /fit/https://a.test/x /a..b"
	)
	for _, body := range []string{
		"return req.path.startsWith('/private/') ? { respond: { status: 401 } } : 'one'",
		"return req.url.startsWith('http://example.com/private/') ? { respond: { status: 401 } } : 'one'",
		"if (req.path.startsWith('/private/')) return { respond: { status: 401 } }", // as for calls to a service
		"if (req.path.startsWith('/private/')) throw new Error('no'); return 'one'",
		"if (!seen.has(req)) seen.set(req, req.path); return seen.get(req).startsWith('/private/') ? 'two' : 'one'",
	} {
		expectPaths(t, body, spellings, harmless)
	}
}

func TestReadingsMustAgreeOnWhatHappensToTheRequest(t *testing.T) {
	for _, pair := range [][2]string{
		{"'two'", "'one'"},
		{"['one', 'two']", "['one', 'three']"},
		{"{ cluster: 'one', limit: { rate: '1/h' } }", "{ cluster: 'one', limit: { rate: '9/h' } }"},
		{"{ cluster: 'one', path: '/login' }", "'one'"},
		{"{ cluster: 'one', path: '/login' }", "{ cluster: 'one', path: req.path }"},
		{"{ cluster: 'one', requestHeaders: { 'X-Staff': String(1 > 0) } }", "{ cluster: 'one', requestHeaders: { 'X-Staff': String(1 < 0) } }"},
		{"{ cluster: 'one', requestHeaders: { 'X-User': null } }", "'one'"},
		{"{ cluster: 'one', requestHeaders: { 'X-User': null } }", "{ cluster: 'one', requestHeaders: { 'X-User': req.ip } }"},
		{"{ cluster: 'one', requestHeaders: { 'X-Needs': 'login' } }", "{ cluster: 'one', requestHeaders: { 'X-Needs': 'nothing' } }"},
		{"{ cluster: 'one', on: { 404: { respond: { status: 401 } } } }", "{ cluster: 'one', on: { 404: 'two' } }"},
		{"{ cluster: 'one', on: { 404: { cluster: 'two', limit: { rate: '1/h' } } } }", "{ cluster: 'one', on: { 404: 'two' } }"},
	} {
		expectPaths(t, fmt.Sprintf("return req.path.startsWith('/staff/') ? %s : %s", pair[0], pair[1]), "/st%61ff/a", "/staff/a /staff//a /%6Fpen")
	}
}

func TestReadingsMayDifferInWhatFollowsFromTheSpelling(t *testing.T) {
	var paths string
	for n := range 16 {
		paths += fmt.Sprintf("/p/team%%2Fapp%d ", n)
	}
	for _, decision := range []string{
		"{ cluster: 'one', path: '/id/' + req.path.split('/')[2], rule: req.path }",
		"{ cluster: 'one', requestHeaders: { 'X-Project': req.path.split('/')[2] } }",
		"{ cluster: { one: 1, two: 1 }, hashKey: req.path }",
		"req.path && Math.random() < 0.5 ? 'one' : 'two'",
		"req.path && crypto.randomUUID() < '8' ? 'one' : 'two'",
		"ctx.hash(req.path.slice(2)) < 0.5 ? 'one' : 'two'",
	} {
		expectPaths(t, "return "+decision, "", paths)
	}
}

func TestLimitCountsAllSpellingsAsTheNormalizedPath(t *testing.T) {
	s := load(t, route("return { cluster: 'one', limit: [{ rate: '9/s' }, { rate: '1/h', key: req.path }] }"), guarding)
	for _, path := range []string{"/a/b", "/a%2Fb", "/a//b", "/%61/b"} {
		if d := s.Route(get(path)); d.Cluster != "one" || d.Limit.Next.Key != "/a/b" {
			t.Errorf("%s: %s", path, wholeOf(d))
		}
	}
}

func TestADotDotSegmentPassesOnlyIfTheForwardedPathLacksIt(t *testing.T) {
	const check = "if (req.path.startsWith('/private/')) return { respond: { status: 401 } }; "
	expectPaths(t, check+"return { cluster: 'one', path: req.cleanPath + '?up=/../' }", "/x/../private/a /x%2Fy/../private/a /x/..%2Fa /x/..;/a", "/x/../a /x/%2e%2e/a")
	expectPaths(t, "return { cluster: 'one', path: req.path.slice(2) }", "/x/../a", "")
	expectPaths(t, "return { cluster: 'one', path: req.cleanPath, on: { 503: 'two' } }", "/x/../a", "")
	expectPaths(t, "return { cluster: 'one', path: req.cleanPath, on: { 503: { cluster: 'two', path: req.cleanPath }, 404: { respond: {} } } }", "", "/x/../a")
}

func TestOnlyAGuardThatReadsThePathAndLetsItPassChecksIt(t *testing.T) {
	code := route("return req.path.startsWith('/one/') ? 'one' : 'two'")
	for name, s := range map[string]*loadedScript{
		"no guard": load(t, code),
		"pass":     load(t, code, guarding, func(o *Options) { o.PassAmbiguous = true }),
		"unread":   load(t, route("return 'two'"), guarding),
		"responds": load(t, route("return { respond: { body: req.path } }"), guarding),
	} {
		for _, path := range []string{"//one/a", "/x/../one/a"} {
			if d := s.Route(get(path)); isRefused(d) || d.Err != nil {
				t.Errorf("%s: %s: %s", name, path, wholeOf(d))
			}
		}
	}
}

func TestForAnAmbiguousPathOnlyAGetIsSentAgain(t *testing.T) {
	for path, want := range map[string]string{"/a%2Fb": "/a%2Fb POST /a/b", "//host/a": "//host/a POST /host/a /a"} {
		var asked []Question
		s := load(t, route(`console.log(req.path);
			ctx.ask('two', { path: '/check?url=' + encodeURIComponent(req.id), headers: { 'X-Uri': req.path } });
			ctx.ask('two', { method: 'POST', headers: { 'X-Is': 'POST' }, body: JSON.stringify([req.path, crypto.randomUUID()]) });
			return 'one'`), guarding, withAnswers(&asked))
		d := s.Route(get(path))
		var got []string
		for _, q := range asked {
			got = append(got, q.Headers[0][1])
		}
		if d.Cluster != "one" || strings.Join(got, " ") != want || strings.Count(s.messages(), "script says") != 1 {
			t.Errorf("%s: %s after %q\n%s", path, wholeOf(d), got, s.messages())
		}
	}
}

func TestAPathIsAlsoDecidedAsTheScriptSpellsIt(t *testing.T) {
	const login = "{ respond: { status: 302, headers: { Location: '/login' } } }"
	for _, c := range []struct{ body, refused, passed string }{
		{"return req.path.startsWith('/admin/') ? { respond: { status: 401 } } : 'one'", "/ADMIN/x /admin;a/x //Admin/x", "/Docs/Admin/ /ADMINS/ /a;b"},
		{"return req.path.startsWith('/Admin/') ? { respond: { status: 404 } } : 'one'", "/admin/x", "/shop"},
		{"if (req.path.startsWith('/admin/')) throw 1; return 'one'", "/Admin/", ""},
		{"return req.path.startsWith('/admin/') && !req.cookies.get('s') ? " + login + " : 'one'", "/Admin/", ""},
		{"return req.path.startsWith('/admin/') && !req.ipIn('10.0.0.0/8') ? 'two' : 'one'", "/Admin/", ""},
		{"return req.path.startsWith('/admin/') && !req.headers.has('x-key') ? { cluster: 'one', path: '/login' } : 'one'", "/Admin/", ""},
		{"return req.path.startsWith('/api/') && req.path.includes('/keys/') ? { respond: { status: 403 } } : 'one'", "/API/1/KEYS/", "/API/1"},
		{"if (req.ipIn('10.0.0.0/8')) throw 1; return req.path.startsWith('/api/') ? 'two' : 'one'", "", "/API/x"},
		{"return req.path.startsWith('/help/') && req.cookies.get('lang') !== 'de' ? " + login + " : 'one'", "", "/Help/"},
		{"req.cookies.get('s'); return req.path === '/About' ? { respond: { status: 302, headers: { Location: '/about' } } } : 'one'", "", "/about"},
		{"req.cookies.get('s'); return req.path === '/Old' ? { respond: { status: 301, headers: { Location: '/new' } } } : 'one'", "", "/old"},
		{"const isFile = req.path.startsWith('/files/'); if (ctx.hash(req.path) !== SIGNED) throw 1; return isFile ? 'two' : 'one'", "", "/FILES/a"},
	} {
		expectPaths(t, strings.ReplaceAll(c.body, "SIGNED", fmt.Sprint(chars.Hash("/FILES/a"))), c.refused, c.passed)
	}
}

func TestTheScriptsSpellingIsFoundInAnyKindOfComparison(t *testing.T) {
	for _, test := range []string{
		"new URL(req.url).pathname.startsWith('/admin')", `/^\/(ops|admin)(\/|$)/.test(req.path)`, "req.path.startsWith(`/admin`)",
		"Object.keys({ '/admin': 1 }).some((p) => req.path.startsWith(p))", "req.path.split('/')[1] === 'admin'",
		"req.path.match('^/admin/')", "req.url.includes('/admin/')",
	} {
		expectPaths(t, "return "+test+" ? "+forbidden+" : 'one'", "/ADMIN/x /aDmin/x /Admin;a/x", "/Docs/x")
	}
}

func TestAPathWithTooManySpellingsIsRefused(t *testing.T) {
	expectPaths(t, "return req.path.startsWith('/a/') ? 'two' : 'one'", strings.Repeat("/A", 4000)+"/", strings.Repeat("/A", 20)+"/")
}

func TestAListOfTheOnlyPathsThatAreServedKeepsItsSpelling(t *testing.T) {
	const notFound = "{ respond: { status: 404 } }"
	expectPaths(t, "if (req.path === '/About') return { respond: { status: 301 } }; return req.path.startsWith('/about') ? 'one' : "+notFound, "", "/about/team")
	expectPaths(t, "return req.path.startsWith('/One/') ? 'one' : null", "", "/One/1")
	expectPaths(t, "return req.path.startsWith('/One/') || req.cookies.s ? 'one' : 'two'", "", "/One/1")
	expectPaths(t, "return req.path.startsWith('/app/') && !req.path.startsWith('/app/admin') ? 'one' : "+notFound, "/app/Admin /app/aDmin", "/app/One")
	expectPaths(t, "return req.path.startsWith('/api') && !req.path.startsWith('/apikeys') ? 'one' : "+notFound, "/apiKeys /apikeyS", "/apiDocs")
	expectPaths(t, "return ['/admin', '/Admin'].some((p) => req.path.startsWith(p)) ? "+forbidden+" : 'one'", "/ADMIN /aDmin", "")
}

func TestAnotherSpellingCountsTowardTheLimitOfThePath(t *testing.T) {
	s := load(t, route(`if (req.path.startsWith('/login')) return { cluster: 'one', rule: 'login', limit: { rate: '1/min', key: req.path } };
		return req.query.has('all') ? { cluster: 'two', limit: { rate: '9/s' } } : 'two'`), guarding)
	if d := s.Route(get("/LOGIN;a")); d.Cluster != "two" || d.Rule != "login" || d.Limit == nil || d.Limit.Key != "/login" {
		t.Errorf("got %s", wholeOf(d))
	}
	if d := s.Route(get("/LOGIN?all")); !isRefused(d) {
		t.Errorf("with a limit of its own: %s", wholeOf(d))
	}
}

func TestThePathThatIsForwardedIsJudged(t *testing.T) {
	const strip = "return { cluster: 'one', path: req.path.slice(4) }"
	for _, check := range []string{"req.pathIn('/api/admin')", "req.path === '/api/admin'"} {
		expectPaths(t, "if ("+check+") return { respond: { status: 403 } };"+strip, `/api//x/admin /api/\x/admin`, "/api//key /api//x/y")
	}
	expectPaths(t, "return req.path === '/api/admin' ? { respond: { status: 403 } } : { cluster: 'one', on: { 404: { cluster: 'two', path: req.path.slice(4) } } }", "/api//x/admin", "")
	expectPaths(t, "return { cluster: req.cleanPath.startsWith('/api/') ? 'one' : 'two', path: req.cleanPath }", "", "//api/orders")
	expectPaths(t, "return req.cleanPath.startsWith('/api/') ? 'one' : 'two'", "//api/orders", "")

	s := load(t, route("if (req.pathIn('/api/admin')) throw 1;"+strip), guarding, func(o *Options) { o.PassAmbiguous = true })
	if d := s.Route(get("/api//x/admin")); !isRefused(d) {
		t.Errorf("with ambiguous_paths: pass: %s", wholeOf(d))
	}
}

func TestAnotherReadingCanWaitForItsOwnSubrequest(t *testing.T) {
	var asked []Question
	s := load(t, route(`if (req.path.startsWith('/private/')) ctx.ask('two', { method: 'POST', body: crypto.randomUUID() }); return 'one'`), guarding, withAnswers(&asked))
	if d := s.Route(get("//private/a")); d.Cluster != "one" || len(asked) != 1 {
		t.Errorf("%s after %v", wholeOf(d), asked)
	}
}

func TestTheRecordHasTheInputsOfAllReadingsAndThePlaceOfTheFirst(t *testing.T) {
	var got Inputs
	s := load(t, "function route(req) {\nif (!req.path.startsWith('/private/')) return 'one';\nreturn req.headers.has('x-key') ? 'one' : 'two' }", guarding, func(o *Options) {
		o.TraceReturns, o.OnCall = true, func(n *Inputs, _ Decision) { got = *n }
	})
	s.Route(get("//private/a").with("X-Key", "k"))
	if got.Path != "//private/a" || len(got.Headers) != 1 || !strings.HasPrefix(got.Place, "route.js:2") {
		t.Errorf("%+v", got)
	}
}

func TestAGuardAllocatesNothingMoreForAnOrdinaryPath(t *testing.T) {
	code, path := route("return req.path.startsWith('/one/') ? 'one' : 'two'"), "/.well-known/caf%C3%A9"
	most := allocationsPerCall(t, code, path)
	faketime.Test(t, func(t *testing.T) {
		s, r := load(t, code, guarding), get(path)
		if got := testing.AllocsPerRun(1000, func() { s.Route(r) }); got > most {
			t.Errorf("%v allocations, want at most %v", got, most)
		}
	})
}
