package credential

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Source creates a TLS configuration from files.
type Source interface {
	Files() []string
	Load() (*tls.Config, error)
}

// Reloader provides a TLS configuration that follows changes of its files, as long as these are
// valid. Each pair of a [Server] or a [Client] is renewed by itself, and so is its CA file. The methods
// can be called concurrently, and a returned configuration never changes.
type Reloader struct {
	current atomic.Pointer[tls.Config]
	status  atomic.Pointer[[]PairStatus]

	mu        sync.Mutex // mu serializes Refresh, and guards the fields below.
	pairs     []activePair
	rest      Source // rest loads everything except the pairs.
	restFiles watchedFiles
	base      *tls.Config // base holds what rest has loaded last.
}

// NewReloader loads the source. Changes take effect when Refresh is called. It accepts pairs that have expired
// or are not valid yet, but such a pair does not replace what an earlier Reloader has loaded from the same
// paths. Earlier ones that are nil are skipped.
func NewReloader(s Source, earlier ...*Reloader) (*Reloader, error) {
	pairs, rest := split(s)
	k, now := &Reloader{rest: rest, restFiles: watchFiles(rest.Files()...)}, time.Now()
	for _, p := range pairs {
		active, err := openPair(p, findPair(p, earlier), now)
		if err != nil {
			return nil, err
		}
		k.pairs = append(k.pairs, active)
	}
	if _, err := k.loadRest(); err != nil {
		return nil, err
	}
	k.publish(true, now)
	return k, nil
}

// split returns the pairs of a source, and the source without them.
func split(source Source) (pairs []Pair, rest Source) {
	switch s := source.(type) {
	case Server:
		pairs, s.Pairs = s.Pairs, nil
		return pairs, s
	case Client:
		if s.Pair != (Pair{}) {
			pairs, s.Pair = []Pair{s.Pair}, Pair{}
		}
		return pairs, s
	}
	return nil, source
}

// findPair returns a copy of a pair's state in the first Reloader that has it, or nil.
func findPair(p Pair, reloaders []*Reloader) (found *activePair) {
	for _, k := range reloaders {
		if k == nil || found != nil {
			continue
		}
		k.mu.Lock()
		if i := slices.IndexFunc(k.pairs, func(a activePair) bool { return a.Pair == p }); i >= 0 {
			found = new(k.pairs[i])
		}
		k.mu.Unlock()
	}
	return found
}

// Current returns the active configuration.
func (k *Reloader) Current() *tls.Config { return k.current.Load() }

// PairStatus describes a pair at the time of the last Refresh.
type PairStatus struct {
	Pair    Pair
	Leaf    *x509.Certificate // This certificate is in use.
	Invalid error             // Invalid is set if Leaf has expired or is not valid yet.
	Refused error             // Refused says why newer files are not in use, and is nil if there are none.
	Since   time.Time         // Invalid or Refused has been set since this time.
}

// Pairs returns the status of each pair, in the order of the source. The caller must not change it.
func (k *Reloader) Pairs() []PairStatus { return *k.status.Load() }

// SameCertificates reports whether both present and trust the same certificates.
func (k *Reloader) SameCertificates(other *Reloader) bool {
	a, b := k.Current(), other.Current()
	return slices.EqualFunc(a.Certificates, b.Certificates, sameChain) && a.ClientCAs.Equal(b.ClientCAs) && a.RootCAs.Equal(b.RootCAs)
}

// Refresh loads the files that have changed or could not be used before, and reports whether new ones are
// active. That can be so despite an error for other files. For invalid files it returns an error once, and
// only if they are the same at the next call: a certificate and its key are often replaced one after the other.
func (k *Reloader) Refresh() (changed bool, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	now := time.Now()
	changed, err = k.restFiles.refresh(k.loadRest)
	for i := range k.pairs {
		renewed, refused := k.pairs[i].refresh(now)
		changed = changed || renewed
		if refused != nil {
			err = errors.Join(err, refused)
		}
	}
	k.publish(changed, now)
	return changed, err
}

func (k *Reloader) loadRest() (changed bool, err error) {
	next, err := k.rest.Load()
	if err == nil {
		k.base = next
	}
	return err == nil, err
}

// publish updates what Current and Pairs return. Valid certificates come first, because crypto/tls
// takes the first one that suits a client. Sessions end only if files have changed.
func (k *Reloader) publish(changed bool, now time.Time) {
	var valid, invalid []tls.Certificate
	status := make([]PairStatus, len(k.pairs))
	for i := range k.pairs {
		if status[i] = k.pairs[i].check(now); status[i].Invalid == nil {
			valid = append(valid, k.pairs[i].certificate)
		} else {
			invalid = append(invalid, k.pairs[i].certificate)
		}
	}
	switch all := slices.Concat(valid, invalid); {
	case len(all) == 0:
		k.current.Store(k.base)
	case changed:
		k.current.Store(k.withCertificates(all))
	case !slices.EqualFunc(all, k.Current().Certificates, sameChain):
		reordered := k.Current().Clone()
		reordered.Certificates = all
		k.current.Store(reordered)
	}
	k.status.Store(&status)
}

// withCertificates returns a copy of base that shares no sessions with other copies.
func (k *Reloader) withCertificates(all []tls.Certificate) *tls.Config {
	c := k.base.Clone()
	server, _ := k.rest.(Server) // other sources have no PreferPairs
	c.Certificates, c.GetCertificate = all, preferValid(k.base.GetCertificate, server.PreferPairs, all)
	if c.ClientSessionCache != nil { // a resumed session would keep the old client certificate
		c.ClientSessionCache = tls.NewLRUClientSessionCache(sessionCacheSize)
	}
	return c
}
