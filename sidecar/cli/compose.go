package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"outrider/sidecar/cli/compose"
	"outrider/sidecar/cli/internal/image"
)

// composeOptions are the flags of `outrider init --compose`.
type composeOptions struct {
	targets  []string // Each target has the form SERVICE:PORT.
	command  []string // command starts the app. Without it and without services, the sidecar gets its own container.
	services bool     // services lets the targets find and call each other.
	files    []string // files are the compose files. If there are none, init finds them as compose does.
	output   string   // output is the override file. By default, it is next to the compose file.
	legacy   bool     // legacy writes the file for docker-compose 1.x instead of the installed version.
	current  bool     // current writes it for Docker Compose 2.24.4 or newer.
	force    bool     // force replaces the override file.
	outbound bool     // outbound gives a new configuration the outbound listener.
	capture  *bool    // capture redirects the ports of the apps. If it is nil, each keeps what it has.
	gossip   *bool    // gossip lets separate sidecars share health. If it is nil, the project keeps what it has.

	captured map[string]int // captured is the result of capturePorts.
}

// writeOverride writes the override file, and the files that the sidecars need into a
// folder outrider next to the compose file. It writes nothing if it finds a problem.
func writeOverride(ctx context.Context, out io.Writer, a composeOptions) error {
	targets, err := a.parseTargets()
	if err != nil {
		return err
	}
	tool := a.tool(ctx)
	project, err := a.findProject(tool)
	if err != nil {
		return err
	}
	if a.captured, err = a.capturePorts(project, targets); err != nil {
		return err
	}
	override, err := a.override(ctx, project, targets)
	if err != nil {
		return err
	}
	folders, err := a.sidecarFolders(project, targets, override)
	if err != nil {
		return err
	}
	for i, folder := range folders {
		if err := folder.write(out); err != nil {
			return err
		}
		override.Notes = append(override.Notes, folder.notes()...)
		override.Bypass = append(override.Bypass, scriptBypasses(configOf(project.files[0], targets[i]))...)
	}
	up := "up -d"
	if replaced, err := os.ReadFile(project.output); err == nil && override.Orphans(replaced) {
		up += " --remove-orphans"
	}
	// Last: compose reads it as soon as it exists.
	if err := writeGenerated(out, project.output, override.Text); err != nil {
		return err
	}
	printNotes(out, append(override.Notes, project.notes()...), override.Bypass)
	a.printNextSteps(out, project, targets, override, up)
	return nil
}

func (a composeOptions) parseTargets() ([]compose.Target, error) {
	var targets []compose.Target
	for _, text := range a.targets {
		if a.services && text != "" && !strings.Contains(text, ":") { // a worker
			targets = append(targets, compose.Target{Service: text})
			continue
		}
		t, err := compose.ParseTarget(text)
		if err != nil {
			return nil, fmt.Errorf("--compose %w", err)
		}
		targets = append(targets, t)
	}
	switch {
	case len(a.command) > 0 && a.services:
		return nil, errors.New("--services takes each command from the project or its image; remove the one after --")
	case len(a.command) > 0 && len(targets) > 1:
		return nil, errors.New("a command can apply to only one service; use --services, or write a second override file for the other (--output)")
	}
	return targets, nil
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

// sharesContainer reports whether the sidecars run in the containers of their apps.
func (a composeOptions) sharesContainer() bool { return a.services || len(a.command) > 0 }

func (a composeOptions) override(ctx context.Context, project composeProject, targets []compose.Target) (*compose.Override, error) {
	file := project.files[0]
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("the compose file: %w", err)
	}
	o := compose.Options{
		Legacy: !project.tool.removesKeys(), Underscores: project.tool.isBefore(2, 8, 0), Command: project.detached(), Folder: "./outrider",
		Files: project.files[1:], Variables: project.variables, App: a.command, Admin: adminPorts(file, targets),
		ShareHost: true, Capture: a.captured, Earlier: earlierFiles(project),
		Inspect: func(name string) (compose.Image, error) { return inspectImage(ctx, name) },
	}
	if o.Outbound, err = a.outboundListeners(file, targets); err != nil {
		return nil, err
	}
	if o.Gossip, err = a.gossips(project); err != nil {
		return nil, err
	}
	switch {
	case a.services:
		return compose.Services(file, text, targets, o)
	case len(a.command) > 0:
		return compose.Inside(file, text, targets[0], o)
	}
	return compose.Make(file, text, targets, o)
}

// gossips reports whether separate sidecars share health.
func (a composeOptions) gossips(project composeProject) (bool, error) {
	on := orEarlier(a.gossip, project.hadGossip())
	switch {
	case a.services && !orEarlier(a.gossip, true):
		return false, errors.New("--gossip=false does not work with --services, whose sidecars find each other by gossip; leave out one of the two")
	case on && len(a.command) > 0:
		return false, errors.New("a command after -- gives only one service a sidecar, which has no peer to share health with; leave out the command, or write --gossip=false")
	}
	return on, nil
}

func printNotes(out io.Writer, notes, bypass []string) {
	for _, note := range notes {
		fmt.Fprintf(out, "note: %s\n", note)
	}
	if len(bypass) > 0 {
		fmt.Fprintf(out, "\nthis traffic bypasses the sidecars or their scripts:\n  %s\n", strings.Join(bypass, "\n  "))
	}
}

// printNextSteps prints the commands that attach and detach the sidecars, and where they can be
// reached.
func (a composeOptions) printNextSteps(out io.Writer, project composeProject, targets []compose.Target, override *compose.Override, up string) {
	attached := project.attached()
	var moved []string
	for _, t := range targets {
		if override.Forms[t.Service] == compose.Holder {
			moved = append(moved, t.Service)
		}
	}
	fmt.Fprintf(out, "\nnext:\n  %s\n", imageStep(project.variables["OUTRIDER_IMAGE"]))
	if len(moved) > 0 {
		fmt.Fprintf(out, "  %s stop %s      its ports and names move to another container\n", attached, strings.Join(moved, " "))
	}
	fmt.Fprintf(out, "  %s %s\nthen:\n", attached, up)
	for i, t := range targets {
		sidecar := fmt.Sprintf("%s exec %s /outrider", attached, t.Sidecar())
		if a.sharesContainer() {
			sidecar = fmt.Sprintf("%s exec %s /outrider/outrider", attached, t.Service)
		}
		switch {
		case a.services && i == 0:
			fmt.Fprintf(out, "  %s services      lists the services and their replicas\n", sidecar)
		case !a.services && override.URLs[i] != "":
			fmt.Fprintf(out, "  curl %s/      goes through the sidecar to %s\n", override.URLs[i], t.Service)
		}
		if override.Sidecars[i].Dashboard {
			fmt.Fprintf(out, "  %s dashboard      prints a link for your browser\n", sidecar)
		} else if !a.services {
			fmt.Fprintf(out, "  %s status      the dashboard is not published\n", sidecar)
		}
	}
	if override.AbortsTestRuns() {
		fmt.Fprintf(out, "if a service such as `tests` runs your tests, name it and all that it needs, or a container that prepares a volume ends the run:\n"+
			"  %s up --exit-code-from tests %s\n", attached, strings.Join(a.testedServices(targets), " "))
	}
	fmt.Fprintf(out, `to detach, delete %s and run:
  %s up -d --remove-orphans
`, project.output, project.detached())
}

// imageStep returns the command that provides the sidecar's image, with its purpose. The name may be empty.
func imageStep(name string) string {
	name = cmp.Or(name, "outrider")
	switch _, err := image.Program(); {
	case strings.Contains(name, "/"):
		return "docker pull " + name + "      gets the sidecar's image, unless you have it"
	case err == nil:
		return "outrider image | docker build -t " + name + " -      builds the sidecar's image, unless you have it in this version"
	}
	return "docker build -t " + name + " CLONE      builds the sidecar's image; CLONE is the folder or URL of Outrider's repository"
}

// testedServices returns the services that a test run has to name. An app that owns its network does not start
// its sidecar.
func (a composeOptions) testedServices(targets []compose.Target) []string {
	names := []string{"tests"}
	for _, t := range targets {
		if t.Service != "tests" {
			names = append(names, t.Service)
		}
		if !a.sharesContainer() {
			names = append(names, t.Sidecar())
		}
	}
	return names
}
