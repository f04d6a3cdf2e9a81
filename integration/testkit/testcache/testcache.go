// Package testcache keeps the results that go test caches right.
//
// The cache knows the test binary, and the variables and files that the process of the tests has read while they
// ran. It knows nothing of what a child process, TestMain or the initializer of a variable has read, nor of files
// outside the module. So a test declares such inputs here, or turns the cache off. make inputs finds the
// files that a test has forgotten to declare.
package testcache

import (
	"errors"
	"flag"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// DependOn declares files that a child process reads. A directory stands for the [Files] in it.
func DependOn(t testing.TB, paths ...string) {
	t.Helper()
	for _, name := range paths {
		if stat(t, name).IsDir() {
			for _, file := range Files(t, name) {
				stat(t, filepath.Join(name, file))
			}
		}
	}
}

// DependOnModule declares what go list reads of the module in root: its source files, go.mod and go.sum.
func DependOnModule(t testing.TB, root string) {
	t.Helper()
	for _, file := range Files(t, root) {
		if slices.Contains([]string{".go", ".c", ".s", ".mod", ".sum"}, path.Ext(file)) {
			stat(t, filepath.Join(root, file))
		}
	}
}

// DependOnVariables declares environment variables that were read before the tests began.
func DependOnVariables(names ...string) {
	for _, name := range names {
		_ = os.Getenv(name) //nolint:forbidigo // only tests import this package
	}
}

// Files returns the sorted paths of the files below a directory, relative to it and with slashes. It leaves out
// hidden directories, node_modules and dist. The test runs again after a file has been added or removed. After
// filepath.WalkDir, it would do so after each edit of any file, and after each git status.
func Files(t testing.TB, directory string) (files []string) {
	t.Helper()
	stat(t, directory)
	for _, entry := range readDirUnseen(t, directory) {
		switch name := entry.Name(); {
		case !entry.IsDir():
			files = append(files, name)
		case name[0] != '.' && name != "node_modules" && name != "dist":
			for _, file := range Files(t, filepath.Join(directory, name)) {
				files = append(files, path.Join(name, file))
			}
		}
	}
	slices.Sort(files)
	return files
}

// Copy returns a temporary copy of root that has only the [Files] of one directory. It is for scripts that a test
// bundles. esbuild opens each directory above a script, so in the repository the test would run again after each
// git status.
func Copy(t testing.TB, root, directory string) (copyOfRoot string) {
	t.Helper()
	copyOfRoot = t.TempDir()
	for _, file := range Files(t, filepath.Join(root, directory)) {
		to := filepath.Join(copyOfRoot, directory, file)
		content, err := os.ReadFile(filepath.Join(root, directory, file))
		if err := errors.Join(err, os.MkdirAll(filepath.Dir(to), 0o700), os.WriteFile(to, content, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return copyOfRoot
}

// stat makes the size and the time of a file part of the cache's key.
func stat(t testing.TB, name string) fs.FileInfo {
	t.Helper()
	info, err := os.Stat(name)
	if err != nil {
		t.Fatal(err)
	}
	return info
}

// readDirUnseen is os.ReadDir without os.Open, which would make all entries part of the cache's key.
func readDirUnseen(t testing.TB, name string) []fs.DirEntry {
	t.Helper()
	fd, err := syscall.Open(name, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		t.Fatalf("open %s: %v", name, err)
	}
	directory := os.NewFile(uintptr(fd), name)
	defer directory.Close()
	entries, err := directory.ReadDir(0)
	if err != nil {
		t.Fatal(err)
	}
	return entries
}

// Disable keeps the result of this run out of the cache. It is for tests whose inputs cannot be declared, such as
// Docker or an installed server. Only TestMain may call it, before it runs the tests.
func Disable() {
	const name = "test.testlogfile" // go test caches no result without this list of inputs
	os.Args = slices.DeleteFunc(os.Args, func(argument string) bool { return strings.HasPrefix(argument, "-"+name+"=") })
	if err := flag.Set(name, ""); err != nil { // the flags may be parsed already
		panic(err)
	}
}
