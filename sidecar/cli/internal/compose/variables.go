package compose

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"github.com/compose-spec/compose-go/v2/template"
)

// Variables are the values that compose inserts into a project. They decide what is written, and are
// never written themselves: the override file gets the reference.
type Variables map[string]string

// ReadVariables returns the variables of an environment, as NAME=value, and of the file .env in a folder.
func ReadVariables(environment []string, folder string) (Variables, error) {
	v := Variables{}
	for _, variable := range environment {
		name, value, _ := strings.Cut(variable, "=")
		v[name] = value
	}
	return v.withProject(folder)
}

// withProject adds the files from which compose takes the variables of the main project.
func (v Variables) withProject(folder string) (Variables, error) {
	switch {
	case v["COMPOSE_ENV_FILES"] != "":
		return v.withFiles(strings.Split(v["COMPOSE_ENV_FILES"], ","))
	case v["COMPOSE_DISABLE_ENV_FILE"] == "1" || isTrue(v["COMPOSE_DISABLE_ENV_FILE"]):
		return v.withFiles(nil)
	}
	return v.withFolder(folder)
}

func (v Variables) withFolder(folder string) (Variables, error) {
	file := filepath.Join(folder, ".env")
	if info, err := os.Stat(file); err == nil && !info.IsDir() { // a folder .env is Python's
		return v.withFiles([]string{file})
	}
	return v.withFiles(nil)
}

// withFiles returns a copy with the variables of the files that are not set yet.
func (v Variables) withFiles(files []string) (Variables, error) {
	all := Variables{}
	for _, file := range files {
		if err := all.readFile(file, "", v.lookup); err != nil {
			return nil, fmt.Errorf("the variables of the project in %s: %w", file, err)
		}
	}
	maps.Copy(all, v)
	return all, nil
}

func (v Variables) lookup(name string) (string, bool) {
	text, found := v[name]
	return text, found
}

// resolve returns a scalar with the values of its variables. It returns one with a required variable
// that is not set as written: the variable may be set only where the project runs.
func (v Variables) resolve(value any) string {
	resolved, err := template.SubstituteWithOptions(textOf(value), v.lookup, template.WithoutLogging)
	if err != nil {
		return textOf(value)
	}
	return resolved
}

func (v Variables) resolveAll(value any) []string {
	all := scalars(value)
	for i, text := range all {
		all[i] = v.resolve(text)
	}
	return all
}

// verbatim returns words in the form in which compose finds no variables in them.
func verbatim(words []string) []any {
	list := []any{}
	for _, word := range words {
		list = append(list, escape(word))
	}
	return list
}

func escape(text string) string { return strings.ReplaceAll(text, "$", "$$") }

// hasVariable reports whether a text has a dollar sign that is not escaped.
func hasVariable(text string) bool { return strings.Contains(strings.ReplaceAll(text, "$$", ""), "$") }

// cutOutsideVariables is like [strings.Cut], but skips the separators in ${...}.
func cutOutsideVariables(text string, separator rune) (before, after string, found bool) {
	depth := 0
	for i, c := range text {
		switch {
		case c == '{':
			depth++
		case c == '}':
			depth--
		case c == separator && depth == 0:
			return text[:i], text[i+1:], true
		}
	}
	return text, "", false
}
