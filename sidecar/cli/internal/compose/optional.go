package compose

import (
	"slices"
	"strings"
)

// optionalWait is the on_all_down of a service that may not run at all. It is not zero, because a sidecar
// that has just started has yet to learn of the replicas.
const optionalWait = "2s"

// shortenWaits returns the on_all_down of the optional services that the member calls, by service.name.
func (m *member) shortenWaits(members []*member) map[string]string {
	waits := map[string]string{}
	var shortened []string
	for _, called := range members {
		isCalled := slices.ContainsFunc(m.calls, func(c Call) bool { return c.Name == called.name })
		switch {
		case !isCalled || !called.service.isOptionalFor(m.service):
		case m.kept.mapping == nil:
			waits[called.name], shortened = optionalWait, append(shortened, called.Service)
		case m.kept.get("clusters", called.name, "on_all_down") == nil:
			m.note("while the profile of %s is off, each call of %s to it waits 60s; write clusters.%s.on_all_down: %s in the outrider.yaml of %[2]s",
				called.Service, m.Service, called.name, optionalWait)
		}
	}
	if len(shortened) > 0 {
		m.note("a profile can leave out %s, so calls of %s wait only %s for a replica there, also during a start or a deployment",
			strings.Join(shortened, ", "), m.Service, optionalWait)
	}
	return waits
}

// isOptionalFor reports whether some choice of profiles starts the caller without the service.
func (s *service) isOptionalFor(caller *service) bool {
	isRequired := caller.section("depends_on").has(s.name) && !isFalse(caller.text("depends_on", s.name, "required"))
	if isRequired || s.startsByDefault() {
		return false
	}
	return len(caller.profiles()) == 0 || slices.ContainsFunc(caller.profiles(), func(name string) bool { return !slices.Contains(s.profiles(), name) })
}

// startsByDefault reports whether the service has no profile, or one that COMPOSE_PROFILES turns on.
func (s *service) startsByDefault() bool {
	return len(s.profiles()) == 0 || slices.ContainsFunc(strings.Split(s.Variables["COMPOSE_PROFILES"], ","), func(name string) bool {
		return name == "*" || slices.Contains(s.profiles(), strings.TrimSpace(name))
	})
}

func (s *service) profiles() []string { return s.resolveAll(s.get("profiles")) }
