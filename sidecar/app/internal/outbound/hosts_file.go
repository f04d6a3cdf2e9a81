package outbound

import (
	"net/netip"
	"strings"
)

// hostsFile holds the extra_hosts of Docker and the hostAliases of Kubernetes.
const hostsFile = "/etc/hosts"

// namesOf returns the names that the text of a hosts file gives to an address.
func namesOf(addr netip.Addr, hosts string) (names []string) {
	for line := range strings.Lines(hosts) {
		entry, _, _ := strings.Cut(line, "#")
		if fields := strings.Fields(entry); len(fields) > 1 {
			if listed, err := netip.ParseAddr(fields[0]); err == nil && listed == addr {
				names = append(names, fields[1:]...)
			}
		}
	}
	return names
}
