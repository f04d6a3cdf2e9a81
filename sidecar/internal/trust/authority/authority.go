// Package authority is the certificate authority with which the sidecar ends the TLS of the app's own
// calls. It also writes the bundle and the trust store that make the app trust it.
package authority

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync"
	"time"
)

const (
	day = 24 * time.Hour
	// A certificate is valid from a day ago, for clients whose clock is behind.
	backdating = day
	// A server's certificate is replaced after half of its life.
	serverLife    = 30 * day
	authorityLife = 3650 * day
	maxCached     = 1024
)

// Authority issues certificates for servers. Its methods may be called from any goroutine.
type Authority struct {
	certificate *x509.Certificate
	key         *ecdsa.PrivateKey

	mu     sync.Mutex // guards issued
	issued map[string]*tls.Certificate
}

// New returns an authority whose key exists only in memory.
func New() (*Authority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("create the key of a certificate authority: %w", err)
	}
	now := time.Now()
	template := &x509.Certificate{
		// Clients find an issuer by its name, and may trust the authorities of several sidecars.
		Subject:   pkix.Name{Organization: []string{"Outrider"}, CommonName: "Outrider CA " + rand.Text()[:8]},
		NotBefore: now.Add(-backdating), NotAfter: now.Add(authorityLife),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true,
		KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
	certificate, err := sign(template, template, &key.PublicKey, key)
	if err != nil {
		return nil, fmt.Errorf("create a certificate authority: %w", err)
	}
	return &Authority{certificate: certificate, key: key}, nil
}

// sign leaves the serial number and the key identifiers to crypto/x509.
func sign(template, issuer *x509.Certificate, subject *ecdsa.PublicKey, key *ecdsa.PrivateKey) (*x509.Certificate, error) {
	der, err := x509.CreateCertificate(rand.Reader, template, issuer, subject, key)
	if err != nil {
		return nil, err
	}
	return x509.ParseCertificate(der)
}

// Root returns the authority's own certificate, which clients have to trust.
func (a *Authority) Root() *x509.Certificate { return a.certificate }

// Certificate returns a certificate for a host name, or an IP address without brackets. The caller
// must not change it.
func (a *Authority) Certificate(host string) (*tls.Certificate, error) {
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	a.mu.Lock()
	defer a.mu.Unlock()
	if c := a.issued[host]; c != nil && time.Until(c.Leaf.NotAfter) > serverLife/2 {
		return c, nil
	}
	c, err := a.issue(host)
	if err != nil {
		return nil, fmt.Errorf("issue a certificate for %q: %w", host, err)
	}
	if a.issued == nil || len(a.issued) >= maxCached {
		a.issued = map[string]*tls.Certificate{}
	}
	a.issued[host] = c
	return c, nil
}

func (a *Authority) issue(host string) (*tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	template := &x509.Certificate{
		Subject:   pkix.Name{Organization: []string{"Outrider"}}, // a common name could hold only 64 bytes of the host
		NotBefore: now.Add(-backdating), NotAfter: now.Add(serverLife),
		BasicConstraintsValid: true,
		KeyUsage:              x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		template.IPAddresses = []net.IP{ip.Unmap().AsSlice()}
	} else {
		template.DNSNames = []string{host}
	}
	leaf, err := sign(template, a.certificate, &key.PublicKey, a.key)
	if err != nil {
		return nil, err
	}
	return &tls.Certificate{Certificate: [][]byte{leaf.Raw}, PrivateKey: key, Leaf: leaf}, nil
}
