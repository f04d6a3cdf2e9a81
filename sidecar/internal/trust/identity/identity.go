// Package identity derives the certificates of a service from the gossip keys, and configures
// mutual TLS between sidecars.
//
// Every sidecar derives the same certificate authority from a key, and signs its own certificate.
// So a holder of the key can take any name; see docs/reference/security.md.
package identity

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
)

// Identity is the name of a service with the keys that prove it. It is safe for concurrent use.
type Identity struct {
	name, label string
	server      *tls.Config
	keys        atomic.Pointer[keyring]
}

// keyring holds the certificates for one list of gossip keys.
type keyring struct {
	own         tls.Certificate // signed by the first authority
	authorities []*x509.Certificate
	roots       *x509.CertPool
	epoch       uint64
}

// New returns the identity of the service name in the gossip group with this label and these keys.
func New(name, label string, keys [][]byte) (*Identity, error) {
	id := &Identity{name: name, label: label}
	id.server = id.serverConfig()
	if err := id.SetKeys(keys); err != nil {
		return nil, err
	}
	return id, nil
}

// SetKeys replaces the keys for new connections: the first signs, and all verify. Calls must not
// overlap.
func (id *Identity) SetKeys(keys [][]byte) error {
	if len(keys) == 0 {
		return errors.New("a service needs a gossip key")
	}
	next := &keyring{roots: x509.NewCertPool()}
	for i, key := range keys {
		ca, err := deriveAuthority(key, id.label)
		if err == nil && i == 0 {
			next.own, err = ca.issue(id.name)
		}
		if err != nil {
			return fmt.Errorf("create the certificate of service %s: %w", id.name, err)
		}
		next.authorities = append(next.authorities, ca.certificate)
		next.roots.AddCert(ca.certificate)
	}
	if old := id.keys.Load(); old != nil {
		next.epoch = old.epoch
		if slices.ContainsFunc(old.authorities, next.lacks) {
			next.epoch++
		}
	}
	id.keys.Store(next)
	return nil
}

func (k *keyring) lacks(authority *x509.Certificate) bool {
	return !slices.ContainsFunc(k.authorities, authority.Equal)
}

// Epoch returns how often SetKeys has removed a key. Connections of an earlier epoch may have been
// verified with such a key.
func (id *Identity) Epoch() uint64 { return id.keys.Load().epoch }
