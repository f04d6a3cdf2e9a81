// Module sets the module path of a checkout to the place where it is published, so that `go
// install` finds it there:
//
//	go run ./integration/tools/module example.org/team/outrider
package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"outrider/integration/tools/command"
)

func main() { command.Main("module", run) }

func run(ctx context.Context, arguments []string, out, _ io.Writer) error {
	if len(arguments) != 1 || arguments[0] == "" {
		return errors.New("name the new module path: make module MODULE=example.org/team/outrider")
	}
	path := arguments[0]
	if host, _, nested := strings.Cut(path, "/"); !nested || !strings.Contains(host, ".") {
		return fmt.Errorf("%q does not begin with a host, as example.org/team/outrider does", path)
	}
	text, err := exec.CommandContext(ctx, "go", "list", "-m").Output()
	if err != nil {
		return fmt.Errorf("go list -m: %w", err)
	}
	old := strings.TrimSpace(string(text))
	if text, err := exec.CommandContext(ctx, "go", "mod", "edit", "-module="+path).CombinedOutput(); err != nil { // which checks it
		return fmt.Errorf("%s", bytes.TrimSpace(text))
	}
	changed, err := rename(".", old, path)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(out, "%d files name %s now. Commit and push them, then:\n\n  go install %s/sidecar/outrider@latest\n", changed, path, path)
	return err
}

// rename replaces the module path in all text files below folder, and returns their number.
func rename(folder, old, path string) (changed int, err error) {
	// In package paths, and where the nested modules require and replace this one.
	// Not in /etc/outrider/scripts, nor in another module path that ends like the old one.
	name := regexp.MustCompile(`(^|[^\w./-])` + regexp.QuoteMeta(old) + `(/(?:sidecar|scripting|gossip|scripts|integration)\b| v0\.0\.0\n| => \.\./)`)
	err = filepath.WalkDir(folder, func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (entry.Name() == ".git" || entry.Name() == "node_modules"):
			return filepath.SkipDir
		case !entry.Type().IsRegular():
			return nil
		}
		before, err := os.ReadFile(file)
		if err != nil || bytes.IndexByte(before, 0) >= 0 {
			return err
		}
		after := name.ReplaceAll(before, []byte("${1}"+path+"${2}"))
		if bytes.Equal(before, after) {
			return nil
		}
		changed++
		return os.WriteFile(file, after, 0o644) // an existing file keeps its mode
	})
	return changed, err
}
