package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/template"

	"outrider/scripts"
	"outrider/sidecar/cli/compose"
)

// composeOptions are the flags of `outrider init --compose`.
type composeOptions struct {
	targets []string // SERVICE:PORT
	command []string // of the app; nil: app and sidecar have a container each
	file    string   // the compose file; "" finds it in the working directory
	output  string   // the override file; "" is next to the compose file
	legacy  bool     // for docker-compose 1.x
	current bool     // for Docker Compose 2.24.4 or newer; if neither is set, for the installed version
	force   bool     // overwrite the override file

	outbound bool // a new configuration has the outbound listener
}

// composeFiles returns the names that compose looks for, in its order.
func composeFiles() []string {
	return []string{"compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"}
}

// overrideFiles returns the names of override files that compose reads automatically. It
// reads one, or fails if there are two.
func overrideFiles() []string {
	return []string{"compose.override.yml", "compose.override.yaml", "docker-compose.override.yml", "docker-compose.override.yaml"}
}

// writeOverride writes the override file, and the files that the sidecars need into a
// folder outrider next to the compose file.
func writeOverride(ctx context.Context, out io.Writer, a composeOptions) error {
	var targets []compose.Target
	for _, text := range a.targets {
		t, err := compose.ParseTarget(text)
		if err != nil {
			return fmt.Errorf("--compose %w", err)
		}
		targets = append(targets, t)
	}
	file, err := a.composeFile()
	if err != nil {
		return err
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return fmt.Errorf("the compose file: %w", err)
	}
	output := a.output
	if output == "" {
		output = overrideOf(file)
	}
	if err := a.checkOutput(output); err != nil {
		return err
	}
	tool := a.tool(ctx)
	o := compose.Options{Legacy: !tool.removesKeys(), Command: tool.command, Folder: "./outrider"}
	if o.Outbound, err = a.outboundListeners(file, targets); err != nil {
		return err
	}
	override, err := a.override(file, text, targets, o)
	if err != nil {
		return err
	}
	for i, t := range targets {
		if err := a.writeSidecarFiles(out, sidecarFolder(file, t), t, compose.AdminPort(i)); err != nil {
			return err
		}
	}
	// Last: compose reads it as soon as it exists.
	told, err := write(output, override.Text, a.force)
	if err != nil {
		return err
	}
	fmt.Fprintln(out, told)
	for _, note := range override.Notes {
		fmt.Fprintf(out, "note: %s\n", note)
	}
	if tool.version == "" {
		fmt.Fprintln(out, "note: compose was not found here, so the file is for Docker Compose 2.24.4 or newer; --compose-v1 writes one for docker-compose 1.x")
	}
	a.printNextSteps(out, tool.command, file, output, targets, override)
	return nil
}

func (a composeOptions) override(file string, text []byte, targets []compose.Target, o compose.Options) (*compose.Override, error) {
	switch {
	case len(a.command) == 0:
		return compose.Make(file, text, targets, o)
	case len(targets) > 1:
		return nil, errors.New("a command can apply to only one service; write a second override file for the other (--output)")
	}
	return compose.Inside(file, text, targets[0], o)
}

func sidecarFolder(composeFile string, t compose.Target) string {
	return filepath.Join(filepath.Dir(composeFile), "outrider", t.Service)
}

// tool returns the compose that the file is written for.
func (a composeOptions) tool(ctx context.Context) composeTool {
	switch {
	case a.legacy:
		return composeTool{"docker-compose", "1"}
	case a.current:
		return composeTool{"docker compose", "2.24.4"}
	}
	return findCompose(ctx)
}

func (a composeOptions) composeFile() (string, error) {
	if a.file != "" {
		return a.file, nil
	}
	for _, name := range composeFiles() {
		if _, err := os.Stat(name); err == nil {
			return name, nil
		}
	}
	return "", fmt.Errorf("no compose file found (%s); specify one with -f", strings.Join(composeFiles(), ", "))
}

// overrideOf returns the name of the override file that belongs to a compose file.
func overrideOf(file string) string {
	extension := filepath.Ext(file)
	return strings.TrimSuffix(file, extension) + ".override" + extension
}

// checkOutput returns an error if the override file, or another one that compose would
// read, exists.
func (a composeOptions) checkOutput(output string) error {
	taken := []string{output}
	if isFoundByCompose(output) {
		taken = nil
		for _, name := range overrideFiles() {
			taken = append(taken, filepath.Join(filepath.Dir(output), name))
		}
	}
	for _, path := range taken {
		_, err := os.Lstat(path)
		switch {
		case errors.Is(err, fs.ErrNotExist), a.force && path == output:
		case err != nil:
			return err
		case path == output:
			return fmt.Errorf("%s already exists; overwrite it with --force, or write another file with --output FILE and pass it to compose with -f", path)
		default:
			return fmt.Errorf("%s already exists, and compose reads only one override file; write another with --output FILE and pass it to compose with -f", path)
		}
	}
	return nil
}

func isFoundByCompose(override string) bool {
	return slices.Contains(overrideFiles(), filepath.Base(override))
}

// writeSidecarFiles writes configuration and script of a service's sidecar. Files that
// exist may have been edited, so they are left as they are.
func (a composeOptions) writeSidecarFiles(out io.Writer, folder string, t compose.Target, adminPort int) error {
	files, err := a.sidecarFiles(t, adminPort)
	if err != nil {
		return err
	}
	return writeAll(out, folder, files, false)
}

func (a composeOptions) sidecarFiles(t compose.Target, adminPort int) ([]starterFile, error) {
	form := "beside"
	if len(a.command) > 0 {
		form = "inside"
	}
	words, err := json.Marshal(a.command) // a list in JSON is one in YAML
	if err != nil {
		return nil, err
	}
	page, err := template.ParseFS(starter, "starter/"+form+"/outrider.yaml")
	if err != nil {
		return nil, err
	}
	var configuration bytes.Buffer
	if err := page.Execute(&configuration, map[string]any{"Service": t.Service, "Port": t.Port, "In": compose.In, "Out": compose.Out, "Admin": adminPort, "Command": string(words), "Outbound": a.outbound}); err != nil {
		return nil, err
	}
	files := []starterFile{{"outrider.yaml", configuration.Bytes()}}
	for _, f := range []struct{ name, from string }{
		{"route.js", "starter/beside/route.js"}, {"route.test.yaml", "starter/beside/route.test.yaml"}, {"jsconfig.json", "starter/jsconfig.json"},
	} {
		content, err := starter.ReadFile(f.from)
		if err != nil {
			return nil, err
		}
		files = append(files, starterFile{"scripts/" + f.name, content})
	}
	guide, err := scripts.Files.ReadFile("README.md")
	return append(files, starterFile{"scripts/outrider.d.ts", scripts.Types}, starterFile{"scripts/README.md", guide}), err
}

// printNextSteps prints the commands that attach and detach the sidecars, and where they can be
// reached.
func (a composeOptions) printNextSteps(out io.Writer, command, file, output string, targets []compose.Target, override *compose.Override) {
	attached, detached := command, command
	if file != filepath.Base(file) || !slices.Contains(composeFiles(), file) {
		detached += " -f " + file
	}
	if detached != command || !isFoundByCompose(output) {
		attached += " -f " + file + " -f " + output
	}
	var moved []string
	for _, t := range targets {
		if override.Forms[t.Service] == compose.Holder {
			moved = append(moved, t.Service)
		}
	}
	fmt.Fprint(out, "\nnext, with an image called outrider (or OUTRIDER_IMAGE=...):\n")
	if len(moved) > 0 {
		fmt.Fprintf(out, "  %s stop %s      its ports and names move to another container\n", attached, strings.Join(moved, " "))
	}
	fmt.Fprintf(out, "  %s up -d\nthen:\n", attached)
	for i, t := range targets {
		if override.URLs[i] != "" {
			fmt.Fprintf(out, "  curl %s/      goes through the sidecar to %s\n", override.URLs[i], t.Service)
		}
		container, program := t.Sidecar(), "/outrider"
		if len(a.command) > 0 {
			container, program = t.Service, "/outrider/outrider"
		}
		fmt.Fprintf(out, "  %s exec %s %s dashboard      prints a link for your browser\n", attached, container, program)
	}
	fmt.Fprintf(out, `to detach, delete %s and run:
  %s up -d --remove-orphans
`, output, detached)
}
