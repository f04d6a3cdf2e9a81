package app_test

import (
	"bytes"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/coder/websocket"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	grpchealth "google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"

	"outrider/sidecar/app"
)

// callerOf starts a sidecar of the service shop, and returns the address at which it calls orders.
func callerOf(t *testing.T, orders *servicePort) string {
	t.Helper()
	shop := start(t, fmt.Sprintf(`
name: shop-1
service: { name: shop, listen: "127.0.0.1:0", calls: { orders: "127.0.0.1:0" } }
gossip: { listen: "127.0.0.1:0", secret_file: %q, join: [%q] }`, orders.keyFile, orders.Peers().Self.Address))
	return shop.Addresses()[2]
}

// wiretap records the bytes of a listener's connections, in both directions.
type wiretap struct {
	net.Listener
	mu   sync.Mutex // guards seen
	seen []byte
}

type tappedConn struct {
	net.Conn
	tap *wiretap
}

func (w *wiretap) Accept() (net.Conn, error) {
	conn, err := w.Listener.Accept()
	return tappedConn{conn, w}, err
}

func (w *wiretap) record(p []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.seen = append(w.seen, p...)
}

func (c tappedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.tap.record(p[:n])
	return n, err
}

func (c tappedConn) Write(p []byte) (int, error) {
	c.tap.record(p)
	return c.Conn.Write(p)
}

func TestCallsAreUnreadableOnTheNetwork(t *testing.T) {
	t.Parallel()
	tap := new(wiretap)
	orders := startServicePort(t, "", "", func(o *app.Options) {
		o.Listen = func(name, address string) (ln net.Listener, err error) {
			if ln, err = net.Listen("tcp", address); name == "service" {
				tap.Listener, ln = ln, tap
			}
			return ln, err
		}
	})
	address, secret := callerOf(t, orders), strings.Repeat("card-number-", 1000)
	wantParts(t, portSend(t, orders.client, http.MethodGet, "http://"+address+"/"+secret, http.Header{"X-Outrider-Peer": {"forged"}}),
		"200 "+address+" /"+secret, "X-Outrider-Peer: shop\r", "!forged")
	tap.mu.Lock()
	defer tap.mu.Unlock()
	if len(tap.seen) < len(secret) {
		t.Errorf("the tap has seen only %d bytes", len(tap.seen))
	}
	for _, word := range []string{"card-number", "orders", "spiffe", "HTTP/2"} {
		if bytes.Contains(tap.seen, []byte(word)) {
			t.Errorf("%q is readable", word)
		}
	}
}

func TestWebSocketsReachAService(t *testing.T) {
	t.Parallel()
	orders := startServicePort(t, "", "")
	orders.app.does(func(w http.ResponseWriter, r *http.Request) {
		c, err := websocket.Accept(w, r, nil)
		if err != nil {
			return
		}
		defer func() { _ = c.CloseNow() }()
		kind, message, _ := c.Read(t.Context())
		_ = c.Write(t.Context(), kind, append(message, r.Header.Get("X-Outrider-Peer")...))
	})
	c, _, err := websocket.Dial(t.Context(), "ws://"+callerOf(t, orders), &websocket.DialOptions{HTTPClient: orders.client}) //nolint:bodyclose // the library closes it
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.CloseNow() }()
	_ = c.Write(t.Context(), websocket.MessageText, []byte("hello "))
	if _, message, err := c.Read(t.Context()); string(message) != "hello shop" {
		t.Errorf("%q, %v", message, err)
	}
}

func TestGRPCStreamsReachAService(t *testing.T) {
	t.Parallel()
	orders := startServicePort(t, "", "")
	orders.app.die()
	ln, err := net.Listen("tcp", orders.app.addr)
	if err != nil {
		t.Fatal(err)
	}
	status := grpchealth.NewServer()
	server := grpc.NewServer(grpc.StreamInterceptor(func(srv any, ss grpc.ServerStream, _ *grpc.StreamServerInfo, next grpc.StreamHandler) error {
		_ = ss.SetHeader(metadata.MD{"caller": metadata.ValueFromIncomingContext(ss.Context(), "x-outrider-peer")})
		return next(srv, ss)
	}))
	grpc_health_v1.RegisterHealthServer(server, status)
	go func() { _ = server.Serve(ln) }()
	t.Cleanup(server.Stop)

	conn, err := grpc.NewClient("passthrough:///"+callerOf(t, orders), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	watch, err := grpc_health_v1.NewHealthClient(conn).Watch(t.Context(), new(grpc_health_v1.HealthCheckRequest))
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"SERVING", "NOT_SERVING"} {
		if got, err := watch.Recv(); got.GetStatus().String() != want {
			t.Fatalf("%v, %v; want %s", got, err, want)
		}
		status.Shutdown()
	}
	if header, _ := watch.Header(); strings.Join(header["caller"], ",") != "shop" {
		t.Errorf("the app has seen the caller %q", header["caller"])
	}
}
