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

// noDepsNote describes an app whose network a holder owns.
func (m plan) noDepsNote() string {
	return fmt.Sprintf("with --no-deps, `run` and `up` of %s work only while %s runs, which owns its network; first run `up -d --no-recreate %s`", m.Service, m.Holder(), m.Sidecar())
}

// providerNotes describes sidecars in the containers of their apps.
func (p *project) providerNotes(targets []Target, providers ...provider) []string {
	var names []string
	for _, v := range providers {
		names = append(names, v.name)
	}
	notes := []string{fmt.Sprintf("with --no-deps, `run` and `up` fail in a project that has never been up, because the sidecar's program comes from a volume; first run `up %s`", strings.Join(names, " "))}
	return append(notes, p.profileNotes(targets, providers[0])...)
}

// profileNotes describes a provider that may start without a container that waits for it.
func (p *project) profileNotes(targets []Target, v provider) []string {
	if slices.ContainsFunc(targets, func(t Target) bool { return len(p.service(t.Service).profiles()) == 0 }) {
		return nil
	}
	return []string{fmt.Sprintf("while the profiles of all apps with a sidecar are off, `up --wait` takes the exit of %s for a failure; name the services to start", v.name)}
}
