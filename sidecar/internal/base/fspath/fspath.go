// Package fspath tests what paths of the file system lead to.
package fspath

import (
	"os"
	"path/filepath"
)

// Exists reports whether there is anything at a path, even a broken symbolic link.
func Exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// Same reports whether two paths lead to the same file. If a leads to none, it compares them as absolute paths.
func Same(a, b string) bool {
	if one, err := os.Stat(a); err == nil {
		other, err := os.Stat(b)
		return err == nil && os.SameFile(one, other)
	}
	one, _ := filepath.Abs(a) // "" without a working directory
	other, _ := filepath.Abs(b)
	return one == other
}
