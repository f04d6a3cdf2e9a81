package scripting

import (
	"strings"
	"testing"
)

func TestCodeThatFailsEveryRequestIsReported(t *testing.T) {
	for body, want := range map[string]string{
		"return Buffer.from(req.path).length ? 'one' : 'two'":                                  "error 35: Buffer is not available in a routing script: write import { Buffer }",
		"return req.headers.fetch('x') ? 'one' : 'two'":                                        "error 47: req.headers has no method fetch",
		"target = 'one'; return target":                                                        "error 28: target is not defined: declare it with const or let",
		"if (req.headers.get('x')) setTimeout(() => 0, 1); return 'one'":                       "warning 54: setTimeout is not available",
		"if (req.path === '/') return 'one'; return Buffer.from('one')":                        "warning 71: Buffer is not available",
		"const h = req.headers; return h.header('x') ? 'one' : 'two'":                          "error 60: req.headers has no method header: use req.headers.get(name)",
		"const { headers, query: q } = req; return q.entries() && 'one'":                       "error 72: req.query has no method entries",
		"return req.get('host') === 'x' ? 'one' : 'two'":                                       "error 39: req has no method get: use req.headers.get(name)",
		"return req.path.startWith('/x') ? 'one' : 'two'":                                      "error 44: a string has no method startWith; did you mean \"startsWith\"?",
		"console.loog('x'); return 'one'":                                                      "error 36: console has no method loog; did you mean \"log\"?",
		"return ctx.hasch(req.ip) < 1 ? 'one' : 'two'":                                         "error 39: ctx has no method hasch; did you mean \"hash\"?",
		"const pick = () => nowhere; return req.path === '/x' ? pick() : 'one'":                "warning 47: nowhere is not defined",
		"return req.url.startsWith('/x') ? 'one' : 'two'":                                      "warning 35: this never matches: req.url begins with the scheme",
		"return pick(req); function pick(r) { return r.query.all('x') }":                       "error",
		"function pick(r) { return r.query.all('x') } if (req.ip) pick(req); return pick(req)": "error 62: req.query has no method all",
		"return crypto.createHash('md5').update(req.ip) && 'one'":                              "error 42: crypto.createHash is not available in a routing script: write import { createHash",
		"return crypto.subtle.digest('SHA-1', 1) && 'one'":                                     "error 42: crypto.subtle is not available in a routing script: write import { createHash",
		"return new Intl.Segmenter('en') && 'one'":                                             "error 44: Intl.Segmenter is not available",
		"return Object.key(req.query).length ? 'one' : 'two'":                                  "error 42: Object.key is not available in a routing script; did you mean \"keys\"?",
		"return new Date().toLocaleString('de-DE') ? 'one' : 'two'":                            "warning 61: this text is formatted for en-US",
		"return Intl.NumberFormat('fr').format(1) ? 'one' : 'two'":                             "warning 53: this text is formatted for en-US",
		"return Object.nothing ? Object.nothing() : 'one'":                                     "",
		"return new Date().toLocaleString('en-GB', { timeZone: 'UTC' }) && 'one'":              "",
		"Object.shout = () => 'one'; return Object.shout()":                                    "",
		"return req.cookies.a.b.c ? 'one' : 'two'":                                             "error 49: a string has no property b",
		"return req.path.startsWith('/x') && 'one'":                                            "warning 35: this is false if the condition does not hold",
		"return req.cf.country === 'US' ? 'one' : 'two'":                                       "error 39: req has no property cf: use a header",
		"return req.headersIn['x'] ? 'one' : 'two'":                                            "error 39: req has no property headersIn: use req.headers",
		"return req.hostname === 'x' ? 'one' : 'two'":                                          "warning 39: req has no property hostname: use req.host",
		"const { originalUrl } = req; return originalUrl ? 'one' : 'two'":                      "warning 36: req has no property originalUrl: use req.path",
		"return ctx.STAGE === 'x' ? 'one' : 'two'":                                             "warning 39: ctx has no property STAGE: use ctx.env.STAGE",
		"req.headers['x'] = 'y'; return 'one'":                                                 "error 28: req.headers is read-only: to change what the backend gets, return",
		"delete req.headers.x; return 'one'":                                                   "error 35: req.headers is read-only",
		"req.path = '/x'; return 'one'":                                                        "error 28: req is read-only: return the change",
		"req.headers.set('x', 'y'); return 'one'":                                              "error 40: req.headers has no method set: to change what the backend gets",
		"return req.headers.get('accept').includes('json') ? 'one' : 'two'":                    "warning 61: this throws if the request lacks the value: write ?.includes",
		"const ua = req.headers['user-agent']; return ua.includes('x') ? 'one' : 'two'":        "warning 76: this throws if the request lacks the value: write ?.includes",
		"return req.cookies.get('a')?.value === 'b' ? 'one' : 'two'":                           "warning 57: a string has no property value",
		"const a = req.headers.accept; return a && a.includes('x') ? 'one' : 'two'":            "",
		"if (!req.headers.accept) return 'one'; return req.headers.accept.split(',') && 'one'": "",
		"return req.headers.get('host').split(':')[0] === 'x' ? 'one' : 'two'":                 "",
		"return (req.headers.accept || '').includes('x') ? 'one' : 'two'":                      "",
		"return typeof req.cf === 'undefined' || req.path.length > 5 ? 'one' : 'two'":          "",
		"return typeof Buffer === 'undefined' ? 'one' : Buffer.from('x')":                      "",
		"try { return Buffer.from('x') } catch { return 'one' }":                               "",
		"if ('process' in globalThis) return process.env.X; return 'one'":                      "",
		"return req.headers.fetch?.('x') ?? 'one'":                                             "",
		"for (const [n, v] of req.headers) if (n === v) continue; return 'one'":                "",
		"const { a = 1, ...rest } = { b: 2 }; return rest.b > a ? 'one' : 'two'":               "",
		"outer: for (;;) { break outer } return [arguments.length, NaN] && 'one'":              "",
		"let headers = req.headers; headers = new Map(); return headers.set(1, 2) && 'one'":    "",
		"return req.json.messages.find((m) => m.role) && req.form?.name ? 'one' : 'two'":       "",
		"const { json } = req; return json?.model?.startsWith('gpt-') ? 'one' : 'two'":         "",
		"globalThis.made = () => 'one'; return made()":                                         "",
		"return req.hasOwnProperty('path') && req.query.getAll('x') && 'one'":                  "",
	} {
		s := load(t, route(body), oneWorker)
		got := strings.TrimSpace(s.messages())
		if want == "" {
			if got != "" {
				t.Errorf("%s\n  false alarm: %s", body, got)
			}
			continue
		}
		kind, rest, _ := strings.Cut(want, " ")
		column, message, _ := strings.Cut(rest, ": ")
		if kind == "error" {
			message = "every request fails here: " + message
		}
		if !strings.Contains(got, "route.js:1:"+column) || !strings.Contains(got, message) || kind == "warning" && strings.Contains(got, "every request fails") {
			t.Errorf("%s\n  got  %s\n  want %s", body, got, want)
		}
		err := load(t, route(body), oneWorker).FailsEveryRequest()
		if (err != nil) != (kind == "error") {
			t.Errorf("%s\n  FailsEveryRequest: %v", body, err)
		}
	}
}
