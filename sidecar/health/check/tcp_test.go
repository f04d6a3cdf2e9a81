package check

import (
	"crypto/tls"
	"io"
	"net"
	"testing"
	"time"
)

func TestTCPCheckSendsAndExpectsOverTLS(t *testing.T) {
	t.Parallel()
	good, pool := certificate(t, time.Hour, "127.0.0.1")
	echo := serve(t, func(conn net.Conn) {
		encrypted := tls.Server(conn, &tls.Config{Certificates: []tls.Certificate{good}})
		_, _ = io.Copy(encrypted, encrypted)
	})
	config := &tls.Config{RootCAs: pool}
	examine(t, "right", TCP{Send: "a", Expect: "a", TLS: config}, echo.addr(), ample, "")
	examine(t, "wrong", TCP{Send: "a", Expect: "b", TLS: config}, echo.addr(), ample, `response does not contain "b"`)
}
