package compose

import (
	"fmt"
	"slices"
	"strings"
)

// The functions of this file describe traffic that passes no sidecar, for [Override.Bypass].

func publishedBypass(s *service, direct []binding) []string {
	const shown = 6 // a range has many
	var ports []string
	for _, b := range direct {
		if !slices.Contains(ports, b.String()) {
			ports = append(ports, b.String())
		}
	}
	switch {
	case len(ports) == 0:
		return nil
	case len(ports) > shown:
		ports = append(ports[:shown], "and more")
	}
	return []string{fmt.Sprintf("requests to the ports that %s publishes as %s", s.name, strings.Join(ports, ", "))}
}

// inboundBypass describes the calls that reach an app next to its sidecar.
func (p *project) inboundBypass(m plan, s *service) string {
	if m.capture != 0 {
		return fmt.Sprintf("calls to ports of %s other than %d, and its calls to itself", m.Service, m.Port)
	}
	callers := "other containers"
	if known := p.callers(s, nil); len(known) > 0 {
		callers += ", such as " + strings.Join(known, ", ") + ","
	}
	unchanged := "--capture"
	switch {
	case m.needsNewer:
		unchanged = "--services, or with --capture and Docker Compose 2.24.4 or newer"
	case m.form == Joined:
		unchanged = "--services"
	}
	return fmt.Sprintf("calls of %s to %s:%d; they pass the sidecar at %[2]s:%[4]d, or unchanged with %s", callers, m.Service, m.Port, In, unchanged)
}

// newPortBypass describes the calls that reach an app whose former port the sidecar has taken.
func newPortBypass(t Target) string {
	return fmt.Sprintf("calls of other containers to the new port of %s, which it gets as PORT; to prevent them, let the app listen on 127.0.0.1, and write auto as app.address", t.Service)
}

func outboundBypass(t Target) string {
	return fmt.Sprintf("the calls that %s makes, except those to 127.0.0.1:%d; --outbound includes them", t.Service, Out)
}

// samePortBypass describes the calls to services with the caller's own port. The app keeps that port on all
// addresses, so its sidecar cannot listen there.
func samePortBypass(t Target, called []string, outbound bool) string {
	calls := fmt.Sprintf("calls of %s to %s", t.Service, strings.Join(called, ", "))
	if outbound {
		return fmt.Sprintf("%s by a client that ignores http_proxy, because %s has port %d too", calls, t.Service, t.Port)
	}
	return fmt.Sprintf("%s, because %s has port %d too; give each service its own port, or add --outbound", calls, t.Service, t.Port)
}

// callers returns the services that seem to call the given one, without the targets.
func (p *project) callers(s *service, targets []Target) []string {
	return p.names(func(other *service) bool {
		return other != s && !other.isAmong(targets) && other.sharesNetwork(s) && other.mentions(s.name)
	})
}

// meshBypass describes what passes no sidecar among services that find each other.
func (p *project) meshBypass(members []*member, targets []Target) []string {
	var all, ports []string
	for _, m := range members {
		all = append(append(all, m.bypass...), publishedBypass(m.service, m.service.published())...)
		if m.Port == 0 {
			continue
		}
		ports = append(ports, fmt.Sprintf("%s:%d", m.Service, m.Port))
		if callers := p.callers(m.service, targets); len(callers) > 0 {
			all = append(all, fmt.Sprintf("calls of %s to %s are not balanced or encrypted by a sidecar; to change that, add --compose %s:PORT, or without :PORT for a worker", strings.Join(callers, ", "), m.Service, callers[0]))
		}
	}
	if len(ports) > 0 {
		all = append(all, fmt.Sprintf("any container can still reach %s directly; to prevent that, let the app listen on 127.0.0.1, and write that as app.address", strings.Join(ports, ", ")))
	}
	if len(members) > 1 {
		all = append(all, "calls of clients that ask DNS and ignore /etc/hosts, such as nginx with `resolver 127.0.0.11` and a variable in proxy_pass")
	}
	return append(all, "calls to all other hosts, such as databases; with --outbound, only those that are not HTTP or HTTPS")
}
