package compose

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// Earlier holds the files of an earlier run. Containers that still run have their names and addresses.
type Earlier struct {
	Override []byte                   // nil if there is none
	Configs  map[string]EarlierConfig // by service
}

// EarlierConfig is the outrider.yaml of a service.
type EarlierConfig struct {
	Text  []byte
	Stays bool // it was edited, and is not written again
}

// configuration is a parsed outrider.yaml; its mapping is nil if there is none.
type configuration struct{ mapping }

// firstDocument returns nil for a text that is not valid; `outrider validate` reports that.
func firstDocument(text []byte) mapping {
	if documents, _ := readDocuments("", text); len(documents) > 0 {
		return documents[0]
	}
	return nil
}

// kept returns the configuration of a service if it stays.
func (e Earlier) kept(service string) configuration {
	if c := e.Configs[service]; c.Stays {
		return configuration{firstDocument(c.Text)}
	}
	return configuration{}
}

// shutdown returns a setting of that section, and false if it is not written as a duration.
func (c configuration) shutdown(key string) (time.Duration, bool) {
	d, err := time.ParseDuration(Variables{}.resolve(c.get("shutdown", key)))
	return d, err == nil
}

func (c configuration) appAddress() string {
	if address, ok := c.get("app").(string); ok {
		return address
	}
	return textOf(c.get("app", "address"))
}

// callAddress returns the address of a name in service.calls; it is invalid if there is none.
func (c configuration) callAddress(name string) netip.AddrPort {
	address, _ := netip.ParseAddrPort(textOf(c.get("service", "calls", name)))
	return address
}

// directory gives each service its service.name, and the loopback address at which the others call it. A
// service keeps what it had, and none gets what another has or had: a running container keeps its hosts
// file, while its sidecar follows the new configuration.
type directory struct {
	names     assignments[string]
	addresses assignments[netip.Addr]
}

// assignments maps services to values, of which no two are equal.
type assignments[T comparable] map[string]T

// claim assigns a value, unless the service has one or the value belongs to another.
func (a assignments[T]) claim(service string, value T) {
	if _, has := a[service]; !has && !slices.Contains(slices.Collect(maps.Values(a)), value) {
		a[service] = value
	}
}

// of returns the value of a service. One that has none gets the first free candidate.
func (a assignments[T]) of(service string, candidate func(attempt int) T) T {
	for attempt := 0; ; attempt++ {
		if value, has := a[service]; has {
			return value
		}
		a.claim(service, candidate(attempt))
	}
}

func (e Earlier) directory() directory {
	d := directory{assignments[string]{}, assignments[netip.Addr]{}}
	for _, caller := range firstDocument(e.Override).section("services") {
		keys, _ := caller.value.(mapping)
		for _, host := range scalars(keys.get("extra_hosts")) { // a service's own name comes before its aliases
			name, text, _ := strings.Cut(host, ":")
			if address, err := netip.ParseAddr(text); err == nil && isCallAddress(address) {
				d.addresses.claim(name, address)
			}
		}
	}
	services := slices.Sorted(maps.Keys(e.Configs))
	for _, service := range services {
		if name := textOf(firstDocument(e.Configs[service].Text).get("service", "name")); strings.HasPrefix(name, baseName(service)) {
			d.names.claim(service, name)
		}
	}
	for _, caller := range services { // the override file may have been deleted
		c := configuration{firstDocument(e.Configs[caller].Text)}
		for _, called := range services {
			if address := c.callAddress(d.names[called]).Addr(); isCallAddress(address) {
				d.addresses.claim(called, address)
			}
		}
	}
	return d
}

func isCallAddress(a netip.Addr) bool {
	return a.Is4() && a.IsLoopback() && a != netip.AddrFrom4([4]byte{127, 0, 0, 1})
}

// name returns a name that service.name accepts.
func (d directory) name(service string) string {
	return d.names.of(service, func(attempt int) string {
		if attempt == 0 {
			return baseName(service)
		}
		return fmt.Sprintf("%s-%d", baseName(service), attempt+1)
	})
}

func baseName(service string) string {
	const longest = 56 // leaves room for a suffix
	base := strings.ReplaceAll(strings.ToLower(service), ".", "-")
	base = base[:min(len(base), longest)]
	if base == "app" || base == "fail" { // reserved names of clusters
		return "my-" + base
	}
	return base
}

// address returns the address of a service. A new one is a hash of its name in 127.64.0.0/10, so no list
// of removed services is needed. Files that number their services use 127.61.0.0/16.
func (d directory) address(service string) netip.Addr {
	return d.addresses.of(service, func(attempt int) netip.Addr {
		sum := sha256.Sum256(fmt.Appendf(nil, "%s %d", service, attempt))
		return netip.AddrFrom4([4]byte{127, 64 + sum[0]%64, sum[1], 1 + sum[2]%254})
	})
}
