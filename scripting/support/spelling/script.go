package spelling

import (
	"fmt"
	"path/filepath"
	"strings"
)

// SuggestScript returns the end of a sentence about a missing script, if a file beside it has the same name with
// another extension, as after a move to TypeScript. It returns "" if there is none, or if the script exists.
func SuggestScript(path string, exists func(path string) bool) string {
	if exists(path) {
		return ""
	}
	for _, extension := range []string{".ts", ".js", ".mts", ".mjs"} {
		if other := strings.TrimSuffix(path, filepath.Ext(path)) + extension; exists(other) {
			return fmt.Sprintf("; did you mean %s, which is beside it?", filepath.Base(other))
		}
	}
	return ""
}
