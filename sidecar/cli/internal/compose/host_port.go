package compose

import (
	"fmt"
	"hash/crc32"
	"strings"

	"github.com/docker/go-connections/nat"
)

// hostPorts is a set of ports of the host.
type hostPorts map[int]bool

// hostPorts returns the ports that the project publishes.
func (p *project) hostPorts() hostPorts {
	taken := hostPorts{}
	for _, s := range p.services {
		for _, b := range s.published() {
			first, last, _ := nat.ParsePortRangeToInt(b.published) // 0 for a random one
			for port := first; port <= last; port++ {
				taken[port] = true
			}
		}
	}
	return taken
}

// take returns the first free port of first, first+distance and so on, and marks it as taken.
func (taken hostPorts) take(first int) int {
	port := first
	for taken[port] {
		port += distance
	}
	taken[port] = true
	return port
}

// adminPorts gives each sidecar the port of its dashboard, which is the same on the host and in the container.
type adminPorts struct {
	first      int
	taken      hostPorts
	configured map[string]int // by service
	reserved   hostPorts      // for the configured ones
	shareHost  bool
	variables  []string // that can change the published ports
}

// The first port of a project on a shared host is in this range, which lies above the ports of common
// servers and below those of outgoing connections.
const firstSpread, lastSpread = 12000, 26000

func (p *project) adminPorts(o Options) *adminPorts {
	a := &adminPorts{first: AdminPort(0), taken: p.hostPorts(), configured: o.Admin, reserved: hostPorts{}, shareHost: o.ShareHost}
	if o.ShareHost {
		a.first = firstSpread + int(crc32.ChecksumIEEE([]byte(p.name))%(lastSpread-firstSpread))
	}
	for _, port := range o.Admin {
		a.reserved[port] = a.reserved[port] || !a.taken[port]
		a.taken[port] = true
	}
	return a
}

// choose returns the admin port of a service's sidecar, and the entry of ports for it.
func (a *adminPorts) choose(service string) (port int, published string) {
	port, configured := a.configured[service]
	onHost := port
	switch {
	case !configured:
		port = a.taken.take(a.first)
		onHost = port
	case a.reserved[port]:
		a.reserved[port] = false
	default:
		onHost = a.taken.take(port)
	}
	return port, a.publish(service+"_DASHBOARD_PORT", onHost, port)
}

// publish returns the entry of ports that publishes a port on the host's loopback address. On a shared
// host, a variable with about this name can choose another.
func (a *adminPorts) publish(variable string, onHost, target int) string {
	if !a.shareHost {
		return fmt.Sprintf("127.0.0.1:%d:%d", onHost, target)
	}
	variable = strings.ToUpper(strings.NewReplacer("-", "_", ".", "_").Replace(variable))
	if variable[0] <= '9' || strings.HasPrefix(variable, "OUTRIDER_") { // no name, or one of a configuration key
		variable = "_" + variable
	}
	a.variables = append(a.variables, variable)
	return fmt.Sprintf("127.0.0.1:${%s:-%d}:%d", variable, onHost, target)
}

func (a *adminPorts) notes() []string {
	if len(a.variables) == 0 {
		return nil
	}
	return []string{"a second copy of this project on one host needs other published ports; choose them with " + strings.Join(a.variables, ", ")}
}
