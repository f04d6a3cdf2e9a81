package config

import (
	"fmt"
	"slices"

	"outrider/sidecar/internal/base/hostlist"
)

// CalledBackends has the clusters that the app may mean when it calls the address of a backend.
type CalledBackends map[hostlist.Host][]*Cluster

// CalledBackends returns the backends of all clusters except the app's own.
func (c *Config) CalledBackends() CalledBackends {
	all := make(CalledBackends)
	for i := range c.Clusters {
		of := &c.Clusters[i]
		for _, host := range of.Hosts() {
			if of.Name != "app" && !slices.Contains(all[host], of) {
				all[host] = append(all[host], of)
			}
		}
	}
	return all
}

// CassetteConflict returns why a call is refused if several clusters have its backend, and each of them a cassette;
// "" otherwise. The call would reach the live service.
func (b CalledBackends) CassetteConflict(host hostlist.Host) string {
	all := b[host]
	if len(all) < 2 || slices.ContainsFunc(all, func(c *Cluster) bool { return c.Cassette.File == "" }) {
		return ""
	}
	return fmt.Sprintf("a call to %s cannot use a cassette, because clusters %s and %s both have that backend; keep one of them, or call one by its name",
		host, all[0].Name, all[1].Name)
}

// Hosts returns the backends that have a host and a port.
func (c *Cluster) Hosts() (all []hostlist.Host) {
	for _, b := range c.Backends {
		if host, err := hostlist.ParseHost(b.Address(), 0); err == nil && b.Port != 0 {
			all = append(all, host)
		}
	}
	return all
}
