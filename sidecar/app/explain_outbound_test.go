package app_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"outrider/scripting/cases"
	"outrider/sidecar/admin"
	"outrider/sidecar/app"
)

func TestACallOnTheOutboundListenerIsExplained(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "route.js")
	writeFile(t, file, `function route(req) {
		if (req.path === '/throws') return req.headers.get('absent').length;
		if (req.listener === 'outbound' && req.path === '/refunds') return { rule: 'no-refunds', respond: { status: 418 } };
	}`)
	s := startOutbound(t, "script: true, allow: [other.test]", fmt.Sprintf(
		"dev: true\nscript: { file: %q, on_error: app }\napp: %s\nclusters:\n  read: { backends: [%[2]q], intercept: true }\n%s",
		file, newBackend(t, "app").addr, unchecked("orders", newBackend(t, "orders"))))
	c, err := s.load()
	if err != nil {
		t.Fatal(err)
	}
	explain := func(url string) string {
		e, err := s.Explain(admin.ExplainRequest{Method: "GET", URL: url, Listener: "outbound"})
		if err != nil {
			return err.Error()
		}
		return e.Cluster + ": " + e.Then
	}
	for url, want := range map[string]string{
		"http://orders/refunds":  ": answered by the script with 418",
		"/orders/refunds":        ": answered by the script with 418",
		"https://read/refunds":   ": answered by the script with 418",
		"https://orders/refunds": "orders: sent to cluster orders in a tunnel",
		"http://orders/x":        "orders: 1 of 1 backends",
		"http://orders/throws":   "orders: 1 of 1 backends",
		"http://other.test/":     "(other): sent to other.test:80, which is no cluster",
		"https://denied.test/":   "(other): answered with 403: denied.test:443 is neither a cluster nor an allowed host",
		"/absent/x":              ": answered with 404: the path begins with absent",
	} {
		if got := explain(url); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %q, want %q", url, got, want)
		}
		e, err := app.Explain(c, app.Question{Spec: cases.RequestSpec{Line: "GET " + url, Listener: "outbound"}})
		if err != nil || !strings.HasPrefix(e.Cluster+": "+e.Then, want) {
			t.Errorf("%s by the files: got %+v, %v, want %q", url, e, err, want)
		}
	}
	expectText(t, explain("/"), "a call on the outbound listener needs a host")
	s.override(`{"match": {"host": "other.test"}, "respond": {"status": 503}}`)
	expectText(t, explain("http://other.test/"), "(other): override 1")
	expectText(t, explain("https://other.test/"), "(other): sent to other.test:443")
}
