package cause

import (
	"errors"
	"strings"
)

// mismatches lists the errors of TLS handshakes that fail because of the settings of both
// sides, with the setting to change. crypto/tls has no types for them: an alert from the
// other side (RFC 8446, 6.2) is a *net.OpError with one of these texts.
//
//nolint:gochecknoglobals // immutable
var mismatches = []struct{ text, reason string }{
	{"tls: protocol version not supported", "no TLS version in common: lower the cluster's tls.min_version"},
	{"tls: server selected unsupported protocol version", "no TLS version in common: lower the cluster's tls.min_version"},
	{"tls: insufficient security level", "no TLS cipher in common: set the cluster's tls.legacy_ciphers, or update the backend"},
	{"tls: server chose an unconfigured cipher suite", "no TLS cipher in common: set the cluster's tls.legacy_ciphers, or update the backend"},
	{"tls: handshake failure", "no TLS cipher in common, or the backend requires a certificate: set the cluster's tls.legacy_ciphers or tls.client_cert"},
	{"tls: no renegotiation", "the backend requests renegotiation, perhaps for a client certificate: set the cluster's tls.legacy"},
	{"tls: certificate required", "the backend requires a certificate: set the cluster's tls.client_cert"},
	{"tls: client offered only unsupported versions", "no TLS version in common: lower the listener's tls.min_version, or update the client"},
	{"tls: no cipher suite supported by both client and server", "no TLS cipher in common: update the client"},
}

// Mismatch returns the reason of a TLS handshake that failed because of the settings of both
// sides, such as no version or cipher in common; empty for other errors.
func Mismatch(err error) string {
	for ; err != nil; err = errors.Unwrap(err) { // the text of a wrapping error may be another one
		text := err.Error()
		for _, m := range mismatches {
			if strings.Contains(text, m.text) {
				return m.reason
			}
		}
	}
	return ""
}
