package compose

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// project is the result of merging compose files. It has the services of all profiles.
type project struct {
	name      string
	files     []string
	variables Variables
	services  []*service // in the order of the files
	top       mapping    // the keys next to services
}

// service is a service of a project.
type service struct {
	mapping
	Variables // those of its own project, if it is included

	name   string
	at     string // file:line
	folder string // that of its own project

	envFiles    environment // the variables of env_file
	unreadFiles []string    // the reasons why files of env_file could not be read
}

// add merges a definition of a service into the project.
func (p *project) add(e entry, keys mapping, variables Variables, folder string) {
	if e.tag == "!reset" || e.tag == "!override" {
		p.services = slices.DeleteFunc(p.services, func(s *service) bool { return s.name == e.key })
	}
	if e.tag == "!reset" {
		return
	}
	s := p.service(e.key)
	if s == nil {
		s = &service{name: e.key, at: e.at, folder: folder, Variables: variables}
		p.services = append(p.services, s)
	}
	s.mapping = merge(s.mapping, keys)
}

// service returns the service with this name, or nil.
func (p *project) service(name string) *service {
	for _, s := range p.services {
		if s.name == name {
			return s
		}
	}
	return nil
}

// find returns the service of a target that has no sidecar yet.
func (p *project) find(t Target) (*service, error) {
	s := p.service(t.Service)
	switch {
	case s == nil:
		names := p.names(func(*service) bool { return true })
		return nil, fmt.Errorf("%s has no service %q: its services are %s", strings.Join(p.files, " with "), t.Service, strings.Join(names, ", "))
	case !regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9._-]*$`).MatchString(s.name):
		return nil, s.errorAt("", "rename it: a name has letters, digits, '.', '_' and '-', and starts with a letter or digit")
	case strings.Contains(strings.Join(scalars(s.get("entrypoint")), " "), programPath):
		return nil, s.errorAt("entrypoint", "it already runs through a sidecar; to replace that, write the same file again with --force")
	}
	if other := p.service(t.Sidecar()); other != nil {
		return nil, other.errorAt("", "a service with this name already exists; if it is not a sidecar of %s, rename it, because that needs the name", t.Service)
	}
	if _, ok := s.get("networks").(mapping); !ok && s.get("networks") != nil {
		return nil, s.errorAt("networks", "expected a list or a mapping of networks")
	}
	for _, network := range s.section("networks") {
		if network.writtenKey != "" && network.key != "default" && !p.top.section("networks").has(network.key) {
			return nil, s.errorAt("networks", "%s names no network of the project; the override file needs the name, so set the variable, as in .env", network.writtenKey)
		}
	}
	return s, nil
}

// each calls plan for the service of each target, and returns all errors.
func (p *project) each(targets []Target, plan func(Target, *service) error) error {
	var errs []error
	for i, t := range targets {
		s, err := p.find(t)
		switch {
		case slices.ContainsFunc(targets[:i], func(other Target) bool { return other.Service == t.Service }):
			err = fmt.Errorf("%s is listed twice; a sidecar serves only one port", t.Service)
		case err == nil:
			err = plan(t, s)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// names returns the sorted names of the services that match.
func (p *project) names(match func(*service) bool) []string {
	var names []string
	for _, s := range p.services {
		if match(s) {
			names = append(names, s.name)
		}
	}
	slices.Sort(names)
	return names
}

// joiners returns the services that share the network of the given one.
func (p *project) joiners(s *service) []string {
	return p.names(func(other *service) bool { return other.text("network_mode") == "service:"+s.name })
}

// volumeSharers returns the services that mount all volumes of the given one, without the targets.
func (p *project) volumeSharers(s *service, targets []Target) []string {
	return p.names(func(other *service) bool {
		return !other.isAmong(targets) && slices.ContainsFunc(other.resolveAll(other.get("volumes_from")), func(source string) bool {
			name, _, _ := strings.Cut(source, ":")
			return name == s.name
		})
	})
}

func (s *service) isAmong(targets []Target) bool {
	return slices.ContainsFunc(targets, func(t Target) bool { return t.Service == s.name })
}

// checkCopy returns an error if a value of a service would mean something else in the override file.
func (p *project) checkCopy(s *service, value any) error {
	for _, text := range scalars(value) {
		if s.resolve(text) != p.variables.resolve(text) {
			return s.errorAt("", "%q has to be copied, but the override file cannot see the variables of an included project; set them in the .env next to %s", text, p.files[0])
		}
	}
	return nil
}

// errorAt returns an error about the service, with the line of the key if it has that.
func (s *service) errorAt(key, format string, args ...any) error {
	at := s.at
	if i := s.index(key); i >= 0 {
		at = s.mapping[i].at
	}
	return fmt.Errorf("%s: %s: %s", at, s.name, fmt.Sprintf(format, args...))
}

// text returns a scalar with the values of its variables; "" if it is missing.
func (s *service) text(key string, further ...string) string {
	return s.resolve(s.get(key, further...))
}

// networks returns the networks of the service, and none if it has a network_mode.
func (s *service) networks() []string {
	switch {
	case s.text("network_mode") != "":
		return nil
	case len(s.section("networks")) == 0:
		return []string{"default"}
	}
	return s.section("networks").keys()
}

// networkNotes names the networks that a variable chooses. The override file has them as keys, which take no variables.
func (s *service) networkNotes() (notes []string) {
	for _, network := range s.section("networks") {
		if network.writtenKey != "" {
			notes = append(notes, fmt.Sprintf("the network %s of %s is copied as %s; run init again after you change the variable", network.writtenKey, s.name, network.key))
		}
	}
	return notes
}

func (s *service) sharesNetwork(other *service) bool {
	return slices.ContainsFunc(s.networks(), func(network string) bool { return slices.Contains(other.networks(), network) })
}

// replicas returns the number of containers as written, or "global", and the key that says so.
func (s *service) replicas() (written, key string) {
	if s.get("scale") != nil {
		return textOf(s.get("scale")), "scale"
	}
	if s.text("deploy", "mode") == "global" {
		return "global", "deploy"
	}
	return cmp.Or(textOf(s.get("deploy", "replicas")), "1"), "deploy"
}

// mentions reports whether the settings of the service suggest that it calls a host.
func (s *service) mentions(host string) bool {
	name := regexp.MustCompile(`(^|[/@=,\s])` + regexp.QuoteMeta(host) + `($|[:/,\s])`)
	texts := append(s.resolveAll([]any{s.get("environment"), s.get("command"), s.get("links")}), s.envFiles.values()...)
	return s.section("depends_on").has(host) || slices.ContainsFunc(texts, name.MatchString)
}
