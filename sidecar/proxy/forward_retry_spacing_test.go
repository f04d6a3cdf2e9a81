package proxy_test

import (
	"net/http"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"outrider/sidecar/cluster"
	"outrider/sidecar/netaddr"
)

// crashing is a backend that ends the connection of each request without a response, until it is mended.
type crashing struct {
	*upstream
	began time.Time

	mu       sync.Mutex // guards the fields below
	attempts []int      // in whole seconds since began
	mended   bool
}

func newCrashing(t *testing.T, end func(*far)) *crashing {
	b := &crashing{began: time.Now()}
	b.upstream = newUpstream(t, func(c *far) {
		c.request()
		b.mu.Lock()
		defer b.mu.Unlock()
		if b.attempts = append(b.attempts, int(time.Since(b.began).Seconds())); b.mended {
			c.write(ok)
			return
		}
		end(c)
	})
	return b
}

func (b *crashing) mend() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.mended = true
}

func (b *crashing) expectAttempts(seconds ...int) {
	b.t.Helper()
	b.mu.Lock()
	defer b.mu.Unlock()
	if !slices.Equal(b.attempts, seconds) {
		b.t.Errorf("the request arrived after %v seconds, want %v", b.attempts, seconds)
	}
}

func TestARequestThatCrashesTheAppIsSpacedOutUntilTheWaitEnds(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		app := newCrashing(t, (*far).close)
		sc := newSidecar(t, to(app.upstream), holds(20*time.Second))
		expectFault(t, sc.ask(t, getRoot), http.StatusBadGateway, "http_response_incomplete")
		app.expectAttempts(0, 0, 2, 6, 14, 20)
	})
}

func TestASpacedRequestGetsALastAttemptBeforeItsOwnTimeout(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		app := newCrashing(t, (*far).close)
		sc := newSidecar(t, to(app.upstream), holds(20*time.Second))
		sc.reroute(decided{Cluster: sc.cluster, Timeout: 5 * time.Second})
		expectFault(t, sc.ask(t, getRoot), http.StatusBadGateway, "http_response_incomplete")
		app.expectAttempts(0, 0, 2, 4)
	})
}

func TestAPageThatKillsItsPHPWorkerIsSpacedOut(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		fpm := newUpstream(t, func(c *far) {
			readPHP(c)
			c.reset()
		})
		a := newSidecar(t, to(fpm), withPHP(t), holds(10*time.Second)).ask(t, getRoot)
		if n := fpm.accepted(); a.StatusCode != http.StatusBadGateway || n != 5 {
			t.Errorf("got %s after %d attempts", a.Status, n)
		}
	})
}

func TestRetriesToOtherBackendsAreNotSpacedOut(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		a, b, c := newCrashing(t, (*far).close), newCrashing(t, (*far).close), newCrashing(t, (*far).close)
		c.mend()
		sc := newSidecar(t, to(a.upstream, b.upstream, c.upstream), holds(20*time.Second), retries(2))
		for range 6 {
			expectOK(t, sc.ask(t, getRoot))
		}
		expectElapsed(t, a.began, 0, time.Second)
	})
}

func TestABackendThatIsBackGetsASpacedRequestAtOnceButOnlyTwice(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		app := newCrashing(t, (*far).close)
		sc := newSidecar(t, to(app.upstream), holds(12*time.Second))
		c := dialRaw(t, sc.addr).send(getRoot)
		time.Sleep(2500 * time.Millisecond)
		for range 4 {
			sc.cluster.SetState(netaddr.TCP(app.addr), cluster.Down)
			time.Sleep(time.Second)
			synctest.Wait() // the request looks for a backend at this very time, and would see the change only at its next look
			sc.cluster.SetState(netaddr.TCP(app.addr), cluster.Up)
			time.Sleep(100 * time.Millisecond)
		}
		app.mend()
		expectOK(t, c.response())
		app.expectAttempts(0, 0, 2, 3, 4, 8)
	})
}

// A published port whose app is dead resets its connections.
func TestARequestThatWasNotReadIsNotSpacedOut(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		app := newCrashing(t, (*far).reset)
		sc := newSidecar(t, to(app.upstream), holds(20*time.Second))
		c := dialRaw(t, sc.addr).send(getRoot)
		time.Sleep(3 * time.Second)
		app.mend()
		expectOK(t, c.response())
		expectElapsed(t, app.began, 3*time.Second, 200*time.Millisecond)
	})
}
