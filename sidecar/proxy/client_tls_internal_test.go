package proxy

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"testing"
)

func TestOnlyAVerifiedCertificateHasNames(t *testing.T) {
	state := tls.ConnectionState{PeerCertificates: []*x509.Certificate{{
		DNSNames: []string{"web.test"}, EmailAddresses: []string{"ann@web.test"}, IPAddresses: []net.IP{net.IPv4(192, 0, 2, 7), net.IPv6loopback},
	}}}
	for verified, want := range map[bool]string{true: "[web.test] [ann@web.test] [192.0.2.7 ::1]", false: "[] [] []"} {
		if got := newTLS(state, verified); fmt.Sprint(got.Names, got.Emails, got.IPs) != want {
			t.Errorf("verified %v: %+v, want %s", verified, got, want)
		}
	}
}
