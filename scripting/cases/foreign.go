package cases

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"outrider/scripting/bundle"
)

// A ForeignTest is a test file for another runner, such as Node or Vitest. It is recognized by its imports,
// not by a failure to load, so that a typo in a test for Outrider still refuses a change.
type ForeignTest struct {
	File   string
	Import string // that shows it
	// NeedsRunner is false if the file only imports the script itself, so that [Run] may be able to run it.
	NeedsRunner bool
}

// String says why the file is skipped.
func (f ForeignTest) String() string {
	return fmt.Sprintf("%s imports %q, so it is for another test runner and is skipped; script.tests can name the files to run", f.File, f.Import)
}

// FindOwnTests is [FindTests] with the files for other runners set apart.
func FindOwnTests(script string) (own []string, foreign []ForeignTest) {
	for _, file := range FindTests(script) {
		if f, ok := asForeign(file, script); ok {
			foreign = append(foreign, f)
		} else {
			own = append(own, file)
		}
	}
	return own, foreign
}

// asForeign reports whether a file imports another runner, or the script: runners whose functions are
// globals need that import, while Outrider provides route.
func asForeign(file, script string) (ForeignTest, bool) {
	script, err := filepath.Abs(script)
	if ext := filepath.Ext(file); err != nil || ext != ".js" && ext != ".ts" {
		return ForeignTest{}, false
	}
	imports := bundle.ListImports(file)
	if i := slices.IndexFunc(imports, isRunner); i >= 0 {
		return ForeignTest{File: file, Import: imports[i].Name, NeedsRunner: true}, true
	}
	stem := strings.TrimSuffix(script, filepath.Ext(script))
	for _, module := range imports {
		if module.Path == script || module.Path == stem || module.Path == stem+".js" { // TypeScript's name for route.ts
			return ForeignTest{File: file, Import: module.Name}, true
		}
	}
	return ForeignTest{}, false
}

func isRunner(module bundle.Import) bool {
	name, _, _ := strings.Cut(module.Name, "/")
	return module.Builtin || slices.Contains([]string{"vitest", "@jest", "@playwright", "mocha", "ava", "tap", "tape", "uvu"}, name)
}
