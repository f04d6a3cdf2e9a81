package check

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"sync/atomic"
	"testing"

	"outrider/integration/testkit/poll"
	"outrider/sidecar/netaddr"
)

func TestKeptChecksShareAConnectionAndReplaceOneThatHasEnded(t *testing.T) {
	var status, opened, closed atomic.Int64
	hanging, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if status.Load() == 0 {
			giveUp()
			<-r.Context().Done()
			return
		}
		w.WriteHeader(int(status.Load()))
	}))
	server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		switch state {
		case http.StateNew:
			opened.Add(1)
		case http.StateClosed:
			closed.Add(1)
		}
	}
	server.StartTLS()
	defer server.Close()
	addr := netaddr.TCP(netip.MustParseAddrPort(server.Listener.Addr().String()))
	k := &Kept{Path: "/ready", TLS: &tls.Config{RootCAs: server.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs}}
	check := func(ctx context.Context, answer, connections int64) {
		t.Helper()
		status.Store(answer)
		if err := k.Check(ctx, addr); (err == nil) != (answer == http.StatusOK) || opened.Load() != connections {
			t.Fatalf("status %d: %v, with %d connections; want %d", answer, err, opened.Load(), connections)
		}
	}
	check(t.Context(), http.StatusOK, 1)
	check(t.Context(), http.StatusServiceUnavailable, 1)
	check(t.Context(), http.StatusOK, 1)
	server.CloseClientConnections()
	check(t.Context(), http.StatusOK, 2)
	check(hanging, 0, 2)
	check(t.Context(), http.StatusOK, 3)
	k.Close()
	check(t.Context(), http.StatusOK, 4)
	poll.Until(t, "no connection is left", func() bool { return closed.Load() == 4 })
}
