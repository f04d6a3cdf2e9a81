// Package testcert creates certificates for tests and benchmarks. Keys are ECDSA with P-256, the
// default of public authorities.
package testcert

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"slices"
	"time"
)

// Certificate is a certificate with its key, valid for servers and clients.
type Certificate struct {
	TLS             tls.Certificate
	CertPEM, KeyPEM []byte
}

// Options describes a certificate.
type Options struct {
	Name      string       // host name or IP address, also the common name; default: localhost
	NotBefore time.Time    // default: two hours ago
	NotAfter  time.Time    // default: in two days
	Issuer    *Certificate // nil means self-signed; such a certificate can issue others
}

// New returns a certificate with a new key. It panics if the options are invalid.
func New(o Options) *Certificate {
	name := cmp.Or(o.Name, "localhost")
	template := &x509.Certificate{
		Subject:               pkix.Name{CommonName: name},
		NotBefore:             cmp.Or(o.NotBefore, time.Now().Add(-2*time.Hour)),
		NotAfter:              cmp.Or(o.NotAfter, time.Now().Add(48*time.Hour)),
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		IsCA:                  o.Issuer == nil,
		BasicConstraintsValid: true,
	}
	if ip := net.ParseIP(name); ip != nil {
		template.IPAddresses = []net.IP{ip}
	} else {
		template.DNSNames = []string{name}
	}
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	issuer := tls.Certificate{Leaf: template, PrivateKey: key}
	if o.Issuer != nil {
		issuer = o.Issuer.TLS
	}
	der := must(x509.CreateCertificate(rand.Reader, template, issuer.Leaf, key.Public(), issuer.PrivateKey))
	return &Certificate{
		TLS:     tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: must(x509.ParseCertificate(der))},
		CertPEM: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
		KeyPEM:  pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(key))}),
	}
}

// PEM returns the certificate and its key as the contents of one file.
func (c *Certificate) PEM() []byte { return slices.Concat(c.CertPEM, c.KeyPEM) }

// Pool returns a pool that trusts only this certificate and those that it has issued.
func (c *Certificate) Pool() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AddCert(c.TLS.Leaf)
	return pool
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
