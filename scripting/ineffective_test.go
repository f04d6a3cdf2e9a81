package scripting

import (
	"errors"
	"strings"
	"testing"
)

func asGuard(o *Options) { o.Guard = true }

// asAtAStart refuses what a sidecar refuses.
func asAtAStart(o *Options) {
	o.Guard, o.RejectIneffective, o.RejectUnlisted, o.Tokens = true, true, true, []string{"user"}
}

const checkHelpers = `async function isValid(r) { return r.ip === '1' }
const reply = (status) => ({ respond: { status } }), hello = () => reply(200);
`

func TestAGuardDoesNotLoadWithACheckThatNeverRefuses(t *testing.T) {
	for body, correction := range map[string]string{
		"if (!req.headers.has('k')) { respond: { status: 401 } };":                 "write `return`",
		"if (!req.headers.has('k')) ({ respond: { status: 302 } });":               "return it",
		"const no = { respond: { status: 401 } }; if (req.ip) no;":                 "return it",
		"if (req.ip) reply(403); if (req.host) return reply(403);":                 "return it",
		"if (!req.peer) reply(401); return { respond: { body: 'secret' } };":       "return it",
		"const login = (r) => { if (!r.ip) " + deny + " }; login(req);":            "return it",
		"['/a'].forEach((p) => { if (req.path === p) " + deny + " });":             "use a for loop",
		"if (req.headers.get('k') === undefined) " + deny:                          "compare with null",
		"if (req.headers.get('k') === undefined) " + deny + " if (req.ip) " + deny: "compare with null",
		"if (req.pathIn('/a') && req.token('user') === undefined) " + deny:         "compare with null",
		"if (req.cookies.get('k') !== undefined) return 'two'; " + deny:            "compare with null",
		"return typeof req.query.get('k') === 'undefined' ? reply(401) : 'two';":   "compare with null",
		"const no = req.query.get('k') === undefined; if (no) " + deny:             "compare with null",
		"if (req.headers['x-key'] === null) " + deny:                               "compare with undefined",
		"if (!ctx.ask('two')) " + deny:                                             "test its status",
		"const answer = ctx.ask('two'); return answer ? 'two' : reply(401);":       "test its status",
		"if (!isValid(req)) " + deny:                                               "a Promise",
		"if (isValid(req) === false) " + deny:                                      "a Promise",
		"if (!['a'].some(async (key) => key === req.ip)) " + deny:                  "a Promise",
		"if (req.url.startsWith('/admin')) " + deny:                                "use req.path",
		"if (req.url === '/admin') { if (!req.peer) " + deny + " }":                "use req.path",
		"if (!req.url.startsWith('/admin')) return 'two'; if (!req.peer) " + deny:  "use req.path",
		"const is = ({ url }) => url.startsWith('/admin'); if (is(req)) " + deny:   "use req.path",
		"if (req.method === 'post' && !req.peer) " + deny:                          "write 'POST'",
		"if (req.hostname === 'admin.example.com') " + deny:                        "use req.host",

		"let u = req.headers.get('u'); if (u === undefined) " + deny + " return { cluster: 'one', requestHeaders: { u } };": "compare with null",
	} {
		code := checkHelpers + route(body+" return 'one'")
		_, err := tryLoad(t, code, oneWorker, asAtAStart)
		if refusal, ok := errors.AsType[*LoadError](err); !ok || refusal.Line != 3 || !strings.Contains(refusal.Message, correction) || !strings.Contains(refusal.Message, "script.guard: false") {
			t.Errorf("%s\n  got %v", body, err)
		}
		for _, lenient := range []func(*Options){func(o *Options) { o.Guard = false }, func(o *Options) { o.RejectIneffective = false }} {
			if got := load(t, code, oneWorker, asAtAStart, lenient).messages(); !strings.Contains(got, correction) {
				t.Errorf("%s\n  warns %q", body, got)
			}
		}
	}
}

func TestAGuardLoadsUnlessAMistakeProvablyOpensIt(t *testing.T) {
	const key = "const k = req.headers.get('k'); "
	for reason, bodies := range map[string][]string{
		"no misuse": {
			"const ON = false; if (ON && !req.peer) " + deny,
			"if ([].includes(req.ip)) " + deny,
			"if (req.ip) { var k = req.headers.get('k') } if (k === undefined) " + deny,
			"const [k] = [req.headers.get('k')].filter(Boolean); if (k === undefined) " + deny,
			"let no = req.query.get('k') === undefined; no = !req.peer; if (no) " + deny,
			"if (req.url.startsWith('/', 5)) " + deny,
			"const is = (r) => r.url.startsWith('/a'); if (is({ url: req.path }) || is(req)) " + deny,
			"if (!req.query.getAll('k').some(async () => true)) " + deny,
			"respond: for (;;) break respond;",
		},
		"another test does the job": {
			key + "if (k === undefined || k === null) " + deny,
			key + "if (k === undefined || k !== 'a') " + deny,
			key + "if (k === undefined) " + deny + " if (k !== 'a') " + deny,
			key + "if (k === undefined) " + deny + " return k === 'a' && 'two' || reply(401);",
			key + "if (k === undefined) " + deny + " try { JSON.parse(k).a } catch { " + deny + " }",
			key + "if (k !== undefined) { if (k === 'a') return 'two' } else " + deny + " " + deny,
			key + "if (k !== undefined) { return k === 'a' ? 'two' : reply(403) } " + deny,
			"if (req.headers.get('X-K') === undefined) " + deny + " if (!req.headers.has('x-k')) " + deny,
			"if (req.headers.get('authorization') === undefined) " + deny + " if (!req.token('user')) " + deny,
			"const r = ctx.ask('two'); if (!r) " + deny + " if (r.status !== 200) " + deny,
			"const r = ctx.ask('two'); if (!r || r.status !== 200) " + deny,
			"if (req.url.startsWith('/admin') || req.pathIn('/admin')) " + deny,
			"if (req.method === 'post') " + deny + " if (req.method === 'POST') " + deny,
			"if (req.ip) { reply(403); " + deny + " }",
			"let d; const refuse = () => (d = reply(401)), check = () => refuse(); const no = () => d = { respond: { status: 401 } }; no(); if (d) return d;",
			"const must = (r) => { if (!r.ip) throw new Error('no'); " + deny + " }; must(req);",
		},
		"it always refuses": {
			"if (req.headers.get('k') !== undefined) " + deny,
			"if (ctx.ask('two')) " + deny,
			"if (req.peer) return 'two'; else if (req.headers.get('k') === undefined) { return reply(401) } " + deny,
			"if (req.peer) return 'two'; if (req.ip) { reply(401) } " + deny,
			"if (req.method !== 'get') " + deny,
			"if (req.url.startsWith('/public')) return 'two'; " + deny,
			"if (req.url.startsWith('/admin')) { return req.peer ? 'two' : reply(401) } return reply(404);",
		},
		"it is no refusal": {
			"if (req.url.startsWith('/api')) return 'two'; if (!req.peer) " + deny,
			"if (req.url.startsWith('/old')) return reply(301);",
			"if (req.headers.get('k') === undefined) console.log('none'); if (!req.peer) " + deny,
			"if (req.path === '/ping') reply(204); if (!req.peer) return reply(401);",
			"if (req.ip) { cluster: 'two' }",
		},
		"it is a guess": {
			"if (['POST', 'put'].includes(req.method)) " + deny,
		},
	} {
		for _, body := range bodies {
			if _, err := tryLoad(t, checkHelpers+route(body+" return 'one'"), oneWorker, asAtAStart); err != nil {
				t.Errorf("%s, but %s\n  got %v", reason, body, err)
			}
		}
	}
}

func TestALoginInAScriptThatIsNoGuardCausesAWarning(t *testing.T) {
	for body, warns := range map[string]bool{
		"return { respond: { status: 401 } }":                                       true,
		"return { respond: { status: req.ip ? 200 : 401 } }":                        true,
		"const status = 401, respond = { status }; return { respond }":              true,
		"const reply = (s) => ({ respond: { status: s } }); return reply(401)":      true,
		"const reply = (status = 401) => ({ respond: { status } }); return reply()": true,
		"const S = { login: 401 }; return { respond: { status: S.login } }":         true,
		"const d = { respond: {} }; d.respond.status = 401; return d":               true,
		"return { respond: { status: 403 } }":                                       false,
		"return { cluster: 'one', on: { 401: 'two' } }":                             false,
		"console.log({ status: 401 }); return 'one'":                                false,
		"return ctx.ask('two').status === 401 ? { respond: {} } : 'one'":            false,
	} {
		if got := load(t, route(body), oneWorker).messages(); strings.Contains(got, "responds with 401, but script.guard is false") != warns {
			t.Errorf("%s: %q", body, got)
		}
		for _, change := range []func(*Options){asGuard, func(o *Options) { o.Secrets = []string{"KEY"} }} {
			if got := load(t, route(body), oneWorker, change).messages(); got != "" {
				t.Errorf("%s: %q", body, got)
			}
		}
	}
}
