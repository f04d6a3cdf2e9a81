//go:build integration && linux

package host

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// sh runs shell commands that must succeed, and returns their output.
func sh(t *testing.T, commands string) string {
	t.Helper()
	output, err := try(commands)
	if err != nil {
		t.Fatal(err)
	}
	return output
}

// try runs shell commands until one fails, and returns their output. An error repeats it.
func try(commands string) (string, error) {
	output, err := exec.Command("sh", "-ec", commands).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", commands, err, output)
	}
	return strings.TrimSpace(string(output)), err
}

// write writes a file, and creates its folder.
func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}
