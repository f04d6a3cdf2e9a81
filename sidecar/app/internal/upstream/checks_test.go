package upstream

import (
	"net/netip"
	"testing"
	"time"

	"outrider/sidecar/config"
	"outrider/sidecar/health"
)

func TestFingerprintChangesWithChecksOrBackends(t *testing.T) {
	t.Parallel()
	at := func(ports ...uint16) (all []health.Target) {
		for _, port := range ports {
			addr := netip.AddrPortFrom(netip.MustParseAddr("10.0.0.1"), port)
			all = append(all, health.Target{Checker: health.TCP{}, Subject: health.Subject{Endpoint: health.Endpoint{Addr: addr}, Kind: health.ByTCP}})
		}
		return all
	}
	one, service := config.Cluster{Name: "one"}, config.Cluster{Name: "one", Discovered: true}
	for name, c := range map[string]struct {
		a, b uint32
		same bool
	}{
		"another name and order":       {fingerprint(one, at(1, 2)), fingerprint(config.Cluster{Name: "two"}, at(2, 1)), true},
		"other backends":               {fingerprint(one, at(1, 4)), fingerprint(one, at(2, 3)), false},
		"another interval":             {fingerprint(one, at(1)), fingerprint(config.Cluster{Check: config.Check{Interval: time.Hour}}, at(1)), false},
		"another expected body":        {fingerprint(one, at(1)), fingerprint(config.Cluster{Check: config.Check{Body: "ok"}}, at(1)), false},
		"other replicas of a service":  {fingerprint(service, at(1)), fingerprint(service, at(2, 3)), true},
		"backends that are not shared": {fingerprint(one, []health.Target{{Checker: health.TCP{}}}), 0, true},
	} {
		if (c.a == c.b) != c.same {
			t.Errorf("%s: %x and %x", name, c.a, c.b)
		}
	}
}
