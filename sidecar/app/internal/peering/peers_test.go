package peering

import (
	"testing"

	"outrider/sidecar/cluster"
	"outrider/sidecar/config"
)

func TestChecksThatCanDisagreeMakeDifferentClaims(t *testing.T) {
	t.Parallel()
	plain := config.Cluster{Check: config.Check{Type: config.CheckHTTP, Path: "/role", Status: []config.StatusRange{{Low: 200, High: 399}}}}
	released := uint32(cluster.KeyOf("/role "))
	if _, hash := claimKindOf(plain); hash != released {
		t.Errorf("a plain check has the hash %x, but %x in earlier releases", hash, released)
	}
	seen := map[uint32]string{released: "a plain check"}
	for name, change := range map[string]func(*config.Cluster){
		"a body":           func(c *config.Cluster) { c.Check.Body = "primary" },
		"another body":     func(c *config.Cluster) { c.Check.Body = "replica" },
		"a status":         func(c *config.Cluster) { c.Check.Status = []config.StatusRange{{Low: 429, High: 429}} },
		"a cluster's host": func(c *config.Cluster) { c.Host = "shop.test" },
		"gRPC":             func(c *config.Cluster) { c.Check.Type = config.CheckGRPC },
		"gRPC with a host": func(c *config.Cluster) { c.Check.Type, c.Host = config.CheckGRPC, "shop.test" },
	} {
		c := plain
		change(&c)
		_, hash := claimKindOf(c)
		if other, taken := seen[hash]; taken {
			t.Errorf("%s makes the same claims as %s", name, other)
		}
		seen[hash] = name
	}
}
