package compose

import (
	"fmt"
	"maps"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// connect gives a member its calls, and returns the entries of extra_hosts that lead to them. Calls that
// would work differently through the sidecar stay as they are.
func (p *project) connect(m *member, members []*member, outbound bool) (hosts []any) {
	var samePort []string
	for _, called := range members {
		if called == m || called.Port == 0 {
			continue
		}
		names := p.namesOf(called.service, m.service)
		why := p.whyDirect(m, called, names)
		switch keptAddress := m.kept.callAddress(called.name); {
		case keptAddress.IsValid() && !m.service.hasHost(called.Service): // the user's choice
			m.noteTakenPort(called, keptAddress)
		case why != "":
			m.bypass = append(m.bypass, fmt.Sprintf("calls of %s to %s, because %s", m.Service, called.Service, why))
			continue
		case called.Port == m.Port:
			samePort = append(samePort, called.Service)
			if outbound {
				m.calls = append(m.calls, Call{Name: called.name})
			}
			continue
		}
		m.calls = append(m.calls, Call{called.name, netip.AddrPortFrom(called.host, uint16(called.Port))}) //nolint:gosec // a port
		hosts = append(hosts, m.hostEntries(called, names)...)
	}
	if len(samePort) > 0 {
		m.bypass = append(m.bypass, samePortBypass(m.Target, samePort, outbound))
	}
	return hosts
}

// hostEntries returns the entries of extra_hosts for the names of a called service.
func (m *member) hostEntries(called *member, names []string) (hosts []any) {
	for _, name := range names {
		if !m.service.hasHost(called.service.resolve(name)) {
			hosts = append(hosts, name+":"+called.host.String())
		}
	}
	return hosts
}

// noteTakenPort warns of a configuration that stays, and by which the sidecar listens in place of the app.
func (m *member) noteTakenPort(called *member, call netip.AddrPort) {
	if int(call.Port()) == m.Port && strings.HasPrefix(m.kept.appAddress(), ":") {
		m.note("by its outrider.yaml, %s calls %s on its own port, so the sidecar takes %d on all addresses, and the app sees every client as 127.0.0.1; "+
			"to end that, remove %s from service.calls, and run init again", m.Service, called.Service, m.Port, called.name)
	}
}

// noteLostCalls warns of listeners that a running sidecar closes when it reads its new configuration, while
// the hosts file of its container still leads to them.
func (m *member) noteLostCalls(o Options) {
	earlier := o.Earlier.Configs[m.Service]
	before := configuration{firstDocument(earlier.Text)}
	lost := slices.DeleteFunc(before.section("service").section("calls").keys(), func(name string) bool {
		address := before.callAddress(name)
		return !address.IsValid() || slices.Contains(m.calls, Call{name, address})
	})
	if len(lost) > 0 && !earlier.Stays {
		m.note("if %s is running, its calls to %s fail from now until it is recreated; run the `up` command above at once", m.Service, strings.Join(lost, ", "))
	}
}

// whyDirect returns the reason why the member's calls to another, which has these names, must not pass its
// sidecar, or "". It leaves out a common port if the outbound listener can take the calls.
func (p *project) whyDirect(m, called *member, names []string) string {
	if m.service.hasHost(called.Service) {
		return "its extra_hosts has an address for that name"
	}
	if others := p.othersNamed(called.Service, called.service, m.service); len(others) > 0 {
		return "that name also leads to " + strings.Join(others, ", ")
	}
	own := m.ports()
	if called.Port != m.Port && own[called.Port] {
		return fmt.Sprintf("%s exposes or publishes port %d too", m.Service, called.Port)
	}
	for _, port := range slices.Sorted(maps.Keys(called.ports())) {
		if port != called.Port && own[port] { // the name would lead to the caller's own app
			return fmt.Sprintf("both have port %d, where %s would reach itself", port, m.Service)
		}
	}
	if called.Port == m.Port && called.name != called.Service { // the outbound listener knows only service.name
		return fmt.Sprintf("both have port %d; give each service its own port", m.Port)
	}
	for _, written := range names {
		name := called.service.resolve(written)
		if port := m.otherPortOf(name, called.Port); port != "" {
			return fmt.Sprintf("it also uses %s:%s, which its sidecar would not serve", name, port)
		}
		if m.waitsFor(name, called.Port) {
			return fmt.Sprintf("it waits for %s:%d, and its sidecar would end that wait at once; replace the wait by depends_on with condition: service_healthy, and run init again", name, called.Port)
		}
	}
	return ""
}

// ports returns the ports on which the app may listen. A worker often has the image of a server.
func (m *member) ports() map[int]bool {
	if m.Port == 0 {
		return m.service.declaredPorts()
	}
	ports := m.service.declaredPorts(slices.Collect(maps.Keys(m.image.ExposedPorts))...)
	ports[m.Port] = true
	return ports
}

// commandLine returns the app's command, with the values that a shell would insert.
func (r *process) commandLine() string {
	return os.Expand(strings.Join(r.words, " "), r.variables.value)
}

// otherPortOf returns a port other than the given one that the settings name with a host, or "".
func (r *process) otherPortOf(host string, port int) string {
	const end = `(?:$|[/,;?\s"'])`
	address := regexp.MustCompile(`(?:^|[/@=,\s"'])` + regexp.QuoteMeta(host) + `:(\d+)` + end)
	withoutPort := regexp.MustCompile(`\b(?:http|ws)(s?)://(?:[^\s/@]*@)?` + regexp.QuoteMeta(host) + end)
	var ports []string
	for _, text := range append(r.variables.values(), r.commandLine()) {
		for _, found := range address.FindAllStringSubmatch(text, -1) {
			ports = append(ports, found[1])
		}
		for _, found := range withoutPort.FindAllStringSubmatch(text, -1) {
			ports = append(ports, map[string]string{"": "80", "s": "443"}[found[1]])
		}
	}
	for _, v := range r.variables {
		if prefix, isHost := strings.CutSuffix(v.name, "_HOST"); isHost && v.value == host {
			ports = append(ports, r.variables.value(prefix+"_PORT"))
		}
	}
	for _, other := range ports {
		if other != "" && other != strconv.Itoa(port) {
			return other
		}
	}
	return ""
}

var waitTool = regexp.MustCompile(`(?i)wait[-_]?for|wait4x|\b(wait|dockerize|nc|ncat|netcat)\b|/dev/tcp/`)

// waitsFor reports whether the app seems to wait until a port accepts connections. A wait for an HTTP
// response works through a sidecar, and does not count.
func (r *process) waitsFor(host string, port int) bool {
	address := regexp.MustCompile(fmt.Sprintf(`(^|[=,\s"']|tcp://|/dev/tcp/)%s([:/]|\s+(-p\s*|--port[=\s])?)%d\b`, regexp.QuoteMeta(host), port))
	if line := r.commandLine(); waitTool.MatchString(line) && address.MatchString(line) {
		return true
	}
	return slices.ContainsFunc(r.variables, func(v variable) bool { return strings.HasPrefix(v.name, "WAIT") && address.MatchString(v.value) })
}

// hasHost reports whether extra_hosts has an entry for a name.
func (s *service) hasHost(name string) bool {
	return slices.ContainsFunc(s.resolveAll(s.get("extra_hosts")), func(host string) bool {
		return strings.HasPrefix(host, name+":") || strings.HasPrefix(host, name+"=")
	})
}

// namesOf returns the names, as written, that lead from a caller to a service and to no other.
func (p *project) namesOf(s, caller *service) []string {
	var names, resolved []string
	for _, name := range s.namesFor(caller) {
		host := s.resolve(name)
		isShared := len(p.othersNamed(host, s, caller)) > 0
		if isOwn := name == s.name || host != "" && host != "localhost" && !isShared; isOwn && !slices.Contains(resolved, host) {
			names, resolved = append(names, name), append(resolved, host)
		}
	}
	return names
}

// othersNamed returns the services other than s that a caller reaches by a name.
func (p *project) othersNamed(host string, s, caller *service) []string {
	return p.names(func(other *service) bool {
		return other != s && slices.ContainsFunc(other.namesFor(caller), func(n string) bool { return other.resolve(n) == host })
	})
}

// namesFor returns the names by which a caller reaches the service, as written.
func (s *service) namesFor(caller *service) []string {
	if !s.sharesNetwork(caller) {
		return nil
	}
	names := scalars([]any{s.name, s.get("container_name"), s.get("hostname")})
	for _, network := range caller.networks() {
		names = append(names, scalars(s.get("networks", network, "aliases"))...)
	}
	return append(names, caller.linkAliases(s.name)...)
}
