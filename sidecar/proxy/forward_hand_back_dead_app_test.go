package proxy_test

import (
	"net/http"
	"net/http/httptrace"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"outrider/sidecar/cluster"
	"outrider/sidecar/netaddr"
	"outrider/sidecar/proxy"
)

// asApp makes the only cluster the sidecar's own app.
func (s *sidecar) asApp() *sidecar {
	settings := s.listener.Settings()
	settings.App = s.cluster
	s.listener.Set(settings)
	return s
}

func TestTheErrorForADeadAppClosesTheClientsConnection(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		const viaSidecar = "GET / HTTP/1.1\r\nHost: a\r\nX-Outrider-Via: front\r\n\r\n"
		crashes := func(c *far) { c.request() }
		for name, row := range map[string]struct {
			sidecar *sidecar
			request string
			closes  bool
		}{
			"the app refuses":            {newSidecar(t, at(refusing(t))).asApp(), postHello, true},
			"the app is down":            {newSidecar(t).asApp(), getRoot, true},
			"the wait for it is in vain": {newSidecar(t, holds(time.Second)).asApp(), getRoot, true},
			"another cluster is down":    {newSidecar(t), getRoot, false},
			"the client is a sidecar":    {newSidecar(t).asApp(), viaSidecar, false},
			"one request crashes":        {newSidecar(t, to(newUpstream(t, crashes))).asApp(), getRoot, false},
		} {
			if a := row.sidecar.ask(t, row.request); a.StatusCode < http.StatusBadGateway || a.Close != row.closes {
				t.Errorf("%s: got %s, and the connection closes: %v", name, a.Status, a.Close)
			}
		}
	})
}

func TestConnectionsThatNeedNoErrorOutlastADeadApp(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		app := newUpstream(t, answers(ok))
		sc := newSidecar(t, to(app), holds(time.Minute)).asApp()
		idle := dialRaw(t, sc.addr)
		expectOK(t, idle.send(getRoot).response())
		sc.cluster.SetState(netaddr.TCP(app.addr), cluster.Down)
		waiting := dialRaw(t, sc.addr).send(getRoot)
		time.Sleep(5 * time.Second)
		sc.cluster.SetState(netaddr.TCP(app.addr), cluster.Up)
		for _, a := range []*answer{waiting.response(), idle.send(getRoot).response()} {
			if expectOK(t, a); a.Close {
				t.Error("the connection closes")
			}
		}
		sc.reroute(decided{Cluster: sc.cluster, Fault: &proxy.Fault{Status: http.StatusServiceUnavailable, Type: "destination_unavailable"}})
		if a := idle.send(getRoot).response(); a.StatusCode != http.StatusServiceUnavailable || a.Close {
			t.Errorf("the router's own error is %s, and the connection closes: %v", a.Status, a.Close)
		}
	})
}

func TestOnlyAGRPCCallToADeadAppGetsGOAWAY(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newSidecar(t, speaking(cluster.ByRequest)).asApp()
		for contentType, stays := range map[string]bool{"application/grpc": false, "application/json": true} {
			client, reused := newHTTP2Client(t), false
			for range 2 {
				r := newRequest2(t, http.MethodPost, "http://"+sc.addr+"/test.Echo/Call", strings.NewReader("\x00\x00\x00\x00\x00"))
				r.Header.Set("Content-Type", contentType)
				trace := &httptrace.ClientTrace{GotConn: func(c httptrace.GotConnInfo) { reused = c.Reused }}
				response, _ := ask2(t, client, r.WithContext(httptrace.WithClientTrace(r.Context(), trace)))
				if response.StatusCode != http.StatusServiceUnavailable && response.Header.Get("Grpc-Status") != "14" {
					t.Errorf("%s: got %s %v", contentType, response.Status, response.Header)
				}
				synctest.Wait()
			}
			if reused != stays {
				t.Errorf("%s: the client has kept its connection: %v", contentType, reused)
			}
		}
	})
}

func TestAClientThatLeavesAfterItsErrorCausesNoWarningOfLostData(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		log, option := logged()
		sc := newSidecar(t, option)
		// The write of this error ends only when the client has read a part of it.
		sc.reroute(decided{Cluster: sc.cluster, ResponseHeaders: []proxy.HeaderEdit{{Name: "X-Long", Values: []string{beyondWindow}}}})
		c := dialRaw(t, sc.addr).send(postHello)
		synctest.Wait()
		c.fin()
		expectFault(t, c.response(), http.StatusServiceUnavailable, "destination_unavailable")
		if sc.rest(t); losses(log) != 0 {
			t.Error("the log warns of lost data")
		}
	})
}
