//go:build integration

package doctor

import (
	"net"
	"net/http"
	"testing"
)

func TestABackendIsReachedOverIPv6IfItsNameAllowsIt(t *testing.T) {
	ln, err := net.Listen("tcp6", "[::1]:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Keep-Alive", "timeout=60") })}
	go func() { _ = server.Serve(ln) }()
	t.Cleanup(func() { _ = server.Close() })
	_, port, _ := net.SplitHostPort(ln.Addr().String())
	expectNothing(t, checkup(t, clusterOne("localhost:"+port)).backends(t.Context(), names{}))
	expectNothing(t, checkup(t, clusterOne("srv:shop.test")).backends(t.Context(), names{"shop.test": {"localhost:" + port}}))
	expect(t, checkup(t, clusterOne("localhost:"+port, "resolve: { family: ipv4 }")).backends(t.Context(), names{}), Wrong, "cannot be reached at 127.0.0.1")
	expect(t, checkup(t, clusterOne("127.0.0.1:"+port)).backends(t.Context(), names{}), Wrong, "it listens on ::1", `use "localhost:`+port+`"`)
}
