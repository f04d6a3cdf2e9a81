package scripting

import (
	"strings"
	"testing"
)

func TestMapWhoseEntriesAreIgnoredIsLoggedOnce(t *testing.T) {
	for code, place := range map[string]string{
		"return { cluster: 'one', on: new Map([[503, 'two']]) }":                                   "on",
		"const d = { cluster: 'one' }; d.on = new Map().set(503, 'two'); return d":                 "on",
		"return { respond: { status: 200 }, fault: req.path ? new Map([['delay', '1s']]) : null }": "fault",
		"ctx.ask('one', new Map([['path', '/check']])); return 'one'":                              "the second argument of ctx.ask",

		"let on = new Map([[503, 'two']]); on = Object.fromEntries(on); return { cluster: 'one', on }": "",
		"return { cluster: 'one', on: {}, requestHeaders: new Map([['X-Role', 'guest']]) }":            "",
		"ctx.ask('one', { headers: new Map([['X-Role', 'guest']]) }); return 'one'":                    "",
	} {
		s := loadWithRefusal(t, code)
		for range 2 {
			if d := s.Route(get("/")); d.Err != nil {
				t.Errorf("%s: %v", code, d.Err)
			}
		}
		if got := s.messages(); place == "" && got != "" || place != "" && strings.Count(got, ": the script gives a Map as "+place+",") != 1 {
			t.Errorf("%s\n  got %s\n  want a warning about %q", code, got, place)
		}
	}
}
