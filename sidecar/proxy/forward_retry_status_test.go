package proxy_test

import (
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"outrider/integration/testkit/faketime"
	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/netaddr"
	"outrider/sidecar/proxy"
)

func retryOn(status int) option {
	return policy(func(p *cluster.Policy) {
		p.RetryStatuses = new(cluster.Statuses)
		p.RetryStatuses.Add(status, status)
	})
}

// See attemptsTable for the columns.
func TestRetriesForEachListedStatus(t *testing.T) {
	faketime.Parallel(t)
	runAttempts(t, `
503,ok           GET         on=503                  | ab   200  status          -  -
503,ok           DELETE      on=503                  | ab   200  status          -  -
503,ok           PUT:50000   on=503                  | ab   200  status          -  -
503,ok           GET         on=503,key              | ab   200  status          -  -
garbles,ok       GET         on=503                  | ab   200  status          -  -
503,503,ok       GET         on=503,retries=2        | abc  200  status,status   -  -
503,ok           GET         on=502                  | a    503  -               -  -
503,ok           POST:5      on=503                  | a    503  -               -  -
503,ok           PUT:200000  on=503                  | a    503  -               -  -
503,ok           GET         on=503,ntlm             | a    503  -               -  -
503,ok           GET         on=503,retries=0        | a    503  -               -  -
503,ok           GET         on=503,spent            | ab   200  status          -  -
503,ok           GET         on=503,spent,failing    | a    503  -               -  -

# Only backends that were tried are left.
503              GET         on=503,retries=2        | aaa  503  status,status   -  -
503              GET         on=503,patient          | aa   503  status          -  -
503              GET         on=503,spent            | a    503  -               -  -
503,503          GET         on=503,retries=3        | abab 503  status*3        -  -
503,down         GET         on=503                  | aa   503  status          -  -
503,ok           GET         on=503,session          | aa   503  status          -  -
down,503,503     GET         on=503,session          | bc   503  status          -  -
503,refuses      GET         on=503,retries=2        | aba  503  connect,status  b  -
503,refuses      GET         on=503                  | ab   502  status          b  b
refuses          GET         on=503                  | a    502  -               a  a
`)
}

// busy is a backend that answers 503 with the number of the request, and notes when each has arrived.
type busy struct {
	*upstream
	mu    sync.Mutex
	times []time.Time
}

func newBusy(t *testing.T, fields func() string) *busy {
	b := new(busy)
	b.upstream = service(t, func(*received) string {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.times = append(b.times, time.Now())
		return "HTTP/1.1 503 Busy\r\n" + fields() + lengthOf(fmt.Sprint(len(b.times)))
	})
	return b
}

func (b *busy) pauses() (pauses []time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := 1; i < len(b.times); i++ {
		pauses = append(pauses, b.times[i].Sub(b.times[i-1]))
	}
	return pauses
}

func retryAfter(value string) func() string {
	return func() string { return "Retry-After: " + value + "\r\n" }
}

func TestRetriesOnTheOnlyBackendBackOffWithJitter(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		firsts := map[time.Duration]bool{}
		for range 5 {
			app := newBusy(t, func() string { return "" })
			got := newSidecar(t, to(app.upstream), retryOn(503), retries(7), policy(func(p *cluster.Policy) { p.MaxInFlight = 1 })).ask(t, getRoot)
			if got.StatusCode != 503 || got.body != "8" || app.accepted() != 1 {
				t.Fatalf("got %s %q over %d connections, want the last response over one", got.Status, got.body, app.accepted())
			}
			for i, least := range []time.Duration{25, 50, 100, 200, 400, 500, 500} {
				if pause := app.pauses()[i]; pause < least*time.Millisecond || pause > 2*least*time.Millisecond {
					t.Errorf("pause %d is %v", i, pause)
				}
			}
			firsts[app.pauses()[0]] = true
		}
		if len(firsts) == 1 {
			t.Errorf("all first pauses are %v", firsts)
		}
	})
}

func TestShortRetryAfterIsAwaitedAndALongOneIsForwarded(t *testing.T) {
	faketime.Parallel(t)
	const noRetry = -1
	date := func(in time.Duration) func() string {
		return func() string { return retryAfter(time.Now().Add(in).UTC().Format(http.TimeFormat))() }
	}
	for name, row := range map[string]struct {
		fields        func() string
		timeout, wait time.Duration
	}{
		"seconds":                   {retryAfter("2"), 0, 2 * time.Second},
		"a date":                    {date(time.Second), 0, time.Second},
		"a past date":               {date(-time.Hour), 0, 0},
		"invalid":                   {retryAfter("-1"), 0, 0},
		"long":                      {retryAfter("3"), 0, noRetry},
		"beyond any number":         {retryAfter("99999999999999999999999"), 0, noRetry},
		"a distant date":            {date(time.Hour), 0, noRetry},
		"within the deadline":       {retryAfter("1"), 3 * time.Second, time.Second},
		"too close to the deadline": {retryAfter("1"), 1500 * time.Millisecond, noRetry},
	} {
		t.Run(name, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				app, began := newBusy(t, row.fields), time.Now()
				got := newSidecar(t, retryOn(503), func(s *setup) {
					s.router = decided{proxy.Decision{Cluster: newCluster("app", s.policy, app.addr), Timeout: row.timeout}}
				}).exchange(t, getRoot)
				took, want := time.Since(began), "2"
				if row.wait == noRetry {
					want = "1"
				}
				if got.body != want || got.Header.Get("Retry-After") == "" || took < row.wait || took > row.wait+51*time.Millisecond {
					t.Errorf("got %s, response %q, after %v", got.Status, got.body, took)
				}
			})
		})
	}
}

func TestRetryAfterConcernsOnlyTheBackendsThatWereTried(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		away, other, began := newBusy(t, retryAfter("60")), newBusy(t, func() string { return "" }), time.Now()
		sc := newSidecar(t, to(away.upstream, other.upstream), retryOn(503), retries(5))
		for range 2 { // either is the first
			sc.exchange(t, getRoot)
		}
		if a, b := len(away.requests()), len(other.requests()); a != 2 || b != 2 || time.Since(began) != 0 {
			t.Errorf("two requests made %d and %d attempts in %v", a, b, time.Since(began))
		}
	})
}

func TestTheClientGetsTheResponseIfItsBackendGoesDownDuringThePause(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		app := newBusy(t, retryAfter("2"))
		sc := newSidecar(t, to(app.upstream), retryOn(503))
		time.AfterFunc(time.Second, func() { sc.cluster.SetState(netaddr.TCP(app.addr), cluster.Down) })
		got := sc.ask(t, getRoot)
		if n := sc.cluster.Backends()[0].Counters().InFlight.Load(); got.body != "1" || n != 0 {
			t.Errorf("got %s %q, and %d requests are in flight", got.Status, got.body, n)
		}
	})
}

func TestARetryWaitsForABackendThatHasGoneDownIfThePolicyHolds(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		for back, want := range map[time.Duration]string{5 * time.Second: "2", time.Minute: "1"} {
			app := newBusy(t, retryAfter("2"))
			sc := newSidecar(t, to(app.upstream), retryOn(503), holds(4*time.Second))
			time.AfterFunc(time.Second, func() { sc.cluster.SetState(netaddr.TCP(app.addr), cluster.Down) })
			up := time.AfterFunc(back, func() { sc.cluster.SetState(netaddr.TCP(app.addr), cluster.Up) })
			if got := sc.ask(t, getRoot); got.body != want {
				t.Errorf("with a backend that is back after %v: got %s %q", back, got.Status, got.body)
			}
			up.Stop()
		}
	})
}

func TestAnUploadThatIsRefusedEarlyIsRetriedWhole(t *testing.T) {
	t.Parallel()
	early := newUpstream(t, func(c *far) {
		c.readUntil("one\r\n")
		c.write("HTTP/1.1 503 Busy\r\n" + lengthOf(""))
		_ = c.awaitClose()
	})
	other := newUpstream(t, answers(ok))
	sc := newSidecar(t, to(early, other), retryOn(503))
	(&attemptsRow{sidecar: sc, backends: make([]string, 2)}).beginWithA()
	c := dialRaw(t, sc.addr).send("PUT / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n3\r\none\r\n")
	other.conn(0)
	expectOK(t, c.send("3\r\ntwo\r\n0\r\n\r\n").response())
	if got := other.requests()[0].body; got != "onetwo" {
		t.Errorf("the other backend got %q", got)
	}
}

func TestAResponseThatIsNotRetriedKeepsItsUploadAndSaysWhy(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		echo := newUpstream(t, func(c *far) {
			c.readUntil("\r\none\r\n")
			c.write("HTTP/1.1 503 Busy\r\nConnection: close\r\nContent-Length: 3\r\n\r\n")
			c.readUntil("two\r\n0\r\n\r\n")
			c.write("two")
		})
		for method, want := range map[string]string{"POST": "POST is not safe to repeat", "PUT": "the retry budget is exhausted"} {
			notes := make(chan string, 1)
			sc := newSidecar(t, to(echo), retryOn(503), func(s *setup) {
				s.settings.OnDone = func(_ *proxy.Request, done *summary.Request) { notes <- done.Note }
			})
			for sc.cluster.MayRetry() {
			}
			c := dialRaw(t, sc.addr).send(method + " / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n3\r\none\r\n")
			head := c.head()
			c.send("3\r\ntwo\r\n0\r\n\r\n").expect("two")
			if note := <-notes; !strings.HasPrefix(head, "HTTP/1.1 503") || !strings.Contains(note, want) {
				t.Errorf("%s: got %q with the note %q", method, head, note)
			}
		}
	})
}

func TestTheNextDecisionPrefersABackendThatHasNotFailedTheRequest(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		bad, good := newBusy(t, func() string { return "" }), newUpstream(t, answers(ok))
		again := func(backends ...netip.AddrPort) option {
			return func(s *setup) {
				c := newCluster("app", s.policy, backends...)
				s.router = decided{proxy.Decision{Cluster: c, React: func(status int) *proxy.Decision {
					if status != 503 {
						return nil
					}
					for range len(backends) - 1 { // other clients, after which the same backend is next
						c.Pick(nil).Release(false)
					}
					return &proxy.Decision{Cluster: c}
				}}}
			}
		}
		sc := newSidecar(t, again(bad.addr, good.addr))
		for range 4 {
			expectOK(t, sc.ask(t, postHello))
		}
		before := len(bad.requests())
		if newSidecar(t, again(bad.addr)).ask(t, postHello); before == 0 || len(bad.requests()) != before+2 {
			t.Errorf("the backend got %d requests, and %d as the only one", before, len(bad.requests())-before)
		}
	})
}

func TestRetriesOfAStatusStayWithinTheBudget(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		const requests = 500
		app := newBusy(t, func() string { return "" })
		sc := newSidecar(t, to(app.upstream), retryOn(503), retries(10))
		began := time.Now()
		atOnce(requests, func() { sc.exchange(t, getRoot) })
		most := requests*6/5 + 30 + int(3*time.Since(began).Seconds()) + 1
		if n := len(app.requests()); n <= requests || n > most || !slices.Contains(sc.Counts().Retries, proxy.RetryCount{Reason: "status", Count: uint64(n - requests)}) {
			t.Errorf("%d requests made %d attempts, at most %d are allowed; counted %v", requests, n, most, sc.Counts().Retries)
		}
	})
}

func TestABodyThatBreaksOrOutgrowsTheBufferDuringThePauseIsNotRetried(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		for _, rest := range []string{"no size\r\n", "20000\r\n" + strings.Repeat("x", 0x20000) + "\r\n0\r\n\r\n"} {
			app := newUpstream(t, func(c *far) {
				c.readUntil("one\r\n")
				c.write("HTTP/1.1 503 Busy\r\nRetry-After: 2\r\n" + lengthOf("busy"))
				_ = c.awaitClose()
			})
			c := dialRaw(t, newSidecar(t, to(app), retryOn(503)).addr).send("PUT / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n3\r\none\r\n")
			<-time.After(time.Second)
			if got := c.send(rest).response(); got.body != "busy" || app.accepted() != 1 {
				t.Errorf("after %.10q the client got %s %q, and the backend %d connections", rest, got.Status, got.body, app.accepted())
			}
		}
	})
}
