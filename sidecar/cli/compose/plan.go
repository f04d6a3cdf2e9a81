package compose

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml"
)

// plan describes how one service gets its sidecar.
type plan struct {
	Target
	form      Form
	why       string        // why the form is Joined
	moved     yaml.MapSlice // keys that move to the holder
	reset     []string      // keys to remove from the service
	profiles  any
	published int    // port of the host that leads to the sidecar, if it joins
	admin     int    // port of the admin API, on the host and in the container
	url       string // of the sidecar, from the host
	notes     []string

	outbound                       *Outbound // nil if the sidecar has no such listener
	appVariables, sidecarVariables []string  // NAME=value
}

// movable returns the keys that belong to the owner of the network namespace. The engine
// refuses each of them for a container that joins another's network.
func movable() []string {
	return []string{"ports", "expose", "networks", "hostname", "domainname", "extra_hosts", "dns", "dns_search", "dns_opt", "mac_address"}
}

func (p *project) plan(t Target, o Options) (plan, error) {
	s, err := p.find(t.Service)
	if err != nil {
		return plan{}, err
	}
	if err := p.checkAttachable(t, s); err != nil {
		return plan{}, err
	}
	made := plan{Target: t, profiles: s["profiles"]}
	if made.why = p.whyJoined(t.Service, s); made.why != "" {
		return made.joined(), nil
	}
	for _, key := range movable() {
		if value, written := s[key]; written {
			made.reset = append(made.reset, key)
			if key != "networks" && key != "ports" {
				made.moved = append(made.moved, yaml.MapItem{Key: key, Value: value})
			}
		}
	}
	if _, written := s["links"]; written { // service names resolve without links
		made.reset = append(made.reset, "links")
	}
	if o.Legacy && len(made.reset) > 0 {
		made.why = fmt.Sprintf("docker-compose 1.x cannot remove %s from %s", strings.Join(made.reset, ", "), t.Service)
		return made.joined(), nil
	}
	networks, err := p.networks(t.Service, s)
	if err != nil {
		return plan{}, err
	}
	made.moved = append(made.moved, yaml.MapItem{Key: "networks", Value: networks})
	made.movePorts(s)
	return made, nil
}

// joined returns the plan without a holder, with a note that gives the reason.
func (m plan) joined() plan {
	m.form, m.moved, m.reset = Joined, nil, nil
	m.notes = []string{fmt.Sprintf("the sidecar joins the network of %s, since %s", m.Service, m.why)}
	return m
}

// checkAttachable returns an error if the service cannot have a sidecar.
func (p *project) checkAttachable(t Target, s service) error {
	mode, _ := s["network_mode"].(string)
	switch kind, owner, _ := strings.Cut(mode, ":"); {
	case mode == "host":
		return p.errorAt(t.Service, "network_mode", "it uses the host network; run the sidecar directly on the host, or as a service with the same network_mode")
	case mode == "none":
		return p.errorAt(t.Service, "network_mode", "it has no network: there is nothing to proxy")
	case kind == "service":
		return p.errorAt(t.Service, "network_mode", "it shares the network of %s: attach the sidecar to that (--compose %s:%d)", owner, owner, t.Port)
	case kind == "container":
		return p.errorAt(t.Service, "network_mode", "it shares the network of the container %s, which is not in this file: add a service for the sidecar with the same network_mode", owner)
	}
	for _, key := range []string{"scale", "deploy"} {
		if n := replicas(s, key); n != "" && n != "1" {
			return p.errorAt(t.Service, key, "it has %s containers, and a sidecar serves one: split it into services with one container and one sidecar each", n)
		}
	}
	for _, name := range []string{t.Sidecar(), t.Holder(), t.Authority()} {
		if _, taken := p.services[name]; taken {
			return p.errorAt(name, "", "a service with this name already exists; rename it, because the sidecar of %s needs the name", t.Service)
		}
	}
	return nil
}

// replicas returns the number of containers that a key asks for, as written, or "" if it
// does not say.
func replicas(s service, key string) string {
	value := s[key]
	if key == "deploy" {
		deploy, _ := value.(yaml.MapSlice)
		if value = deploy.ToMap()["replicas"]; value == nil && deploy.ToMap()["mode"] == "global" {
			return "global"
		}
	}
	if value == nil {
		return ""
	}
	return fmt.Sprint(value)
}

// whyJoined returns the reason why no other container can own the service's network, or
// "".
func (p *project) whyJoined(name string, s service) string {
	mode, _ := s["network_mode"].(string)
	joiners := p.joiners(name)
	switch {
	case s["extends"] != nil:
		return name + " extends another service, whose ports and networks are not known here"
	case mode != "":
		return fmt.Sprintf("%s has network_mode: %s, which a network of this project cannot replace", name, mode)
	case len(joiners) > 0:
		return strings.Join(joiners, ", ") + " already shares the network of " + name
	case s["external_links"] != nil || hasAliases(s["links"]):
		return name + " has links with aliases, which a network does not provide"
	case tunesNetwork(s["sysctls"]):
		return name + " sets network sysctls"
	}
	return ""
}

// hasAliases reports whether a link gives a service another name.
func hasAliases(links any) bool {
	list, _ := links.([]any)
	for _, link := range list {
		service, alias, renamed := strings.Cut(fmt.Sprint(link), ":")
		if renamed && alias != service {
			return true
		}
	}
	return false
}

func tunesNetwork(sysctls any) bool {
	switch sysctls := sysctls.(type) {
	case []any:
		for _, s := range sysctls {
			if strings.HasPrefix(fmt.Sprint(s), "net.") {
				return true
			}
		}
	case yaml.MapSlice:
		for _, s := range sysctls {
			if strings.HasPrefix(fmt.Sprint(s.Key), "net.") {
				return true
			}
		}
	}
	return false
}

// gossipAlias is the name by which sidecars find each other.
const gossipAlias = "outrider"

// networks returns the networks of the service, with its names in them as aliases.
func (p *project) networks(name string, s service) (yaml.MapSlice, error) {
	names := []any{name, gossipAlias}
	if container, ok := s["container_name"].(string); ok && container != name {
		names = []any{name, container, gossipAlias}
	}
	switch written := s["networks"].(type) {
	case nil:
		return yaml.MapSlice{{Key: "default", Value: withAliases(nil, names)}}, nil
	case []any:
		var networks yaml.MapSlice
		for _, network := range written {
			networks = append(networks, yaml.MapItem{Key: network, Value: withAliases(nil, names)})
		}
		return networks, nil
	case yaml.MapSlice:
		var networks yaml.MapSlice
		for _, n := range written {
			settings, _ := n.Value.(yaml.MapSlice)
			networks = append(networks, yaml.MapItem{Key: n.Key, Value: withAliases(settings, names)})
		}
		return networks, nil
	}
	return nil, p.errorAt(name, "networks", "expected a list or a mapping of networks")
}

func withAliases(settings yaml.MapSlice, names []any) yaml.MapSlice {
	with := yaml.MapSlice{}
	aliases := names
	for _, item := range settings {
		if item.Key == "aliases" {
			own, _ := item.Value.([]any)
			aliases = append(append([]any{}, own...), names...)
			continue
		}
		with = append(with, item)
	}
	return append(with, yaml.MapItem{Key: "aliases", Value: aliases})
}

// movePorts moves the published ports to the holder. Those that led to the app now lead to
// the sidecar.
func (m *plan) movePorts(s service) {
	written, _ := s["ports"].([]any)
	if len(written) == 0 {
		return
	}
	var ports []any
	led := false
	for _, port := range written {
		moved, through := m.throughSidecar(port)
		if through && m.url == "" {
			m.url = urlOf(moved)
		}
		led = led || through
		ports = append(ports, moved)
	}
	m.moved = append(m.moved, yaml.MapItem{Key: "ports", Value: ports})
	if !led {
		m.notes = append(m.notes, fmt.Sprintf("no published port of %s maps to %d, so none goes through the sidecar. To route one through it, publish it as HOSTPORT:%d", m.Service, m.Port, In))
	}
}

// throughSidecar returns a published port with the sidecar as its target, if its target was the app.
func (m *plan) throughSidecar(port any) (moved any, led bool) {
	app := strconv.Itoa(m.Port)
	if long, ok := port.(yaml.MapSlice); ok {
		copied := append(yaml.MapSlice{}, long...)
		for i, item := range copied {
			if item.Key == "target" && fmt.Sprint(item.Value) == app && long.ToMap()["protocol"] != "udp" {
				copied[i].Value, led = In, true
			}
		}
		return copied, led
	}
	short := strings.TrimSuffix(fmt.Sprint(port), "/tcp")
	if before, ok := strings.CutSuffix(short, app); ok && (before == "" || strings.HasSuffix(before, ":")) {
		return before + strconv.Itoa(In), true
	}
	return port, false
}

// urlOf returns the address at which the host reaches a published port, or "" if the file does not
// say it: the port is random, a range or a variable, or belongs to another address.
func urlOf(port any) string {
	host, published := "", ""
	switch port := port.(type) {
	case yaml.MapSlice:
		written := port.ToMap()
		host, _ = written["host_ip"].(string)
		published = fmt.Sprint(written["published"])
	default:
		parts := strings.Split(fmt.Sprint(port), ":")
		if len(parts) < 2 {
			return ""
		}
		host, published = strings.Join(parts[:len(parts)-2], ":"), parts[len(parts)-2]
	}
	if _, err := strconv.ParseUint(published, 10, 16); err != nil {
		return ""
	}
	switch host {
	case "", "0.0.0.0", "127.0.0.1":
		return "http://localhost:" + published
	case "[::1]", "::1":
		return "http://[::1]:" + published
	}
	return "http://" + host + ":" + published
}

// publishAdmin publishes the admin port of a holder on the host's loopback address.
func (m *plan) publishAdmin() {
	port := fmt.Sprintf("127.0.0.1:%d:%[1]d", m.admin)
	for i, item := range m.moved {
		if ports, ok := item.Value.([]any); ok && item.Key == "ports" {
			m.moved[i].Value = append(ports, port)
			return
		}
	}
	m.moved = append(m.moved, yaml.MapItem{Key: "ports", Value: []any{port}})
}
