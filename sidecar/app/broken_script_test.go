package app_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"outrider/sidecar/admin"
)

const (
	typo        = "function route(req) { return req.path.startWith('/admin') ? 'two' : 'one'; }"
	anotherTypo = "function route(req) { return req.path.endWith('.css') ? 'two' : 'one'; }"
)

// A scriptFolder has a script, and starts sidecars that route by it to the clusters one and two.
type scriptFolder struct {
	t       *testing.T
	file    string
	backend *backend
}

func newScriptFolder(t *testing.T) scriptFolder {
	return scriptFolder{t, filepath.Join(t.TempDir(), "route.js"), newBackend(t, "first")}
}

// start returns a sidecar that has checked its backends. keys are further ones of the section script.
func (f scriptFolder) start(script, keys, also string) *sidecar {
	f.t.Helper()
	writeFile(f.t, f.file, script)
	backends := []*backend{f.backend}
	s := start(f.t, fmt.Sprintf("script: { file: %q, %s }\n", f.file, keys)+twoClusters(backends, backends, "")+also)
	s.awaitState(f.backend, "up")
	return s
}

func (s *sidecar) wantUnreadyByScript() {
	s.t.Helper()
	err, status := s.Ready(), s.Status()
	if err == nil || !strings.Contains(err.Error(), "fails every request") || strings.Contains(err.Error(), "With") {
		s.t.Fatalf("Ready returns %v, want the cause without a quote of the script", err)
	}
	if !status.Script.Failing {
		s.t.Error("the script does not count as failing, so neither an alert nor peers --wait would notice it")
	}
	if status.Ready || !slices.ContainsFunc(status.Problems, func(p admin.ProblemStatus) bool { return p.Text == err.Error() }) {
		s.t.Errorf("the status has ready %v and the problems %+v", status.Ready, status.Problems)
	}
	s.log.await(s.t, err.Error())
}

func TestASidecarIsUnreadyUntilItsBrokenScriptIsCorrected(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ script, keys, also string }{
		"a misspelt method":         {script: typo},
		"no valid decision":         {script: "function route() { return { respond: { status: 4030 } }; }"},
		"a typo after a subrequest": {script: "function route(req, ctx) { ctx.ask('two', { path: '/' }); return req.path.startWith('/a') ? 'one' : 'two'; }"},
		"a typo after the body":     {script: "function route(req) { const body = req.json; return req.path.startWith('/a') && body ? 'one' : 'two'; }"},
		"a guard with a default":    {script: typo, keys: "guard: true", also: "default_cluster: one"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newScriptFolder(t)
			s := f.start(c.script, c.keys, c.also)
			s.wantUnreadyByScript()

			writeFile(t, f.file, routeTo("one"))
			s.awaitReady()
			if a := s.get("/"); a.status != http.StatusOK {
				t.Errorf("the corrected script gives %+v", a)
			}
			if err := s.Rollback(""); err == nil || !strings.Contains(err.Error(), "fails every request") {
				t.Errorf("a rollback to the broken script returns %v", err)
			}
		})
	}
}

func TestASidecarStaysReadyIfItsClientsCanBeServed(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ script, keys, also string }{
		"on_error names a cluster":     {script: typo, keys: "on_error: one"},
		"default_cluster stands in":    {script: typo, also: "default_cluster: one"},
		"only the app's calls fail":    {script: typo, also: "listen: [{ name: in, address: '127.0.0.1:0', cluster: one }, { name: out, address: '127.0.0.1:0', from_app: true }]"},
		"only GET / fails":             {script: "function route(req) { return req.path === '/' ? req.user.region : 'one'; }"},
		"the analysis has been misled": {script: "function route(req) { Object.assign(String.prototype, { ['start' + 'With']: () => false }); return req.path.startWith('/a') ? 'two' : 'one'; }"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newScriptFolder(t).start(c.script, c.keys, c.also)
			for range 20 {
				s.get("/") // real requests decide nothing
			}
			s.awaitReady()
			if a := s.get("/cart"); a.status != http.StatusOK {
				t.Errorf("a client gets %+v", a)
			}
		})
	}
}

func TestAStoredVersionKeepsASidecarReadyOnlyIfItWorks(t *testing.T) {
	t.Parallel()
	f, works, fails := newScriptFolder(t), "state_dir: "+t.TempDir(), "state_dir: "+t.TempDir()
	f.start(routeTo("one"), "", works).end()
	s := f.start(typo, "", works)
	s.awaitReady()
	if a := s.get("/"); a.status != http.StatusOK {
		t.Errorf("the stored version gives %+v", a)
	}
	s.end()

	// Kubernetes restarts a container that fails its startup probe, and keeps its volumes.
	for _, script := range []string{typo, typo, anotherTypo, "function route( {"} {
		s := f.start(script, "", fails)
		s.wantUnreadyByScript()
		s.end()
	}
}
