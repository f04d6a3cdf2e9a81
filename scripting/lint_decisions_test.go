package scripting

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"outrider/integration/testkit/seed"
	"outrider/scripting/internal/call/decision"
)

const invalidDecision = "returning this fails the request: "

func TestInvalidLiteralDecisionsAreReportedWhereTheyAre(t *testing.T) {
	for _, c := range []struct{ returned, at, message string }{
		{"{ cluster: 'one', responseHeaders: { 'Proxy-Status': null } }", "'Proxy-Status'", `responseHeaders sets "Proxy-Status"`},
		{"{ cluster: req.host, requestHeaders: { 'X-A': req.ip, 'X B': req.ip } }", "'X B'", `requestHeaders has the name "X B"`},
		{"{ cluster: 'one', path: 'x' }", "'x'", `path is "x"`},
		{"{ ...req.json, timeout: '2 s' }", "'2 s'", "timeout is the string"},
		{"{ respond: { status: 99, body: req.ip } }", "99", "respond.status is 99"},
		{"{ respond: {}, on: { 500: 'one' } }", "{ 500", "respond and on, which requires a cluster"},
		{"{ rule: 'x' }", "{", "neither cluster nor respond"},
		{"{ cluster: 'one', limit: [{ rate: req.host }, { rate: '5/week' }] }", "'5/week'", "limit.rate is"},
		{"{ cluster: 'one', limit: req.ip ? { rate: '1/s', burst: -1 } : null }", "-1", "limit.burst is"},
		{"req.ip ? 'one' : req.host || 403", "403", "the number 403"},
		{"{ one: 0, two: 0 }", "0 }", "weights that are all 0"},
	} {
		const prefix = "function route(req) { if (req.path) return "
		logged := load(t, prefix+c.returned+"; return 'one' }", oneWorker).messages()
		want := fmt.Sprintf("route.js:1:%d: %s%s", len(prefix)+strings.Index(c.returned, c.at)+1, invalidDecision, c.message)
		if !strings.Contains(logged, want) || strings.Count(logged, "\n") != 1 {
			t.Errorf("%s: want only %s in\n%s", c.returned, want, logged)
		}
	}
}

func TestChoicesWithTheSameConditionCauseNoWarning(t *testing.T) {
	for _, returned := range []string{"{ one: a ? 100 : 0, two: a ? 0 : 100 }", "{ cluster: a ? undefined : 'one', respond: a ? { status: 410 } : undefined }"} {
		expectWarning(t, "function route(req) { const a = req.path === '/a'; return "+returned+" }", "")
	}
}

func TestAScriptWithoutAValidDecisionIsRefused(t *testing.T) {
	for body, refused := range map[string]bool{
		"return { cluster: 'one', path: 'x' }":                            true,
		"if (req.ip) return 403; return req.host ? {} : { respond: 1 }":   true,
		"try { return 1 } catch { throw new Error('x') }":                 true,
		"if (req.ip) return 403; return 'one'":                            false,
		"if (req.ip) return 403":                                          false,
		"if (req.ip) return; return 403":                                  false,
		"return req.ip ? 403 : 'one'":                                     false,
		"return req.host || 403":                                          false,
		"return { cluster: 'one', path: req.ip ? 'x' : '/' }":             false,
		"return { cluster: 'one', path: 'x', ...req.json }":               false,
		"return { cluster: 'one', path: 'x', [req.host]: req.cleanPath }": false,
	} {
		err := load(t, "function route(req) { "+body+" }", oneWorker).FailsEveryRequest()
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), "route returns no valid decision") {
			t.Errorf("%s: %v", body, err)
		}
	}
}

// decisionParts are valid and invalid properties. Each pair of angle brackets encloses a value that a
// script could compute.
var decisionParts = []string{
	"cluster: <'one'>", "cluster: <[<'one'>, <'two'>]>", "cluster: <{ one: <1>, two: <0> }>", "cluster: <null>", "cluster: <7>", "one: <1>", "two: <0>",
	"respond: <{ status: <401>, headers: <{ A: <'b'>, C: <[<1>]>, D: <null> }>, body: <`x`> }>", "respond: <{ status: <'401'> }>", "respond: <undefined>",
	"rule: <'r'>", "path: <''>", "path: <'x'>", "hashKey: <1>", "timeout: <'2s'>", "timeout: <-1>", "mirror: <'two'>", "colour: <1>",
	"requestHeaders: <{ Host: <'a'>, B: <null> }>", "requestHeaders: <{ Host: <null> }>", "responseHeaders: <{ A: <[<'b'>]> }>", "responseHeaders: <{ Via: <'b'> }>",
	"responseEdits: <[<{ ifStatus: <[<404>]>, ifContentType: <'text/'>, remove: <[<'A'>]>, location: <{ '/': <'/a/'> }>, cookieAttributes: <[<'Secure'>]>, set: <{ A: <1> }> }>]>",
	"responseEdits: <{ cookieDomain: <{ a: <''> }>, cookiePath: <{ '/': <'/a'> }> }>", "responseEdits: <{ ifStatus: <404> }>", "responseEdits: <{ remove: <'*'> }>",
	"limit: <[<{ rate: <'5/15min'>, key: <'k'>, burst: <2>, fleet: <true>, ipv6Prefix: <64>, respond: <{ status: <503>, headers: <{ A: <'b'> }>, body: <''> }> }>]>", "limit: <{ burst: <2> }>",
	"on: <{ 429: <'two'>, error: <{ respond: <{}> }>, '5xx': <null> }>", "on: <{ 99: <'two'> }>", "fault: <{ delay: <5>, rate: <1>, hang: <false> }>", "fault: <{ cut: <'1'> }>",
}

// hideSome removes the angle brackets of a decision, and puts some of their values into a call.
func hideSome(decision string, hides func() bool) string {
	var b strings.Builder
	for _, c := range decision {
		switch {
		case c == '<' && hides():
			b.WriteString("same(")
		case c == '<':
			b.WriteByte('(')
		case c == '>':
			b.WriteByte(')')
		default:
			b.WriteRune(c)
		}
	}
	return b.String()
}

func TestTheCheckAtLoadAgreesWithTheRunTime(t *testing.T) {
	check := func(returned string) (warns, fails bool) {
		s := load(t, "const same = (x) => x; function route() { return "+returned+" }", oneWorker)
		defer s.Close()
		return strings.Contains(s.messages(), invalidDecision), s.Route(get("/")).Outcome == decision.BadReturn
	}
	for _, part := range decisionParts {
		returned := "{ cluster: 'one', " + part + " }"
		if strings.HasPrefix(part, "respond:") {
			returned = "{ " + part + " }"
		}
		for hidden := range strings.Count(part, "<") {
			n := -1
			written := hideSome(returned, func() bool { n++; return n == hidden })
			if warns, fails := check(written); warns && !fails {
				t.Errorf("%s is valid, but causes a warning", written)
			}
		}
	}
	seed.Check(t, func(t *rapid.T) {
		parts := rapid.SliceOfN(rapid.SampledFrom(decisionParts), 0, 4).Draw(t, "parts")
		literal := hideSome("{ "+strings.Join(parts, ", ")+" }", func() bool { return false })
		if warns, fails := check(literal); warns != fails {
			t.Fatalf("%s: warning %v, failure %v", literal, warns, fails)
		}
		for i := range parts {
			if rapid.IntRange(0, 4).Draw(t, "spread") == 0 {
				parts[i] = "...{ " + parts[i] + " }"
			}
		}
		computed := hideSome("{ "+strings.Join(parts, ", ")+" }", func() bool { return rapid.IntRange(0, 2).Draw(t, "hide") == 0 })
		if warns, fails := check(computed); warns && !fails {
			t.Fatalf("%s is valid, but causes a warning", computed)
		}
	})
}
