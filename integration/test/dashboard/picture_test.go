package dashboard_test

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

var pictureRequests = flag.Int("picture-requests", 100, "the number of requests that the README's picture shows")

// make picture runs this with enough requests to fill the charts.
func TestTheReadmesPictureShowsALostBackendAndNoFailedRequest(t *testing.T) {
	all, api := newBackends(t, 3)
	_, web := newBackends(t, 1)
	s := start(t, "shop", fmt.Sprintf("clusters:\n  api: { backends: %s }\n  web: { backends: %s }\n", api, web),
		"function route(req) {\n  return req.path.startsWith('/api/') ? 'api' : 'web';\n}\n")
	p := open(t, s.link())
	p.size(1280, "light")
	p.do(chromedp.EmulateViewport(1280, 645)) // down to the end of the first cluster
	p.awaitText("#live", "live")

	paths := []string{"/api/cart", "/api/orders", "/api/stock", "/"}
	pace := time.NewTicker(20 * time.Millisecond)
	defer pace.Stop()
	for i := range *pictureRequests {
		if i == *pictureRequests*3/4 {
			all[1].end()
		}
		<-pace.C
		s.ask(paths[i%len(paths)])
	}
	s.askOn(paths...)

	p.awaitText("[data-cluster=api] .pill", "2 of 3 usable")
	p.await(`document.querySelector('[data-cluster=api] path.main').getAttribute('d')`)
	p.await(`!document.querySelector('main').innerText.includes('loading')`)
	if failed := p.eval[string](`document.querySelector('.figure:nth-child(2) b').textContent`); failed != "0%" {
		t.Errorf("%s of the requests have failed", failed)
	}
	p.shoot("readme")
}
