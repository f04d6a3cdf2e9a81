package app_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

func TestResponsesOfTheSidecarDoNotRevealItsName(t *testing.T) {
	t.Parallel()
	b := newBackend(t, "one")
	b.does(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Header.Get("X-Outrider-Via")) })
	const script = `export default (req) => (req.path === '/private' ? { respond: { status: 403 } } : 'one');`
	s := startScript(t, script, twoClusters([]*backend{b}, []*backend{b}, seldom)+"name: store7.internal\n")
	ask := func(method, path, fields string) answer {
		w := dial(t, s)
		fmt.Fprintf(w.conn, "%s %s HTTP/1.1\r\nHost: shop\r\n%s\r\n", method, path, fields)
		return w.read(method)
	}
	via := ask("GET", "/", "").body
	process, ok := strings.CutPrefix(via, "outrider-store7.internal-")
	if !ok {
		t.Fatalf("the backend got X-Outrider-Via: %s", via)
	}
	loop := "X-Outrider-Via: " + via + "\r\n"
	for kind, a := range map[string]answer{
		"the script's response": ask("GET", "/private", ""),
		"an error":              ask("TRACE", "/", ""),
		"a malformed request":   ask("GET", "/", "no colon\r\n"),
		"a loop":                ask("GET", "/", loop),
	} {
		if !strings.HasPrefix(a.header.Get("Proxy-Status"), "outrider-"+process+"; ") || strings.Contains(fmt.Sprint(a.header, a.body), "store7") {
			t.Errorf("%s: got %v %s", kind, a.header, a.body)
		}
	}
}
