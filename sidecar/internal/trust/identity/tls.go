package identity

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
)

// controlName is the server name (SNI) of a control connection, whose requests the sidecar at the
// other end answers itself. An app has no influence on a handshake, so it can neither send such a
// request nor lose a path to one.
const controlName = "control.outrider.invalid"

// ReadyPath is the request on a control connection that gets 200 if the replica takes requests.
const ReadyPath = "/ready"

// ErrOtherKey reports a certificate that none of the gossip keys has signed.
var ErrOtherKey = errors.New("its certificate comes from another gossip key or label; give all sidecars the same")

// WrongServiceError reports a sidecar of the same group that belongs to another service.
type WrongServiceError struct{ Want, Got string }

func (e *WrongServiceError) Error() string {
	return fmt.Sprintf("the address belongs to service %s, not to %s", e.Got, e.Want)
}

// Server returns the configuration of the service port. It follows SetKeys.
func (id *Identity) Server() *tls.Config { return id.server }

// serverConfig issues no session tickets: connections are few and long-lived, and a ticket could
// outlive its key.
func (id *Identity) serverConfig() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: protocols(), SessionTicketsDisabled: true,
		GetCertificate:   func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return &id.keys.Load().own, nil },
		ClientAuth:       tls.RequireAnyClientCert,
		VerifyConnection: id.verify,
	}
}

// protocols includes HTTP/1.1 for upgrades such as WebSocket.
func protocols() []string { return []string{"h2", "http/1.1"} }

// Client returns a configuration for requests to the replicas of a service. It follows SetKeys.
func (id *Identity) Client(service string) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: protocols(),
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &id.keys.Load().own, nil },
		InsecureSkipVerify:   true, //nolint:gosec // crypto/tls verifies only host names; VerifyConnection checks signature and service
		VerifyConnection: func(state tls.ConnectionState) error {
			if err := id.verify(state); err != nil {
				return err
			}
			if got := Peer(state); got != service {
				return &WrongServiceError{Want: service, Got: got}
			}
			return nil
		},
	}
}

// Control is like Client, for requests that the sidecars of a service answer themselves.
func (id *Identity) Control(service string) *tls.Config {
	c := id.Client(service)
	c.ServerName = controlName
	return c
}

// Probe is like Control, and accepts any service. It is for diagnosis.
func (id *Identity) Probe() *tls.Config {
	c := id.Control("")
	c.VerifyConnection = id.verify
	return c
}

// IsRefused reports whether an error is the TLS alert with which the other end refuses the certificate.
func IsRefused(err error) bool {
	alert, ok := errors.AsType[*net.OpError](err)
	return ok && alert.Op == "remote error" && alert.Err.Error() == tls.AlertError(badCertificate).Error()
}

const badCertificate = 42 // RFC 8446, section 6

// verify returns ErrOtherKey unless one of the keys has signed a service's certificate for the other end.
func (id *Identity) verify(state tls.ConnectionState) error {
	if Peer(state) == "" {
		return ErrOtherKey
	}
	options := x509.VerifyOptions{Roots: id.keys.Load().roots, CurrentTime: validFrom()}
	if _, err := state.PeerCertificates[0].Verify(options); err != nil {
		return ErrOtherKey
	}
	return nil
}

// Peer returns the service at the other end of a connection. It is verified only after a successful
// handshake with a configuration of this package.
func Peer(state tls.ConnectionState) string {
	if len(state.PeerCertificates) == 0 {
		return ""
	}
	return serviceOf(state.PeerCertificates[0])
}

// IsControl reports whether the client has connected with the configuration of Control.
func IsControl(state tls.ConnectionState) bool { return state.ServerName == controlName }
