package compose

import (
	"slices"
	"strings"
)

// Docker resolves a link by the name of the linked container. A container that has joined a holder has no
// address, so the holder needs that name as an alias.

// linked returns the services that the links of the service name.
func (s *service) linked() []string {
	var names []string
	for _, link := range s.resolveAll(s.get("links")) {
		name, _, _ := strings.Cut(link, ":")
		names = append(names, name)
	}
	return names
}

// containerNames returns the names that the container of the service can have, as far as the override file
// can express them: docker-compose 1.x has no variable for the project's name, which -p can change.
func (s *service) containerNames(legacy bool) []any {
	switch container := s.text("container_name"); {
	case container != "" && container != s.name:
		return []any{s.get("container_name")}
	case container != "" || legacy:
		return nil
	}
	const project = "${COMPOSE_PROJECT_NAME}"
	return []any{project + "-" + s.name + "-1", project + "_" + s.name + "_1"} // the second with --compatibility
}

// brokenLinkers returns the services whose links to the given one would not lead to its holder.
func (p *project) brokenLinkers(s *service, legacy bool) []string {
	if !legacy || s.text("container_name") != "" {
		return nil
	}
	return p.names(func(other *service) bool { return slices.Contains(other.linked(), s.name) })
}

// linkDependencies returns the entries of depends_on that only the links of the service imply.
func (s *service) linkDependencies() mapping {
	var needs mapping
	for _, name := range s.linked() {
		if !s.section("depends_on").has(name) {
			needs = needs.put(condition(name, "service_started"))
		}
	}
	return needs
}

// linkAliases returns the other names that the links of the service give to a service, as written.
func (s *service) linkAliases(linked string) []string {
	var aliases []string
	for _, link := range scalars(s.get("links")) {
		name, alias, renamed := strings.Cut(s.resolve(link), ":")
		if !renamed || name != linked || alias == linked {
			continue
		}
		if _, written, found := cutOutsideVariables(link, ':'); found {
			alias = written
		}
		aliases = append(aliases, alias)
	}
	return aliases
}
