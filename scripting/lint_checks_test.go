package scripting

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"
)

const deny = "return { respond: { status: 403 } };"

// expectWarning loads a script, in which » marks the place of its only warning, if it has one.
func expectWarning(t *testing.T, marked, want string, change ...func(*Options)) {
	t.Helper()
	s := load(t, strings.Replace(marked, "»", "", 1), append([]func(*Options){asGuard, oneWorker, func(o *Options) { o.Tokens = []string{"user"} }}, change...)...)
	got := s.messages()
	before, _, isMarked := strings.Cut(marked, "»")
	if !isMarked && got != "" {
		t.Errorf("%s\n  false alarm: %s", marked, got)
	}
	if place := fmt.Sprintf("route.js:1:%d: ", utf8.RuneCountInString(before)+1); isMarked && (!strings.Contains(got, place) || !strings.Contains(got, want) || strings.Count(got, "\n") != 1) {
		t.Errorf("%s\n  got  %s  want %s%s", marked, got, place, want)
	}
}

func TestIneffectiveAccessChecksCauseWarnings(t *testing.T) {
	const (
		isValid = "async function isValid(r) { return r.ip === '1' } "
		refuse  = "function refuse() { " + deny + " } "
	)
	for body, want := range map[string]string{
		isValid + "if (!»isValid(req)) " + deny:                                    "a Promise, which always counts as true",
		isValid + "const ok = isValid(req); if (req.ip && »ok) return 'two';":      "a Promise",
		isValid + "const check = (r) => isValid(r); if (!»check(req)) " + deny:     "a Promise",
		isValid + "if (»isValid(req) === false) " + deny:                           "neither true nor false",
		"const auth = { async ok() {} }; if (!»auth.ok()) " + deny:                 "a Promise",
		"if (!»Promise.resolve(1).then((x) => x)) " + deny:                         "a Promise",
		"if (!['a'].some(»async (key) => key === req.ip)) " + deny:                 "returns a Promise",
		"if (!»ctx.ask('two')) " + deny:                                            "test its status",
		isValid + "let cached; if (!cached) cached = isValid(req);":                "",
		isValid + "async function both(r) { if (await isValid(r)) return 1 }":      "",
		isValid + "{ const isValid = () => false; if (isValid(req)) " + deny + "}": "",

		"if (»req.headers.get('x-key') === undefined) " + deny:                            "never undefined",
		"const { cookies } = req, id = cookies.get('id'); if (void 0 === »id) " + deny:    "never undefined",
		"if (typeof »req.query.get('key') === 'undefined') " + deny:                       "never undefined",
		"if (»req.token('user') !== undefined) return 'two';":                             "never undefined",
		"if (»ctx.ask('two').headers.get('x-user') === undefined) " + deny:                "never undefined",
		"if (»req.headers['x-key'] === null) " + deny:                                     "never null",
		"if (req.headers.get('x-key') == undefined || req.query.a === undefined) " + deny: "",
		"const k = req.headers.get('k'); if (k === null || k === undefined) " + deny:      "",
		"let k; if (req.ip) k = req.headers.get('k'); if (k === undefined) " + deny:       "",
		"if (req.headers.get('k')?.length === undefined) " + deny:                         "",
		"if (new Map().get('k') === undefined) " + deny:                                   "",

		"if (req.ip) return { cluster: 'one', requestHeaders: { »'x-user': 'ann', ...req.headers } };":               "a header of the client replaces this one",
		"if (req.ip) return { cluster: 'one', requestHeaders: { 'X-User': 'ann', ...req.headers, 'x-role': 'a' } };": "",

		refuse + "if (req.ip) »refuse();":                                            "the decision that this call returns has no effect",
		refuse + "req.ip || »refuse();":                                              "has no effect",
		"function login(r) { if (!r.ip) " + deny + " } »login(req);":                 "has no effect",
		"if (req.ip) { »respond: { status: 401 } }":                                  "write `return`",
		"if (req.ip) (»{ respond: { status: 401 } });":                               "return it",
		"const no = { respond: { status: 401 } }; if (req.ip) »no;":                  "return it",
		"['/a'].forEach(»(p) => { if (req.path === p) " + deny + " });":              "forEach ignores",
		refuse + "const log = (d) => d, d = refuse(); log(d); if (req.ip) return d;": "",
		refuse + "let d; d = refuse(); if (req.ip) return d;":                        "",

		"if (req.method === »'post') " + deny:                                       "write 'POST'",
		"const { method } = req; switch (method) { case »'Delete': " + deny + "}":   "write 'DELETE'",
		"const WRITES = ['POST', »'put']; if (WRITES.includes(req.method)) " + deny: "write 'PUT'",
		"if (new Set([»'put']).has(req.method)) " + deny:                            "write 'PUT'",
		"const is = (r, m) => r.method === m; if (is(req, »'put')) " + deny:         "write 'PUT'",
		"if (req.method.toLowerCase() === 'post') " + deny:                          "",
		"let m = req.method; m = m.toLowerCase(); if (m === 'post') " + deny:        "",
		"if (['post', 'POST'].includes(req.method)) " + deny:                        "",
		"if (req.json?.method === 'get') " + deny:                                   "",
		"if (new Map([['POST', 'put']]).has(req.method)) " + deny:                   "",
	} {
		expectWarning(t, route(body+" return 'one'"), want)
	}
}

func TestPathsThatMissASpellingCauseWarnings(t *testing.T) {
	for test, want := range map[string]string{
		"path.startsWith(»'/@admin')":                              "can write @ or %40",
		"path === »'/users%3Adelete'":                              "can write : or %3A",
		"»/^\\/v1\\/\\w+:delete$/i.test(path)":                     "can write : or %3A",
		"['/a', »'/$metadata'].some((p) => path.startsWith(p))":    "can write $ or %24",
		"new PrefixMap({ '/a': 1, »'/@b': 2 }).get(path)":          "can write @ or %40",
		"path.toLowerCase().split('/')[1] === »'@admin'":           "can write @ or %40",
		"path.startsWith(»'/café')":                                "write %C3%A9",
		"req.path === »'/my files'":                                "write %20",
		"path === »'/caf%c3%A9'":                                   "never has %c3: write %C3",
		"path === »'/%7Eann'":                                      "never has %7E: write ~",
		"decodeURIComponent(path).startsWith('/@café')":            "",
		"path === '/caf%C3%A9' || path === '/a%20b'":               "",
		"path.toLowerCase() === '/caf%c3%a9' || /%2f/i.test(path)": "",
		"/%2F|%5C|%3B|[\\\\;]/.test(path)":                         "",
		"/^\\/(?:@|%40)admin\\b/.test(path)":                       "",
		"/^\\/(?:a|b)+\\/[^/:]*\\.json$/.test(path)":               "",
		"req.path === '/@ann' || path.split(':').length > 1":       "",
		"new Map([['/old', 'https://new']]).get(path)":             "",
	} {
		expectWarning(t, route("const path = req.cleanPath; if ("+test+") "+deny+" return 'one'"), want)
	}
}
