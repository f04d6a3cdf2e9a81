package doctor

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

// http2Backend starts a server that speaks only HTTP/2, in cleartext or over TLS.
func http2Backend(t *testing.T, secure bool) *httptest.Server {
	t.Helper()
	server := httptest.NewUnstartedServer(http.HandlerFunc(fine))
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetUnencryptedHTTP2(!secure)
	server.Config.Protocols.SetHTTP2(secure)
	if secure {
		server.EnableHTTP2, server.TLS = true, &tls.Config{NextProtos: []string{"h2"}}
		server.StartTLS()
	} else {
		server.Start()
	}
	t.Cleanup(server.Close)
	return server
}

func TestHTTP2BackendPassesInAnHTTP2Cluster(t *testing.T) {
	plain, secure := http2Backend(t, false).Listener.Addr().String(), http2Backend(t, true).Listener.Addr().String()
	for _, yaml := range []string{
		clusterOne(plain, "protocol: h2c"),
		clusterOne(secure, "protocol: h2", "tls: { insecure_skip_verify: true }"),
		clusterOne(secure, "tls: { insecure_skip_verify: true }"),
	} {
		expectNothing(t, checkup(t, yaml).backends(t.Context(), names{}))
	}
}

func TestProtocolMismatchNamesTheBackendsProtocol(t *testing.T) {
	plain := http2Backend(t, false).Listener.Addr().String()
	expect(t, checkup(t, clusterOne(plain)).backends(t.Context(), names{}), Note, "all requests but gRPC calls will fail", "set protocol: h2c")
	expect(t, checkup(t, clusterOne(plain, "protocol: h1")).backends(t.Context(), names{}), Wrong, "speaks only HTTP/2", "set protocol: h2c")
	old := backend(t, time.Hour, fine).Listener.Addr().String()
	expect(t, checkup(t, clusterOne(old, "protocol: h2c")).backends(t.Context(), names{}), Wrong, "speaks HTTP/1.1", "set protocol: h1")
}
