package dashboard_test

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// manyClusters returns the configuration of n clusters, and the backends of the last one.
func manyClusters(t *testing.T, n int) (configuration string, last []*backend) {
	t.Helper()
	_, shared := newBackends(t, 4)
	last, own := newBackends(t, 2)
	text := "clusters:\n"
	for i := range n - 1 {
		text += fmt.Sprintf("  team-%03d: { backends: %s, check: { type: tcp, interval: 10s } }\n", i, shared)
	}
	return text + fmt.Sprintf("  zebra: { backends: %s, %s }\n", own, quick), last
}

const elements = `document.querySelectorAll('*').length`

func TestThePageStaysSmallWithFiveHundredClusters(t *testing.T) {
	configuration, zebra := manyClusters(t, 500)
	s := start(t, "shop", configuration, "")
	p := open(t, s.link())
	p.awaitText("#live", "live")
	p.awaitText(".many [role=status]", "500 clusters, 0 with problems")
	for _, width := range []int64{390, 1400} {
		for _, scheme := range []string{"light", "dark"} {
			p.size(width, scheme)
			for _, view := range views() {
				p.view(view)
				name := fmt.Sprintf("500-%s-%d-%s", view, width, scheme)
				p.wantFits(name)
				p.shoot(name)
				if n := p.eval[int](elements); n > 1500 {
					t.Errorf("%s has %d elements", name, n)
				}
				if screens := p.eval[float64](`document.documentElement.scrollHeight / innerHeight`); screens > 4 {
					t.Errorf("%s is %.1f screens high", name, screens)
				}
			}
		}
	}

	// A cluster with a problem comes first, and its card opens.
	p.view("traffic")
	zebra[0].end()
	p.await(`document.querySelector('.clusters tbody tr').dataset.name === 'zebra'`)
	p.await(`document.querySelector('.detail [data-cluster=zebra]')`)
	p.awaitText(".many [role=status]", "500 clusters, 1 with problems")
	p.shoot("500-problem")

	// The filter finds clusters by name and backend.
	p.do(chromedp.KeyEvent("/"))
	p.await(`document.activeElement.matches('.many .filter[aria-label]')`)
	filter := func(words string) {
		p.exec(fmt.Sprintf(`{ const f = document.activeElement; f.value = %q; f.dispatchEvent(new Event('input')); }`, words))
	}
	filter("TEAM-49")
	p.awaitText(".many [role=status]", "9 of 500 clusters")
	p.await(`document.querySelectorAll('.clusters tbody tr').length === 9`)
	filter("zebra " + zebra[1].address)
	p.awaitText(".many [role=status]", "1 of 500 clusters")
	filter("nothing")
	p.awaitText(".many", "No cluster matches")
	filter("")
	p.awaitText(".many [role=status]", "500 clusters, 1 with")

	// All rows are reachable by keyboard, although only some are elements.
	focused := func(name string) {
		t.Helper()
		p.await(fmt.Sprintf(`document.activeElement.closest('tr')?.dataset.name === %q`, name))
	}
	p.do(chromedp.KeyEvent(kb.Tab), chromedp.KeyEvent(kb.Tab))
	focused("zebra")
	p.do(chromedp.KeyEvent(kb.ArrowDown))
	focused("team-000")
	p.do(chromedp.KeyEvent(kb.End))
	focused("team-498")
	p.do(chromedp.KeyEvent(kb.PageUp))
	focused("team-488")
	if at := p.eval[string](`document.activeElement.closest('tr').getAttribute('aria-rowindex') + ' of ' + document.querySelector('.clusters').getAttribute('aria-rowcount')`); at != "491 of 501" {
		t.Errorf("a screen reader says row %s", at)
	}
	p.do(chromedp.KeyEvent(kb.Enter))
	p.await(`document.querySelector('.detail [data-cluster=team-488]')`)

	// The focus stays when its row is scrolled away or moves.
	p.exec(`document.querySelector('.clusters').closest('.scroll').scrollTop = 0`)
	p.await(`[...document.querySelectorAll('.clusters tbody tr')].some((one) => one.dataset.name === 'team-001')`)
	zebra[0].begin()
	p.await(`document.querySelector('.clusters tbody tr').dataset.name === 'team-000'`)
	focused("team-488")
	p.do(chromedp.KeyEvent(kb.ArrowUp))
	focused("team-487")
	p.await(`document.activeElement.getBoundingClientRect().top > 0`)
	p.wantQuiet(s.admin)
}

func TestViewerBeyondTheStreamLimitSeesTheReason(t *testing.T) {
	t.Parallel()
	_, one := newBackends(t, 1)
	s := start(t, "shop", clusters(one, one), "")
	link := s.link()
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	watch := func() int {
		r, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+s.admin+"/events", nil)
		response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { response.Body.Close() })
		if response.StatusCode == http.StatusOK {
			if text, err := bufio.NewReader(response.Body).ReadString('\n'); err != nil || !strings.HasPrefix(text, "data: {") {
				t.Fatalf("the first event is %q: %v", text, err)
			}
		}
		return response.StatusCode
	}
	viewers := 0
	for watch() == http.StatusOK {
		viewers++
	}
	if viewers < 100 {
		t.Errorf("only %d viewers get data", viewers)
	}
	p := open(t, link)
	p.awaitText("#refused", fmt.Sprintf("there are already %d open event streams", viewers))
	p.await(`!document.querySelector('#refused').hidden`)
	p.shoot("too-many-viewers")
	leave()
	p.awaitText("#live", "live")
	p.await(`document.querySelector('#refused').hidden`)
}
