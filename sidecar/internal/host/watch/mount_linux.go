package watch

import (
	"bufio"
	"io"
	"os"
	"path/filepath"
	"strings"
)

// IsMount reports whether a file is mounted by itself, as with `docker run -v
// ./route.js:/route.js`. Such a mount keeps showing the old file after an editor outside has
// replaced it.
func IsMount(file string) bool {
	path, err := filepath.Abs(file)
	if err != nil {
		return false
	}
	mounts, err := os.Open("/proc/self/mountinfo")
	if err != nil {
		return false
	}
	defer func() { _ = mounts.Close() }()
	return isPoint(mounts, path)
}

// isPoint reports whether a list of mounts in the format of /proc/self/mountinfo contains
// path.
func isPoint(mounts io.Reader, path string) bool {
	for lines := bufio.NewScanner(mounts); lines.Scan(); {
		// See proc(5): the fifth field is the mount point, with octal escapes.
		if fields := strings.Fields(lines.Text()); len(fields) > 4 && unescape.Replace(fields[4]) == path {
			return true
		}
	}
	return false
}

//nolint:gochecknoglobals // immutable table
var unescape = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)
