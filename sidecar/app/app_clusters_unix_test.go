//go:build unix

package app_test

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"outrider/sidecar/admin"
)

// appAddress returns another spelling of the app's address in a configuration of withApp.
func appAddress(configuration string) string {
	return "127.0.0.1" + regexp.MustCompile(`:\d+`).FindString(configuration)
}

const toSecond = `function route() { return 'second'; }`

func TestRequestsThroughASecondClusterWakeTheAppAndKeepItAwake(t *testing.T) {
	t.Parallel()
	own := withApp(t, "idle: 100ms")
	s := startScript(t, toSecond, own+fmt.Sprintf("clusters: { second: { backends: [%q], %s } }\n", appAddress(own), quick))
	s.awaitApp("asleep")
	holdsFor(t, 300*time.Millisecond, "the app sleeps, and is up", func() bool {
		now := s.Status()
		return now.App.State == "asleep" && now.Clusters[0].Backends[0].State == "up" && now.Clusters[1].Backends[0].State == "up"
	})
	if a := s.probe("POST", "/echo", "order"); !strings.Contains(a.body, "order") {
		t.Errorf("a POST for the sleeping app gets %+v", a)
	}
	stream := openStreamOfRunningApp(t, s)
	holdsFor(t, 500*time.Millisecond, "the app runs", func() bool { state, _ := s.appState(); return state == "running" })
	_ = stream.Close()
	s.awaitKept("/healthz")
}

func TestAReloadChangesWhichClustersWaitForASleepingApp(t *testing.T) {
	t.Parallel()
	own, other := withApp(t, shortIdle), newBackend(t, "other")
	s := startScript(t, toSecond, own+fmt.Sprintf("clusters: { second: { backends: [%q] } }\n", other.addr))
	moveTo := func(from, to string) (starts uint64) {
		s.awaitApp("asleep")
		s.write(strings.Replace(s.text(), from, to, 1))
		succeed(t, s.Reload(t.Context(), admin.Manual))
		_, starts = s.appState()
		return starts
	}
	moveTo(other.addr, appAddress(own))
	if a := s.get("/"); a.status != http.StatusOK || a.body == "other" {
		t.Errorf("with the app's address: %+v", a)
	}
	before := moveTo(appAddress(own), other.addr)
	a := s.get("/")
	if _, starts := s.appState(); a.body != "other" || starts != before {
		t.Errorf("with another address: %+v, after %d more starts", a, starts-before)
	}
}

func TestAClusterWakesTheAppOnlyWhenItsOtherBackendsAreDown(t *testing.T) {
	t.Parallel()
	own, other := withApp(t, shortIdle), newBackend(t, "other")
	s := startScript(t, toSecond, own+fmt.Sprintf("clusters: { second: { backends: [%q, %q], retries: 0, %s } }\n", appAddress(own), other.addr, quick))
	s.awaitApp("asleep")
	for range 4 {
		if a := s.get("/"); a.body != "other" {
			t.Errorf("while the other backend is up: %+v", a)
		}
	}
	other.die()
	eventually(t, "the app serves", func() bool { a := s.get("/"); return a.status == http.StatusOK && a.body != "other" })
}

func TestAProbeThatReachesTheAppByAReactionLetsItSleep(t *testing.T) {
	t.Parallel()
	s := startScript(t, `function route() { return { cluster: 'public', on: { 404: 'app' } }; }`,
		withApp(t, shortIdle)+fmt.Sprintf("clusters: { public: { folder: %q } }\n", t.TempDir()))
	if a := s.awaitKept("/healthz"); a.body != "fine" {
		t.Errorf("%+v", a)
	}
}

func TestASocketFileThatTheAppHasLeftIsRemovedBeforeItsStart(t *testing.T) {
	t.Parallel()
	folder, err := os.MkdirTemp("", "app") //nolint:usetesting // the path of a socket has to be short
	succeed(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(folder) })
	socket := filepath.Join(folder, "app.sock")
	left, err := net.ListenUnix("unix", &net.UnixAddr{Name: socket})
	succeed(t, err)
	left.SetUnlinkOnClose(false)
	succeed(t, left.Close())
	s := start(t, fmt.Sprintf("app: { address: 'unix:%s', command: [sleep, 1000] }\n", socket))
	s.log.await(t, "the app is starting")
	if _, err := os.Lstat(socket); !os.IsNotExist(err) {
		t.Errorf("the file is still there: %v", err)
	}
}
