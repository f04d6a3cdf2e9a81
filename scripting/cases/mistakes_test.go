package cases_test

import (
	"strings"
	"testing"

	"outrider/scripting/cases"
)

func TestPassingTestsShowEachMistakeOfTheScriptOnce(t *testing.T) {
	s := subject("function route(req) { console.warn('its own'); req[req.method]; return { cluster: 'one', on: new Map([[503, 'two']]) }; }")
	table := write(t, "route.test.yaml", "- { request: GET /, expect: one }\n- { request: GET /a, expect: one }\n")
	script := write(t, "route.test.js", "test('one', () => expect(route(request('GET /')).cluster).toBe('one'));")
	for _, files := range [][]string{{table}, {script}, {table, script}} {
		report, err := cases.Run(t.Context(), files, s)
		if err != nil {
			t.Fatal(err)
		}
		got := text(t, report)
		mustContain(t, got, "warning: route.js:1:90: the script gives a Map as on", "the script reads req.<a computed name>", "passed")
		if strings.Count(got, "warning: ") != 2 {
			t.Errorf("%v: got %s and the warnings %q", files, got, report.Warnings)
		}
	}
}
