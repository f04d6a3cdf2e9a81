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

func TestEditorShowsARefusedFileAndKeepsADraft(t *testing.T) {
	t.Parallel()
	_, one := newBackends(t, 1)
	s := start(t, "shop", clusters(one, one), "function route(req) {\r\n  return 'one';\r\n}\r\n")
	p := open(t, s.link())
	p.view("script")
	awaitEditor := func(text string) {
		p.await(`document.querySelector('.editor textarea').value.includes("` + text + `")`)
	}
	awaitEditor("return 'one'")

	s.write("// the same version\nexport default () => 'one';")
	awaitEditor("the same version")
	s.write("// another comment\nexport default () => 'one';")
	awaitEditor("another comment")

	broken := lines("function route(req) {", "  return req.path === ? 'one' : 'two';", "}")
	s.write(broken)
	awaitEditor("=== ?")
	p.await(`/\n.* {20}\^/.test(document.querySelector('#problems .mono')?.innerText)`)
	p.size(360, "dark")
	p.wantFits("refused-file")
	p.size(1280, "light")
	p.shoot("refused-file")
	s.write(broken + "// the same error\n")
	awaitEditor("the same error")

	p.replace("// mine\n")
	s.write(broken)
	p.await(`!document.querySelector('.bench > .notice').hidden`)
	awaitEditor("// mine")
	p.wantQuiet(s.admin)
}

func TestWarningsAreShownUntilTheScriptIsCorrected(t *testing.T) {
	t.Parallel()
	_, one := newBackends(t, 1)
	s := start(t, "shop", clusters(one, one), pathRoutes)
	p := open(t, s.link())
	s.write(lines("function route(req) {", "  if (req.pathname === '/admin') return 'two';", "  return req[req.method] ?? 'one';", "}"))
	p.awaitText("#warned", "1")
	p.view("script")
	p.awaitText("#warnings", "route.js:2:11: req has no property pathname")
	s.ask("/")
	p.awaitText("#warnings", "route.js:3:")
	p.await(`document.querySelector('#problems').hidden`)
	p.size(360, "dark")
	p.wantFits("warnings")
	p.size(1280, "light")
	p.shoot("warnings")

	s.write(pathRoutes)
	p.await(`document.querySelector('#warnings').hidden && document.querySelector('#warned').hidden`)
	p.wantQuiet(s.admin)
}
