package compose

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/go-connections/nat"
)

// binding is a published port. An entry of ports with a range has several.
type binding struct {
	host, published string // "" for any; published may be a range
	target          int
	udp             bool
}

// bindings returns the meaning of an entry of ports; nil if a variable in it is not set.
func (s *service) bindings(written any) []binding {
	if long, ok := written.(mapping); ok {
		target, err := strconv.Atoi(s.resolve(long.get("target")))
		if err != nil {
			return nil
		}
		return []binding{{s.resolve(long.get("host_ip")), s.resolve(long.get("published")), target, strings.EqualFold(s.resolve(long.get("protocol")), "udp")}}
	}
	parsed, err := nat.ParsePortSpec(s.resolve(written))
	if _, target := cutTarget(textOf(written)); err != nil {
		parsed, _ = nat.ParsePortSpec(s.resolve(target)) // only the host's side may be unknown
	}
	var all []binding
	for _, p := range parsed {
		all = append(all, binding{p.Binding.HostIP, p.Binding.HostPort, p.Port.Int(), p.Port.Proto() == "udp"})
	}
	return all
}

// cutTarget splits a short entry of ports after its last colon that is not part of a variable.
func cutTarget(written string) (before, target string) {
	for rest, found := written, true; found; {
		target, rest, found = cutOutsideVariables(rest, ':')
	}
	return strings.TrimSuffix(written, target), target
}

// ports returns the entries of ports. Of those with the same meaning, compose uses one.
func (s *service) ports() []any {
	var unique []any
	for _, written := range items(s.get("ports")) {
		meaning := s.bindings(written)
		if meaning == nil || !slices.ContainsFunc(unique, func(other any) bool { return slices.Equal(s.bindings(other), meaning) }) {
			unique = append(unique, written)
		}
	}
	return unique
}

func (s *service) published() []binding {
	var all []binding
	for _, written := range s.ports() {
		all = append(all, s.bindings(written)...)
	}
	return all
}

// declaredPorts returns the ports of the container that the service publishes or exposes, and the further exposed ones.
func (s *service) declaredPorts(exposed ...string) map[int]bool {
	ports := map[int]bool{}
	for _, b := range s.published() {
		ports[b.target] = true
	}
	for _, port := range append(exposed, s.resolveAll(s.get("expose"))...) {
		if n, err := strconv.Atoi(strings.TrimSuffix(port, "/tcp")); err == nil {
			ports[n] = true
		}
	}
	return ports
}

// redirect returns an entry of ports with another target, if it leads to the port from and no other.
func (s *service) redirect(written any, from, to int) (redirected any, ok bool) {
	if b := s.bindings(written); len(b) != 1 || !b[0].leadsTo(from) {
		return written, false
	}
	if long, ok := written.(mapping); ok {
		return long.with("target", literal(strconv.Itoa(to))), true
	}
	before, target := cutTarget(textOf(written))
	if strings.Contains(s.resolve(target), ":") { // one variable has both sides
		return written, false
	}
	return before + strconv.Itoa(to), true
}

func (b binding) leadsTo(port int) bool { return b.target == port && !b.udp }

// isFixed reports whether the binding takes one given port of the host, which only one container can have.
func (b binding) isFixed() bool {
	n, err := strconv.Atoi(b.published)
	return err == nil && n > 0
}

func (b binding) String() string {
	if b.published == "" {
		return strconv.Itoa(b.target)
	}
	return fmt.Sprintf("%s:%d", b.published, b.target)
}

// urlOf returns the address at which the host reaches a port of the container, or "" if it is not fixed.
func urlOf(bindings []binding, port int) string {
	for _, b := range bindings {
		if b.leadsTo(port) && b.isFixed() {
			host := strings.Trim(b.host, "[]")
			if host == "0.0.0.0" || host == "127.0.0.1" {
				host = ""
			}
			return "http://" + net.JoinHostPort(cmp.Or(host, "localhost"), b.published)
		}
	}
	return ""
}
