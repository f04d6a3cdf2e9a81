package check

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"time"

	"outrider/sidecar/internal/base/cause"
	"outrider/sidecar/netaddr"
)

// Limits on how much of a response is read: first the head with any interim heads, then
// the part of the body that is searched.
const (
	maxHead = 64 << 10
	maxBody = 64 << 10
)

// drainTimeout is the time that a check lets a backend finish a body that it does not
// need, so that the backend sees no reset.
const drainTimeout = 100 * time.Millisecond

// HTTP checks that GET Path returns a wanted status and, if BodyMatch is set, that this
// text appears in the first 64 KiB of the body. Redirects are not followed: their own
// status counts. Every check uses a new connection.
type HTTP struct {
	Path         string        // with the query; empty means /
	Host         string        // Host header; if empty, the TLS server name, else the address
	Header       http.Header   // further header fields to send
	StatusRanges []StatusRange // wanted statuses; empty means 200-399
	BodyMatch    string        // text that the body must contain; empty accepts any body
	TLS          *tls.Config   // nil means cleartext; its NextProtos may let the backend choose the version
	Preface      string        // sent first, before TLS, as on all connections to the backend
	HTTP2        bool          // uses HTTP/2 instead of HTTP/1.1
	Dialer       Dialer

	// Translate returns a connection that takes HTTP/1.1, for a backend that speaks something else. It may be nil.
	Translate func(net.Conn) net.Conn
}

// StatusRange holds the statuses from From to To, both included.
type StatusRange struct {
	From, To int
}

// Check sends one request.
func (c HTTP) Check(ctx context.Context, addr netaddr.Addr) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	return withConnection(ctx, c.Dialer, addr, c.Preface, func(conn net.Conn) error {
		if c.Translate != nil {
			conn = c.Translate(conn)
		}
		if c.TLS == nil {
			return c.exchange(ctx, conn, addr)
		}
		encrypted, err := handshake(ctx, conn, c.TLS, addr, c.protocols()...)
		if err != nil {
			return err
		}
		c.HTTP2 = c.HTTP2 || encrypted.ConnectionState().NegotiatedProtocol == "h2"
		return c.exchange(ctx, encrypted, addr)
	})
}

// protocols returns the protocols to offer in the TLS handshake; nil means those of the configuration.
func (c HTTP) protocols() []string {
	switch {
	case c.HTTP2:
		return []string{"h2"}
	case len(c.TLS.NextProtos) == 0:
		return []string{"http/1.1"}
	}
	return nil
}

func (c HTTP) exchange(ctx context.Context, conn net.Conn, addr netaddr.Addr) error {
	request, err := c.request(addr)
	if err != nil {
		return Failure{Reason: "invalid check request: " + err.Error(), Err: err}
	}
	if c.HTTP2 {
		response, err := overHTTP2(ctx, conn, request)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		return c.evaluate(response, conn)
	}
	sent := request.Write(conn)
	response, err := head(conn, request)
	if err != nil {
		// A backend may reject a request before it has read all of it: its response
		// says more than the failed write.
		return errors.Join(err, sent)
	}
	// The body is not closed: Close would read it to its end, which may never come.
	// It holds nothing but conn, which the caller closes.
	return c.evaluate(response, conn)
}

func (c HTTP) request(addr netaddr.Addr) (*http.Request, error) {
	host := c.Host
	if host == "" && c.TLS != nil {
		host = c.TLS.ServerName
	}
	if host == "" {
		host = addr.Host()
	}
	request, err := http.NewRequest(http.MethodGet, "http://"+addr.Host()+orSlash(c.Path), http.NoBody)
	if err != nil {
		return nil, err
	}
	if ip, err := netip.ParseAddr(host); err == nil && ip.Is6() {
		host = "[" + host + "]"
	}
	request.Host = host
	request.Close = true
	request.Header.Set("User-Agent", "outrider-check")
	request.Header.Set("Accept", "*/*")
	for name, values := range c.Header {
		request.Header[http.CanonicalHeaderKey(name)] = values
	}
	return request, nil
}

func orSlash(path string) string {
	if path == "" {
		return "/"
	}
	return path
}

// head reads the final response head, skips interim ones (RFC 9110, 15.2), and leaves
// up to maxBody bytes of the body readable.
func head(conn net.Conn, request *http.Request) (*http.Response, error) {
	limited := &io.LimitedReader{R: conn, N: maxHead}
	reader := bufio.NewReader(limited)
	for {
		response, err := http.ReadResponse(reader, request)
		switch {
		case err != nil && limited.N == 0:
			return nil, Failure{Reason: "response head too long: the limit is 64 KiB", Err: err}
		case err != nil && limited.N == maxHead && !cause.Timeout(err):
			return nil, &cause.Silent{Err: err}
		case err != nil && !isTransport(err):
			return nil, Failure{Reason: "no HTTP response", Err: err}
		case err != nil:
			return nil, err
		case response.StatusCode >= 200 || response.StatusCode == http.StatusSwitchingProtocols:
			limited.N += maxBody
			return response, nil
		}
	}
}

func (c HTTP) evaluate(response *http.Response, conn net.Conn) error {
	if !c.wanted(response.StatusCode) {
		return Failure{Reason: "status " + strconv.Itoa(response.StatusCode)}
	}
	if c.BodyMatch == "" {
		_ = conn.SetReadDeadline(time.Now().Add(drainTimeout))
		_, _ = io.CopyN(io.Discard, response.Body, maxBody)
		return nil
	}
	found, err := find(response.Body, c.BodyMatch, maxBody)
	if found || (err != nil && !errors.Is(err, io.EOF)) {
		return err
	}
	reason := fmt.Sprintf("body does not contain %q", cause.Clipped(c.BodyMatch, 40))
	if err == nil {
		reason += " in its first 64 KiB"
	}
	return Failure{Reason: reason}
}

func (c HTTP) wanted(status int) bool {
	if len(c.StatusRanges) == 0 {
		return 200 <= status && status <= 399
	}
	for _, r := range c.StatusRanges {
		if r.From <= status && status <= r.To {
			return true
		}
	}
	return false
}
