package compose

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/compose-spec/compose-go/v2/dotenv"
	"github.com/compose-spec/compose-go/v2/template"

	"outrider/scripting/support/textfile"
	"outrider/sidecar/internal/host/watch"
)

// readEnvFiles reads the files of env_file. One that cannot be read is no error: it may exist only where
// the project runs.
func (s *service) readEnvFiles() {
	for _, item := range items(s.get("env_file")) {
		settings, _ := item.(mapping)
		file, values := textOf(settings.get("path")), Variables{}
		if err := values.readFile(file, s.resolve(settings.get("format")), s.lookupForEnvFile); err != nil {
			if !errors.Is(err, fs.ErrNotExist) || s.resolve(settings.get("required")) != "false" {
				s.unreadFiles = append(s.unreadFiles, fmt.Sprintf("the variables of %s in %s were not taken into account: %v", s.name, file, err))
			}
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(values)) {
			s.envFiles = s.envFiles.with(variable{name: name, value: values[name], file: file})
		}
	}
}

// lookupForEnvFile returns a variable of an earlier file of env_file, or else of the project.
func (s *service) lookupForEnvFile(name string) (string, bool) {
	if v, found := s.envFiles.lookup(name); found {
		return v.value, true
	}
	return s.lookup(name)
}

// readFile adds the variables of a file; the format "" is that of .env. The error never quotes the file,
// which may hold secrets.
func (v Variables) readFile(file, format string, lookup dotenv.LookupFn) error {
	text, err := watch.ReadFile(file, watch.MaxSize)
	if err != nil {
		return err
	}
	switch format {
	case "", dotenv.DotEnv:
		return v.parseDotEnv(text, lookup)
	case "raw":
		return v.parseRaw(text, lookup)
	}
	return fmt.Errorf("its format %q is unknown; write raw, or leave the key out", format)
}

func (v Variables) parseDotEnv(text []byte, lookup dotenv.LookupFn) error {
	left, last := budget(maxInserted), ""
	err := dotenv.ParseWithFormat(bytes.NewReader(text), "", v, left.meter(func(name string) (string, bool) {
		if !left.exceeded() {
			last = name
		}
		if value, found := lookup(name); found {
			return value, true
		}
		return v.lookup(name)
	}), dotenv.DotEnv)
	if left.exceeded() { // last has a value, so it is a name and not part of a secret
		return fmt.Errorf("its values expand to more than %d MiB where ${%s} is inserted; check for values that repeat earlier ones", maxInserted>>20, last)
	}
	if err == nil {
		return nil
	}
	if _, ok := errors.AsType[*template.MissingRequiredError](err); ok {
		return errors.New("a value requires a variable that is not set; `docker compose config` names it")
	}
	if _, ok := errors.AsType[*template.InvalidTemplateError](err); ok {
		return errors.New("a value has a ${ that starts no variable; put that value in single quotes")
	}
	var line int
	if _, err := fmt.Sscanf(fmt.Sprint(errors.Unwrap(err)), "line %d:", &line); err == nil {
		// For an open quote, the parser counts on to the end of the file.
		return fmt.Errorf("line %d is not NAME=value, or an earlier quote is not closed", line)
	}
	return errors.New("it has a line that is not NAME=value")
}

// parseRaw reads the format of `docker run --env-file`: a value is the rest of its line, with all quotes,
// dollar signs and spaces, and a name alone passes that variable on.
func (v Variables) parseRaw(text []byte, lookup dotenv.LookupFn) error {
	text, err := textfile.Decode(text)
	if err != nil {
		return err
	}
	for i, line := range strings.Split(string(text), "\n") {
		line = strings.TrimLeftFunc(strings.TrimSuffix(line, "\r"), unicode.IsSpace)
		if line == "" || line[0] == '#' {
			continue
		}
		name, value, isSet := strings.Cut(line, "=")
		if name == "" || strings.ContainsAny(name, " \t") {
			return fmt.Errorf("line %d is not NAME=value", i+1)
		}
		if !isSet {
			value, isSet = lookup(name)
		}
		if isSet {
			v[name] = value
		}
	}
	return nil
}
