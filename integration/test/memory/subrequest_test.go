//go:build integration && linux

package memory

import (
	"sync/atomic"
	"testing"
)

func TestLargeResponsesToSubrequestsKeepTheLimit(t *testing.T) {
	write("/guard.js", `
function route(req, ctx) {
  if (req.path === '/photo' && ctx.ask('site', { path: '/rights' }).json[0].role !== 'reader') {
    return { respond: { status: 403 } };
  }
  return 'site';
}`)
	s := startSidecar(t, setup{settings: "script: { file: /guard.js }"})
	s.serveBystander(t)
	u := newUsers(t)
	var served atomic.Int64
	for range 20 {
		u.start(func() error {
			return newClient(u.ctx, near, s.url).get("/photo", nil, counted(&served, whole("/photo")))
		})
	}
	u.await("clients are served", &served, 20)
}
