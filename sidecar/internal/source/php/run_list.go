package php

import (
	"errors"
	"path"
	"slices"
	"strings"
)

// runList says which files may run.
type runList []entry

// entry is a file, a pattern or a directory.
type entry struct {
	file, pattern string
	dir           string // dir has a slash at both ends.
	withPath      bool   // A path may follow the name of a file.
}

// CheckEntry returns an error unless text names PHP files: index.php, *.php, index.php/, admin/ or /.
func CheckEntry(text string) error {
	name, below := strings.CutSuffix(text, "/")
	_, err := path.Match(name, "")
	switch {
	case text == "/":
	case err != nil, name == "", path.Clean("/"+name) != "/"+name, !IsProgram(name) && (!below || IsPattern(name)):
		return errors.New(`expected a file such as index.php or "*.php", or a directory such as admin/, without a slash at the start`)
	case strings.Contains(name, "**"):
		return errors.New("a star matches within one directory only; for all files below a directory, write its name, as in admin/")
	case strings.Contains(name, extension+"/"), strings.Contains("/"+name, "/.") && !strings.HasPrefix(name, ".well-known/"):
		return errors.New("no request can name this file, because a part of its path begins with a dot, or a directory ends in .php")
	}
	return nil
}

// IsPattern reports whether an entry has a wildcard.
func IsPattern(text string) bool { return strings.ContainsAny(text, `*?[\`) }

func parseEntry(text string) entry {
	name, below := strings.CutSuffix(text, "/")
	switch {
	case !IsProgram(name):
		return entry{dir: "/" + strings.TrimPrefix(text, "/"), withPath: true}
	case IsPattern(name):
		return entry{pattern: name, withPath: below}
	}
	return entry{file: name, withPath: below}
}

func (e entry) matches(name string) bool {
	switch {
	case e.dir != "":
		return strings.HasPrefix(name, e.dir[1:])
	case e.pattern != "":
		matches, _ := path.Match(e.pattern, name) // CheckEntry has accepted it
		return matches
	}
	return e.file == name
}

// names reports whether an entry has the very name of a file.
func (l runList) names(name string) bool {
	return slices.ContainsFunc(l, func(e entry) bool { return e.file == name })
}

// matches reports whether any entry covers a PHP file.
func (l runList) matches(name string) bool {
	return slices.ContainsFunc(l, func(e entry) bool { return e.matches(name) })
}

// allowsPath reports whether a path may follow the name of a PHP file.
func (l runList) allowsPath(name string) bool {
	return slices.ContainsFunc(l, func(e entry) bool { return e.withPath && e.matches(name) })
}
