package scripting

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestOnlyLikelyMistakesForAListenerCauseWarnings(t *testing.T) {
	for _, row := range []struct {
		name, listeners, meant string
	}{
		{"inbound", "in out", "in"},
		{"mian", "main", "main"},
		{"admn", "main admin", "admin"},
		{"publick", "public", "public"},
		{"outbount", "main outbound", "outbound"},
		{"metric", "metrics", "metrics"},
		{"MAIN", "main", "main"},
		{"from_app", "from-app", "from-app"},
		{"wbe1", "web1", "web1"},

		{"main", "main", ""},
		{"mail", "main mail", ""},
		{"inbound", "in inbound", ""},
		{"inbound", "main outbound", ""},
		{"outbound", "in out", ""},
		{"api", "app", ""},
		{"https", "http", ""},
		{"http", "https", ""},
		{"public-grpcs", "public-grpc", ""},
		{"web2", "web1", ""},
		{"main2", "main", ""},
		{"eu2-web", "eu1-web", ""},
		{"zone-b", "zone-a", ""},
		{"shop-be", "shop-de", ""},
		{"tls", "mtls", ""},
		{"external", "internal", ""},
		{"", "main", ""},
	} {
		s := load(t, route("return req.listener === '"+row.name+"' ? 'one' : 'two'"), oneWorker)
		got := strings.Join(s.MisspeltListeners(strings.Fields(row.listeners)), "\n")
		want := fmt.Sprintf("req.listener is never %q, because no listener has that name; did you mean %q?", row.name, row.meant)
		if row.meant == "" && got != "" || row.meant != "" && !strings.Contains(got, want) {
			t.Errorf("%q with the listeners %s: %q", row.name, row.listeners, got)
		}
	}
}

func TestMisspeltListenersAreFoundInEachKindOfComparison(t *testing.T) {
	for _, body := range []string{ // » marks the place of the only warning, if there is one
		"if (»'inbound' != req.listener) return 'two';",
		"const { listener } = req, IN = »'inbound'; if (listener === IN || listener !== IN) return 'two';",
		"switch (req.listener) { case 'out': case »'inbound': return 'two'; }",
		"if (['out', »'inbound'].includes(req.listener)) return 'two';",
		"if (new Set([»'inbound']).has(req.listener)) return 'two';",
		"if (({ »inbound: 1 })[req.listener]) return 'two';",
		"if (req.listener in { »inbound: 1 }) return 'two';",
		"if (Object.hasOwn({ »inbound: 1 }, req.listener)) return 'two';",
		"const on = (r, name) => r.listener === name; if (on(req, 'in')) return 'two'; if (on(req, »'inbound')) return 'three';",
		"if (req.listener === 'in') return 'two'; if (req.listener === »'inbound') return 'three';",
		"if (req.listener === 'in' || req.listener === »'inbound' && req.path === '/') return 'two';",

		"if (req.listener === 'inbound' || req.listener === 'out' || req.listener === 'in') return 'two';",
		"if (req.path === '/' || req.listener !== 'in' && req.listener !== 'inbound') return 'two';",
		"if (['in', 'inbound'].includes(req.listener)) return 'two';",
		"switch (req.listener) { case 'in': case 'inbound': return 'two'; }",
		"if (req.listener.startsWith('inbound') || 'inbound'.includes(req.listener)) return 'two';",
		"if (req.headers.get('listener') === 'inbound' || req.json?.listener === 'inbound') return 'two';",
	} {
		marked := route(body + " return 'one'")
		got := load(t, strings.Replace(marked, "»", "", 1), oneWorker).MisspeltListeners([]string{"in", "out"})
		before, _, isMarked := strings.Cut(marked, "»")
		place := fmt.Sprintf("route.js:1:%d: ", utf8.RuneCountInString(before)+1)
		if !isMarked && len(got) > 0 || isMarked && (len(got) != 1 || !strings.HasPrefix(got[0], place)) {
			t.Errorf("%s\n  got %q", body, got)
		}
	}
}
