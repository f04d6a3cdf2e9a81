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
