package proxy_test

import (
	"math/rand/v2"
	"net/http"
	"sync"
	"testing"

	"outrider/sidecar/cluster"
)

func spendBudget(c *cluster.Cluster) {
	for c.MayRetry() {
	}
}

func markFailing(c *cluster.Cluster) {
	for _, b := range c.Backends() {
		b.SetFailing(true)
	}
}

const unavailable = "HTTP/1.1 503 Busy\r\nContent-Length: 0\r\n\r\n"

func TestRetriesThatWorkNeedNoBudget(t *testing.T) {
	for name, failing := range map[string]int{"one of two fails": 1, "three of four fail": 3} {
		t.Run(name, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				backends := []*upstream{newUpstream(t, answers(ok))}
				for range failing {
					backends = append(backends, newUpstream(t, answers(unavailable)))
				}
				sc := newSidecar(t, to(backends...), retryOn(503), retries(failing))
				markFailing(sc.cluster) // a success must clear that
				c := dialRaw(t, sc.addr)
				for range 400 {
					expectOK(t, c.send(getRoot).response())
				}
			})
		})
	}
}

func TestRetriesStayWithinTheBudgetWhenAllBackendsFail(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		const requests = 400
		a, b := newUpstream(t, answers(unavailable)), newUpstream(t, answers(unavailable))
		c := dialRaw(t, newSidecar(t, to(a, b), retryOn(503), retries(1)).addr)
		for range requests {
			if got := c.send(getRoot).response(); got.StatusCode != http.StatusServiceUnavailable {
				t.Fatalf("got %s", got.Status)
			}
		}
		const budget, beforeBothHaveFailed = requests/5 + 30, 1
		if retried := len(a.requests()) + len(b.requests()) - requests; retried > budget+beforeBothHaveFailed {
			t.Errorf("%d retries, but the budget is %d", retried, budget)
		}
	})
}

func TestRetriesStayWithinTheBudgetWhenAllBackendsFailOften(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		var mu sync.Mutex
		random, attempts := rand.New(rand.NewPCG(1, 2)), 0
		respond := func() string {
			mu.Lock()
			defer mu.Unlock()
			attempts++
			return []string{ok, unavailable}[random.IntN(2)]
		}
		var backends []*upstream
		for range 5 {
			backends = append(backends, newUpstream(t, func(c *far) {
				for c.request() != nil {
					c.write(respond())
				}
			}))
		}
		const requests = 1000
		c := dialRaw(t, newSidecar(t, to(backends...), retryOn(503), retries(2)).addr)
		for range requests {
			c.send(getRoot).response()
		}
		mu.Lock()
		defer mu.Unlock()
		const budget, beforeAllHaveFailedOften = requests/5 + 30, 5 * 15
		if retried := attempts - requests; retried > budget+beforeAllHaveFailedOften {
			t.Errorf("%d retries, but the budget is %d", retried, budget)
		}
	})
}
