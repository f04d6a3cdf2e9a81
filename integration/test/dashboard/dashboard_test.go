package dashboard_test

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

const pathRoutes = "function route(req) {\n  return req.path.startsWith('/one/') ? 'one' : 'two';\n}\n"

func clusters(one, two string) string {
	return fmt.Sprintf("clusters:\n  one: { backends: %s, %s }\n  two: { backends: %s, %s }\n", one, quick, two, quick)
}

func views() []string { return []string{"traffic", "health", "requests", "script", "peers"} }

// everySize shows every view in every size, in light and dark mode.
func everySize(p *page, what string) {
	p.t.Helper()
	for _, width := range []int64{360, 768, 1280, 1920} {
		for _, scheme := range []string{"light", "dark"} {
			p.size(width, scheme)
			for _, view := range views() {
				p.view(view)
				p.await(`document.querySelector('main > section')`)
				name := fmt.Sprintf("%s-%s-%d-%s", what, view, width, scheme)
				p.wantFits(name)
				p.shoot(name)
			}
		}
	}
}

func TestAllViewsShowASmallFleetInEverySize(t *testing.T) {
	_, one := newBackends(t, 2)
	_, two := newBackends(t, 1)
	gossip := "gossip: { listen: GOSSIP, share_loopback: true, insecure: true, join: [%s] }\n"
	first := start(t, "shop-1", clusters(one, two)+fmt.Sprintf(gossip, ""), pathRoutes)
	start(t, "shop-2", clusters(one, two)+fmt.Sprintf(gossip, fmt.Sprintf("%q", first.gossip)), "function route() { return 'two'; }\n")
	p := open(t, first.link())
	p.awaitText("#live", "live")
	first.askOn("/one/cart", "/two/list", "/one/bad", "/orders")

	p.awaitText("main h2", "one")
	p.await(`Number(document.querySelector('.figure b').textContent) > 5`)
	p.await(`document.querySelector('[data-cluster=one] path.main').getAttribute('d')?.length > 50`)
	p.await(`parseFloat(document.querySelector('.figure:nth-child(2) b').textContent) > 0`)
	p.awaitText(`[data-cluster=one] tbody td:nth-child(4)`, " ms") // p50 of a backend
	p.view("peers")
	p.await(`document.querySelectorAll('tr[data-peer]').length === 2`)
	p.await(`document.querySelectorAll('tr[data-peer=shop-2] [data-drift]').length > 0`)
	if drifts := p.eval[int](`document.querySelectorAll('tr[data-peer=shop-1] [data-drift]').length`); drifts != 0 {
		t.Error("the sidecar differs from itself")
	}
	p.awaitText("tr[data-peer=shop-2] td .pill[data-state=ok]", " active")
	p.view("script")
	p.awaitText("[data-fact=file]", "route.js")
	p.await(`document.querySelector('.editor textarea').value.includes('startsWith')`)
	p.awaitText("[data-outcome=ok]", "100%")
	everySize(p, "few")
	p.wantQuiet(first.admin)
}

func TestEveryViewHasAnEmptyState(t *testing.T) {
	t.Parallel()
	s := start(t, "shop", "clusters:\n  one: { backends: ['nobody.invalid:80'] }\n", "")
	p := open(t, s.link())
	p.awaitText("#live", "live")
	p.awaitText(".empty", "do not resolve")
	p.view("health")
	p.awaitText("main", "There are no backends")
	p.view("requests")
	p.awaitText("main", "New ones appear here")
	p.view("script")
	p.awaitText("main", "The built-in rule is active")
	p.view("peers")
	p.awaitText("main", "There are no peers")
	everySize(p, "none")
	p.wantQuiet(s.admin)
}

func TestThreeHundredBackendsAreShown(t *testing.T) {
	all, one := newBackends(t, 299)
	_, two := newBackends(t, 1)
	s := start(t, "shop", clusters(one, two), pathRoutes)
	for _, b := range all[100:105] {
		b.end()
	}
	p := open(t, s.link())
	p.await(`document.querySelector('[data-cluster=one] table')?.getAttribute('aria-rowcount') === '300'`)
	p.await(`document.querySelector('[data-cluster=one] .shares [data-state=down]').style.flexGrow === '5'`)
	p.await(`document.querySelectorAll('[data-cluster=one] tbody tr:nth-child(-n+5)[data-state=down]').length === 5`) // first
	p.awaitText("[data-cluster=one] .pill", "294 of 299 usable")
	p.view("health")
	p.await(`document.querySelector('.matrix').getAttribute('aria-rowcount') === '301'`)
	p.await(`document.querySelectorAll('.matrix tbody tr').length < 100`)
	everySize(p, "many")
	p.size(1280, "light")
	p.view("health")
	p.do(chromedp.Click(".tools input[type=checkbox]"))
	p.await(`document.querySelectorAll('.matrix tbody tr').length === 5`)
	p.do(chromedp.SendKeys(".tools .filter", all[101].address))
	p.await(`document.querySelectorAll('.matrix tbody tr').length === 1`)
	p.wantQuiet(s.admin)
}

func TestDeadBackendAppearsLiveWithItsObserver(t *testing.T) {
	t.Parallel()
	all, one := newBackends(t, 2)
	_, two := newBackends(t, 1)
	s := start(t, "shop", clusters(one, two), pathRoutes)
	p := open(t, s.link())
	p.awaitText("[data-cluster=one] .pill", "2 usable")
	for range 50 {
		s.ask("/one/")
	}
	const rate = 2 // the column
	p.await(cell(all[0].address, rate) + " > 0")
	all[0].end()
	p.awaitText("[data-cluster=one] .pill", "1 of 2 usable")
	p.await(cell(all[0].address, rate) + " === '–' && " + cell(all[1].address, rate) + " > 0")
	p.await(fmt.Sprintf(`document.querySelector('tr[data-backend=%q]').dataset.state === 'down'`, all[0].address))
	p.awaitText(fmt.Sprintf("tr[data-backend=%q] small", all[0].address), "connection refused")

	p.view("health")
	p.await(fmt.Sprintf(`document.querySelector('tr[data-backend=%q] button[data-state=down]')`, all[0].address))
	own := fmt.Sprintf("tr[data-backend=%q] td:nth-child(3) button", all[0].address)
	p.exec(fmt.Sprintf(`document.querySelector(%q).focus()`, own))
	p.awaitText("#tip", "This sidecar")
	p.awaitText("#tip", "connection refused")
	p.shoot("tip-by-focus")
	p.do(chromedp.KeyEvent(kb.ArrowLeft))
	p.awaitText("#tip", "has been down for")
	p.do(chromedp.KeyEvent(kb.ArrowDown))
	p.awaitText("#tip", all[1].address+" has been up for")
	p.do(chromedp.KeyEvent(kb.Escape))
	p.await(`document.querySelector('#tip').hidden`)
	p.exec(fmt.Sprintf(`document.querySelector(%q).dispatchEvent(new PointerEvent('pointerenter'))`, own))
	p.awaitText("#tip", "This sidecar")

	all[0].begin()
	p.await(fmt.Sprintf(`document.querySelector('tr[data-backend=%q] button[data-state=up]')`, all[0].address))
	p.wantQuiet(s.admin)
}

const hostile = `<img src=x onerror="window.hacked=1">`

func TestMarkupInRequestsIsEscaped(t *testing.T) {
	t.Parallel()
	_, one := newBackends(t, 1)
	_, two := newBackends(t, 1)
	s := start(t, "shop", clusters(one, two), "function route(req) {\n  return { cluster: 'one', rule: 'agent ' + req.headers.get('user-agent'), requestHeaders: { 'X-A': req.id }, on: { 503: { cluster: 'two', path: '/later' } } };\n}\n")
	p := open(t, s.link())
	p.awaitText("#live", "live")
	s.ask("/one/"+strings.ReplaceAll(hostile, " ", "/"), "User-Agent: "+hostile, "X-Request-Id: <svg/onload=window.hacked=1>")
	s.ask("/one/'\"><script>window.hacked=1</script>", "User-Agent: </td><script>window.hacked=1</script>")

	p.view("requests")
	p.awaitText("button.request", "<img/src=x/onerror=")
	p.awaitText("button.request", "<script>window.hacked=1</script>")
	p.awaitText(".rule", hostile)
	p.shoot("hostile")
	p.exec(`[...document.querySelectorAll('button.request')].find((one) => one.textContent.includes('<img')).click()`)
	p.awaitText("dialog dd", hostile)
	p.awaitText("dialog dd", "X-A: ")
	p.awaitText("dialog dt", "on.503.path")
	p.shoot("hostile-explained")
	if p.eval[bool](`'hacked' in window`) {
		t.Error("what a client sent has run")
	}
	if found := p.eval[int](`document.querySelectorAll('main img, main script, main svg[onload], dialog img').length`); found != 0 {
		t.Errorf("what a client sent has become %d elements", found)
	}
	p.do(chromedp.KeyEvent(kb.Escape))
	p.await(`!document.querySelector('dialog').open`)
	p.wantQuiet(s.admin)
}

func TestRequestListFiltersAndExplainsRequests(t *testing.T) {
	t.Parallel()
	_, one := newBackends(t, 1)
	_, two := newBackends(t, 1)
	s := start(t, "shop", clusters(one, two), pathRoutes)
	p := open(t, s.link())
	p.awaitText("#live", "live")
	p.view("requests")
	for _, path := range []string{"/one/cart", "/one/bad", "/list"} {
		s.ask(path)
	}
	rows := func(n int) string { return fmt.Sprintf(`document.querySelectorAll('.taps tbody tr').length === %d`, n) }
	p.await(rows(3))
	p.do(chromedp.KeyEvent("/"))
	p.await(`document.activeElement.matches('.filter')`)
	p.do(chromedp.SendKeys(".filter", "cart"))
	p.await(rows(1))
	s.ask("/one/cart?again")
	p.await(rows(2)) // live
	p.exec(`{ const f = document.querySelector('.filter'); f.value = ''; f.dispatchEvent(new Event('input')); }`)
	p.await(rows(4))
	p.exec(`{ const f = document.querySelector('select[aria-label=status]'); f.value = '5xx'; f.dispatchEvent(new Event('change')); }`)
	p.await(rows(1))
	p.exec(`document.querySelector('button.request').click()`)
	p.awaitText("dialog h2", "GET /one/bad")
	p.awaitText("dialog .lead", "500")
	p.awaitText("dialog dd", "route.js:2")
	p.shoot("explained")
	p.wantQuiet(s.admin)
}

func TestAnOverrideIsAddedToTheRequestThatIsViewed(t *testing.T) {
	t.Parallel()
	_, one := newBackends(t, 1)
	s := start(t, "shop", clusters(one, one)+"admin: { listen: ADMIN, overrides: true }\n", pathRoutes)
	p := open(t, s.link())
	p.awaitText("#live", "live")
	s.ask("/one/cart")
	p.view("requests")
	p.awaitText("button.request", "/one/cart")
	p.exec(`document.querySelector('button.request').click()`)
	p.awaitText("dialog h3", "Override requests like this one")
	p.do(chromedp.Click(`//dialog//button[.='Add override']`))
	p.awaitText("dialog form", "override 1, 1 of 1 left: respond 503 for GET /one/cart, cluster one")
	p.awaitText("#overrides li", "override 1, 1 of 1 left")
	p.shoot("override-added")
	p.do(chromedp.KeyEvent(kb.Escape))
	s.ask("/one/cart")
	p.awaitText(".taps .rule", "override 1, 0 of 1 left")
	p.await(`document.querySelector('#overrides').hidden`)

	if told, err := s.command("override", "one", "--delay", "1ms", "--header", "x-test=<img>").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, told)
	}
	p.awaitText("#overrides li", "override 2: delay 1ms for cluster one, header x-test; ends in")
	everySize(p, "override")
	p.do(chromedp.Click("#overrides button"))
	p.await(`document.querySelector('#overrides').hidden`)
	p.wantQuiet(s.admin)
}

func TestAnOverrideIsAddedToTheClusterOfATCPConnection(t *testing.T) {
	t.Parallel()
	_, one := newBackends(t, 1)
	s := start(t, "shop", clusters(one, one)+"admin: { listen: ADMIN, overrides: true }\n", "", func(s *sidecar) { s.tcpTo = "one" })
	p := open(t, s.link())
	p.awaitText("#live", "live")
	conn, err := net.Dial("tcp", s.address)
	if err != nil {
		t.Fatal(err)
	}
	_ = conn.Close()
	p.view("requests")
	p.awaitText("button.request", "TCP db")
	p.exec(`document.querySelector('button.request').click()`)
	p.awaitText("dialog li", "accepted")
	p.do(chromedp.Click(`//dialog//button[.='Add override']`))
	p.awaitText("dialog form", "override 1, 1 of 1 left: delay 2s for cluster one")
	p.shoot("override-tcp")
	p.do(chromedp.KeyEvent(kb.Escape))
	p.view("traffic")
	p.shoot("traffic-tcp")
}

// openWorkbench opens the editor of a sidecar that has got 20 requests, by turns for the clusters one and
// two. number returns the last part of their paths.
func openWorkbench(t *testing.T, number func(i int) int) (*sidecar, *page) {
	t.Helper()
	_, one := newBackends(t, 1)
	_, two := newBackends(t, 1)
	s := start(t, "shop", clusters(one, two), pathRoutes)
	p := open(t, s.link())
	p.mayCopy(s.admin)
	p.awaitText("#live", "live")
	for i := range 20 {
		s.ask(fmt.Sprintf("/%s/%d", []string{"one", "two"}[i%2], number(i)))
	}
	p.view("script")
	p.await(`document.querySelector('.editor textarea').value.includes('startsWith')`)
	return s, p
}

func TestScriptEditorValidatesComparesAndCopies(t *testing.T) {
	t.Parallel()
	s, p := openWorkbench(t, func(i int) int { return i })

	p.replace(lines("function route(req) {", "  const x = ;", "  return 'one';", "}"))
	p.click("Validate")
	p.awaitText(".report .lead", "Invalid: it would be rejected")
	p.awaitText(".report .place", "2:")
	p.await(`document.querySelector('.gutter span:nth-child(2)').dataset.state === 'bad'`)
	p.await(`document.querySelector('.notes span')`)
	p.shoot("workbench-fault")
	p.exec(`document.querySelector('.report .place').click()`)
	if at := p.eval[int](`document.querySelector('.editor textarea').selectionStart`); at < len("function route(req) {\n") || at > len("function route(req) {\n  const x = ;\n") {
		t.Errorf("the place leads to %d", at)
	}

	moved := lines("function route(req) {", "  return req.path === '/one/4' ? 'two' : req.path.startsWith('/one/') ? 'one' : 'two';", "}")
	p.replace(moved)
	p.await(`document.querySelector('.report').childElementCount === 0`) // the report on the previous text is removed
	p.do(chromedp.Focus(".editor textarea"))
	p.exec(`document.querySelector('.editor textarea').dispatchEvent(new KeyboardEvent('keydown', { key: 'Enter', ctrlKey: true, bubbles: true, cancelable: true }))`)
	p.awaitText(".moved", "1 of 20 recorded requests would move from one to two")
	p.awaitText(".samples", "/one/4")
	p.shoot("workbench-moves")

	if p.eval[bool](`[...document.querySelectorAll('.bench button')].some((one) => one.textContent.startsWith('Save') && !one.hidden)`) {
		t.Error("without admin.edit it can be saved")
	}
	p.click("Copy")
	p.awaitText(".bench .tools", "copied")
	p.click("Discard changes")
	p.await(fmt.Sprintf(`document.querySelector('.editor textarea').value === %q`, pathRoutes))
	p.wantQuiet(s.admin)
}

func TestScriptEditorSavesWithAdminEdit(t *testing.T) {
	t.Parallel()
	_, one := newBackends(t, 1)
	_, two := newBackends(t, 1)
	s := start(t, "shop", clusters(one, two)+"admin: { listen: ADMIN, edit: true }\n", pathRoutes)
	p := open(t, s.link())
	p.awaitText("#live", "live")
	p.view("script")
	p.await(`document.querySelector('.editor textarea').value.includes('startsWith')`)
	before := p.eval[string](`document.querySelector('[data-fact=version]').textContent`)
	next := lines("// every request", "function route() { return 'two'; }")
	p.replace(next)
	if !p.eval[bool](`[...document.querySelectorAll('.bench button')].find((one) => one.textContent.startsWith('Save')).disabled`) {
		t.Error("it can be saved without a try")
	}
	p.click("Validate")
	p.awaitText(".report .lead", "Valid: it would become version")
	p.click("Save and activate")
	p.awaitText(".bench .tools", "saved and activated")
	p.await(fmt.Sprintf(`document.querySelector('[data-fact=version]').textContent !== %q`, before))
	p.awaitText(`[data-fact="previous"]`, before)
	if text, err := os.ReadFile(s.script); err != nil || string(text) != next {
		t.Errorf("the file holds %q: %v", text, err)
	}
	p.shoot("workbench-saved")

	// The file changes while the user is editing: the text in the editor stays, and the page
	// shows a notice.
	p.replace(next + "// mine\n")
	s.write(lines("// theirs", "function route() { return 'one'; }"))
	p.awaitText(".notice", "The file has changed")
	p.await(`document.querySelector('.editor textarea').value.endsWith('// mine\n')`)
	p.click("Validate")
	p.click("Save and activate")
	p.awaitText(".bench .tools", "has changed since")
	p.click("Open the current file")
	p.await(`document.querySelector('.editor textarea').value.startsWith('// theirs')`)
}

func TestLinkSignsInOnceAndTheTokenAlways(t *testing.T) {
	t.Parallel()
	_, one := newBackends(t, 1)
	s := start(t, "shop", clusters(one, one), pathRoutes)
	link := s.link()
	p := open(t, link)
	p.awaitText("#live", "live")
	if at := p.eval[string](`location.href`); strings.Contains(at, "in=") {
		t.Errorf("the link's word stays in the address: %s", at)
	}
	cookies := p.cookies()
	if len(cookies) != 1 || !cookies[0].HTTPOnly || cookies[0].SameSite != network.CookieSameSiteStrict {
		t.Fatalf("the cookies are %+v", cookies)
	}
	if seen := p.eval[string](`document.cookie`); seen != "" {
		t.Errorf("scripts see the cookie %q", seen)
	}
	p.wantQuiet(s.admin)

	second := open(t, link)
	second.awaitText("body > .notice", "was already used")
	second.awaitText("#live", "live") // on loopback, read requests need no token
	if cookies := second.cookies(); len(cookies) != 0 {
		t.Errorf("the link lets a second browser in: %+v", cookies)
	}
	second.view("requests")
	second.awaitText(".letin", "outrider dashboard")
	second.shoot("let-in")
	second.do(chromedp.SendKeys(".letin input", "wrong"), chromedp.Click(".letin button"))
	second.awaitText(".letin .bad", "not the admin token")
	second.do(chromedp.SetValue(".letin input", s.token()), chromedp.Click(".letin button"))
	second.await(`!document.querySelector('.tools').hidden`)
	s.ask("/one/now")
	second.awaitText("button.request", "/one/now")

	// Without its cookie, the browser is asked to sign in again.
	second.call(network.ClearBrowserCookies, cdp.Empty{})
	second.do(chromedp.SendKeys(".filter", "now"))
	second.await(`!document.querySelector('.letin').hidden`)
}

func TestDashboardOffLoopbackRequiresSignIn(t *testing.T) {
	t.Parallel()
	_, one := newBackends(t, 1)
	s := start(t, "shop", clusters(one, one)+"admin: { listen: ADMIN, token_file: token }\n", pathRoutes, offLoopback)
	p := open(t, "http://"+s.admin)
	p.awaitText(".letin", "can be reached from other hosts")
	p.awaitText("#live", "signed out")
	p.shoot("signed out")
	p.navigateBy(chromedp.SetValue(".letin input", "a-token"), chromedp.Click(".letin button"))
	p.awaitText("#live", "live")
	p.awaitText("[data-cluster=one] .pill", "1 usable")

	q := open(t, s.link())
	q.awaitText("#live", "live")
	q.wantQuiet(s.admin)
}

func TestRequestsThatTheShadowScriptWouldMoveAreShown(t *testing.T) {
	t.Parallel()
	_, one := newBackends(t, 1)
	s := start(t, "shop", clusters(one, one)+"script: { file: route.js, shadow: { file: next.js, sample: 100% } }\n", pathRoutes, func(s *sidecar) {
		s.put("next.js", "function route(req) {\n  if (req.path === '/one/b') throw new Error('no');\n  return 'two';\n}\n")
	})
	p := open(t, s.link())
	p.awaitText("#live", "live")
	p.view("script")
	p.awaitText("#shadow", "was evaluated for 0 requests: it would move none")
	for _, path := range []string{"/one/a", "/one/a", "/one/b", "/two"} {
		s.ask(path)
	}
	p.awaitText("#shadow", "was evaluated for 4 requests")
	p.awaitText("#shadow", "and failed on 1")
	p.await(`[...document.querySelectorAll('#shadow tbody tr')].some((row) => row.textContent === 'onetwo2GET /one/a')`)
	p.do(chromedp.ScrollIntoView("#shadow"))
	p.shoot("shadow")
	p.wantQuiet(s.admin)
}

func TestOtherOriginsCannotUseASignedInBrowser(t *testing.T) {
	t.Parallel()
	_, one := newBackends(t, 1)
	s := start(t, "shop", clusters(one, one)+"admin: { listen: ADMIN, edit: true, overrides: true }\n", pathRoutes)
	p := open(t, s.link())
	p.awaitText("#live", "live")
	if said := p.eval[string](`fetch('/script').then((one) => String(one.status))`, chromedp.EvalAwaitPromise); said != "200" {
		t.Fatalf("our own page is answered %s", said)
	}
	if said := p.eval[string](`fetch('/reload', { method: 'POST' }).then((one) => String(one.status))`, chromedp.EvalAwaitPromise); said != "401" {
		t.Errorf("without the key a write of our own page is answered %s", said)
	}

	// Another port on the same host is a different origin but the same site, so it gets the
	// cookie.
	other := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprint(w, "<title>another app</title>")
	}))
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	other.Listener = ln
	other.Start()
	t.Cleanup(other.Close)
	p.do(chromedp.Navigate(other.URL))
	for _, try := range []string{
		`fetch('http://ADMIN/script', { credentials: 'include' }).then((one) => one.text())`,
		`fetch('http://ADMIN/reload', { method: 'POST', credentials: 'include' }).then((one) => one.text())`,
		`fetch('http://ADMIN/script', { method: 'POST', credentials: 'include', headers: { 'Content-Type': 'application/json', 'Outrider-Key': 'x' }, body: '{}' }).then((one) => one.text())`,
		`fetch('http://ADMIN/overrides', { method: 'POST', credentials: 'include', headers: { 'Content-Type': 'application/json' }, body: '{"respond": {}}' }).then((one) => one.text())`,
		`fetch('http://ADMIN/overrides', { method: 'DELETE', credentials: 'include' }).then((one) => one.text())`,
		`fetch('http://ADMIN/script', { credentials: 'include', mode: 'no-cors' }).then((one) => one.type === 'opaque' ? Promise.reject() : one.text())`,
		`new Promise((yes, no) => { const tap = new EventSource('http://ADMIN/tap', { withCredentials: true }); tap.onmessage = yes; tap.onerror = no; })`,
		`new Promise((yes, no) => { const frame = document.createElement('iframe'); frame.src = 'http://ADMIN/'; frame.onload = () => { try { yes(frame.contentDocument.title || no()); } catch { no(); } }; document.body.append(frame); })`,
	} {
		told := p.eval[string](strings.ReplaceAll(try, "ADMIN", s.admin)+`.then((said) => 'told ' + said, () => 'refused')`, chromedp.EvalAwaitPromise)
		if told != "refused" {
			t.Errorf("%s is %s", try, told)
		}
	}
	// The browser sends a simple request also if the page must not see its response.
	p.exec(`fetch('http://`+s.admin+`/overrides', { method: 'POST', mode: 'no-cors', credentials: 'include', body: '{"respond": {}}' }).catch(() => 0)`, chromedp.EvalAwaitPromise)
	if told, err := s.command("overrides").CombinedOutput(); err != nil || string(told) != "no overrides\n" {
		t.Errorf("the other page has added %s: %v", told, err)
	}
}
