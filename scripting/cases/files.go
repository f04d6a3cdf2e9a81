package cases

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// FindTests returns the existing test files for a script, of those that TestNames
// lists. It returns each once, also on a file system that ignores case.
func FindTests(script string) []string {
	var found []string
	var files []os.FileInfo
	for _, name := range TestNames(script) {
		info, err := os.Stat(name)
		if err == nil && info.Mode().IsRegular() && !slices.ContainsFunc(files, func(f os.FileInfo) bool { return os.SameFile(f, info) }) {
			found, files = append(found, name), append(files, info)
		}
	}
	return found
}

// TestNames returns the possible names of test files for a script: route.test.yaml and
// similar ones for route.js.
func TestNames(script string) []string {
	stem := strings.TrimSuffix(script, filepath.Ext(script))
	return []string{stem + ".test.yaml", stem + ".test.yml", stem + ".test.js", stem + ".test.ts", stem + ".test.YAML", stem + ".test.YML"}
}
