//go:build integration && linux

package memory

import (
	"sync/atomic"
	"testing"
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
