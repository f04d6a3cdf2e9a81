package scripting

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"outrider/scripting/internal/call/decision"
)

func member(path string) *req {
	r := get(path).with("Cookie", "session=s1; lang=de; cookie_consent=all").with("X-Api-Key", "k1").with("X-Staff", "1").with("Authorization", "Bearer good")
	r.tls = &TLS{Version: "1.3", Subject: "CN=ann"}
	return r
}

func TestWhatAStrangerWouldNotGetIsPrivate(t *testing.T) {
	only := func(test string) string { return "return " + test + " ? 'one' : " + forbidden }
	for body, want := range map[string]bool{
		only("req.headers.get('x-api-key') === 'k1'"):                                      true,
		only("req.cookies.has('session')"):                                                 true,
		only("Object.keys(req.cookies).includes('session')"):                               true,
		only("req.ipIn('192.0.2.0/24')"):                                                   true,
		only("['192.0.2.7'].includes(req.ip)"):                                             true,
		only("req.token('user')"):                                                          true,
		only("req.tls.subject"):                                                            true,
		only("req.headers.authorization"):                                                  true,
		only("(req.cookies.session || req.token('user') || req.tls.subject)"):              true,
		only("(!req.path.startsWith('/admin') || req.cookies.session)"):                    true,
		only("ctx.ask('two', { headers: { Cookie: req.headers.cookie } }).status === 200"): true,
		"return req.cookies.session ? 'one' : 'two'":                                       true,
		"return { cluster: 'one', path: '/files/' + (req.cookies.session ?? 'all') }":      true,
		"return { cluster: 'one', on: { 404: req.cookies.session ? 'two' : 'three' } }":    true,
		"return { respond: { body: req.cookies.session ? 'wages' : 'hello' } }":            true,
		"if (!req.cookies.session) throw 1; return 'one'":                                  true,
		"if (!req.cookies.session) (function again() { again() })(); return 'one'":         true,
		"return { cluster: 'one', private: true }":                                         true,

		"return { cluster: 'one', hashKey: req.cookies.session }":                             false,
		"return req.ipIn('10.0.0.0/8') ? " + forbidden + " : 'one'":                           false,
		"return req.cookies.lang === 'de' ? 'two' : 'one'":                                    false,
		"return req.ip === '198.51.100.1' ? " + forbidden + " : 'one'":                        false,
		"return ctx.hash(req.ip) < 2 && { cluster: 'one', path: '/' + req.ip }":               false,
		only("req.cookies.cookie_consent"):                                                    false,
		only("req.headers.has('x-staff')"):                                                    false,
		only("req.query.get('key') === 'k1'"):                                                 false,
		"return req.ipIn('192.0.2.0/24') ? { cluster: 'one', private: false } : " + forbidden: false,
	} {
		var asked []Question
		s := load(t, route("console.log('once');"+body), guarding, withTokens, withStatuses(&asked, nil))
		d := s.Route(member("/ADMIN?key=k1"))
		if !admits(&d) || (d.Privacy == decision.Private) != want || len(asked) > 1 || strings.Count(s.messages(), "\n") != 1 {
			t.Errorf("%s: got %s after %v, want private: %t\n%s", body, wholeOf(d), asked, want, s.messages())
		}
	}
}

func TestOnlyAGuardDecidesForAStrangerAndNotForTheAppsOwnCalls(t *testing.T) {
	code, own := route("return req.headers.has('x-api-key') ? 'one' : 'two'"), member("/")
	own.listener = OutboundListener
	for _, d := range []Decision{load(t, code).Route(member("/")), load(t, code, guarding).Route(own)} {
		if d.Cluster != "one" || d.Privacy != decision.AsItIs {
			t.Errorf("got %s", wholeOf(d))
		}
	}
}

func TestAStrangersDecisionLeavesNoRecord(t *testing.T) {
	var got Inputs
	s := load(t, route("return req.cookies.session ? 'one' : req.headers.has('accept') ? 'two' : 'three'"), guarding, func(o *Options) {
		o.OnCall = func(n *Inputs, _ Decision) { got = *n }
	})
	if s.Route(member("/")); len(got.Cookies) != 1 || len(got.Headers) != 0 {
		t.Errorf("%+v", got)
	}
}

func TestAPrivateResponseLosesWhatOutranksPrivate(t *testing.T) {
	d := load(t, route("return { cluster: 'one', private: true }")).Route(get("/"))
	for sent, want := range map[string]string{
		"": "Cache-Control: private",
		"cache-control: PUBLIC, max-age=60|Cache-Control: s-maxage=600,no-store":                                      "Cache-Control: max-age=60, no-store, private",
		`Cache-Control: private="Set-Cookie, X-A", no-cache="X-B, public"`:                                            `Cache-Control: no-cache="X-B, public", private`,
		"CDN-Cache-Control: max-age=9|X-Accel-Expires: 9|Edge-Control: max-age=9|Surrogate-Control: max-age=9|Age: 1": "Age: 1|Cache-Control: private",
		`Surrogate-Control: max-age=9, content="ESI/1.0"`:                                                             `Surrogate-Control: content="ESI/1.0", no-store|Cache-Control: private`,
	} {
		if got := editedHeaders(&d, sent); got != want {
			t.Errorf("%s: got %s, want %s", sent, got, want)
		}
	}
	if got := d.Edits().ApplyToNotModified(http.StatusNotModified, nil, ""); len(got) > 0 {
		t.Errorf("a 304 would replace the directives that a browser has stored by %v", got)
	}
}

// editedHeaders returns what a decision makes of a response's headers, which are separated by bars.
func editedHeaders(d *Decision, sent string) string {
	var header [][2]string
	for line := range strings.FieldsFuncSeq(sent, func(c rune) bool { return c == '|' }) {
		name, value, _ := strings.Cut(line, ": ")
		header = append(header, [2]string{name, value})
	}
	var lines []string
	for _, h := range d.EditResponse(http.StatusOK, header, "") {
		lines = append(lines, h[0]+": "+h[1])
	}
	return strings.Join(lines, "|")
}

func TestAReactionInheritsTheEditsThatProtect(t *testing.T) {
	const sent = "Cache-Control: max-age=60|Vary: Accept"
	for _, c := range []struct{ edits, reaction, want string }{
		{"private: true", "'two'", "Vary: Accept|Cache-Control: max-age=60, private"},
		{"private: true", "{ cluster: 'two', private: false }", sent},
		{"responseHeaders: { 'Cache-Control': 'private, no-store, immutable', Vary: 'Origin', 'X-A': 1 }", "'two'", "Cache-Control: max-age=60, private, no-store|Vary: Accept, Origin"},
		{"responseHeaders: { 'Cache-Control': 'max-age=9999, immutable' }", "'two'", sent},
		{"responseEdits: { append: { 'Cache-Control': 'private' } }", "{ cluster: 'two', responseEdits: { append: { 'cache-control': 'no-cache' } } }", "Cache-Control: max-age=60, no-cache|Vary: Accept"},
		{"responseEdits: { ifStatus: 404, set: { 'Cache-Control': 'no-store' } }", "'two'", sent},
		{"responseHeaders: { 'Strict-Transport-Security': 'max-age=9' }, responseEdits: { set: { 'Access-Control-Allow-Origin': '*' } }", "'two'",
			sent + "|Strict-Transport-Security: max-age=9|Access-Control-Allow-Origin: *"},
		{"responseHeaders: { 'Access-Control-Allow-Origin': '*' }", "{ cluster: 'two', responseEdits: { remove: 'Access-Control-*' } }", sent},
	} {
		d := load(t, route(fmt.Sprintf("return { cluster: 'one', %s, on: { 404: { cluster: 'three', on: { 404: %s } } } }", c.edits, c.reaction))).Route(get("/"))
		d, _ = d.React(http.StatusNotFound)
		d, _ = d.React(http.StatusNotFound)
		if got := editedHeaders(&d, sent); got != c.want || d.Cluster != "two" {
			t.Errorf("%s, then %s: got %s, want %s", c.edits, c.reaction, got, c.want)
		}
	}
}
