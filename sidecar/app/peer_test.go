package app_test

import (
	"encoding/base64"
	"fmt"
	"path/filepath"
	"testing"

	"outrider/sidecar/app"
	"outrider/sidecar/config"
)

// peerConfig returns the configuration of a service with these files next to route.js.
func peerConfig(t *testing.T, more string, files map[string]string) *config.Config {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		writeFile(t, filepath.Join(dir, name), text)
	}
	c, err := loadConfig(config.Source{Env: []string{
		fmt.Sprintf("OUTRIDER_CONFIG=app: 127.0.0.1:1\nscript: { file: %q }\n%s", filepath.Join(dir, "route.js"), more),
		"OUTRIDER_GOSSIP__SECRET=" + base64.StdEncoding.EncodeToString(portKey(1)),
	}})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestScriptTestsCanNameAPeer(t *testing.T) {
	t.Parallel()
	const rule = "return { respond: { status: req.peer === null ? 401 : req.peer === 'shop' && req.listener === 'service' ? 200 : 403 } };"
	script := "function route(req) { " + rule + " }"
	c := peerConfig(t, "service: { name: orders }", map[string]string{
		"route.js":        script,
		"route.test.yaml": "- { request: GET /, peer: shop, expect: { respond: { status: 200 } } }\n- { request: GET /, peer: stock, expect: { respond: { status: 403 } } }\n- { request: GET /, expect: { respond: { status: 401 } } }\n",
		"route.test.js": `
				test('peer', () => { expect(request('GET /', { peer: 'shop' }).peer).toBe('shop'); expect(request('GET /').peer).toBe(null); });`,
	})
	report, err := app.TestScript(t.Context(), c)
	if err == nil {
		err = report.Err()
	}
	if err != nil || len(report.Cases) != 4 {
		t.Errorf("%s: %v", script, err)
	}

}

func TestValidateWarnsOfListenersThatBypassACheckOfThePeer(t *testing.T) {
	t.Parallel()
	const service, fixed = "service: { name: orders }\n", "listen: [{ name: web, address: ':80', cluster: app }]"
	for _, row := range []struct{ script, more, warning string }{
		{"function route(req) { if (req.peer) return 'app'; }", service + fixed, "listener web (:80) leads to the app without the script"},
		{"function route({ peer }) { if (peer) return 'app'; }", service + fixed, "listener web"},
		{"function route(req) { if (req.peer) return 'app'; }", "", "always null"},
		{"function route(req) { if (req.peer) return 'app'; }", service + "listen: ':80'", ""},
		{"function route(req) { if (req.query.peer) return 'app'; }", service + fixed, ""},
	} {
		log := newLogbook(t)
		checked, err := app.CheckScript(peerConfig(t, row.more, map[string]string{"route.js": row.script}), log.logger)
		checked.Close()
		if err != nil {
			t.Fatal(err)
		}
		if got := log.all("reads req.peer", row.warning); len(got) != min(1, len(row.warning)) {
			t.Errorf("%s with %q: %v", row.script, row.more, got)
		}
	}
}
