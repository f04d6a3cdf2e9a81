package folder

import (
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// fileName returns the name below the folder for the path of a request. It refuses what it would
// have to normalize, so that a script and the folder cannot mean different files.
func fileName(escaped string) (string, error) {
	name, err := url.PathUnescape(escaped)
	switch {
	case err != nil, !isPlain(escaped), !strings.HasPrefix(name, "/"), strings.Contains(name, "//"), strings.ContainsAny(name, "\\\x00"):
		return "", errSpelling
	case isHidden(name):
		return "", errHidden
	}
	return name[1:], nil
}

// Name returns the name below a folder for the path of a request; false if no folder would serve it.
func Name(escaped string) (string, bool) {
	name, err := fileName(escaped)
	return name, err == nil
}

// isPlain reports whether a path with valid escapes is ASCII, and escapes neither a slash nor an
// unreserved character (RFC 3986, 2.3).
func isPlain(escaped string) bool {
	const neverEscaped = "/-._~0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
	for i := range len(escaped) {
		if escaped[i] >= utf8.RuneSelf {
			return false
		}
		if escaped[i] != '%' {
			continue
		}
		if c, _ := strconv.ParseUint(escaped[i+1:i+3], 16, 8); strings.IndexByte(neverEscaped, byte(c)) >= 0 {
			return false
		}
	}
	return true
}

// isHidden reports whether a name contains a dotfile or a dot segment. RFC 8615 needs the exception.
func isHidden(name string) bool {
	for segment := range strings.SplitSeq(name, "/") {
		if strings.HasPrefix(segment, ".") && segment != ".well-known" {
			return true
		}
	}
	return false
}

// Exposes reports whether clients could download the file at path, or the files below it. Neither the
// folder nor the file has to exist yet.
func (f *Folder) Exposes(path string) bool {
	return exposes(f.Dir, path) || slices.ContainsFunc(f.Links, func(dir string) bool { return exposes(dir, path) })
}

func exposes(dir, path string) bool {
	dir = resolve(dir)
	link := filepath.Join(resolve(filepath.Dir(path)), filepath.Base(path)) // in a ConfigMap, its target is hidden
	for _, place := range []string{link, resolve(path)} {
		if _, ok := nameBelow(aliasAbove(place, dir), place); ok {
			return true
		}
	}
	return false
}

// aliasAbove returns the directory above path that is the same as dir, through another mount or in another letter
// case. It returns dir if there is none.
func aliasAbove(path, dir string) string {
	wanted, err := os.Stat(dir)
	if err != nil {
		return dir
	}
	for ; path != filepath.Dir(path); path = filepath.Dir(path) {
		if info, err := os.Stat(path); err == nil && os.SameFile(info, wanted) {
			return path
		}
	}
	return dir
}

// nameBelow returns the name of path in dir; false if it lies outside, or is hidden. Both have to be absolute.
func nameBelow(dir, path string) (string, bool) {
	name, err := filepath.Rel(dir, path)
	return name, err == nil && (name == "." || !isHidden(name))
}

// resolve returns the absolute path, without links in the part of it that exists.
func resolve(path string) string {
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	if parent := filepath.Dir(path); parent != path {
		return filepath.Join(resolve(parent), filepath.Base(path))
	}
	return path
}
