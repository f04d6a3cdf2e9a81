package compose

import (
	"fmt"
	"slices"
	"strings"
)

// The functions of this file name the commands of compose that work differently with sidecars.

// pullNotes warns of `pull`, unless the sidecar's image comes from a registry. A pull_policy would avoid the
// failure, but would also keep compose from pulling an image that OUTRIDER_IMAGE names on another machine.
func (p *project) pullNotes() []string {
	if strings.Contains(p.variables["OUTRIDER_IMAGE"], "/") {
		return nil
	}
	return []string{"`pull` fails while the sidecar's image is in no registry; add --ignore-pull-failures, or push the image to yours, and name it in OUTRIDER_IMAGE"}
}

// AbortsTestRuns reports whether the file has an attached container that prepares a volume. Its exit ends
// `up --exit-code-from`, unless that command names the services to start.
func (o *Override) AbortsTestRuns() bool {
	services := firstDocument(o.Text).section("services")
	for _, name := range services.keys() {
		needs := services.section(name).section("depends_on")
		for _, need := range needs.keys() {
			if textOf(needs.get(need, "condition")) == "service_completed_successfully" && !services.section(need).has("attach") {
				return true
			}
		}
	}
	return false
}

// startNote describes a sidecar that joins the network of its app.
func (m plan) startNote() string {
	return fmt.Sprintf("`up -d %s` does not start the sidecar, which has to start after the app; `up -d %s` starts both", m.Service, m.Sidecar())
}

const servicesCost = ", but the script then sees only calls from services that have a sidecar"

// commandNotes describes an app with a separate sidecar.
func (m plan) commandNotes() []string {
	if m.form == Joined {
		return []string{
			fmt.Sprintf("`port %s` with the app's port shows an address that bypasses the sidecar; use `port %[1]s %d`", m.Service, In),
			fmt.Sprintf("a container of `run %s` has no sidecar on 127.0.0.1; use `exec %[1]s`", m.Service),
			fmt.Sprintf("`up --scale %s=2` fails, because the sidecar's published ports are taken; for replicas, run init with --services"+servicesCost, m.Service),
		}
	}
	notes := []string{
		fmt.Sprintf("`run %s` shares the app's network, so its calls to the app bypass the script, even with --capture; call %[1]s:%d, or run tests as another service", m.Service, In),
		fmt.Sprintf("`up --scale %s=2` exits with 0, but the second app finds its port taken; for replicas, run init with --services --capture=false"+servicesCost, m.Service),
		fmt.Sprintf("with --no-deps, `run` and `up` of %s work only while %s runs, which owns its network; first run `up -d --no-recreate %s`", m.Service, m.Holder(), m.Sidecar()),
		fmt.Sprintf("an `up` that recreates %s but not the app, as after a new image, cuts the app off; run `up -d --force-recreate`", m.Holder()),
		fmt.Sprintf("to update the sidecar while %s keeps running, run `up -d --no-deps %s`", m.Service, m.Sidecar()),
	}
	if slices.Contains(m.reset, "ports") {
		notes = append(notes, fmt.Sprintf("`port %s` finds no port, because %s has them all; for that of the app, use `port %[2]s %d`", m.Service, m.Holder(), In))
	}
	if !m.legacy {
		return append(notes, fmt.Sprintf("`run -p` fails for %s; list the port under its ports, run init again, and leave out -p", m.Service))
	}
	return append(notes,
		fmt.Sprintf("`run -p` fails for %s; list the port under its ports, run init again with --capture=false, and use `exec %[1]s`", m.Service),
		fmt.Sprintf("with docker-compose 1.x, `run %s` fails while the app runs; use `exec %[1]s`", m.Service),
		fmt.Sprintf("links to %s in a file that init has not read may not resolve; write depends_on in their place", m.Service),
		"with docker-compose 1.x, `restart` can leave app and sidecar stopped; run `up -d` afterwards")
}

// scaleNotes describes an app whose own container publishes the only dashboard.
func (a *adminPorts) scaleNotes(t Target) []string {
	if len(a.variables) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("`up --scale %s=2` fails, because the dashboard's port is taken; set %s=0", t.Service, a.variables[0])}
}

// providerNotes describes sidecars in the containers of their apps.
func (p *project) providerNotes(targets []Target, providers ...provider) []string {
	var names []string
	for _, v := range providers {
		names = append(names, v.name)
	}
	notes := []string{fmt.Sprintf("with --no-deps, `run` and `up` fail in a project that has never been up, because the sidecar's program comes from a volume; first run `up %s`", strings.Join(append(names, stateService), " "))}
	return append(notes, p.profileNotes(targets, providers[0])...)
}

// profileNotes describes a provider that may start without a container that waits for it.
func (p *project) profileNotes(targets []Target, v provider) []string {
	if slices.ContainsFunc(targets, func(t Target) bool { return len(p.service(t.Service).profiles()) == 0 }) {
		return nil
	}
	return []string{fmt.Sprintf("while the profiles of all apps with a sidecar are off, `up --wait` takes the exit of %s for a failure; name the services to start", v.name)}
}
