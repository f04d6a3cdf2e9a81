package proxy

import (
	"crypto/tls"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"io"
	"net"
	"strings"
	"time"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/internal/base/cause"
	"outrider/sidecar/internal/wire/stream"
)

// TLS describes the encryption of a client connection.
type TLS struct {
	Version    string // Version is the version of TLS, such as "1.3".
	ServerName string // The client has requested this name (SNI), which may be empty.
	// Subject is the subject of the client's verified certificate, such as "CN=web,O=shop". It is empty if the
	// client sent none.
	Subject string
	Names   []string // These are the DNS names and URIs of that certificate.
	Emails  []string // These are its email addresses.
	IPs     []string // These are its IP addresses.
}

// newTLS describes a connection; verified tells whether the client has proven a certificate.
func newTLS(state tls.ConnectionState, verified bool) *TLS {
	t := &TLS{ServerName: state.ServerName, Version: "1.2"}
	if state.Version == tls.VersionTLS13 {
		t.Version = "1.3"
	}
	if !verified {
		return t
	}
	leaf := state.PeerCertificates[0]
	t.Subject, t.Names, t.Emails = subjectOf(leaf.Subject), leaf.DNSNames, leaf.EmailAddresses
	for _, ip := range leaf.IPAddresses {
		t.IPs = append(t.IPs, ip.String())
	}
	for _, uri := range leaf.URIs {
		t.Names = append(t.Names, uri.String())
	}
	return t
}

// tlsMemory is the memory that is accounted for a TLS connection, in bytes. Measured:
// 13 KiB in addition to its lent buffer, 20 KiB after the client has sent records of
// the largest size.
const tlsMemory = 24 << 10

// handshakeBurst is the number of simultaneous handshakes from which they would delay other
// connections on one processor.
const handshakeBurst = 4

// startTLS runs serveTLS on a task of its own. The handshake counts from now on, or a shutdown
// would miss a client whose task has not run yet.
func (s *Server) startTLS(c *client) {
	s.renewHandshakeGrace()
	s.handshakes.Add(1)
	s.loop.Go(func() { s.serveTLS(c) })
}

// serveTLS performs the TLS handshake of a client connection and starts to serve
// HTTP/1.1 or HTTP/2 on it.
func (s *Server) serveTLS(c *client) {
	if !c.reserve(tlsMemory) {
		s.handshakes.Add(-1)
		s.counts.refused.Add(1)
		c.Gone()
		s.rejectTLS(c.conn)
		return
	}
	if s.handshakes.Load() >= handshakeBurst {
		s.options.Processors.Raise()
	}
	renewal := c.listener.renewals.Load()
	conn, state, err := c.conn.Handshake(s.settings.Load().Limits.HeadTimeout, c.tlsConfig())
	if service := c.listener.settings.Load().Service; service != nil && err == nil {
		c.peer = &peer{renewal: renewal}
		c.peer.service, c.peer.control = service.Identify(state)
	}
	c.conn, c.tls = conn, newTLS(state, c.peer != nil || len(state.VerifiedChains) > 0)
	if err == nil && (state.NegotiatedProtocol != "h2" || s.beginHTTP2(c)) {
		if c.session != nil && c.isOutdated() { // Renew has missed it
			c.session.GoAway()
		}
		s.noteArrival(c.listener)
		c.start()
	}
	s.handshakes.Add(-1)
	if err != nil {
		s.endFailedHandshake(c, err)
	}
}

// tlsConfig returns the configuration for the client's handshake.
func (c *client) tlsConfig() *tls.Config {
	if c.inside != nil {
		return c.inside.intercept.TLS
	}
	return c.listener.settings.Load().TLS()
}

// endFailedHandshake closes a client connection after a failed handshake and logs why. Warnings are
// limited per listener, because scanners reach a public port from any number of addresses.
func (s *Server) endFailedHandshake(c *client, err error) {
	defer c.Gone()
	defer c.conn.Close()
	s.counts.tlsFailures.Add(1)
	if c.inside != nil {
		s.warnOfDistrust(c, err)
		return
	}
	listener := c.listener.Settings().Name
	fields := logrus.Fields{"client": c.ip, "listener": listener}
	if broken, ok := errors.AsType[tls.RecordHeaderError](err); ok && broken.Conn != nil {
		if looksLikeText(broken.RecordHeader) && !c.listener.isTCP() {
			s.answerCleartext(broken.Conn)
		}
		s.clientWarnings.Warn("cleartext "+listener, fields, "a client speaks cleartext to a listener that speaks TLS")
		return
	}
	if errors.Is(err, io.EOF) || errors.Is(err, stream.ErrStopped) {
		return // a port check, or our own shutdown
	}
	fields["reason"] = cause.Of(err, s.settings.Load().Limits.HeadTimeout)
	if c.listener.Settings().Service != nil {
		fields["hint"] = "the service port is only for sidecars with the same gossip key and label"
	}
	s.clientWarnings.Warn("handshake "+listener, fields, "the TLS handshake with a client failed")
}

// looksLikeText reports whether the first bytes of a connection could begin an HTTP
// request.
func looksLikeText(header [5]byte) bool {
	for _, c := range header[:3] {
		if c < 'A' || c > 'Z' {
			return false
		}
	}
	return true
}

// maxCleartext limits the bytes that are read after that response.
const maxCleartext = 1 << 20

// answerCleartext responds to a cleartext request on a TLS listener with an
// explanation.
func (s *Server) answerCleartext(nc net.Conn) {
	_ = nc.SetDeadline(time.Now().Add(time.Second))
	fault := &Fault{Status: 400, Type: "http_request_error", Detail: "this is cleartext HTTP, but the listener speaks TLS: use https://, or another port"}
	if _, err := nc.Write(s.faultResponse(fault)); err != nil {
		return
	}
	if over, ok := nc.(interface{ NetConn() net.Conn }); ok {
		nc = over.NetConn()
	}
	if half, ok := nc.(*net.TCPConn); ok && half.CloseWrite() == nil {
		_, _ = io.CopyN(io.Discard, nc, maxCleartext) // closing with unread data would reset the connection before the client reads the response
	}
}

// subjectOf returns a subject with all its common names, of which [pkix.Name.String] keeps only the last.
func subjectOf(name pkix.Name) string {
	commonName, sequence := asn1.ObjectIdentifier{2, 5, 4, 3}, pkix.RDNSequence{}
	for _, attribute := range name.Names {
		if attribute.Type.Equal(commonName) {
			sequence = append(sequence, pkix.RelativeDistinguishedNameSET{attribute})
		}
	}
	if len(sequence) < 2 {
		return name.String()
	}
	name.CommonName = ""
	return strings.TrimSuffix(sequence.String()+","+name.String(), ",")
}
