package bundle

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/evanw/esbuild/pkg/api"
)

// emptyModule returns the text to build in place of an empty file, such as an interrupted save leaves.
// esbuild would take it for CommonJS, whose default export is an empty object.
func (b *build) emptyModule(name string) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.empty = append(b.empty, name)
	return "export {};"
}

// isInPackage reports whether a file is part of a package. Packages use empty files as stubs.
func isInPackage(name string) bool { return slices.Contains(strings.Split(name, "/"), "node_modules") }

var undefinedImport = regexp.MustCompile(`^Import (".*") will always be undefined because .*"(.*)"( has no exports)?$`)

// checkImports refuses an import from a file that exports nothing. esbuild only warns, and a rule that
// compares with the undefined value would silently stop applying.
func (b *build) checkImports(warnings []api.Message) error {
	for _, warning := range warnings {
		m := undefinedImport.FindStringSubmatch(warning.Text)
		if m == nil || m[3] == "" && !slices.Contains(b.empty, m[2]) {
			continue // a script may test for an optional export
		}
		e := b.loadError(&warning)
		e.Message = fmt.Sprintf("there is no %s to import: %s exports nothing", m[1], m[2])
		return e
	}
	return nil
}
