package scaffold

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"outrider/sidecar/internal/base/fspath"
	"outrider/sidecar/internal/host/watch"
)

// checkOverrides implements `outrider init --check`. It returns an error unless each override file fits its project.
func checkOverrides(ctx context.Context, out io.Writer, flags *pflag.FlagSet, given composeOptions) error {
	others := flags.Args()
	flags.Visit(func(f *pflag.Flag) {
		if !slices.Contains([]string{"check", "file", "output"}, f.Name) {
			others = append(others, "--"+f.Name)
		}
	})
	if len(others) > 0 {
		return fmt.Errorf("%s: --check takes its options from the top of the override file, and accepts only -f and --output", others[0])
	}
	files, err := given.overrideFiles()
	if err != nil {
		return err
	}
	var errs []error
	for _, file := range files {
		errs = append(errs, given.checkOverride(ctx, out, file))
	}
	return errors.Join(errs...)
}

// overrideFiles returns the file that --output names, or else those that init has written among the project's
// files or next to the first.
func (a composeOptions) overrideFiles() ([]string, error) {
	if a.output != "" {
		return []string{a.output}, nil
	}
	project, err := a.findFiles(composeTool{})
	if err != nil {
		return nil, err
	}
	folder := filepath.Dir(project.files[0])
	entries, err := os.ReadDir(folder)
	if err != nil {
		return nil, err
	}
	candidates := slices.Clone(project.files)
	for _, entry := range entries {
		if slices.Contains([]string{".yaml", ".yml"}, filepath.Ext(entry.Name())) {
			candidates = append(candidates, filepath.Join(folder, entry.Name()))
		}
	}
	var found []string
	for _, file := range candidates {
		if isOurOverride(file) && !slices.ContainsFunc(found, func(other string) bool { return fspath.Same(file, other) }) {
			found = append(found, file)
		}
	}
	if len(found) == 0 {
		return nil, fmt.Errorf("no override file of init is next to %s; name it with --output FILE, or write one with --compose SERVICE:PORT", project.files[0])
	}
	return found, nil
}

// checkOverride plans an override file again, for the files that -f names or else for those that it was written for.
func (a composeOptions) checkOverride(ctx context.Context, out io.Writer, file string) error {
	text, err := watch.ReadFile(file, watch.MaxSize)
	if err != nil {
		return fmt.Errorf("the override file: %w", err)
	}
	again, err := recordedOptions(string(text))
	if err != nil {
		return fmt.Errorf("%s cannot be checked: %w; write it again with outrider init --compose SERVICE:PORT --force", file, err)
	}
	if len(a.files) > 0 {
		again.files = a.files
	}
	if project, err := again.findProject(again.tool(ctx)); err != nil || !fspath.Same(project.output, file) {
		again.output = file // as after a renaming
	}
	command := again.commandLine()
	project, targets, override, err := again.plan(ctx)
	if err != nil {
		return fmt.Errorf("%s cannot be checked: %w", file, err)
	}
	stale, err := override.Stale(file, text)
	if err != nil {
		return err
	}
	advice := "to renew it, run"
	if again.sharesContainer() || again.outbound {
		advice = "it also depends on the images, so build or pull them first; to renew it, run"
	}
	if !isUnedited(text) {
		advice += " this, and then take your own edits from the backup that it names"
	}
	if len(stale) > 0 {
		return fmt.Errorf("%s no longer fits the project:\n  %s\n%s:\n  %s", file, strings.Join(stale, "\n  "), advice, command)
	}
	fmt.Fprintf(out, "%s fits the project\n", file)
	if gains := override.Gains(text, targets, earlierFiles(project)); gains != nil {
		fmt.Fprintf(out, "note: until the file is renewed:\n  %s\n%s:\n  %s\n", strings.Join(gains, "\n  "), advice, command)
	}
	return nil
}

// recordedOptions returns the options of the command at the top of an override file.
func recordedOptions(text string) (a composeOptions, err error) {
	_, rest, _ := strings.Cut(text, againLine+"outrider init ")
	line, _, _ := strings.Cut(rest, "\n")
	flags := pflag.NewFlagSet("init", pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	a.register(flags)
	words, err := shellWords(line)
	if err := cmp.Or(err, flags.Parse(words)); err != nil {
		return a, fmt.Errorf("the command at its top is not valid: %w", err)
	}
	if others := a.complete(flags); len(others) > 0 || len(a.targets) == 0 {
		return a, errors.New("the command that has written it is not at its top")
	}
	a.force = true
	return a, nil
}
