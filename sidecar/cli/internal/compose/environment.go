package compose

import (
	"regexp"
	"slices"
	"strings"
)

// environment holds the variables of a container, each once.
type environment []variable

// variable is a variable of a container.
type variable struct {
	name, value string
	written     string // how the override file can repeat the value, if canCopy
	canCopy     bool   // false if it may be a secret: a value of env_file, or a URL with a password in the image
	file        string // where a value that cannot be copied comes from
}

// environment returns the variables that the container of a service gets: from its image, from env_file
// and from the key environment, of which the later wins.
func (p *project) environment(s *service, image Image) environment {
	var all environment
	for _, text := range image.Env {
		name, value, _ := strings.Cut(text, "=")
		all = all.with(variable{name: name, value: value, written: escape(value), canCopy: !urlWithUser.MatchString(value), file: "its image"})
	}
	for _, v := range s.envFiles {
		switch value, isSet := p.variables[v.name]; {
		case isSet && value == v.value: // as when the file is the project's .env
			v.written, v.canCopy = "${"+v.name+":-}", true
		case isNoProxy(v.name):
			v.written, v.canCopy = escape(v.value), true
		}
		all = all.with(v)
	}
	for _, e := range s.section("environment") {
		if e.value == nil { // passed on from compose's own environment
			e.value = "${" + e.key + ":-}"
		}
		_, isInserted := e.value.(inserted)
		all = all.with(variable{name: e.key, value: s.resolve(e.value), written: textOf(e.value), canCopy: !isInserted, file: e.writtenKey})
	}
	return all
}

var urlWithUser = regexp.MustCompile(`(://|^[^\s/]*:)[^\s/]*@`) // a proxy may lack the scheme

func isNoProxy(name string) bool { return name == "no_proxy" || name == "NO_PROXY" }

func (e environment) with(v variable) environment {
	return append(slices.DeleteFunc(e, func(other variable) bool { return other.name == v.name }), v)
}

func (e environment) lookup(name string) (variable, bool) {
	for _, v := range e {
		if v.name == name {
			return v, true
		}
	}
	return variable{}, false
}

// value returns "" for a variable that is not set.
func (e environment) value(name string) string {
	v, _ := e.lookup(name)
	return v.value
}

func (e environment) values() []string {
	var values []string
	for _, v := range e {
		values = append(values, v.value)
	}
	return values
}
