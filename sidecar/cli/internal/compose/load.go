package compose

import (
	"cmp"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"outrider/sidecar/internal/host/watch"
)

// load reads a project as compose does: its first file, which has this text, then o.Files.
//
// The loader of compose-go is not used: if it leaves variables unexpanded, it cannot follow an extends or include
// whose path has one, and it returns no lines. integration/test/attach compares both.
func load(file string, text []byte, o Options) (*project, error) {
	folder := filepath.Dir(file)
	variables, err := o.Variables.withProject(folder)
	if err != nil {
		return nil, err
	}
	p := &project{files: append([]string{file}, o.Files...), variables: variables}
	l := loader{folder: folder, variables: variables, texts: map[string][]byte{file: text}, bases: map[string]mapping{}, budget: new(budget(maxProject))}
	if err := l.addFiles(p, p.files); err != nil {
		return nil, err
	}
	if len(p.services) == 0 {
		return nil, fmt.Errorf("%s has no services: is it a compose file? The oldest format, without services, is not supported", file)
	}
	absolute, err := filepath.Abs(folder)
	if err != nil {
		return nil, err
	}
	p.name = projectName(cmp.Or(variables["COMPOSE_PROJECT_NAME"], variables.resolve(p.top.get("name")), filepath.Base(absolute)))
	variables["COMPOSE_PROJECT_NAME"] = p.name
	for _, s := range p.services {
		s.readEnvFiles()
	}
	return p, nil
}

func projectName(text string) string {
	return strings.TrimLeft(regexp.MustCompile(`[^a-z0-9_-]`).ReplaceAllString(strings.ToLower(text), ""), "_-")
}

// loader reads the files of a project, or of one that it includes.
type loader struct {
	folder    string // paths are relative to it
	variables Variables
	texts     map[string][]byte  // of files that need not be read
	open      []string           // the files and services that lead here, to find cycles
	bases     map[string]mapping // the services of the files that extends has named
	budget    *budget            // shared with the included projects
}

func (l loader) addFiles(p *project, files []string) error {
	for _, file := range files {
		inner, err := l.enter(file)
		if err != nil {
			return err
		}
		documents, err := l.read(file)
		if err != nil {
			return err
		}
		for _, document := range documents {
			if err := inner.addDocument(p, file, document); err != nil {
				return err
			}
		}
	}
	return nil
}

func (l loader) enter(step string) (loader, error) {
	again := slices.Contains(l.open, step)
	l.open = append(slices.Clone(l.open), step)
	if again {
		return l, fmt.Errorf("include or extends leads in a circle: %s", strings.Join(l.open, " -> "))
	}
	return l, nil
}

func (l loader) read(file string) ([]mapping, error) {
	text, known := l.texts[file]
	if !known {
		var err error
		if text, err = watch.ReadFile(file, watch.MaxSize); err != nil {
			return nil, err
		}
	}
	r := reader{file: file, variables: l.variables, budget: l.budget}
	return r.documents(text)
}

func (l loader) addDocument(p *project, file string, document mapping) error {
	for _, included := range items(document.get("include")) {
		if err := l.include(p, included); err != nil {
			return fmt.Errorf("%s: include: %w", document[document.index("include")].at, err)
		}
	}
	services, ok := document.get("services").(mapping)
	if !ok && document.get("services") != nil {
		return fmt.Errorf("%s is not a compose file: services is not a mapping", file)
	}
	for _, e := range services {
		keys, err := l.extend(file, services, e)
		if err != nil {
			return err
		}
		p.add(e, keys, l.variables, l.folder)
	}
	p.top = merge(p.top, document.without("services"))
	return nil
}

// include adds another project, which has its own folder and variables.
func (l loader) include(p *project, included any) error {
	settings, ok := included.(mapping)
	if !ok {
		settings = mapping{}.with("path", included)
	}
	files := l.paths(settings.get("path"))
	if len(files) == 0 {
		return fmt.Errorf("expected a path, but found%s", block(included, " "))
	}
	inner := l
	inner.folder = append(l.paths(settings.get("project_directory")), filepath.Dir(files[0]))[0]
	var err error
	if settings.has("env_file") {
		inner.variables, err = l.variables.withFiles(l.paths(settings.get("env_file")))
	} else {
		inner.variables, err = l.variables.withFolder(inner.folder)
	}
	if err != nil {
		return err
	}
	return inner.addFiles(p, files)
}

func (l loader) paths(value any) []string {
	paths := l.variables.resolveAll(value)
	for i, path := range paths {
		if !filepath.IsAbs(path) {
			paths[i] = filepath.Join(l.folder, path)
		}
	}
	return paths
}

// extend returns the keys of a service of a file, with those of the service that it extends.
func (l loader) extend(file string, services mapping, e entry) (mapping, error) {
	keys, ok := e.value.(mapping)
	if !ok && e.value != nil && e.tag != "!reset" {
		return nil, fmt.Errorf("%s: %s: expected the keys of a service", e.at, e.key)
	}
	keys = l.locateBuild(l.locateEnvFiles(l.variables.normalize(keys)))
	if keys.get("extends") == nil {
		return keys, nil
	}
	base, err := l.extended(file, services, keys.get("extends"))
	if err != nil {
		return nil, fmt.Errorf("%s: %s: extends: %w", e.at, e.key, err)
	}
	merged := merge(base, keys.without("extends"))
	for _, own := range keys { // these also apply to earlier files
		switch own.tag {
		case "!reset":
			merged = append(merged, own)
		case "!override":
			merged = merged.put(own)
		}
	}
	return merged, nil
}

// locateEnvFiles replaces env_file by the list of its paths, which are relative to the file that names them.
func (l loader) locateEnvFiles(keys mapping) mapping {
	i := keys.index("env_file")
	if i < 0 {
		return keys
	}
	located := keys[i]
	var files []any
	for _, item := range items(located.value) {
		settings, isLong := item.(mapping)
		if !isLong {
			settings = mapping{}.with("path", item)
		}
		for _, path := range l.paths(settings.get("path")) {
			files = append(files, settings.with("path", path))
		}
	}
	located.value = files
	return keys.put(located)
}

// locateBuild gives build its long form, with the path of the context, which is relative to the file that names it.
func (l loader) locateBuild(keys mapping) mapping {
	settings, isLong := keys.get("build").(mapping)
	if !isLong {
		settings = mapping{}.with("context", keys.get("build"))
	}
	paths := l.paths(settings.get("context"))
	if len(paths) == 0 {
		return keys
	}
	located := keys[keys.index("build")]
	located.value = settings.with("context", paths[0])
	return keys.put(located)
}

// extended returns the keys of the service that the value of extends names.
func (l loader) extended(file string, services mapping, extends any) (mapping, error) {
	settings, ok := extends.(mapping)
	if !ok {
		settings = mapping{}.with("service", extends)
	}
	if other := l.paths(settings.get("file")); len(other) > 0 {
		file, l.folder = other[0], filepath.Dir(other[0])
		var err error
		if services, err = l.servicesOf(file); err != nil {
			return nil, err
		}
	}
	name := l.variables.resolve(settings.get("service"))
	i := services.index(name)
	if i < 0 {
		return nil, fmt.Errorf("%s has no service %q", file, name)
	}
	inner, err := l.enter(name + " in " + file)
	if err != nil {
		return nil, err
	}
	keys, err := inner.extend(file, services, services[i])
	return merge(nil, keys), err
}

// servicesOf returns the services of a file that extends names. It reads the file once, so that a large one that
// many services extend does not use up the budget.
func (l loader) servicesOf(file string) (mapping, error) {
	if services, known := l.bases[file]; known {
		return services, nil
	}
	documents, err := l.read(file)
	for _, document := range documents {
		l.bases[file] = append(l.bases[file], document.section("services")...)
	}
	return l.bases[file], err
}
