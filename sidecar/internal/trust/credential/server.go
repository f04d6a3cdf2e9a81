package credential

import (
	"crypto/tls"
	"time"
)

// Server configures TLS for a listener.
type Server struct {
	Pairs      []Pair // A client gets the first one for the requested name (SNI), or else the first.
	MinVersion uint16
	ClientCA   string // This PEM file verifies client certificates. Without it, none is requested.
	Optional   bool   // Clients may connect without a certificate.
	Protocols  []string
	// GetCertificate is asked first if it is set. Pairs apply if it returns nil.
	GetCertificate func(*tls.ClientHelloInfo) (*tls.Certificate, error)
	// PreferPairs is optional, and reports whether the result of GetCertificate gives way to a valid pair
	// that suits the client. A result that is not valid always does. Handshakes call it concurrently.
	PreferPairs func(*tls.ClientHelloInfo) bool
}

// Files returns the files that Load reads.
func (s Server) Files() []string {
	var files []string
	for _, p := range s.Pairs {
		files = append(files, p.Cert, p.Key)
	}
	if s.ClientCA != "" {
		files = append(files, s.ClientCA)
	}
	return files
}

// Load reads the files and returns the TLS configuration. Session tickets from an earlier Load
// are not accepted, so that each client is verified again with the new files.
func (s Server) Load() (*tls.Config, error) {
	c := &tls.Config{MinVersion: s.MinVersion, NextProtos: s.Protocols, GetCertificate: s.GetCertificate}
	now := time.Now()
	for _, p := range s.Pairs {
		pair, err := p.Load(now)
		if err != nil {
			return nil, err
		}
		c.Certificates = append(c.Certificates, pair)
	}
	if s.ClientCA == "" {
		return c, nil
	}
	pool, err := ReadCertPool(s.ClientCA)
	if err != nil {
		return nil, err
	}
	c.ClientCAs, c.ClientAuth = pool, tls.RequireAndVerifyClientCert
	if s.Optional {
		c.ClientAuth = tls.VerifyClientCertIfGiven
	}
	return c, nil
}

type getCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error)

// preferValid wraps get so that a certificate gives way to a valid one from the files that suits the
// client, if it is not valid now or preferFiles says so. Both functions may be nil.
func preferValid(get getCertificate, preferFiles func(*tls.ClientHelloInfo) bool, files []tls.Certificate) getCertificate {
	if get == nil {
		return nil
	}
	return func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		yields := preferFiles != nil && preferFiles(hello) // first, or the answer could be for a newer certificate
		c, err := get(hello)
		now := time.Now()
		if c == nil || c.Leaf == nil || ValidAt(c, now) && !yields {
			return c, err
		}
		for i := range files {
			if file := &files[i]; ValidAt(file, now) && hello.SupportsCertificate(file) == nil {
				return file, err
			}
		}
		return c, err
	}
}
