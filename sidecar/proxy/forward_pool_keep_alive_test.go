package proxy_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"outrider/sidecar/cluster"
)

// impatient serves a connection until it has been idle for two seconds. Like gunicorn it closes it up to a second
// later, and drops a request that arrives meanwhile.
func impatient(c *far) {
	for last := time.Now(); ; last = time.Now() {
		_ = c.nc.SetReadDeadline(last.Add(3 * time.Second))
		if c.request() == nil || time.Since(last) >= 2*time.Second {
			return
		}
		c.write(ok)
	}
}

func upstreamIdle(d time.Duration) option {
	return policy(func(p *cluster.Policy) { p.UpstreamIdle = d })
}

func TestPOSTsAvoidTheKeepAliveTimeoutAfterThePoolHasSeenAClose(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newSidecar(t, to(newUpstream(t, impatient)), upstreamIdle(4*time.Second))
		for _, pause := range []time.Duration{3500 * time.Millisecond, time.Minute, 2200 * time.Millisecond, 2 * time.Second, 0} {
			expectOK(t, sc.ask(t, postHello))
			time.Sleep(pause)
		}
	})
}

func TestOnlyOnePOSTMeetsTheKeepAliveTimeoutAndItsErrorNamesTheKey(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newSidecar(t, to(newUpstream(t, impatient)), upstreamIdle(4*time.Second))
		for i := range 6 {
			if a := sc.ask(t, postHello); i != 1 {
				expectOK(t, a)
			} else if a.StatusCode != http.StatusBadGateway || !strings.Contains(a.body, "timeouts.upstream_idle") {
				t.Errorf("got %s %q", a.Status, a.body)
			}
			time.Sleep(2200 * time.Millisecond)
		}
	})
}

func TestAKeepAliveTimeoutThatThePoolSeesAsJustUnderASecondIsLearned(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newSidecar(t, to(newUpstream(t, once(func(*far) {}))))
		for i := range 4 {
			if a := sc.ask(t, postHello); i != 1 {
				expectOK(t, a)
			}
			time.Sleep(950 * time.Millisecond)
		}
	})
}

func TestACrashIsNotTakenForTheKeepAliveTimeout(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		for _, row := range []struct{ idle, works time.Duration }{{200 * time.Millisecond, 0}, {2 * time.Second, 2 * time.Second}} {
			sc := newSidecar(t, to(newUpstream(t, once(func(*far) { time.Sleep(row.works) }))))
			expectOK(t, sc.ask(t, getRoot))
			time.Sleep(row.idle)
			if a := sc.ask(t, postHello); a.StatusCode != http.StatusBadGateway || strings.Contains(a.body, "upstream_idle") {
				t.Errorf("%+v: got %s %q", row, a.Status, a.body)
			}
		}
	})
}

func TestAConnectionThatIsTooOldForAPOSTIsClosedButServesAGET(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		up := newUpstream(t, impatient)
		sc := newSidecar(t, to(up), upstreamIdle(4*time.Second))
		for _, pause := range []time.Duration{3100 * time.Millisecond, 1800 * time.Millisecond, 1800 * time.Millisecond} {
			expectOK(t, sc.ask(t, getRoot))
			time.Sleep(pause)
		}
		began := time.Now()
		expectOK(t, sc.ask(t, postHello))
		up.conn(1).expectGone()
		expectElapsed(t, began, 0, 500*time.Millisecond)
		if n := up.accepted(); n != 3 {
			t.Errorf("the backend got %d connections", n)
		}
	})
}

func TestThePoolForgetsAKeepAliveTimeoutThatWasARestart(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		up := newUpstream(t, answers(ok))
		sc := newSidecar(t, to(up), upstreamIdle(4*time.Second))
		expectOK(t, sc.ask(t, getRoot))
		up.conn(0).close()
		for _, pause := range []time.Duration{time.Second, time.Minute, 3 * time.Second} {
			time.Sleep(pause)
			expectOK(t, sc.ask(t, postHello))
		}
		if n := up.accepted(); n != 3 {
			t.Errorf("the backend got %d connections", n)
		}
	})
}
