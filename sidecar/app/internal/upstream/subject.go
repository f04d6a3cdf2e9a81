package upstream

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"outrider/sidecar/cluster"
	"outrider/sidecar/config"
	"outrider/sidecar/health"
	"outrider/sidecar/health/check"
)

// subjectOf returns what claims about a backend and its check are called; zero if it is not shared.
func (r *Registry) subjectOf(u *Cluster, b *cluster.Backend, checker check.Checker) health.Subject {
	s := health.Subject{Endpoint: r.options.Endpoint(u.Config, b.Addr().AddrPort())}
	switch {
	case s.Endpoint == health.Endpoint{}:
	case u.Config.Discovered:
		s.Kind, s.Path = health.ByHTTP, uint32(cluster.KeyOf("service"))
	default:
		s.Kind, s.Path = identify(checker, b.Address())
	}
	return s
}

// identify returns the kind of a check at an address, and a hash of what it sends and expects. Checks that can
// disagree about a backend need different hashes, or each would refute the claims of the other. Defaults add
// nothing to the text that is hashed, so that plain checks have the same hash in all releases.
func identify(checker check.Checker, address string) (health.ClaimKind, uint32) {
	var text string
	switch c := checker.(type) {
	case check.HTTP:
		text = describeHTTP(c, address)
	case check.GRPC:
		text = c.Host + "grpc " + c.Service
	case check.TLS:
		if c.Preface == "" {
			return health.ByTLS, 0
		}
		text = "tls " + c.Preface
	case check.TCP:
		if c.Send+c.Expect+c.Preface == "" {
			return health.ByTCP, 0
		}
		text = "tcp " + c.Send + " " + c.Expect + c.Preface
	default: // checks are off
		return health.ByTCP, 0
	}
	return health.ByHTTP, uint32(cluster.KeyOf(text))
}

// describeHTTP returns the path of a check, and whatever else differs from the defaults.
func describeHTTP(c check.HTTP, address string) string {
	text := c.Path + " "
	if c.Host != address {
		text += c.Host
	}
	if c.BodyMatch != "" || !slices.Equal(c.StatusRanges, []check.StatusRange{{From: 200, To: 399}}) {
		text += fmt.Sprintln(c.StatusRanges, c.BodyMatch)
	}
	if len(c.Header) > 0 {
		text += fmt.Sprintf("%q", c.Header)
	}
	if c.HTTP2 {
		text += " h2"
	}
	return text + c.Preface
}

// fingerprint returns a hash that is equal for sidecars that make the same checks of a cluster; 0 if it
// has no checks that peers could share. Callers that are confined to the same release, or to none, have the
// same replicas. So a service's addresses are left out: otherwise every caller would announce each change of them.
func fingerprint(c config.Cluster, release string, targets []health.Target) uint32 {
	var backends []string
	for _, t := range targets {
		if t.Checker != nil && t.Subject != (health.Subject{}) {
			if c.Discovered {
				t.Subject.Addr = netip.AddrPort{}
			}
			backends = append(backends, t.Subject.Key())
		}
	}
	if len(backends) == 0 {
		return 0
	}
	slices.Sort(backends)
	k := c.Check
	settings := fmt.Sprintln(k.Type, k.Interval, k.Fixed, k.ByDefault && c.Discovered, k.Timeout, k.Headers, k.Status, k.Body, k.Send, k.Expect, c.Host)
	return uint32(cluster.KeyOf(strings.Join(slices.Compact(backends), "") + settings + release))
}
