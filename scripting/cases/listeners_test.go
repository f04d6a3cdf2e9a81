package cases_test

import (
	"testing"

	"outrider/scripting/cases"
)

func TestACaseFailsIfTheScriptReadsAListenerThatDoesNotExist(t *testing.T) {
	s := subject("function route(req) { return req.path === '/any' || req.listener !== 'public' ? 'one' : 'two' }")
	files := []string{
		write(t, "route.test.yaml", `
- { request: GET /, expect: one }
- { request: GET /any, expect: one }
- { request: GET /, listener: pubilc, expect: one }
- { request: GET /, listener: public, expect: two }`),
		write(t, "route.test.js", `
test('default', () => expect(route(request('GET /'))).toBe('one'));
test('named', () => expect(route(request('GET /', { listener: 'office' }))).toBe('one'));`),
	}
	if report, err := cases.Run(t.Context(), files, s); err != nil || report.Err() != nil {
		t.Fatalf("without a configuration: %v, %+v", err, report)
	}

	s.Listeners = []string{"office", "public"}
	report, err := cases.Run(t.Context(), files, s)
	if err != nil {
		t.Fatal(err)
	}
	for i, fails := range []bool{true, false, true, false, true, false} {
		if c := report.Cases[i]; (c.Failures != nil) != fails {
			t.Errorf("%s: %v", c.Position, c.Failures)
		}
	}
	mustContain(t, text(t, report), "expected office or public", "main, the default, which does not exist; set `listener`", "pubilc, which does not exist")
}
