package compose

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/dotenv"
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
		all = all.with(variable{name: e.key, value: s.resolve(e.value), written: textOf(e.value), canCopy: true})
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

// readEnvFiles reads the files of env_file. One that cannot be read is no error: it may exist only where
// the project runs.
func (s *service) readEnvFiles() {
	for _, item := range items(s.get("env_file")) {
		settings, _ := item.(mapping)
		file := textOf(settings.get("path"))
		values, err := s.readEnvFile(file)
		if err != nil && (!errors.Is(err, fs.ErrNotExist) || s.resolve(settings.get("required")) != "false") {
			s.unreadFiles = append(s.unreadFiles, fmt.Sprintf("the variables of %s in %s were not taken into account: %v", s.name, file, err))
		}
		for _, name := range slices.Sorted(maps.Keys(values)) {
			s.envFiles = s.envFiles.with(variable{name: name, value: values[name], file: file})
		}
	}
}

func (s *service) readEnvFile(file string) (map[string]string, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	values, err := dotenv.UnmarshalBytesWithLookup(text, func(name string) (string, bool) {
		if v, found := s.envFiles.lookup(name); found {
			return v.value, true
		}
		value, found := s.Variables[name]
		return value, found
	})
	if err != nil { // its text would quote the file
		return nil, errors.New("it has a line that is not NAME=value")
	}
	return values, nil
}
