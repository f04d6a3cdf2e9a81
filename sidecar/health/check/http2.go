package check

import (
	"context"
	"net"
	"net/http"
)

// overHTTP2 sends one request over HTTP/2 on an existing connection. The response body
// is read from conn.
func overHTTP2(ctx context.Context, conn net.Conn, request *http.Request) (*http.Response, error) {
	protocols := new(http.Protocols)
	protocols.SetUnencryptedHTTP2(true) // conn already is the TLS connection, if there is one
	dialled := &http.Transport{
		DialContext:            func(context.Context, string, string) (net.Conn, error) { return conn, nil },
		Protocols:              protocols,
		DisableCompression:     true,
		MaxResponseHeaderBytes: maxHead,
	}
	session, err := dialled.NewClientConn(ctx, "http", conn.RemoteAddr().String())
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = session.Close() }) // every check has a context of its own
	response, err := session.RoundTrip(request.WithContext(ctx))
	if err != nil && !isTransport(err) {
		return nil, Failure{Reason: "no HTTP/2 response", Err: err}
	}
	return response, err
}
