package scripting

import (
	"fmt"
	"strings"
	"testing"

	"outrider/scripting/internal/call/decision"
)

func TestADecisionIsReadFromJSON(t *testing.T) {
	d, err := ParseDecision([]byte(`{"cluster": "one", "rule": "r", "path": "/ä", "requestHeaders": {"A": "b", "C": null},
		"responseHeaders": {"Set-Cookie": ["a=b", "c=d"]}, "timeout": "2s", "hashKey": "k", "fault": {"delay": 5, "reset": true}, "limit": {"rate": "2/s"}}`))
	if err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprintf("%s %s %s %v %v %v %s %s %s", d.Cluster, d.Rule, d.Path, d.RequestHeaders, d.ResponseHeaders, d.Timeout, d.HashKey, d.Fault, d.Limit); got !=
		"one r /%C3%A4 [{A [b]} {C []}] [{Set-Cookie [a=b c=d]}] 2s k delay 5ms, reset 2/s, per client address" {
		t.Errorf("got %s", got)
	}
	d, err = ParseDecision([]byte(`{"respond": {"status": 503, "headers": {"Retry-After": 1}, "body": "later"}}`))
	if err != nil || d.Respond.Status != 503 || d.Respond.Header[0] != [2]string{"Retry-After", "1"} || d.Respond.Body != "later" || d.Outcome != decision.Responded {
		t.Errorf("got %+v, %v", d, err)
	}
}

func TestAnInvalidDecisionInJSONIsExplained(t *testing.T) {
	for text, words := range map[string]string{
		"": "not valid JSON", "{": "not valid JSON", "[]": "the decision is an array", "null": "the decision is null", `"one"`: `the string "one"`,
		`{"cluster": ["one"]}`: "expected a cluster name", `{"cluster": ""}`: "expected a cluster name", `{"on": {}}`: "on is only available in routing scripts", `{"mirror": "two"}`: "mirror is only available in routing scripts",
		`{"clutser": "one"}`: `unknown key "clutser"; did you mean "cluster"?`, `{"cluster": "one", "respond": {}}`: "respond and cluster are mutually exclusive",
		`{"respond": 503}`: "respond is the number 503", strings.Repeat("[", 1e6): "not valid JSON",
	} {
		if _, err := ParseDecision([]byte(text)); err == nil || !strings.Contains(err.Error(), words) {
			t.Errorf("%.40s: %v, want %q", text, err, words)
		}
	}
}

func FuzzParseDecision(f *testing.F) {
	for _, text := range []string{`{"respond":{"status":503}}`, `{"cluster":"one","fault":{"cut":3},"path":"/x"}`, `{"limit":{"rate":"1/s","burst":2}}`, `{"__proto__":{"respond":1}}`} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		d, err := ParseDecision(text)
		if err == nil && d.Respond != nil && (d.Respond.Status < 200 || d.Respond.Status > 599 || d.Cluster != "") {
			t.Errorf("%q became %+v", text, d)
		}
	})
}
