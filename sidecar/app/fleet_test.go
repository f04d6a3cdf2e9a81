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

const failsOnCart = "function route(req) { return req.path.startsWith('/cart') ? req.user.region : 'api'; }"

// A sharedScript is one file that several sidecars read.
type sharedScript struct {
	file, stagger string
	backend       *backend
}

func newSharedScript(t *testing.T, stagger string) *sharedScript {
	s := &sharedScript{filepath.Join(t.TempDir(), "route.js"), stagger, newBackend(t, "first")}
	writeFile(t, s.file, routeTo("api"))
	return s
}

func (s *sharedScript) configuration(string) string {
	return fmt.Sprintf("script: { file: %q, stagger: %s, guard: false }\nclusters:\n  api: { backends: %s }\n", s.file, s.stagger, list(s.backend))
}

// awaitFiles waits until a sidecar sees these states in its group, in any order.
func (s *sidecar) awaitFiles(want ...string) {
	s.t.Helper()
	slices.Sort(want)
	eventually(s.t, fmt.Sprintf("the files are %q", want), func() bool {
		group := s.Peers()
		got := []string{group.Self.Files.State}
		for _, p := range group.Peers {
			got = append(got, p.Files.State)
		}
		slices.Sort(got)
		return slices.Equal(got, want)
	})
}

// awaitPeersReady waits until the peers of each sidecar have announced that they are ready.
func awaitPeersReady(t *testing.T, all []*sidecar) {
	t.Helper()
	for _, s := range all {
		eventually(t, "the peers are ready", func() bool { return s.ReadyPeers() == len(all)-1 })
	}
}

func (s *sidecar) causeRollback() {
	s.t.Helper()
	for i := range 10 {
		if a := s.get(fmt.Sprint("/cart/", i)); a.status != http.StatusOK {
			s.t.Fatalf("a client has noticed the failure: %+v", a)
		}
	}
}

func TestANewSidecarIsUnreadyWithAScriptThatItsPeersHaveRolledBack(t *testing.T) {
	t.Parallel()
	script := newSharedScript(t, "0s")
	old := startPeers(t, script.configuration, "web-1", "web-2")
	writeFile(t, script.file, failsOnCart)
	old[0].awaitFiles("on probation", "on probation")
	for _, s := range old {
		s.causeRollback()
	}
	old[0].awaitFiles("rolled back", "rolled back")

	added := start(t, script.configuration("")+"name: web-3\n"+gossiping(old[0].Peers().Self.Address))
	added.log.await(t, "was rolled back by web-1, web-2", "not ready")
	if err, s := added.Ready(), added.Status(); err == nil || s.Ready || !strings.Contains(s.Script.Doubt, "web-1, web-2") {
		t.Errorf("Ready returns %v, and the status is %+v", err, s.Script)
	}
	if err := added.Reload(t.Context(), admin.Manual); err != nil {
		t.Fatal(err)
	}
	added.awaitReady()
}

func TestAStaggeredScriptReachesOnlyOneSidecarIfThatRollsItBack(t *testing.T) {
	t.Parallel()
	script := newSharedScript(t, "24h")
	all := startPeers(t, script.configuration, "web-1", "web-2", "web-3")
	awaitPeersReady(t, all)
	writeFile(t, script.file, failsOnCart)
	all[0].awaitFiles("on probation", "waiting", "waiting")
	for _, s := range all {
		if status := s.Status(); status.Config.LastReloadError != "" {
			t.Errorf("waiting is reported as an error: %s", status.Config.LastReloadError)
		}
	}
	for _, s := range all {
		s.causeRollback()
	}
	all[0].awaitFiles("rolled back", "held back", "held back")
}

func TestAConfigurationWaitsForTheTurnOfTheScriptThatWasSavedWithIt(t *testing.T) {
	t.Parallel()
	script, next := newSharedScript(t, "24h"), newBackend(t, "next")
	all := startPeers(t, script.configuration, "web-1", "web-2")
	awaitPeersReady(t, all)
	writeFile(t, script.file, "function route(req) { return req.path ? 'api' : 'api'; }")
	all[0].awaitFiles("on probation", "waiting")
	last := all[slices.IndexFunc(all, func(s *sidecar) bool { return s.Status().Script.Waiting != "" })]

	last.write(strings.Replace(last.text(), script.backend.addr, next.addr, 1))
	_ = last.Reload(t.Context(), admin.Automatic)
	if a, s := last.get("/"), last.Status(); a.body != "first" || s.Config.LastReloadError != "" || s.Script.Waiting == "" {
		t.Fatalf("before its turn: %s, %+v, %+v", a.body, s.Config, s.Script)
	}

	last.write(strings.Replace(last.text(), "24h", "3s", 1))
	_ = last.Reload(t.Context(), admin.Automatic)
	eventually(t, "the configuration is active", func() bool { return last.get("/").body == "next" })
	last.awaitFiles("on probation", "on probation")
}

func TestANewGossipKeyDoesNotWaitForTheTurnOfTheScript(t *testing.T) {
	t.Parallel()
	script, secret := newSharedScript(t, "24h"), filepath.Join(t.TempDir(), "secret")
	writeFile(t, secret, key('a'))
	add := func(join ...string) *sidecar {
		return start(t, script.configuration("")+"service: { name: web, listen: '127.0.0.1:0' }\napp: "+script.backend.addr+"\n"+
			strings.Replace(gossiping(join...), "}", ", secret_file: "+secret+" }", 1))
	}
	first := add()
	all := []*sidecar{first, add(first.Peers().Self.Address)}
	awaitPeersReady(t, all)
	writeFile(t, script.file, failsOnCart)
	first.awaitFiles("on probation", "waiting")
	last := all[slices.IndexFunc(all, func(s *sidecar) bool { return s.Status().Script.Waiting != "" })]

	writeFile(t, secret, key('b'))
	for _, s := range all {
		if err := s.Reload(t.Context(), admin.Automatic); err != nil {
			t.Fatal(err)
		}
	}
	last.log.await(t, "a gossip key was removed")
	add(last.Peers().Self.Address).awaitFiles("active", "on probation", "waiting")
}
