package cli

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
)

// checksumLine ends a file that init may write again. It shows whether a user has edited the file.
const checksumLine = "\n# outrider init tells by this checksum whether the file was edited: "

func withChecksum(text []byte) []byte {
	sum := sha256.Sum256(text)
	return fmt.Appendf(bytes.Clone(text), "%s%x\n", checksumLine, sum[:4])
}

// isUnedited reports whether a file is as init wrote it, but for line endings, which git may convert.
func isUnedited(text []byte) bool {
	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
	before, _, _ := bytes.Cut(text, []byte(checksumLine))
	return bytes.Equal(text, withChecksum(before))
}

// writeGenerated writes a file with its checksum. If it replaces an edited one, it keeps a copy.
func writeGenerated(out io.Writer, path string, text []byte) error {
	old, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if len(old) > 0 && !isUnedited(old) {
		backup := path + ".bak"
		for i := 2; exists(backup); i++ {
			backup = fmt.Sprintf("%s.%d.bak", path, i)
		}
		if err := os.WriteFile(backup, old, 0o600); err != nil { //nolint:gosec // next to the file that the user named
			return err
		}
		fmt.Fprintf(out, "%s keeps the previous %s, which may have your edits\n", backup, path)
	}
	told, err := write(path, withChecksum(text), true)
	if err == nil {
		fmt.Fprintln(out, told)
	}
	return err
}
