package proxy_test

import (
	"net/http"
	"net/netip"
	"sync"
	"testing"
	"time"

	"outrider/integration/testkit/faketime"
	"outrider/integration/testkit/memnet"
	"outrider/integration/testkit/program"
	"outrider/sidecar/cluster"
)

// inMemory runs a test in fake time, in parallel with others. The sidecars, backends and clients
// of the harness then use a network in memory, so timeouts can have their production values.
// A client still gives up after patience.
func inMemory(t *testing.T, test func(t *testing.T)) {
	t.Helper()
	faketime.Parallel(t)
	memnet.Test(t, test)
}

// scenario is inMemory for a test whose timeouts are short enough for real time: with the flag
// -transport, it runs on real sockets, and alone, so that other tests do not delay it.
func scenario(t *testing.T, test func(t *testing.T)) {
	t.Helper()
	if *transport == "" {
		inMemory(t, test)
		return
	}
	test(t)
}

// subscenario runs a scenario as a subtest, like t.Run.
func subscenario(t *testing.T, name string, test func(t *testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { scenario(t, test) })
}

// runRow runs a row of a table as a subtest: in memory if it waits for a timeout, and otherwise on real sockets.
func runRow(t *testing.T, name string, timesOut bool, test func(t *testing.T)) {
	t.Helper()
	if timesOut {
		t.Run(name, func(t *testing.T) { inMemory(t, test) })
		return
	}
	t.Run(name, test)
}

// networks holds the *memnet.Network of each reserved address in memory.
var networks sync.Map

// reserve returns an address on the test's network that no other test gets until this one ends.
func reserve(t testing.TB) netip.AddrPort {
	t.Helper()
	addr := program.FreeAddress(t)
	networks.Store(addr, memnet.Of(t))
	t.Cleanup(func() { networks.Delete(addr) })
	return netip.MustParseAddrPort(addr)
}

// networkAt returns the network of an address; nil is that of the operating system.
func networkAt(addr string) *memnet.Network {
	found, _ := networks.Load(addr)
	n, _ := found.(*memnet.Network)
	return n
}

// expectElapsed checks how much fake time has passed. The engine rounds deadlines, and checks
// some of them in steps, so it may be late by up to slack.
func expectElapsed(t testing.TB, since time.Time, want, slack time.Duration) {
	t.Helper()
	if got := time.Since(since); got < want || got > want+slack {
		t.Errorf("after %v, want %v to %v", got, want, want+slack)
	}
}

func TestSilentBackendGets504AtTheResponseTimeout(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		const timeout = 30 * time.Second
		sc := newSidecar(t, to(newWaiting(t, nil)), policy(func(p *cluster.Policy) { p.Response = timeout }))
		began := time.Now()
		expectFault(t, sc.exchange(t, getRoot), http.StatusGatewayTimeout, "http_response_timeout")
		expectElapsed(t, began, timeout, time.Second)
	})
}

func TestPostAvoidsAPooledConnectionThatTheBackendClosed(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		up := newUpstream(t, answers(ok))
		sc := newSidecar(t, to(up), retries(0))
		const post = "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\nx"
		expectOK(t, sc.ask(t, post))
		time.Sleep(time.Second)
		up.conn(0).close()
		expectOK(t, sc.ask(t, post))
	})
}
