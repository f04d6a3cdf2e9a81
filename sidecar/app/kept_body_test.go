package app_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// The backend speaks HTTP/2, whose windows are smaller than the buffers of a loopback socket.
func TestABackendCanEchoALongBodyThatTheScriptHasRead(t *testing.T) {
	t.Parallel()
	echo := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.Copy(w, r.Body) }))
	echo.Config.Protocols = new(http.Protocols)
	echo.Config.Protocols.SetUnencryptedHTTP2(true)
	echo.Config.HTTP2 = &http.HTTP2Config{MaxReceiveBufferPerStream: 64 << 10}
	echo.Start()
	t.Cleanup(echo.Close)
	s := startScript(t, "function route(req) { return req.json?.to }",
		"clusters: { echo: { backends: ['"+echo.URL+"'], protocol: h2c, "+seldom+" } }\n")

	body := `{"to":"echo","text":"` + strings.Repeat("x", 900_000) + `"}`
	request, _ := http.NewRequest(http.MethodPost, "http://"+s.addr, strings.NewReader(body))
	if a, err := s.do(request); err != nil || a.body != body {
		t.Errorf("status %d with %d of %d bytes: %v", a.status, len(a.body), len(body), err)
	}
}
