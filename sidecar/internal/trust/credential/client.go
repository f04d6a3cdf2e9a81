package credential

import (
	"crypto/tls"
	"slices"
	"time"
)

// Client configures TLS connections to backends.
type Client struct {
	ServerName string // for SNI and certificate verification
	CA         string // PEM file with trusted CA certificates; empty: those of the system
	Insecure   bool   // accept any certificate
	MinVersion uint16 // as crypto/tls numbers it
	// LegacyCiphers also offers the cipher suites that crypto/tls considers insecure.
	LegacyCiphers bool
	// Renegotiate lets a backend ask for the client certificate once it has seen a request. TLS 1.3
	// is not offered then, because it has no renegotiation.
	Renegotiate bool
	Pair        Pair // client certificate; the zero value: none
	Protocols   []string
}

// sessionCacheSize is the number of TLS sessions that a cluster keeps for resumption.
const sessionCacheSize = 64

// Files returns the files that Load reads.
func (c Client) Files() []string {
	var files []string
	if c.CA != "" {
		files = append(files, c.CA)
	}
	if c.Pair != (Pair{}) {
		files = append(files, c.Pair.Cert, c.Pair.Key)
	}
	return files
}

// Load reads the files and returns the TLS configuration.
func (c Client) Load() (*tls.Config, error) {
	made := &tls.Config{
		ServerName:         c.ServerName,
		InsecureSkipVerify: c.Insecure,   //nolint:gosec // the operator's explicit choice
		MinVersion:         c.MinVersion, //nolint:gosec // 1.2 unless the operator lowers it
		NextProtos:         c.Protocols,
		ClientSessionCache: tls.NewLRUClientSessionCache(sessionCacheSize),
	}
	if c.LegacyCiphers {
		made.CipherSuites = allCiphers()
	}
	if c.Renegotiate {
		made.Renegotiation, made.MaxVersion = tls.RenegotiateOnceAsClient, tls.VersionTLS12
	}
	if c.CA != "" {
		pool, err := ReadCertPool(c.CA)
		if err != nil {
			return nil, err
		}
		made.RootCAs = pool
	}
	if c.Pair != (Pair{}) {
		pair, err := c.Pair.Load(time.Now())
		if err != nil {
			return nil, err
		}
		made.Certificates = []tls.Certificate{pair}
	}
	return made, nil
}

// allCiphers returns all cipher suites for TLS 1.2 and older. crypto/tls chooses their order,
// and those of TLS 1.3 cannot be configured.
func allCiphers() []uint16 {
	var all []uint16
	for _, suite := range slices.Concat(tls.CipherSuites(), tls.InsecureCipherSuites()) {
		all = append(all, suite.ID)
	}
	return all
}
