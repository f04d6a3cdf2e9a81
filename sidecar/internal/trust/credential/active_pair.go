package credential

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"slices"
	"time"
)

// activePair is a pair with the certificate that is in use for it. Only a valid one replaces that.
type activePair struct {
	Pair
	certificate tls.Certificate
	files       watchedFiles
	since       time.Time // The present problem began at this time; it is zero without one.
}

// openPair loads a pair whatever its dates, or continues from its earlier state unless that is nil.
func openPair(p Pair, earlier *activePair, now time.Time) (activePair, error) {
	files := watchFiles(p.Cert, p.Key)
	certificate, err := p.Load(now)
	switch {
	case certificate.Leaf == nil:
		return activePair{}, err
	case err != nil && earlier != nil:
		return *earlier, nil
	}
	return activePair{Pair: p, certificate: certificate, files: files}, nil
}

// refresh is [Reloader.Refresh] for one pair.
func (p *activePair) refresh(now time.Time) (changed bool, err error) {
	return p.files.refresh(func() (bool, error) {
		next, err := p.Load(now)
		if sameChain(next, p.certificate) {
			return false, nil
		}
		if err == nil {
			p.certificate = next
		}
		return err == nil, err
	})
}

func sameChain(a, b tls.Certificate) bool {
	return slices.EqualFunc(a.Certificate, b.Certificate, bytes.Equal)
}

// check returns the pair's status, and remembers when a problem has begun.
func (p *activePair) check(now time.Time) PairStatus {
	s := PairStatus{Pair: p.Pair, Leaf: p.certificate.Leaf, Invalid: p.checkValidity(&p.certificate, now), Refused: p.files.refused}
	if s.Invalid != nil || s.Refused != nil {
		s.Since = cmp.Or(p.since, now)
	}
	p.since = s.Since
	return s
}
