package compose

import (
	"fmt"
	"slices"
	"strings"
)

// plan describes how one service gets a sidecar in a separate container.
type plan struct {
	Target
	form       Form
	legacy     bool     // see Options.Legacy
	why        string   // why the form is Joined
	needsNewer bool     // the form is Joined only because compose is too old
	capture    int      // the port to which that of the app is redirected; 0 for none
	moved      mapping  // keys that move to the holder
	reset      []string // keys to remove from the service
	needs      mapping  // the entries of depends_on that replace its links
	profiles   any
	published  string // the entry of ports that leads to the sidecar, if it joins
	admin      string // the entry of ports for the dashboard
	url        string // of the sidecar, from the host
	notes      []string
	bypass     []string

	gossip                         *gossip   // nil without gossip
	outbound                       *Outbound // nil if the sidecar has no such listener
	appVariables, sidecarVariables []string  // NAME=value
	stopPeriod                     string    // the stop_grace_period of the sidecar
}

// movable returns the keys that belong to the owner of the network namespace. The engine
// refuses each of them for a container that joins another's network.
func movable() []string {
	return []string{"ports", "expose", "networks", "hostname", "domainname", "extra_hosts", "dns", "dns_search", "dns_opt", "mac_address"}
}

func (p *project) plan(t Target, s *service, g *gossip, o Options) (plan, error) {
	if err := p.checkNotPHP(t, s, o); err != nil {
		return plan{}, err
	}
	if err := p.checkAttachable(t, s); err != nil {
		return plan{}, err
	}
	made := plan{Target: t, profiles: s.get("profiles"), legacy: o.Legacy, capture: o.Capture[t.Service], gossip: g}
	made.notes = append(p.doubtAboutPHP(t, s, o), s.networkNotes()...)
	made.keepState(o.Earlier.kept(t.Service))
	if err := made.keepStopTime(s, o.Earlier.kept(t.Service)); err != nil {
		return plan{}, err
	}
	if made.why = p.whyJoined(s); made.why != "" {
		return made.joined(s), nil
	}
	for _, key := range movable() {
		if s.has(key) {
			made.reset = append(made.reset, key)
			if key != "networks" && key != "ports" && s.get(key) != nil {
				made.moved = made.moved.with(key, s.get(key))
			}
		}
	}
	if s.has("links") { // service names resolve without links
		made.reset = append(made.reset, "links")
	}
	if o.Legacy && len(made.reset) > 0 {
		made.why = fmt.Sprintf("docker-compose 1.x cannot remove %s from %s", strings.Join(made.reset, ", "), t.Service)
		made.needsNewer = true
		return made.joined(s), nil
	}
	if linkers := p.brokenLinkers(s, o.Legacy); len(linkers) > 0 {
		made.why = fmt.Sprintf("%s links to %s, and with docker-compose 1.x that link cannot lead to another container (write depends_on in place of links)", strings.Join(linkers, ", "), t.Service)
		made.needsNewer = true
		return made.joined(s), nil
	}
	made.moved, made.needs = made.moved.with("networks", networksWithNames(s, g, o.Legacy)), s.linkDependencies()
	made.movePorts(s)
	return made, p.checkCopy(s, []any{made.moved.without("networks"), s.get("networks"), s.get("container_name")})
}

// joined returns the plan without a holder, with a note that gives the reason.
func (m plan) joined(s *service) plan {
	m.form, m.moved, m.reset = Joined, nil, nil
	m.notes = append(m.notes, fmt.Sprintf("the sidecar joins the network of %s, since %s", m.Service, m.why))
	m.bypass = publishedBypass(s, s.published())
	return m
}

// checkAttachable returns an error if the service cannot have a sidecar in a separate container.
func (p *project) checkAttachable(t Target, s *service) error {
	mode := s.text("network_mode")
	switch kind, owner, _ := strings.Cut(mode, ":"); {
	case mode == "host":
		return s.errorAt("network_mode", "it uses the host network; run the sidecar directly on the host, or as a service with the same network_mode")
	case mode == "none":
		return s.errorAt("network_mode", "it has no network: there is nothing to proxy")
	case kind == "service":
		return s.errorAt("network_mode", "it shares the network of %s: attach the sidecar to that (--compose %s:%d)", owner, owner, t.Port)
	case kind == "container":
		return s.errorAt("network_mode", "it shares the network of the container %s, which is not in this file: add a service for the sidecar with the same network_mode", owner)
	}
	if n, key := s.replicas(); s.resolve(n) != "1" {
		return s.errorAt(key, "it has %s containers, and a sidecar in its own container serves one: add --services, which puts one into each", s.resolve(n))
	}
	for _, name := range []string{t.Holder(), t.Authority()} {
		if other := p.service(name); other != nil {
			return other.errorAt("", "a service with this name already exists; rename it, because the sidecar of %s needs the name", t.Service)
		}
	}
	return nil
}

// whyJoined returns the reason why no other container can own the service's network, or
// "".
func (p *project) whyJoined(s *service) string {
	mode, joiners := s.text("network_mode"), p.joiners(s)
	linkers := p.names(func(other *service) bool { return len(other.linkAliases(s.name)) > 0 })
	switch {
	case mode != "":
		return fmt.Sprintf("%s has network_mode: %s, which a network of this project cannot replace", s.name, mode)
	case len(joiners) > 0:
		return strings.Join(joiners, ", ") + " already shares the network of " + s.name
	case s.get("external_links") != nil || slices.ContainsFunc(p.services, func(other *service) bool { return len(s.linkAliases(other.name)) > 0 }):
		return s.name + " has links with aliases, which a network does not provide"
	case len(linkers) > 0:
		return strings.Join(linkers, ", ") + " links to " + s.name + " by an alias, which a network does not provide"
	case slices.ContainsFunc(s.section("sysctls").keys(), func(name string) bool { return strings.HasPrefix(name, "net.") }):
		return s.name + " sets network sysctls"
	}
	return ""
}

// gossipAlias is the name by which sidecars find each other.
const gossipAlias = "outrider"

// networksWithNames returns the networks of the service, with its names in them as aliases.
// Those of its container are always among them, because a file that init has not read may link to it.
func networksWithNames(s *service, g *gossip, legacy bool) mapping {
	var networks mapping
	for _, name := range s.networks() {
		settings, names := s.section("networks").section(name), s.containerNames(legacy)
		if !isFalse(s.resolve(settings.get("use_service_name_alias"))) {
			names = append([]any{s.name}, names...)
		}
		networks = networks.with(name, settings.with("aliases", mergeValues(settings.get("aliases"), slices.Concat(names, g.aliases(name)))))
	}
	return networks
}

// movePorts moves the published ports to the holder. Those that led to the app now lead to
// the sidecar.
func (m *plan) movePorts(s *service) {
	var ports []any
	var through, direct []binding
	for _, port := range s.ports() {
		moved, ok := s.redirect(port, m.Port, In)
		if ports = append(ports, moved); ok {
			through = append(through, s.bindings(port)...)
			continue
		}
		for _, b := range s.bindings(port) {
			if m.capture != 0 && b.leadsTo(m.Port) { // in a range, for example
				through = append(through, b)
			} else {
				direct = append(direct, b)
			}
		}
	}
	m.moved, m.url, m.bypass = m.moved.with("ports", ports), urlOf(through, m.Port), publishedBypass(s, direct)
	if len(ports) > 0 && len(through) == 0 {
		m.notes = append(m.notes, fmt.Sprintf("no published port of %s maps to %d alone, so none goes through the sidecar. To route one through it, publish it as HOSTPORT:%d", m.Service, m.Port, In))
	}
}

// publish adds the ports of the host that lead to the sidecar, and returns that of its admin listener.
func (m *plan) publish(admins *adminPorts) (admin int) {
	admin, m.admin = admins.choose(m.Service)
	if m.form == Holder {
		m.moved = m.moved.with("ports", append(items(m.moved.get("ports")), m.admin))
		return admin
	}
	port := admins.taken.take(admins.first - AdminPort(0) + In)
	m.published, m.url = admins.publish(m.Service+"_SIDECAR_PORT", port, In), fmt.Sprintf("http://127.0.0.1:%d", port)
	return admin
}
