package dashboard_test

import "testing"

func TestErrorOfANewScriptAndTheRefusedFileAreShown(t *testing.T) {
	t.Parallel()
	_, one := newBackends(t, 1)
	s := start(t, "shop", clusters(one, one), "function route() { return 'one'; }")
	p := open(t, s.link())
	s.write(tenants)
	if told, err := s.command("reload").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, told)
	}
	s.ask("/", "X-Tenant: acme") // the fallback decides
	p.awaitText("#problems .details", "route.js:4:")
	p.view("script")
	p.awaitText(`[data-fact="last error"]`, "TypeError")

	s.write("function route() { return 'three'; }")
	p.awaitText("#problems", "The configuration in the files is active.")
	p.awaitText("#problems", `route returns "three"`)
	p.shoot("refused-script")
	p.wantQuiet(s.admin)
}
