package scripting

import (
	"net/url"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"outrider/integration/testkit/seed"
	"outrider/scripting/internal/call/decision"
)

// editedBy returns the decision of a script with these responseEdits.
func editedBy(t *testing.T, edits string) Decision {
	t.Helper()
	return load(t, "function route() { const edits = "+edits+"; return { cluster: 'one', responseEdits: edits }; }", oneWorker).Route(get("/"))
}

func TestResponseEditsDependOnTheResponse(t *testing.T) {
	const mount = "{ location: { '/': '/app/', '/static': 'https://cdn.example/s', 'http://backend:8080/': '/app/' } }"
	for _, c := range []struct {
		edits      string
		status     int
		sent, want string // fields, separated by |
	}{
		{"{ ifStatus: '2xx', set: { A: 1 } }", 204, "a: 0|B: 2", "B: 2|A: 1"},
		{"{ ifStatus: [404, '5xx'], set: { A: 1 } }", 403, "A: 0", "A: 0"},
		{"{ ifStatus: [404, '5xx'], set: { A: null } }", 404, "A: 0|B: 2", "B: 2"},
		{"[{ set: { A: 1 } }, null, { ifStatus: 200, set: { A: [2, 3] } }]", 200, "B: 2", "B: 2|A: 2|A: 3"},
		{"{ ifContentType: ['image/*', 'text/html'], set: { A: 1 } }", 200, "content-type: Text/HTML; charset=x", "content-type: Text/HTML; charset=x|A: 1"},
		{"{ ifContentType: 'image/', set: { A: 1 } }", 200, "B: 2", "B: 2"},
		{"{ ifContentType: ['text/html', ''], set: { A: 1 } }", 200, "B: 2", "B: 2|A: 1"},
		{"{ ifContentType: ['text/html', ''], set: { A: 1 } }", 200, "Content-Type: image/png", ""},
		{"{ default: { A: 1, B: 1, C: null } }", 200, "a: 0|C: 3", "a: 0|C: 3|B: 1"},
		{"{ append: { Vary: ['Origin', 'accept'], Link: '<a>' } }", 200, "vary: Accept", "vary: Accept, Origin|Link: <a>"},
		{"{ append: { 'Set-Cookie': 'b=2; Path=/' }, cookiePath: { '/': '/app' } }", 200, "Set-Cookie: a=1; path=/", "Set-Cookie: a=1; path=/app|Set-Cookie: b=2; Path=/"},
		{"{ remove: ['X-Amz-*', 'server'] }", 200, "x-amz-id: 1|X-Am: 2|Server: s|Server-Timing: t", "X-Am: 2|Server-Timing: t"},
		{mount, 302, "Location: /login?a=/|Content-Location: /", "Location: /app/login?a=/|Content-Location: /app/"},
		{mount, 302, "Location: /static/a|Location: /statics", "Location: https://cdn.example/s/a|Location: /app/statics"},
		{mount, 302, "Location: http://backend:8080/a|Location: http://backend:8080?a", "Location: /app/a|Location: /app?a"},
		{mount, 302, "Location: https://Shop.example:443/a|Location: //shop.example", "Location: https://Shop.example:443/app/a|Location: //shop.example/app/"},
		{mount, 302, "Location: //other.example/a|Location: http://backend:80801/|Location: a/b|Location: ?a|Location: https://shop.example.org/", ""},
		{"{ location: { '/a': '/b', '/b': '/a' } }", 302, "Location: /a/x|Location: /b#x", "Location: /b/x|Location: /a#x"},
		{"[{ location: { 'http://backend/': '/' } }, { location: { '/': '/app/' } }]", 302, "Location: http://backend/a|Location: /b", "Location: /app/a|Location: /app/b"},
		{"{ location: { '/app/': '/' } }", 302, "Location: /app//other.example|Location: /app", "Location: /other.example|Location: /"},
		{"{ cookiePath: { '/': '/app/' } }", 200, "Set-Cookie: Path=/; Path=/a; Secure|Set-Cookie: b=2", "Set-Cookie: Path=/; Path=/app/a; Secure|Set-Cookie: b=2"},
		{"{ cookiePath: { '/': '/app/' } }", 200, "Set-Cookie: __Host-a=1; Path=/; Secure|Set-Cookie: __HOST-b=1; Path=/", ""},
		{mount, 200, "Refresh: 0; url=/a|Refresh: 1.5,URL = 'http://backend:8080/'|Refresh: 3;/a", "Refresh: 0; url=/app/a|Refresh: 1.5,URL = '/app/'|Refresh: 3;/app/a"},
		{mount, 200, "Refresh: 30|Refresh: 0; url=|Refresh: 0; url=//other.example/|Refresh: 0; url=a", ""},
		{"{ cookieDomain: { 'a.internal': 'shop.example', b: '' } }", 200, "Set-Cookie: a=1; domain=.A.internal|Set-Cookie: b=2; Domain=b; Secure", "Set-Cookie: a=1; domain=shop.example|Set-Cookie: b=2; Secure"},
		{"{ cookieAttributes: 'Secure; SameSite=Lax' }", 200, "Set-Cookie: secure=1; samesite=None; Path=/; Secure;", "Set-Cookie: secure=1; Path=/; Secure; SameSite=Lax"},
	} {
		var sent [][2]string
		for field := range strings.SplitSeq(c.sent, "|") {
			name, value, _ := strings.Cut(field, ": ")
			sent = append(sent, [2]string{name, value})
		}
		d := editedBy(t, c.edits)
		var got []string
		for _, f := range d.EditResponse(c.status, sent, "shop.example") {
			got = append(got, f[0]+": "+f[1])
		}
		if c.want == "" {
			c.want = c.sent
		}
		if d.Err != nil || strings.Join(got, "|") != c.want {
			t.Errorf("%s on %d %s\n  got  %s (%v)\n  want %s", c.edits, c.status, c.sent, strings.Join(got, "|"), d.Err, c.want)
		}
	}
}

func TestResponseEditsDescribeThemselves(t *testing.T) {
	var got []string
	for _, e := range editedBy(t, "[{ ifStatus: [200, '3xx'], ifContentType: 'text/', set: { A: [1, 2], B: null } }, { location: { '/': '/a' }, cookieAttributes: 'Secure' }, { ifContentType: '', remove: 'C' }]").ResponseEdits {
		got = append(got, e.String())
	}
	if want := "if 200 or 3xx and text/: set A: 1, 2|if 200 or 3xx and text/: remove B|location / -> /a|cookieAttributes Secure|if no Content-Type: remove C"; strings.Join(got, "|") != want {
		t.Errorf("got  %s\nwant %s", strings.Join(got, "|"), want)
	}
}

func TestInvalidResponseEditsAreExplained(t *testing.T) {
	for edits, want := range map[string]string{
		"'Vary'":                                          `responseEdits has the string "Vary"; expected an object`,
		"{ apend: {} }":                                   `unknown key "apend"`,
		"{ ifStatus: 'error' }":                           "expected a status such as 404",
		"{ ifStatus: [] }":                                "ifStatus is an empty list",
		"{ ifContentType: 'html' }":                       "expected a media type",
		"{ set: { 'Content-Length': 1 } }":                "connection-specific",
		"{ append: { A: 'b\\r\\nC: d' } }":                "control character",
		"{ remove: '*' }":                                 "or a prefix such as",
		"{ location: '/app' }":                            `location is the string "/app"; expected paths or URLs`,
		"{ location: { '/': 'app' } }":                    `replaces "/" by the string "app"`,
		"{ cookiePath: { '/': '/a; Domain=x' } }":         "expected paths such as",
		"{ cookieDomain: { a: 'b; Path=/' } }":            "expected domains",
		"{ cookieAttributes: 'Secure\\nA: b' }":           "expected attributes",
		"Array(51).fill({ set: { A: 1, B: 1 } })":         "more than 100",
		"Array(2).fill({ set: { A: 'x'.repeat(9000) } })": "the limit is 16384",
	} {
		if d := editedBy(t, edits); d.Outcome != decision.BadReturn || !strings.Contains(d.Err.Error(), want) {
			t.Errorf("%s: %v, %v; want %s", edits, d.Outcome, d.Err, want)
		}
	}
}

func TestARewrittenPathNeverLeadsToAnotherHost(t *testing.T) {
	d := editedBy(t, "{ location: { '/a': '/', '/': '/a/' }, cookiePath: { '/a': '/' }, cookieAttributes: 'Secure' }")
	seed.Check(t, func(t *rapid.T) {
		sent := "/a" + rapid.StringOf(rapid.RuneFrom([]rune(`/\a.?#;=@:`))).Draw(t, "rest")
		got := d.EditResponse(302, [][2]string{{"Location", sent}, {"Set-Cookie", "a=1; Path=" + sent}}, "shop.example")
		if u, err := url.Parse(strings.ReplaceAll(got[0][1], `\`, "/")); err != nil || u.Host != "" || !strings.HasPrefix(u.Path, "/") {
			t.Fatalf("%s became %s", sent, got[0][1])
		}
		if cookie := got[1][1]; !strings.HasPrefix(cookie, "a=1; Path=/") || !strings.HasSuffix(cookie, "; Secure") {
			t.Fatalf("the cookie became %s", cookie)
		}
	})
}
