package http1

import (
	"bytes"
	"net/http"
)

// Errors for clients that speak another protocol than HTTP/1.
var (
	ErrTLS = otherProtocol(http.StatusBadRequest, "TLS",
		"this is a TLS handshake, but the listener speaks cleartext HTTP: use http://, or the port that does TLS")
	ErrHTTP2 = otherProtocol(http.StatusHTTPVersionNotSupported, "HTTP/2",
		"this is HTTP/2 with prior knowledge, but over TLS it has to be negotiated in the handshake (ALPN; RFC 9113, 3.2)")
	ErrHTTP09 = otherProtocol(http.StatusBadRequest, "HTTP/0.9",
		"this is HTTP/0.9: a request line ends with HTTP/1.1 (RFC 9112, 3)")
	ErrSOCKS = otherProtocol(http.StatusBadRequest, "SOCKS",
		"this is a SOCKS handshake, but the listener accepts HTTP only")
	ErrPROXY = otherProtocol(http.StatusBadRequest, "PROXY protocol",
		"this is a PROXY protocol header, and the listener expects none: set proxy_protocol: true there, or turn it off in the load balancer")
	ErrSSH = otherProtocol(http.StatusBadRequest, "SSH",
		"this is an SSH client, but the listener speaks HTTP")
)

// Errors for backends that speak another protocol than HTTP/1. Their status has no
// meaning.
var (
	ErrTLSResponse = otherProtocol(0, "TLS",
		"it responds with TLS: give the cluster `tls`, or the address of a port that speaks cleartext HTTP")
	ErrHTTP2Response   = otherProtocol(0, "HTTP/2", "it responds with HTTP/2, which was not negotiated")
	ErrSSHResponse     = otherProtocol(0, "SSH", "it is an SSH server")
	ErrMailResponse    = otherProtocol(0, "SMTP or FTP", "it greets like an SMTP or FTP server")
	ErrRedisResponse   = otherProtocol(0, "Redis", "it responds like a Redis server")
	ErrFastCGIResponse = otherProtocol(0, "FastCGI", "it responds with FastCGI, as PHP-FPM does: put a web server in front of it")
	ErrHTTP09Response  = otherProtocol(0, "HTTP/0.9", "it sends a page without a head, as in HTTP/0.9")
)

func otherProtocol(status int, protocol, reason string) *Error {
	return &Error{status, reason, protocol}
}

// signature is the beginning by which a protocol is recognised.
type signature struct {
	begins string
	err    *Error
}

// identify returns the error for a message that was refused with err. If the message
// begins like a known protocol, the error names that protocol.
func identify(buf []byte, known []signature, err error) error {
	for _, s := range known {
		if bytes.HasPrefix(buf, []byte(s.begins)) {
			return s.err
		}
	}
	return err
}

//nolint:gochecknoglobals // an immutable table
var requestSignatures = []signature{
	{"\x16", ErrTLS},
	{"PRI * HTTP/2.0\r\n", ErrHTTP2},
	{"\x04", ErrSOCKS},
	{"\x05", ErrSOCKS},
	{"PROXY TCP4 ", ErrPROXY},
	{"PROXY TCP6 ", ErrPROXY},
	{"PROXY UNKNOWN", ErrPROXY},
	{"\r\n\r\n\x00\r\nQUIT\n", ErrPROXY},
	{"SSH-", ErrSSH},
}

//nolint:gochecknoglobals // an immutable table
var responseSignatures = []signature{
	{"\x15\x03", ErrTLSResponse}, // a TLS alert
	{"\x16\x03", ErrTLSResponse},
	{"SSH-", ErrSSHResponse},
	{"220 ", ErrMailResponse},
	{"220-", ErrMailResponse},
	{"-ERR ", ErrRedisResponse},
	{"\x01\x03\x00", ErrFastCGIResponse}, // FCGI_END_REQUEST
	{"\x01\x06\x00", ErrFastCGIResponse}, // FCGI_STDOUT
	{"\x01\x0b\x00", ErrFastCGIResponse}, // FCGI_UNKNOWN_TYPE
	{"<", ErrHTTP09Response},
}

// identifyResponse is identify for responses.
func identifyResponse(buf []byte, err error) error {
	if IsHTTP2Frame(buf) {
		return ErrHTTP2Response
	}
	return identify(buf, responseSignatures, err)
}

// IsHTTP2Frame reports whether buf begins with the header of a SETTINGS or GOAWAY frame
// for stream 0 (RFC 9113, 4.1), which an HTTP/2 server sends first.
func IsHTTP2Frame(buf []byte) bool {
	const settings, goAway = 4, 7
	return len(buf) >= 9 && buf[0] == 0 && (buf[3] == settings || buf[3] == goAway) && bytes.Equal(buf[5:9], make([]byte, 4))
}
