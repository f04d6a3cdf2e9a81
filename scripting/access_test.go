package scripting

import (
	"strings"
	"testing"
)

func TestGuardsAreRecognisedAtLoad(t *testing.T) {
	for reason, bodies := range map[string][]string{
		"uses req.token": {
			"req.token('user');", "req?.token?.('user');", "req['token']('user');", "const { token } = req;",
			"const check = (r) => r.token;", "const check = ({ token: t }) => t('user');", "const c = { req }; c.req.token('user');",
		},
		"uses ctx.ask":      {"ctx.ask('one');", "const c = ctx, { ask } = c;"},
		"responds with 401": {"return { respond: { status: req.query.a ? 200 : 401 } };", "return { cluster: 'one', on: { 404: { respond: { status: 401 } } } };"},
		"responds with 407": {"const status = 407; return { respond: { status } };"},
		"responds with 403": {
			"const respond = { status: 403 }; return { respond };", "const d = {}; d.respond = { status: 403 }; return d;",
			"return { respnod: { status: 403 } };", "return { statusCode: '403' };", "return req.query.a ? 'one' : 403;",
			"return { respond: { code: 403 } };", "if (req.query.a) return deny(403);",
		},
		"responds with a status that is unknown at load": {
			"return { respond: { status: Number(req.query.s) } };", "const reply = (status = 200) => ({ respond: { status } });",
			"let status = 200; if (req.query.a) status = 403; return { respond: { status } };", "return { respond: { status: 200, ...req.json } };",
			"const d = { respond: {} }; d.respond.status = req.json.s; return d;", "return { respond: req.json };",
			"const r = {}; Object.assign(r, { status: req.json.s }); return { respond: r };", "return Object.fromEntries([['respond', req.json]]);",
			"const s = 200; for (const s of [403]) return { respond: { status: s } };", "var a = b, b = a; return { respond: a };",
		},
		"": {
			"return 'one';", "return req.query.token ?? req.cookies?.token ?? req.json?.ask;", "const { token } = req.query, q = req.query; return q.token;",
			"return { respond: { body: JSON.stringify({ status: req.path }) } };", "const page = { status: 503 }; return { respond: page };",
			"return { respond: { ...req.json, status: 302 } };", "return { cluster: 'one', on: { 401: 'two' }, respond: null };",
		},
	} {
		for _, body := range bodies {
			got := load(t, route(body)).Access().Guard
			if _, after, _ := strings.Cut(got, " "); after != reason {
				t.Errorf("%s: %q, want %q", body, got, reason)
			}
		}
	}
}

func TestDecisionsInDataMakeAGuard(t *testing.T) {
	const rules = `{ "rules": [{ "respond": { "status": 403 } }] }`
	for want, change := range map[string]func(*Options){
		"ctx.data responds with 403":                                   func(o *Options) { o.Data = []byte(rules) },
		"ctx.env.RULES responds with a status that is unknown at load": func(o *Options) { o.Env = map[string]string{"RULES": rules} },
	} {
		if got := load(t, route("return 'one';"), change).Access().Guard; got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestOnlyTheUsersOwnOnErrorAppliesToAGuard(t *testing.T) {
	for _, c := range []struct {
		status  string
		implied bool
		want    string
	}{{"403", true, ""}, {"403", false, "two"}, {"404", true, "two"}} {
		s := load(t, route("return req.query.a.b ? 'one' : { respond: { status: "+c.status+" } };"), func(o *Options) {
			o.OnError, o.OnErrorImplied = "two", c.implied
		})
		if d := s.Route(get("/")); d.Outcome != Exception || d.Cluster != c.want {
			t.Errorf("%+v: %+v", c, d)
		}
	}
}

func TestDeclarationOverridesWhatTheCodeShows(t *testing.T) {
	for _, guard := range []bool{true, false} {
		for _, status := range []string{"302", "401"} {
			s := load(t, route("return req.cookies.a ? 'one' : { respond: { status: "+status+" } };"), func(o *Options) { o.Guard = &guard })
			if got := s.Access(); (got.Guard != "") != guard || got.MayRefuse != "" || got.ReadsCredential != "" {
				t.Errorf("guard: %v with %s: %+v", guard, status, got)
			}
		}
	}
}

func TestReadsOfCredentialsAreNotedInAScriptThatResponds(t *testing.T) {
	for read, want := range map[string]string{
		"req.cookies.get('user')":                     "reads a cookie",
		"(({ cookies }) => cookies.user)(req)":        "reads a cookie",
		"req.headers.get('Authorization')":            "reads Authorization",
		"req.headers?.['x-admin-key']":                "reads x-admin-key",
		"req.query.token":                             "reads token",
		"req.path === ctx.env.SITE_PASSWORD":          "reads SITE_PASSWORD",
		"req.headers.get('accept') ?? req.query.page": "",
	} {
		_, got, _ := strings.Cut(load(t, route("return "+read+" ? 'one' : { respond: { status: 302 } };")).Access().ReadsCredential, " ")
		if got != want || load(t, route("return "+read+" ? 'one' : 'two';")).Access().ReadsCredential != "" {
			t.Errorf("%s: %q, want %q", read, got, want)
		}
	}
}
