package doctor

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"outrider/sidecar/config"
	"outrider/sidecar/netaddr"
)

// offered returns the protocols that the sidecar offers in the TLS handshake with the backends.
func offered(c config.Cluster) []string {
	switch {
	case c.Protocol == config.ProtocolH2:
		return []string{"h2"}
	case c.Protocol == config.ProtocolAuto && !c.TLS.Legacy && c.SendProxy == config.SendProxyOff:
		return []string{"h2", "http/1.1"}
	}
	return []string{"http/1.1"}
}

// usesHTTP2 reports whether the sidecar would speak HTTP/2 on this connection.
func usesHTTP2(c config.Cluster, conn net.Conn) bool {
	if secure, is := conn.(*tls.Conn); is {
		return secure.ConnectionState().NegotiatedProtocol == "h2"
	}
	return c.Protocol == config.ProtocolH2C
}

// greet reports a backend that does not speak HTTP/2. How long it keeps idle connections does not
// matter: it announces their end, and what it has not processed is sent again.
func (p Checkup) greet(conn net.Conn, key string, address netaddr.Addr) []Finding {
	start := greeting(conn, responseTime)
	switch {
	case isSettings(start):
		return nil
	case strings.HasPrefix(start, "HTTP/1."):
		return []Finding{p.wrong(key, fmt.Sprintf("%s speaks HTTP/1.1, but the cluster uses HTTP/2", address), "set protocol: h1 in the cluster, or correct the port")}
	}
	return []Finding{p.wrong(key, fmt.Sprintf("%s does not respond with HTTP/2", address), "correct the port; for an HTTP/1.1 backend, set protocol: h1")}
}

// speaksHTTP2 reports whether the backend speaks HTTP/2 on a connection on which the sidecar would
// speak HTTP/1.1.
func speaksHTTP2(ctx context.Context, c config.Cluster, address netaddr.Addr) bool {
	conn, err := dial(ctx, c, address)
	if err != nil {
		return false
	}
	defer func() { _ = conn.Close() }()
	return isSettings(greeting(conn, time.Second))
}

// greeting begins a connection of HTTP/2, and returns as many bytes of the response as the header
// of a frame has.
func greeting(conn net.Conn, wait time.Duration) string {
	const preface, emptySettings = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "\x00\x00\x00\x04\x00\x00\x00\x00\x00"
	if conn.SetDeadline(time.Now().Add(wait)) != nil {
		return ""
	}
	if _, err := io.WriteString(conn, preface+emptySettings); err != nil {
		return ""
	}
	start := make([]byte, len(emptySettings))
	n, _ := io.ReadFull(conn, start)
	return string(start[:n])
}

// isSettings reports whether this is the header of a SETTINGS frame, with which every server begins
// (RFC 9113, 3.4).
func isSettings(header string) bool {
	return len(header) == 9 && header[3:] == "\x04\x00\x00\x00\x00\x00"
}
