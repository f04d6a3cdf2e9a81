package credential

import (
	"crypto/tls"
	"time"
)

// Server configures TLS for a listener.
type Server struct {
	Pairs      []Pair // a client gets the first one for the requested name (SNI), else the first
	MinVersion uint16 // minimum TLS version
	ClientCA   string // PEM file with CA certificates for client certificates; empty: none is requested
	Optional   bool   // clients may connect without a certificate
	Protocols  []string
	// GetCertificate is asked first; Pairs apply if it returns nil. Optional.
	GetCertificate func(*tls.ClientHelloInfo) (*tls.Certificate, error)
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
