package proxy_test

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"outrider/integration/testkit/faketime"
	"outrider/sidecar/cluster"
	"outrider/sidecar/netaddr"
)

// waits are sidecars in which a GET waits for longer than a tenth of a second.
var waits = map[string]func(*testing.T) *sidecar{
	"for a usable backend": func(t *testing.T) *sidecar { return newSidecar(t, holds(never)) },
	"for a connection":     func(t *testing.T) *sidecar { return newSidecar(t, at(deaf(t))) },
	"for a TLS handshake": func(t *testing.T) *sidecar {
		return newSidecar(t, to(newUpstream(t, func(c *far) { _ = c.awaitClose() })), policy(func(p *cluster.Policy) {
			p.TLS = &tls.Config{InsecureSkipVerify: true}
		}))
	},
	"for a search": func(t *testing.T) *sidecar {
		return newSidecar(t, func(s *setup) {
			s.options.OnNoBackend = func(*cluster.Cluster, *cluster.Tried) []<-chan struct{} {
				return []<-chan struct{}{make(chan struct{})}
			}
		})
	},
	"before a retry": func(t *testing.T) *sidecar {
		return newSidecar(t, to(newBusy(t, retryAfter("2")).upstream), retryOn(503))
	},
	"before a resend": func(t *testing.T) *sidecar {
		return newSidecar(t, at(behaving(t, "turnsAway:9")), speaking(cluster.HTTP2))
	},
	"for the settings of a replica": func(t *testing.T) *sidecar {
		return newSidecar(t, at(behaving(t, "silent")), speaking(cluster.HTTP2), policy(func(p *cluster.Policy) { p.Sidecars = true }))
	},
	"for the session of another request": func(t *testing.T) *sidecar {
		sc := newSidecar(t, at(behaving(t, "silent")), speaking(cluster.HTTP2))
		dialRaw(t, sc.addr).send(getRoot)
		synctest.Wait()
		return sc
	},
}

// connecting are those of the waits that outlast a lost SYN.
var connecting = map[string]bool{
	"for a connection": true, "for a TLS handshake": true, "for the settings of a replica": true, "for the session of another request": true,
}

func TestEveryWaitEndsSoonAfterItsClientResets(t *testing.T) { testWaits(t, (*client).reset) }

func TestEveryWaitEndsSoonAfterItsClientCloses(t *testing.T) { testWaits(t, (*client).close) }

// Over TLS that is an alert without a FIN.
func TestEveryWaitEndsSoonAfterItsClientStopsSending(t *testing.T) {
	testWaits(t, func(c *client) { c.fin() })
}

func testWaits(t *testing.T, leave func(*client)) {
	faketime.Parallel(t)
	for name, start := range waits {
		t.Run(name, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				sc, settings := start(t), usualSettings()
				settings.Limits.HalfClose = 5 * time.Millisecond
				sc.Set(&settings)
				others := sc.Active()
				c := dialRaw(t, sc.addr).send("GET / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\nx")
				<-time.After(120 * time.Millisecond)
				if sc.Active() != others+1 {
					t.Fatal("the request does not wait")
				}
				leave(c)
				<-time.After(60 * time.Millisecond)
				if connecting[name] {
					<-time.After(1350 * time.Millisecond) // 1.5 s after the request
				}
				if sc.Active() != others || sc.Held() != 0 {
					t.Errorf("%d requests are active and %d held, want %d and none", sc.Active(), sc.Held(), others)
				}
			})
		})
	}
}

func TestHalfClosedClientKeepsWaitingForItsResponse(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		app := newUpstream(t, answers(ok))
		sc := newSidecar(t, to(app), holds(never))
		sc.cluster.SetState(netaddr.TCP(app.addr), cluster.Down)
		time.AfterFunc(usualSettings().Limits.HalfClose/2, func() { sc.cluster.SetState(netaddr.TCP(app.addr), cluster.Up) })
		c := dialRaw(t, sc.addr).send(getRoot)
		c.fin()
		expectOK(t, c.response())
	})
}

func TestEachDecisionWaitsForItsOwnCluster(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		began := time.Now()
		got := newSidecar(t, holds(2*time.Second), orElse()).exchange(t, getRoot)
		expectFault(t, got, http.StatusServiceUnavailable, "destination_unavailable")
		if took := time.Since(began); took != 4*time.Second {
			t.Errorf("two clusters that each wait for 2 s took %v", took)
		}
	})
}

func TestAnUnavailableCallIsRetriedOnItsOnlyBackendWithinTheLimit(t *testing.T) {
	t.Parallel()
	for _, hold := range []time.Duration{0, never} {
		var calls atomic.Int64
		app := newGRPCServer(t, func(grpc.ServerStream) error {
			return status.Error(codes.Unavailable, fmt.Sprint("call ", calls.Add(1)))
		})
		sc := newSidecar(t, at(app), speaking(cluster.HTTP2), policy(retryUnavailable), retries(2), holds(hold))
		if _, err := askGRPC(within(t), t, dialGRPC(t, sc.addr), "x"); status.Convert(err).Message() != "call 3" {
			t.Errorf("with on_all_down %v: got %v", hold, err)
		}
	}
}

func TestRequestIsNotReroutedAfterItsClientDisconnects(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		spare := newUpstream(t, answers(ok))
		c := dialRaw(t, newSidecar(t, holds(never), orElse(spare.addr)).addr).send(postHello)
		c.fin()
		if secure, ok := c.nc.(*tls.Conn); ok { // fin has only sent its closing alert
			secure.NetConn().(halfCloser).CloseWrite()
		}
		if got := c.response(); got.StatusCode != http.StatusServiceUnavailable || spare.accepted() != 0 {
			t.Errorf("got %s, and the spare cluster %d connections", got.Status, spare.accepted())
		}
	})
}
