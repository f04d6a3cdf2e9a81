//go:build integration && linux

package memory

import (
	"net/http"
	"sync/atomic"
	"testing"
	"time"
)

func TestLargeResponsesToSubrequestsKeepTheLimit(t *testing.T) {
	t.Run("JSON", func(t *testing.T) { passGuard(t, "json[0].role === 'reader'", 20, 2) })
	t.Run("status", func(t *testing.T) { passGuard(t, "status === 200", 60, 2) })
}

// passGuard expects that clients pass a guard whose condition is about a large response.
func passGuard(t *testing.T, condition string, clients, requests int) {
	write("/guard.js", `
function route(req, ctx) {
  return req.path !== '/' || ctx.ask('site', { path: '/rights' }).`+condition+` ? 'site' : { respond: { status: 403 } };
}`)
	s := startSidecar(t, setup{settings: "script: { file: /guard.js, timeout: 1s }"}) // the emulated processor is slow
	s.serveBystander(t)
	getRepeatedly(t, s, "/", clients, requests)
}

// getRepeatedly lets fast clients send so many requests each, and waits for the responses.
func getRepeatedly(t testing.TB, s *sidecar, path string, clients, requests int) {
	u := newUsers(t)
	var served atomic.Int64
	for range clients {
		u.start(func() (err error) {
			user := newClient(u.ctx, near, s.url)
			for i := 0; i < requests && err == nil; i++ {
				err = user.get(path, nil, counted(&served, discard))
			}
			return err
		})
	}
	u.await("requests are served", &served, clients*requests)
}

func TestGalleriesBehindALoginLoadWholeAndKeepTheLimit(t *testing.T) {
	write("/guard.js", `
function route(req, ctx) {
  return !req.headers.get('cookie') || ctx.ask('site', { path: '/session' }).status === 200 ? 'site' : { respond: { status: 403 } };
}`)
	s := startSidecar(t, setup{url: tlsURL, settings: "script: { file: /guard.js, timeout: 1s }"})
	if got := openGalleries(t, s, 2); got != 200 {
		t.Errorf("two visitors got %d of 200 thumbnails", got)
	}
	t.Logf("thirty visitors got %d of 3000 thumbnails", openGalleries(t, s, 30))
	awaitPage(t, s.url)
}

// openGalleries lets browsers ask for 100 thumbnails each, all at once, and returns how many arrive.
func openGalleries(t *testing.T, s *sidecar, visitors int) int64 {
	u := newUsers(t)
	defer u.leave()
	var browsers []client
	for range visitors {
		browser := newBrowser(u.ctx, s.url)
		if err := browser.get("/page", nil, whole("/page")); err != nil {
			t.Fatal(err)
		}
		browsers = append(browsers, browser)
	}
	var ended, arrived atomic.Int64
	for i := range 100 * visitors {
		go func() {
			defer ended.Add(1)
			browsers[i/100].get("/page", http.Header{"Cookie": {"session=1"}}, counted(&arrived, whole("/page")))
		}()
	}
	u.await("requests have ended", &ended, 100*visitors)
	return arrived.Load()
}

func TestLoginWorksBesideAHungServiceAndKeepsTheLimit(t *testing.T) {
	write("/guard.js", `
function route(req, ctx) {
  if (req.path !== '/') return 'site';
  const { status } = req.query.hung ? ctx.ask(req.query.hung, { path: '/hung' }) : ctx.ask('site', { path: '/session' });
  return status === 200 ? 'site' : { respond: { status: 403 } };
}`)
	hung := []string{"offers", "news", "prices", "stock", "reviews"}
	s := startSidecar(t, setup{url: tlsURL, others: hung, settings: "script: { file: /guard.js, timeout: 1s }"})
	u := newUsers(t)
	askUntilRefused(u, s, hung[0], 100)
	getRepeatedly(t, s, "/", 6, 60)
	for _, name := range hung[1:] { // they use up what exceeds the share
		askUntilRefused(u, s, name, 20)
	}
	awaitPage(t, s.url)
}

// askUntilRefused starts visitors whose requests ask a hung cluster. It returns once that has no more room, and
// the visitors keep trying.
func askUntilRefused(u *users, s *sidecar, cluster string, visitors int) {
	var refused atomic.Int64
	for range visitors {
		go func() {
			for visitor := newClient(u.ctx, near, s.url); wait(u.ctx, time.Second); refused.Add(1) {
				visitor.get("/?hung="+cluster, nil, discard)
			}
		}()
	}
	u.await("subrequests are refused", &refused, visitors)
}
