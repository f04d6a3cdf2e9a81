// Inputs runs a test binary under strace, and fails if the test or a child process has read a file of
// the module that Go's test cache does not know about:
//
//	go test -exec inputs ./...
//
// go test would repeat that test's result after an edit of the file. Package testcache has the remedies.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"outrider/integration/testkit/command"
)

func main() { command.Main("inputs", run) }

func run(ctx context.Context, arguments []string, out, errOut io.Writer) error {
	if len(arguments) == 0 {
		return errors.New("name a test binary: go test -exec inputs ./... does that")
	}
	root, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}").Output()
	if err != nil {
		return fmt.Errorf("go list -m: %w", err)
	}
	work, err := os.MkdirTemp("", "inputs")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	traceFile, logFile := filepath.Join(work, "trace"), filepath.Join(work, "log")
	test := exec.CommandContext(ctx, "strace", slices.Concat([]string{
		"--follow-forks", "--seccomp-bpf", "--successful-only", "--decode-fds=path", "--signal=none", "--trace=?open,openat,execve",
		"--output=" + traceFile, arguments[0], "-test.testlogfile=" + logFile,
	}, arguments[1:])...)
	test.Stdout, test.Stderr = out, errOut
	if err := test.Run(); err != nil {
		return fmt.Errorf("run the test under strace: %w", err)
	}
	return compare(traceFile, logFile, strings.TrimSpace(string(root)))
}

// compare returns an error that names the files below root that are in the trace, but not in the test's log.
func compare(traceFile, logFile, root string) error {
	log, err := os.ReadFile(logFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // The test has turned the cache off.
	}
	trace, traceErr := os.ReadFile(traceFile)
	directory, directoryErr := os.Getwd()
	if err := errors.Join(err, traceErr, directoryErr); err != nil {
		return err
	}
	unknown := opened(string(trace), logFile)
	known := declared(string(log), directory)
	maps.DeleteFunc(unknown, func(path string, _ bool) bool { return known[path] || !strings.HasPrefix(path+"/", root+"/") })
	if len(unknown) > 0 {
		return fmt.Errorf("the test cache does not know that the test reads these files; declare them with testcache.DependOn:\n\t%s",
			strings.Join(slices.Sorted(maps.Keys(unknown)), "\n\t"))
	}
	return nil
}

var (
	openCall  = regexp.MustCompile(`= \d+<(/[^>]*)>$`)
	goCommand = regexp.MustCompile(`execve\("[^"]*/go",`)
)

// opened returns the paths that the processes of a trace have opened. It leaves out the build of the program, which
// lasts from TestMain's first go command until the log is created. program.Cached links that code into the test.
func opened(trace, logFile string) map[string]bool {
	paths, begun, building := map[string]bool{}, false, false
	for line := range strings.SplitSeq(trace, "\n") {
		switch call := openCall.FindStringSubmatch(line); {
		case call == nil:
			building = building || !begun && goCommand.MatchString(line)
		case call[1] == logFile:
			begun, building = true, false
		case !building:
			paths[call[1]] = true
		}
	}
	return paths
}

// declared returns the paths in the log from which go test computes the key of a result.
func declared(log, directory string) map[string]bool {
	paths := map[string]bool{}
	for line := range strings.SplitSeq(log, "\n") {
		switch operation, path, _ := strings.Cut(line, " "); operation {
		case "chdir":
			directory = path
		case "open", "stat":
			if !filepath.IsAbs(path) {
				path = filepath.Join(directory, path)
			}
			paths[filepath.Clean(path)] = true
		}
	}
	return paths
}
