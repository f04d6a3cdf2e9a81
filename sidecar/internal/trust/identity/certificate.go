package identity

import (
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"net/url"
	"strings"
	"time"
)

// derivation is the HKDF info (RFC 5869) before the label. Sidecars with different versions of it
// cannot call each other.
const derivation = "outrider service CA v1\x00"

// A service is named by a SPIFFE ID: spiffe://outrider/NAME.
const (
	scheme      = "spiffe"
	trustDomain = "outrider"
)

// validFrom is the start of every certificate's validity, and the time at which it is verified.
// Each sidecar holds the authority's key, so expiry would protect nothing.
func validFrom() time.Time { return time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC) }

// validUntil stands for no expiry (RFC 5280, section 4.1.2.5).
func validUntil() time.Time { return time.Date(9999, time.December, 31, 23, 59, 59, 0, time.UTC) }

// authority is the certificate authority of one gossip key.
type authority struct {
	certificate *x509.Certificate
	key         ed25519.PrivateKey
}

// deriveAuthority returns the same authority, byte for byte, for the same key and label.
func deriveAuthority(gossipKey []byte, label string) (authority, error) {
	seed, err := hkdf.Key(sha256.New, gossipKey, nil, derivation+label, ed25519.SeedSize)
	if err != nil {
		return authority{}, err
	}
	key := ed25519.NewKeyFromSeed(seed)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "Outrider services"},
		NotBefore: validFrom(), NotAfter: validUntil(),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return authority{}, err
	}
	certificate, err := x509.ParseCertificate(der)
	return authority{certificate, key}, err
}

// issue returns a certificate for a service, with a new key.
func (a authority) issue(service string) (tls.Certificate, error) {
	public, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return tls.Certificate{}, err
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: service}, URIs: []*url.URL{{Scheme: scheme, Host: trustDomain, Path: "/" + service}},
		NotBefore: validFrom(), NotAfter: validUntil(), BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.certificate, public, a.key)
	if err != nil {
		return tls.Certificate{}, err
	}
	leaf, err := x509.ParseCertificate(der)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}, err
}

// serviceOf returns the service that a certificate names; "" if it names none.
func serviceOf(c *x509.Certificate) string {
	if len(c.URIs) != 1 || c.URIs[0].Scheme != scheme || c.URIs[0].Host != trustDomain {
		return ""
	}
	return strings.TrimPrefix(c.URIs[0].Path, "/")
}
