package bundle

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// installAdvice says how a package gets to where a sidecar can read it.
const installAdvice = "npm installs into the nearest directory with a package.json, which may be outside a container's mount, " +
	"so run `npm init -y` and then `npm install` in the script's directory"

// outsideError returns the error for a file that the script may not import.
func outsideError(path string) error {
	if isInPackage(filepath.ToSlash(path)) {
		return fmt.Errorf("%s is outside the script's directory: %s, or list the package's directory in script.allow.imports", path, installAdvice)
	}
	return fmt.Errorf("%s is outside the script's directory: move it there, or list its directory in script.allow.imports", path)
}

// explainMissingImport says why an import in the directory from cannot be resolved.
func (b *build) explainMissingImport(name, from string) string {
	module, _, _ := strings.Cut(name, "/")
	switch {
	case nodeBuiltins[module]:
		return fmt.Sprintf("%q is a Node module, which is not available: a script has no I/O and no access to the process", name)
	case module == "outrider", filepath.Base(name) == "outrider" && exists(filepath.Join(from, name+".d.ts")):
		return fmt.Sprintf("no import from %q is needed: defineRoute, the other helpers and types such as Outrider.Request are global; remove the import", name)
	case module == "." || module == "..":
		return b.explainMissingFile(name, filepath.Join(from, name))
	case filepath.IsAbs(name):
		return b.explainMissingFile(name, name)
	}
	return fmt.Sprintf("cannot find %q to import: a relative path must begin with ./, and packages must be in node_modules next to the script; %s", name, installAdvice)
}

func (b *build) explainMissingFile(name, path string) string {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return fmt.Sprintf("cannot import %q: it is a directory without index.ts or index.js; name a file in it", name)
	}
	missing := b.displayName(path)
	if filepath.Ext(path) == "" {
		missing = fmt.Sprintf("%[1]s.ts or %[1]s.js", missing)
	}
	return fmt.Sprintf("cannot find %q to import: there is no file %s; correct the path, or create the file", name, missing)
}
