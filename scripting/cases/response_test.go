package cases_test

import "testing"

func TestATableComparesTheHeadersThatTheClientGets(t *testing.T) {
	s := subject(`function route() {
  const responseEdits = { ifStatus: '4xx', default: { A: 'script' } };
  return { cluster: 'one', responseHeaders: { B: null }, responseEdits, on: { 429: 'two' } };
}`)
	report := run(t, s, `
- { request: GET /, answer: 404, backendHeaders: { B: b, C: [1, 2] }, expect: { clientHeaders: { A: script, B: null, C: [1, 2] } } }
- { request: GET /, answer: 404, backendHeaders: { a: backend }, expect: { clientHeaders: { A: backend } } }
- { request: GET /, answer: [429, 404], backendHeaders: { B: b }, expect: { cluster: two, clientHeaders: { A: null, B: b } } }
`)
	if err := report.Err(); err != nil {
		t.Error(err)
	}
	report = run(t, s, "- { request: GET /, expect: { clientHeaders: { A: script } } }\n")
	mustContain(t, text(t, report), "clientHeaders.A", `expected "script"`, "absent")
}

func TestAppendAloneStartsNoListOfCachingRulesInA304(t *testing.T) {
	for edits, want := range map[string]string{
		"{ append: { vary: 'A', 'cache-control': 'private', Link: 'b' } }":    "Vary: null, Cache-Control: null, Link: b",
		"{ ifStatus: '3xx', append: { Vary: 'A' } }":                          "Vary: null",
		"{ ifStatus: [200, 304], append: { Vary: 'A' } }":                     "Vary: A",
		"{ append: { Vary: 'A' } }, { ifStatus: 304, append: { Vary: 'B' } }": "Vary: 'A, B'",
		"{ set: { Vary: 'A' }, append: { Vary: 'B' } }":                       "Vary: 'A, B'",
		"{ append: { Vary: 'A' } }, { default: { Vary: 'B' } }":               "Vary: A",
	} {
		s := subject("function route() { return { cluster: 'one', responseEdits: [" + edits + "] }; }")
		if err := run(t, s, "- { request: GET /, answer: 304, expect: { clientHeaders: { "+want+" } } }\n").Err(); err != nil {
			t.Errorf("%s: %v", edits, err)
		}
	}
}

func TestAFolders304GetsWhatIsAppended(t *testing.T) {
	s := subject("function route() { return { cluster: 'one', responseEdits: { append: { Vary: 'A' } } }; }")
	s.Clusters[0].IsFolder = true
	if err := run(t, s, "- { request: GET /, answer: 304, expect: { clientHeaders: { Vary: A } } }\n").Err(); err != nil {
		t.Error(err)
	}
}
