package scripting

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"outrider/scripting/internal/call/decision"
	"outrider/scripting/internal/engine/builtin"
)

func withEnv(o *Options) {
	o.Env, o.ListedEnv = map[string]string{"SET": "secret"}, []string{"SET", "UNSET"}
}

// Each check would let a request without a key, or with the key "undefined", pass.
func TestAGuardFailsWhereItChecksWithAMissingVariable(t *testing.T) {
	for _, check := range []string{
		"ok = sent === ctx.env.KEY",
		"ok = ctx.env['KEY'] == req.headers.get('x-key')",
		"ok = sent === ctx.env['K' + 'EY'.trim()]",
		"const { env } = ctx, { KEY: key } = env; ok = sent === key",
		"const { KEY } = { ...ctx.env }; ok = sent === KEY",
		"const same = (a, b) => a === b; ok = same(sent, ctx.env.KEY)",
		"const keys = { admin: ctx.env.KEY }; ok = keys[req.path.slice(1)] === sent",
		"const settings = {}; settings.key = ctx.env.KEY; ok = settings.key === sent",
		"ok = [" + strings.Repeat("{ key: 'a' }, ", 100) + "{ key: ctx.env.KEY }].some((row) => row.key === sent)",
		"ok = [" + strings.Repeat("(c) => false, ", 100) + "(c) => c.env.KEY === sent].some((rule) => rule(ctx))",
		"ok = sent === ctx.env.KEY?.trim()",
		"ok = sent === (ctx.env.NONE || ctx.env.KEY)",
		"ok = [ctx.env.SET, ctx.env.KEY].includes(sent)",
		"ok = new Set([ctx.env.KEY]).has(sent)",
		"ok = new Map([[ctx.env.KEY, 'ann']]).get(sent)",
		"ok = [ctx.env.SET, ctx.env.KEY].some((key) => key === sent)",
		"ok = ['SET', 'KEY'].map((name) => ctx.env[name]).includes(sent)",
		"for (const key of [ctx.env.KEY]) ok = key === sent",
		"switch (sent) { case ctx.env.KEY: ok = true }",
		"ok = !(req.path.length > Number(ctx.env.KEY) * 2)",
		"ok = `Bearer ${sent}` === `Bearer ${ctx.env.KEY}`",
		"ok = 'Bearer ' + ctx.env.KEY",
		"ok = 'Bearer '; ok += ctx.env.KEY",
		"ok = btoa(['admin', ctx.env.KEY].join(':'))",
		"ok = String(ctx.env.KEY)",
		"ok = ((...all) => Object.is(...all))(ctx.env.KEY, sent)",
		"ok = btoa(...[ctx.env.KEY])",
		"const check = (realm, version, key) => key === sent; ok = check(...['api', 'v1'], ctx.env.KEY)",
		"const check = (key) => key === sent; ok = check(...[], ctx.env.KEY)",
		"const among = (key, keys) => keys.includes(key); ok = among(...[sent, [ctx.env.KEY]])",
		"const among = (key, ...keys) => keys.includes(sent); ok = among(...['a', ctx.env.KEY])",
		"const check = (key, cfg) => key === cfg.key; ok = ((...all) => check(...all))(sent, { key: ctx.env.KEY })",
		"const check = (realm, env) => sent === env.KEY; ok = check(...['api', ctx.env])",
		"const users = new Map(); [[ctx.env.KEY, 'ann']].forEach((row) => users.set(...row)); ok = users.has(sent)",
		"const same = (a, b) => a === b; ok = (function () { return same(...arguments) })(sent, ctx.env.KEY)",
		"ok = (function () { return (() => arguments[0] === sent)() })(ctx.env.KEY)",
		"const same = (a, b) => a === b; ok = same.apply(null, [sent, ctx.env.KEY])",
		"const check = (cfg) => sent === cfg.key; ok = check.call(null, { key: ctx.env.KEY })",
		"const among = (keys) => keys.includes(sent); ok = among.bind(null, [ctx.env.KEY])()",
		"ok = new RegExp(ctx.env.KEY).test(req.path)",
		"ok = 'undefined'.concat(req.path).startsWith(ctx.env.KEY)",
		"ok = { [ctx.env.KEY]: true }[sent]",
		"ok = !req.headers[ctx.env.KEY]",
		"const cfg = { keys: [ctx.env.KEY] }; ok = cfg?.keys.includes(sent)",
		"const cfg = { keys: [ctx.env.KEY] }; ok = cfg.keys?.includes?.(sent)",
		"const tenants = { a: { keys: () => new Set([ctx.env.KEY]) } }; ok = tenants?.a?.keys?.().has(sent)",
		"class Auth { constructor(env) { this.key = env.KEY } ok() { return sent === this.key } } ok = new Auth(ctx.env).ok()",
		"class Auth { #key = ctx.env.KEY; static ok(a) { return sent === a.#key } } ok = Auth.ok(new Auth())",
		"class A { constructor(k) { this.k = k } ok() { return sent === this.k } } class B extends A { constructor(e) { super(e.KEY) } } ok = new B(ctx.env).ok()",
		"ok = { key: ctx.env.KEY, ok() { return [1].some(() => sent === this.key) } }.ok()",
		"ok = sent === { get key() { return ctx.env.KEY } }.key",
		"ok = sent === Object.assign({}, ctx.env).KEY",
		"const cfg = { key: 'a' }; Object.assign(cfg, { key: ctx.env.KEY }); ok = sent === cfg.key",
		"ok = Object.entries({ ann: ctx.env.KEY }).find(([, key]) => key === sent)",
		"ok = Object.values({ ann: ctx.env.KEY }).includes(sent)",
		"ok = Object.fromEntries([[ctx.env.KEY, 'ann']])[sent]",
		"ok = ['a'].concat([ctx.env.KEY]).lastIndexOf(sent) >= 0",
		"ok = ['KEY'].flatMap((name) => [ctx.env[name]]).includes(sent)",
		"ok = [ctx.env.KEY].reduce((found, key) => found || key === sent, false)",
		"for (const [key] of new Map([[ctx.env.KEY, 'ann']])) ok = key === sent",
		"function A(e) { this.k = e.KEY } A.prototype.ok = function () { return sent === this.k }; ok = new A(ctx.env).ok()",
		"const users = {}; users[ctx.env.KEY] = 'ann'; ok = users[sent]",
		"function check(env) { return env.KEY === sent } ok = check.call(null, ctx.env)",
		"function* keys() { yield ctx.env.KEY } ok = [...keys()].includes(sent)",
		"ok = true; try { ok = sent === ctx.env.KEY } catch {}",
		"ok = new (class { check(c) { return sent === c.env.KEY } })().check(ctx)",
	} {
		code := route("const sent = req.headers['x-key']; let ok; " + check + "; if (!ok) " + deny + " return 'one'")
		for listed, want := range map[bool]string{false: "list it in script.env", true: "set it in the sidecar's environment"} {
			d := load(t, code, oneWorker, asGuard, withEnv, func(o *Options) {
				if listed {
					o.ListedEnv = append(o.ListedEnv, "KEY", "NONE")
				}
			}).Route(get("/admin"))
			if d.Outcome != Exception || d.Cluster != "" || !strings.Contains(d.Err.Error(), "route.js:1:") || !strings.Contains(d.Err.Error(), " is undefined: "+want) {
				t.Errorf("%s\n  got %+v", check, d)
			}
		}
		if d := load(t, code, oneWorker, asGuard, func(o *Options) { o.Env = map[string]string{"KEY": "3", "SET": "4"} }).Route(get("/admin")); d.Err != nil {
			t.Errorf("%s\n  with the variable: %v", check, d.Err)
		}
		if d := load(t, strings.Replace(code, deny, "return 'one';", 1), oneWorker, withEnv).Route(get("/admin")); d.Cluster != "one" {
			t.Errorf("%s\n  in a script that is no guard: %+v", check, d)
		}
	}
}

func TestAGuardCanTestForAMissingVariable(t *testing.T) {
	for _, use := range []string{
		"closed = ctx.env.UNSET === 'on'",
		"const MODES = { on: 'on' }; closed = ctx.env.UNSET === MODES.on || ctx.env.UNSET === ctx.env.SET",
		"closed = sent === (ctx.env.UNSET ?? 'x') || sent === (ctx.env.UNSET || 'x')",
		"const { UNSET = 'x' } = ctx.env; closed = sent === UNSET",
		"const key = ctx.env.UNSET; closed = key && sent !== key",
		"closed = ctx.env.UNSET !== undefined || typeof ctx.env.UNSET === 'string' || 'UNSET' in ctx.env || Boolean(ctx.env.UNSET)",
		"closed = ['on', '1'].includes(ctx.env.UNSET) || /^on$/.test(ctx.env.UNSET) || { on: true }[ctx.env.UNSET]",
		"const isOn = (value) => value === 'on'; closed = isOn(ctx.env.UNSET)",
		"const isOn = (name, value) => value === 'on'; closed = isOn(...['debug', ctx.env.UNSET]) || isOn.apply(null, ['debug', ctx.env.UNSET])",
		"const differs = (a, key) => key && a !== key; closed = differs(...[sent, ctx.env.UNSET])",
		"switch (ctx.env.UNSET) { case 'on': closed = true; default: }",
		"closed = req.path.length > (Number(ctx.env.UNSET) || 100) || Date.now() > Number(ctx.env.UNSET)",
		"closed = ctx.env.UNSET?.split(',').includes(req.ip) || new Set(ctx.env.UNSET?.split(',')).has(req.ip)",
		"closed = [ctx.env.SET, ctx.env.UNSET].filter(Boolean).includes(sent)",
		"const all = { debug: ctx.env.UNSET, sent }; closed = all.sent === req.ip",
		"closed = ctx.env.UNSET; { const closed = sent; if (closed === req.ip) return 'two' }",
		"closed = ctx.env['UN' + 'SET'] === 'on' || sent === ctx.env['SE' + 'T']",
		"class Flags { constructor(v) { this.v = v } has(w) { return this.v === 'on' || w === 'on' } } closed = new Flags(ctx.env.UNSET).has(ctx.env.UNSET)",
		"const tenants = { a: { keys: [ctx.env.UNSET] } }; closed = tenants[req.host]?.keys.includes(sent)",
		"const cfg = { keys: [ctx.env.SET, ctx.env.UNSET].filter(Boolean) }; closed = cfg?.keys.includes(sent) || !cfg?.keys?.includes(req.ip && 'secret')",
		"closed = Object.entries({ a: ctx.env.SET, b: ctx.env.UNSET }).some(([, key]) => key && key === sent)",
		"closed = Object.fromEntries([['debug', ctx.env.UNSET]]).debug",
		"closed = Object.assign({}, { debug: ctx.env.UNSET, sent }).sent === req.ip",
		"console.debug(`key ${ctx.env.UNSET}`, 'is ' + ctx.env.UNSET + '.', ctx.env.UNSET, ctx.env); JSON.stringify(ctx.env)",
	} {
		s := load(t, route("const sent = req.headers['x-key']; let closed; "+use+"; if (closed) "+deny+" return 'one'"), oneWorker, asGuard, withEnv)
		if d := s.Route(get("/")); d.Cluster != "one" || d.Err != nil || s.messages() != "" {
			t.Errorf("%s\n  got %+v %s", use, d, s.messages())
		}
	}
}

func TestComparisonWithAMissingVariableFailsOnlyIfTheRequestLacksItsValueToo(t *testing.T) {
	for _, test := range []string{
		"ok = sent === ctx.env.UNSET",
		"ok = !(ctx.env.UNSET != req.query.get('key'))",
		"ok = [ctx.env.SET, ctx.env.UNSET].includes(sent)",
		"ok = [ctx.env.UNSET].indexOf(sent) >= 0",
		"ok = [req.host, sent].includes(ctx.env.UNSET)",
		"ok = new Set([sent]).has(ctx.env.UNSET)",
		"ok = new Map([[ctx.env.UNSET, 'ann']]).get(sent)",
		"const cfg = { keys: [ctx.env.UNSET] }; ok = cfg?.keys?.includes(sent)",
		"switch (sent) { case 'a': break; case ctx.env.UNSET: ok = true }",
		"switch (ctx.env.UNSET) { case req.host: case sent: ok = true }",
		"ok = (req.host === ctx.env.UNSET ? 0 : sent) === (req.ip === ctx.env.UNSET ? 1 : ctx.env.UNSET)",
	} {
		s := load(t, route("const sent = req.query.key; let ok; "+test+"; if (!ok) "+deny+" return 'one'"), oneWorker, asGuard, withEnv)
		if d := s.Route(get("/?key=undefined")); d.Outcome != decision.Responded {
			t.Errorf("%s\n  with a key: %+v", test, d)
		}
		if d := s.Route(get("/")); !errors.Is(d.Err, ErrMissingVariable) {
			t.Errorf("%s\n  without a key: %+v", test, d)
		}
	}
}

func TestMissingVariableNeverMatchesNullStrictly(t *testing.T) {
	for _, test := range []string{"sent === ctx.env.UNSET", "[ctx.env.UNSET].includes(sent)", "new Set([sent]).has(ctx.env.UNSET)"} {
		s := load(t, route("const sent = req.headers.get('key'); if (!("+test+")) "+deny+" return 'one'"), oneWorker, asGuard, withEnv)
		if d := s.Route(get("/")); d.Outcome != decision.Responded {
			t.Errorf("%s: %+v", test, d)
		}
	}
}

func TestSearchInATextFailsWithAMissingVariable(t *testing.T) {
	for _, search := range []string{"req.query.key.includes(ctx.env.UNSET)", "req.query.has(ctx.env.UNSET)", "req.query.key.includes(...[ctx.env.UNSET])"} {
		s := load(t, route("if (!"+search+") "+deny+" return 'one'"), oneWorker, asGuard, withEnv)
		if d := s.Route(get("/?key=undefined&undefined")); !errors.Is(d.Err, ErrMissingVariable) {
			t.Errorf("%s: %+v", search, d)
		}
	}
}

func TestUnsetSecretIsAPlaceholderThatAdmitsNoClient(t *testing.T) {
	s := load(t, route("if (req.query.key !== ctx.env.KEY) "+deny+" return 'one'"), asGuard, func(o *Options) { o.Secrets = []string{"KEY"} })
	for _, target := range []string{"/", "/?key=", "/?key=undefined"} {
		if d := s.Route(get(target)); d.Outcome != decision.Responded || s.messages() != "" {
			t.Errorf("%s: %+v %s", target, d, s.messages())
		}
	}
}

func TestAMissingVariableFailsOnlyTheRequestsThatUseIt(t *testing.T) {
	s := load(t, route("try { if (req.path === '/admin' && req.headers.key !== ctx.env.UNSET) "+deny+" } finally {} return 'one'"), oneWorker, asGuard, withEnv)
	if d := s.Route(get("/admin")); d.Outcome != Exception {
		t.Errorf("got %+v", d)
	}
	if d := s.Route(get("/")); d.Cluster != "one" {
		t.Errorf("the next request got %+v", d)
	}
}

func TestAnEmptyVariableInACheckCausesAWarning(t *testing.T) {
	empty := func(o *Options) { o.Env = map[string]string{"KEY": ""} }
	expectWarning(t, route("if (req.headers.a !== »ctx.env.KEY && req.headers.b !== ctx.env.KEY) "+deny+" return null"), "ctx.env.KEY is empty", empty)
	expectWarning(t, route("if (ctx.env.KEY === 'on' || req.path === (ctx.env.KEY || '') + '/x') "+deny+" return null"), "", empty)
	expectWarning(t, route("return req.headers.a === ctx.env.KEY ? 'one' : 'two'"), "", empty, func(o *Options) { o.Guard = false })
}

func TestAnUnlistedVariableCausesOneWarning(t *testing.T) {
	expectWarning(t, route("return ctx.env.»STAGE === 'on' || ctx.env.STAGE ? 'one' : 'two'"), "ctx.env.STAGE is undefined: list it in script.env", withEnv)
	expectWarning(t, "function route(req, { env: { »UNSTE = 'one' } }) { return UNSTE }", `did you mean "UNSET"?`, withEnv)
	expectWarning(t, route("return req.json?.env.STAGE ?? ctx.env.SET ?? ctx.env.UNSET"), "", withEnv)

	s := load(t, route("return ctx.env.NAMED ?? ctx.env['COM' + 'PUTED'] ?? 'one'"), withEnv)
	s.Route(get("/"))
	s.Route(get("/"))
	if got := s.messages(); strings.Count(got, "ctx.env.NAMED is") != 1 || strings.Count(got, "ctx.env.COMPUTED is") != 1 {
		t.Errorf("the log has:\n%s", got)
	}
}

func TestAGuardWithSecretsWarnsOfAnUnsetVariableThatFailsRequests(t *testing.T) {
	for use, fails := range map[string]bool{
		"String(ctx.env.X)":                          true,
		"req.headers.key === ctx.env.X":              true,
		"ctx.env.X == req.headers.get('key')":        true,
		"[ctx.env.X].includes(req.query.key)":        true,
		"req.path.includes(ctx.env.X)":               true,
		"req.path.length > Number(ctx.env.X)":        true,
		"req.host === ctx.env.X":                     false,
		"String(ctx.env.X ?? '')":                    false,
		"ctx.env.X && btoa(ctx.env.X)":               false,
		"!ctx.env.X || btoa(ctx.env.X)":              false,
		"ctx.env.X !== undefined && btoa(ctx.env.X)": false,
		"btoa(ctx.env.SET)":                          false,
	} {
		for _, secrets := range [][]string{{"KEY"}, nil} {
			s := load(t, "function route(req, ctx) { return ("+use+") ? 'one' : 'two' }", oneWorker, func(o *Options) {
				o.Guard, o.Secrets, o.ListedEnv, o.Env = true, secrets, []string{"X", "SET"}, map[string]string{"SET": "1"}
			})
			if warns := strings.Contains(s.messages(), "is not set"); warns != (fails && secrets != nil) || s.Route(get("/")).Outcome.Failed() != fails {
				t.Errorf("%s with the secrets %q: %q, %s", use, secrets, s.messages(), wholeOf(s.Route(get("/"))))
			}
		}
	}
}

func withEmptyKey(o *Options) { o.Env = map[string]string{"KEY": "", "SET": "secret"} }

func TestAnEmptyVariableFailsWhereItWouldMatchAnEmptyValue(t *testing.T) {
	for _, test := range []string{
		"ok = sent === ctx.env.KEY",
		"ok = ctx.env.KEY == sent",
		"ok = sent === ctx.env.KEY.trim()",
		"ok = sent === ctx.env['K' + 'EY']",
		"ok = sent === (ctx.env.KEY ?? 'dev')",
		"const { KEY = 'dev' } = ctx.env; ok = sent === KEY",
		"switch (sent) { case 'a': break; case ctx.env.KEY: ok = true }",
		"ok = [ctx.env.SET, ctx.env.KEY].includes(sent)",
		"ok = new Set([ctx.env.KEY]).has(sent)",
		"ok = new Map([[ctx.env.KEY, 'ann']]).get(sent)",
		"ok = ctx.env.KEY.split(',').includes(sent)",
		"ok = ctx.env.KEY.split(',').some((key) => key === sent)",
		"ok = new Set(ctx.env.KEY.split(',')).has(sent)",
		"const { Buffer, timingSafeEqual } = " + builtin.NodeGlobal + ", a = Buffer.from(sent), b = Buffer.from(ctx.env.KEY); ok = a.length === b.length && timingSafeEqual(a, b)",
		"ok = true; try { ok = sent === ctx.env.KEY } catch {}",
	} {
		code := route("const sent = req.query.get('key'); let ok; " + test + "; if (!ok) " + deny + " return 'one'")
		s := load(t, code, oneWorker, asGuard, withEmptyKey)
		if d := s.Route(get("/?key=")); !errors.Is(d.Err, ErrMissingVariable) || !strings.Contains(d.Err.Error(), "ctx.env.KEY is empty") || !strings.Contains(d.Err.Error(), "script.guard: false") {
			t.Errorf("%s\n  with an empty key: %s", test, wholeOf(d))
		}
		if d := s.Route(get("/?key=a1")); d.Outcome != decision.Responded {
			t.Errorf("%s\n  with a wrong key: %s", test, wholeOf(d))
		}
		if d := load(t, code, oneWorker, withEmptyKey).Route(get("/?key=")); d.Cluster != "one" {
			t.Errorf("%s\n  in a script that is no guard: %s", test, wholeOf(d))
		}
	}
}

func TestAnEmptyVariableStaysAnEmptyTextElsewhere(t *testing.T) {
	for _, test := range []string{
		"ctx.env.KEY === '' && ['', 'a'].includes(ctx.env.KEY)",
		"ctx.env.KEY + req.path === '/' && (ctx.env.KEY ?? 'eu') === ''",
		"req.path.startsWith(ctx.env.KEY) && req.path.includes(ctx.env.KEY)",
		"sent === (ctx.env.KEY || '') && sent === (ctx.env.KEY ?? '')",
		"!ctx.env.KEY || sent === ctx.env.KEY",
		"sent !== ctx.env.SET && req.host !== ctx.env.KEY",
		"!ctx.env.KEY.split(',').filter(Boolean).includes(sent)",
		"[ctx.env.SET, ''].includes(sent)",
	} {
		s := load(t, route("const sent = req.query.get('key'); return "+test+" ? 'one' : 'two'"), oneWorker, asGuard, withEmptyKey)
		if d := s.Route(get("/?key=")); d.Cluster != "one" {
			t.Errorf("%s: %s", test, wholeOf(d))
		}
	}
}

func TestAGuardOrAScriptWithSecretsDoesNotLoadWithAnUnlistedVariable(t *testing.T) {
	code := route("if (ctx.env.PASSWORD && req.headers.key !== ctx.env.PASSWORD) " + deny + " return ctx.env.STAGE ?? ctx.env.UNSET ?? 'one'")
	for name, c := range map[string]struct {
		change  func(*Options)
		refused bool
	}{
		"a guard":                  {func(*Options) {}, true},
		"a script with secrets":    {func(o *Options) { o.Guard, o.Secrets = false, []string{"SITE_PASSWORD"} }, true},
		"another script":           {func(o *Options) { o.Guard = false }, false},
		"a guard that is in tests": {func(o *Options) { o.RejectUnlisted = false }, false},
	} {
		s, err := tryLoad(t, code, oneWorker, withEnv, asAtAStart, c.change)
		if (err != nil) != c.refused {
			t.Fatalf("%s: %v", name, err)
		}
		said := fmt.Sprint(err)
		if err == nil {
			said = s.messages()
		}
		if strings.Count(said, "PASSWORD is ") != 1 || strings.Count(said, "STAGE is ") != 1 || strings.Contains(said, "UNSET is ") || !strings.Contains(said, "script.secrets") {
			t.Errorf("%s: %s", name, said)
		}
	}
}

func TestAGuardLoadsWithItsOwnPropertyBesideTheVariables(t *testing.T) {
	load(t, route("const settings = { cluster: 'one', ...ctx.env }; return settings.cluster"), oneWorker, withEnv, asAtAStart)
}
