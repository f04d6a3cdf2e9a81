package bundle

import (
	"cmp"
	"path/filepath"
)

// A location says where a script is. esbuild follows symbolic links, such as current -> releases/7, so the
// checks compare resolved paths. The links are resolved once, so that a build reads only one release.
type location struct {
	// given is the absolute path by which the user knows the script.
	given string
	// dir is the resolved directory of that path. Names in messages and in the bundle are relative to it.
	dir string
	// entry is the path of the script in that directory.
	entry string
	// target is the file that entry links to, or entry itself.
	target string
}

// locate resolves the path of a script, which need not exist.
func locate(script string) (location, error) {
	path, err := filepath.Abs(script)
	if err != nil {
		return location{}, err
	}
	given := withoutUpdateFolder(path)
	dir := resolve(filepath.Dir(given))
	entry := withoutUpdateFolder(filepath.Join(dir, filepath.Base(given)))
	return location{given: given, dir: dir, entry: entry, target: withoutUpdateFolder(resolve(entry))}, nil
}

// resolve returns a path without symbolic links, or the path itself if it cannot be resolved.
func resolve(path string) string {
	resolved, _ := filepath.EvalSymlinks(path) // reading the file reports the error
	return cmp.Or(resolved, path)
}

// asGiven returns the path by which the user knows a file below the script's directory, and other paths
// unchanged. After the link was swapped, that path leads to the new release.
func (l location) asGiven(path string) string {
	if rest, err := filepath.Rel(filepath.Dir(l.entry), path); err == nil && filepath.IsLocal(rest) {
		return filepath.Join(filepath.Dir(l.given), rest)
	}
	return path
}

// displayName returns the name of a file for messages: its path relative to the
// script's directory, as in the source map.
func (l location) displayName(path string) string {
	if rest, err := filepath.Rel(l.dir, path); err == nil {
		return filepath.ToSlash(rest)
	}
	return path
}
