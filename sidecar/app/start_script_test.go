package app_test

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"outrider/sidecar/admin"
	"outrider/sidecar/app"
	"outrider/sidecar/config"
)

func TestSidecarDoesNotStartWithAScriptThatFailsEveryRequest(t *testing.T) {
	t.Parallel()
	const typo = "function route(req) { return req.path.startWith('/admin') ? 'two' : 'one'; }"
	for name, c := range map[string]struct{ script, also string }{
		"a misspelt method":         {script: typo},
		"no valid decision":         {script: "function route() { return { respond: { status: 4030 } }; }"},
		"a typo after a subrequest": {script: "function route(req, ctx) { ctx.ask('two', { path: '/' }); return req.path.startWith('/a') ? 'one' : 'two'; }"},
		"a typo after the body":     {script: "function route(req) { const body = req.json; return req.path.startWith('/a') && body ? 'one' : 'two'; }"},
		"a router with a default":   {script: typo, also: noGuard + "default_cluster: one"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			script, backends := filepath.Join(t.TempDir(), "route.js"), newBackends(t, "first")
			writeFile(t, script, c.script)
			err := errorOfStart(t, withScript(twoClusters(backends, backends, "")+c.also, script))
			if err == nil || !strings.Contains(err.Error(), "every request fails") {
				t.Errorf("New returns %v", err)
			}
		})
	}
}

func TestSidecarStartsWithAScriptThatServesSomeRequests(t *testing.T) {
	t.Parallel()
	for name, script := range map[string]string{
		"only GET / fails":             "function route(req) { return req.path === '/' ? req.user.region : 'one'; }",
		"the analysis has been misled": "function route(req) { Object.assign(String.prototype, { ['start' + 'With']: () => false }); return req.path.startWith('/a') ? 'two' : 'one'; }",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, _ := scripted(t, script, "")
			if a := s.get("/cart"); a.status != http.StatusOK {
				t.Errorf("a client gets %+v", a)
			}
		})
	}
}

func TestSidecarDoesNotStartWithoutTheGuardInItsStateDir(t *testing.T) {
	t.Parallel()
	backends, script := newBackends(t, "first"), filepath.Join(t.TempDir(), "guard.js")
	writeFile(t, script, refusesAll)
	open := twoClusters(backends, backends, seldom) + "state_dir: " + t.TempDir() + "\n"
	guarded := withScript(open, script)

	start(t, guarded).end()
	if err := errorOfStart(t, open); err == nil || !strings.Contains(err.Error(), "script.file is gone") {
		t.Errorf("New returns %v", err)
	}
	start(t, open+noGuard).end()
	start(t, open).end()

	s := start(t, guarded)
	s.write(open)
	if err := s.Reload(t.Context(), admin.Forced); err != nil {
		t.Fatal(err)
	}
	s.end()
	start(t, open)
}

// errorOfStart returns why no sidecar can be created with a configuration.
func errorOfStart(t *testing.T, configuration string) error {
	t.Helper()
	file := filepath.Join(t.TempDir(), "outrider.yaml")
	writeFile(t, file, configuration)
	loaded, err := loadConfig(config.Source{File: file, Hostname: "test"})
	if err == nil {
		_, err = app.New(loaded, app.Options{Log: newLogbook(t).logger})
	}
	return err
}
