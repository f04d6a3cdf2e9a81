package upstream

import (
	"net/http"
	"net/netip"
	"testing"
	"time"

	"outrider/sidecar/cluster"
	"outrider/sidecar/config"
	"outrider/sidecar/health"
	"outrider/sidecar/health/check"
)

func TestChecksThatCanDisagreeMakeDifferentClaims(t *testing.T) {
	t.Parallel()
	const address = "10.0.0.1:80"
	changed := func(change func(*check.HTTP)) check.HTTP {
		c := check.HTTP{Path: "/role", Host: address, StatusRanges: []check.StatusRange{{From: 200, To: 399}}}
		change(&c)
		return c
	}
	plain := changed(func(*check.HTTP) {})
	if _, hash := identify(plain, address); hash != uint32(cluster.KeyOf("/role ")) {
		t.Error("the hash of a plain check has changed, so peers would ignore the claims about it")
	}
	seen := map[health.Subject]string{}
	for name, checker := range map[string]check.Checker{
		"a plain check":          plain,
		"a body":                 changed(func(c *check.HTTP) { c.BodyMatch = "primary" }),
		"another body":           changed(func(c *check.HTTP) { c.BodyMatch = "replica" }),
		"a status":               changed(func(c *check.HTTP) { c.StatusRanges[0].To = 429 }),
		"a host":                 changed(func(c *check.HTTP) { c.Host = "shop.test" }),
		"another host":           changed(func(c *check.HTTP) { c.Host = "blog.test" }),
		"a header":               changed(func(c *check.HTTP) { c.Header = http.Header{"X-Tenant": {"a"}} }),
		"another header":         changed(func(c *check.HTTP) { c.Header = http.Header{"X-Tenant": {"b"}} }),
		"HTTP/2":                 changed(func(c *check.HTTP) { c.HTTP2 = true }),
		"a PROXY header":         changed(func(c *check.HTTP) { c.Preface = "PROXY UNKNOWN\r\n" }),
		"gRPC":                   check.GRPC{},
		"gRPC with a host":       check.GRPC{Host: "shop.test"},
		"TCP":                    check.TCP{},
		"TCP that sends":         check.TCP{Send: "PING"},
		"TCP that expects":       check.TCP{Send: "PING", Expect: "PONG"},
		"TLS":                    check.TLS{},
		"TLS behind PROXY lines": check.TLS{Preface: "PROXY UNKNOWN\r\n"},
	} {
		var s health.Subject
		s.Kind, s.Path = identify(checker, address)
		if other, taken := seen[s]; taken {
			t.Errorf("%s makes the same claims as %s", name, other)
		}
		seen[s] = name
	}
}

func TestFingerprintChangesWithChecksOrBackends(t *testing.T) {
	t.Parallel()
	at := func(ports ...uint16) (all []health.Target) {
		for _, port := range ports {
			addr := netip.AddrPortFrom(netip.MustParseAddr("10.0.0.1"), port)
			all = append(all, health.Target{Checker: check.TCP{}, Subject: health.Subject{Endpoint: health.Endpoint{Addr: addr}, Kind: health.ByTCP}})
		}
		return all
	}
	one, service := config.Cluster{Name: "one"}, config.Cluster{Name: "one", Discovered: true}
	for name, c := range map[string]struct {
		a, b uint32
		same bool
	}{
		"another name and order":       {fingerprint(one, "", at(1, 2)), fingerprint(config.Cluster{Name: "two"}, "", at(2, 1)), true},
		"other backends":               {fingerprint(one, "", at(1, 4)), fingerprint(one, "", at(2, 3)), false},
		"another interval":             {fingerprint(one, "", at(1)), fingerprint(config.Cluster{Check: config.Check{Interval: time.Hour}}, "", at(1)), false},
		"another expected body":        {fingerprint(one, "", at(1)), fingerprint(config.Cluster{Check: config.Check{Body: "ok"}}, "", at(1)), false},
		"other replicas of a service":  {fingerprint(service, "", at(1)), fingerprint(service, "", at(2, 3)), true},
		"another release":              {fingerprint(service, "a", at(1)), fingerprint(service, "b", at(1)), false},
		"backends that are not shared": {fingerprint(one, "", []health.Target{{Checker: check.TCP{}}}), 0, true},
	} {
		if (c.a == c.b) != c.same {
			t.Errorf("%s: %x and %x", name, c.a, c.b)
		}
	}
}
