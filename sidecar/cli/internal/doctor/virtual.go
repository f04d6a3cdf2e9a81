package doctor

import (
	"context"
	"net/netip"
	"slices"
	"strings"
)

// owner is a service that hides several backends owner one address.
type owner struct{ name, remedy string }

// virtualOwner returns the service whose virtual address this is, or nil if nothing
// indicates one.
func virtualOwner(ctx context.Context, lookup Lookup, host string, address netip.Addr) *owner {
	if address.IsLoopback() || isAddress(host) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	if names, err := lookup.LookupAddr(ctx, address.String()); err == nil {
		if i := slices.IndexFunc(names, isService); i >= 0 {
			return &owner{"the Kubernetes Service " + strings.TrimSuffix(names[i], "."),
				"make the Service headless (clusterIP: None), or use a headless Service that selects the same pods"}
		}
	}
	// Docker Swarm resolves tasks.NAME to the containers of a service, and NAME to its
	// virtual address.
	tasks, err := lookup.LookupHost(ctx, "tasks."+host)
	if err == nil && len(tasks) > 0 && !slices.Contains(tasks, address.String()) {
		return &owner{"a swarm service", "use tasks." + host + ", or give the service endpoint_mode: dnsrr"}
	}
	return nil
}

// isService reports whether the reverse DNS name of an address is that of a Kubernetes
// Service, service.namespace.svc.zone. A pod behind a headless Service has one more label
// in front.
func isService(name string) bool {
	labels := strings.Split(strings.TrimSuffix(name, "."), ".")
	return len(labels) > 3 && labels[2] == "svc"
}

func isAddress(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil
}
