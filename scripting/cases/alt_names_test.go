package cases_test

import (
	"strings"
	"testing"

	"outrider/scripting/cases"
)

func TestAltNamesReachTheScript(t *testing.T) {
	s := subject("function route(req) { return req.tls?.emails.includes('ann@web.test') ? 'one' : 'two'; }")
	for _, report := range []*cases.Report{
		run(t, s, `- { request: "GET https://shop/", altNames: "email:ann@web.test", expect: one }`),
		runJS(t, s, `test('ann', () => expect(route(request('GET https://shop/', { altNames: 'email:ann@web.test' }))).toBe('one'));`),
	} {
		if err := report.Err(); err != nil {
			t.Error(err)
		}
	}
}

func TestInvalidAltNamesAreExplained(t *testing.T) {
	for _, c := range []struct{ line, names, want string }{
		{"GET https://shop/", "web.test", `altNames has "web.test"`},
		{"GET https://shop/", "DNS:a, IP:b", `altNames has "IP:b"`},
		{"GET https://shop/", "email:", `altNames has "email:"`},
		{"GET /", "DNS:a", "only a TLS client has a certificate"},
	} {
		if _, err := cases.NewRequest(cases.RequestSpec{Line: c.line, AltNames: c.names}); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %s", c.names, err, c.want)
		}
	}
}
