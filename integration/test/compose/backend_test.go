//go:build integration

package compose_test

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// shortTimeout limits the sidecars' wait for a response to one second, so that a backend
// that hangs is noticed within a test.
const shortTimeout = `
services:
  sidecar-a: { environment: { OUTRIDER_CLUSTERS__TWO__TIMEOUTS__RESPONSE: "1s" } }
  sidecar-b: { environment: { OUTRIDER_CLUSTERS__TWO__TIMEOUTS__RESPONSE: "1s" } }
  sidecar-c: { environment: { OUTRIDER_CLUSTERS__TWO__TIMEOUTS__RESPONSE: "1s" } }
`

// override writes a further compose file and returns its path.
func override(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(bench.folder(t), "override.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

const (
	// perSidecar limits the failed requests through one sidecar when a backend accepts
	// requests and does not respond: five, and some until its earlier successes do not count.
	perSidecar = 7
	// mended exceeds the time until a recovered backend is used again: its ejection time
	// and a check.
	mended = 20 * time.Second
)

// everywhere sends requests for cluster two through all sidecars.
func (s *shop) everywhere(perSecond int) *load {
	return s.startLoad(perSecond, s.at("a", "/"), s.at("b", "/"), s.at("c", "/"))
}

// expectFew expects at most perSidecar failures for each sidecar, all with one of the
// statuses, and none after a time.
func (r record) expectFew(t *testing.T, none time.Time, statuses ...int) {
	t.Helper()
	if failed := r.failed(); len(failed) > perSidecar*len(pairs) {
		t.Errorf("%d of %d requests failed, %d at most may", len(failed), len(r), perSidecar*len(pairs))
	}
	r.expectOnlyFailures(t, none, statuses...)
}

// expectOnlyFailures expects that each request that failed was sent before a time, and got one of the statuses.
func (r record) expectOnlyFailures(t *testing.T, before time.Time, statuses ...int) {
	t.Helper()
	for _, a := range r.failed() {
		if a.err != nil || !slices.Contains(statuses, a.status) || !a.sent.Before(before) {
			t.Error(a)
		}
	}
}

func TestSlowBackendKeepsItsShare(t *testing.T) {
	parallel(t)
	s := borrowShop(t)
	e := s.gather()
	l := s.everywhere(100)
	l.awaitMore(s, 100)
	s.tell("app-d", "delay=300ms")
	l.awaitMore(s, 400)
	s.tell("app-d", "")
	answers := l.stop()
	answers.expectFine(t, 500)
	answers.expectShares(t, len(answers)/10, "app-c", "app-d")
	if worst := answers.worst(); worst < 300*time.Millisecond {
		t.Errorf("the slowest answer took %v: it was not slow", worst)
	}
	s.expectState("app-d:8080", "up")
	report(t, "a backend takes 300 ms", answers, e.account(answers), 0, 0)
}

// A response with an error status is passed on to the client, unless `passive` counts
// it as a failure.
func TestErrorResponsesAreForwardedAndEjectNoBackend(t *testing.T) {
	parallel(t)
	s := borrowShop(t)
	e := s.gather()
	l := s.everywhere(100)
	l.awaitMore(s, 100)
	s.tell("app-d", "status=500")
	told := time.Now()
	l.awaitMore(s, 300)
	s.expectState("app-d:8080", "up")
	s.tell("app-d", "")
	answers := l.stop()
	for _, a := range answers.since(told) {
		if want := a.app == "app-d"; (a.status == http.StatusInternalServerError) != want && a.status != http.StatusOK || a.err != nil {
			t.Error(a)
		}
	}
	if n := len(answers.failed()); n < 100 {
		t.Errorf("only %d answers were 500", n)
	}
	report(t, "a backend answers 500; its responses are forwarded", answers, e.account(answers), 0, 0)
}

// The app also closes idle connections; otherwise the sidecars would continue to use
// those that they have.
func TestBackendThatResetsConnectionsFailsNoRequest(t *testing.T) {
	parallel(t)
	s := openShop(t) // the resets may leave app-d ejected, so no other test gets these containers
	e := s.gather()
	l := s.everywhere(100)
	l.awaitMore(s, 100)
	s.tell("app-d", "reset=3&close_idle=true")
	l.awaitMore(s, 500)
	answers := l.stop()
	s.tell("app-d", "")
	answers.expectFine(t, 600)
	said := e.account(answers)
	said.expectRetries(t, "cut")
	report(t, "a backend resets every third connection", answers, said, 0, 0)
}

func TestPacketLossFailsFewRequests(t *testing.T) {
	parallel(t)
	s := openShop(t, override(t, shortTimeout))
	e := s.gather()
	l := s.everywhere(60)
	l.awaitMore(s, 60)
	s.filter("app-d", "-A", "INPUT", "-m", "statistic", "--mode", "random", "--probability", "0.2", "-j", "DROP")
	l.awaitMore(s, 600)
	s.filter("app-d", "-F", "INPUT")
	lossless := time.Now()
	for _, pair := range pairs {
		s.awaitState(pair, "app-d:8080", "up")
	}
	back := time.Since(lossless)
	s.expectState("app-d:8080", "up")
	answers := l.stop()
	answers.expectFew(t, lossless.Add(2*time.Second), http.StatusGatewayTimeout, http.StatusBadGateway)
	report(t, "a backend loses 20 % of the incoming packets", answers, e.account(answers), 0, back)
}

func TestDisconnectedBackendIsEjectedAndReturns(t *testing.T) {
	parallel(t)
	s := openShop(t, override(t, shortTimeout))
	e := s.gather()
	l := s.everywhere(60)
	l.awaitMore(s, 60)
	if _, err := try("docker", "network", "disconnect", s.network(), s.id("app-d")); err != nil {
		t.Fatal(err)
	}
	cut := time.Now()
	for _, pair := range pairs {
		s.awaitOut(pair, "app-d:8080")
	}
	away, gone := time.Since(cut), time.Now()
	l.awaitMore(s, 200)
	answers := l.stop()
	answers.expectFew(t, gone, http.StatusGatewayTimeout, http.StatusBadGateway, http.StatusServiceUnavailable)
	said := e.account(answers)
	said.expectRetries(t, "connect")
	if _, err := try("docker", "network", "connect", "--alias", "app-d", s.network(), s.id("app-d")); err != nil {
		t.Fatal(err)
	}
	delete(s.ports, "app-d "+behave)
	healed := time.Now()
	l = s.everywhere(60) // if requests have ejected it, only a trial request brings it back
	for _, pair := range pairs {
		s.awaitState(pair, "app-d:8080", "up")
	}
	back := time.Since(healed)
	s.expectState("app-d:8080", "up")
	up := time.Now()
	l.awaitMore(s, 120)
	l.stop().since(up).expectFine(t, 60)
	report(t, "a backend is disconnected from the network", answers, said, away, back)
}

// The backend's former address belongs to another container by then, which refuses
// connections.
func TestBackendThatRestartsWithAnotherAddressFailsNoRequest(t *testing.T) {
	parallel(t)
	s := borrowShop(t)
	before := s.address("app-d")
	e := s.gather()
	l := s.everywhere(100)
	l.awaitMore(s, 100)
	s.compose("rm", "--stop", "--force", "app-d")
	squatter := runContainer(t, "--network", s.network(), bench.outrider, "hold")
	s.compose("up", "--detach", "--no-build", "--no-deps", "app-d")
	delete(s.ids, "app-d")
	delete(s.ports, "app-d "+behave)
	if after := s.address("app-d"); after == before {
		t.Fatalf("it has the same address, %s, though %s has taken it", after, squatter)
	}
	started := time.Now()
	s.eventually("it answers at its new address", func() bool { return len(l.soFar().since(started).from("app-d")) > 0 })
	back := time.Since(started)
	s.awaitAllUp()
	l.awaitMore(s, 100)
	answers := l.stop()
	answers.expectFine(t, 300)
	report(t, "a backend restarts with another address", answers, e.account(answers), 0, back)
}

// With gossip, a sidecar without requests and with rare checks also stops using a dead
// backend.
func TestIdleSidecarsLearnOfADeadBackendByGossip(t *testing.T) {
	parallel(t)
	text, err := os.ReadFile(filepath.Join(bench.top, "integration/deploy/compose/config/outrider.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	seldom := strings.Replace(string(text), `backends: ["app-a:8080", "app-b:8080"]`, `backends: ["app-a:8080", "app-b:8080"]
    check: { interval: 1h }`, 1)
	s := newShop(t)
	s.folder = t.TempDir()
	place(t, s.folder, "outrider.yaml", seldom)
	s.open()
	e := s.gather()
	l := s.startLoad(100, s.at("a", "/one/"))
	l.awaitMore(s, 100)
	s.docker("kill", "app-b")
	killed := time.Now()
	away := s.awaitAvoided("app-b:8080").Sub(killed)
	expectWithin(t, turnAwayTogether, away, "the backend is out of rotation")
	s.expectState("app-b:8080", "down", "a")
	s.expectState("app-b:8080", "suspect", "b", "c")
	answers := l.stop()
	answers.expectFine(t, 100)
	report(t, "a backend is killed; only one sidecar has requests, health checks are rare", answers, e.account(answers), away, 0)
}
