package compose

import (
	"slices"
	"strings"
)

// provider is a service that runs once, and prepares volumes.
type provider struct {
	name    string
	fills   mapping // its volumes, with their mount points in its container
	folder  string  // Apps mount the volume of the provider's name on this folder.
	command []string
	isRoot  bool
	comment string
}

// fileProvider returns a provider that puts a file into the volume of the same name.
func fileProvider(name, folder string, command []string, comment string) provider {
	return provider{name: name, fills: mapping{}.with(name, stateFolder), folder: folder, command: command, comment: comment}
}

func programProvider() provider {
	return fileProvider("outrider-program", "/outrider", []string{"copy", stateFolder}, "Copies the sidecar's program into a volume, so that no image has to change.")
}

// definition returns the provider as an entry of services, with its comment.
func (v provider) definition(o Options) string {
	var volumes []any
	for _, volume := range v.fills {
		volumes = append(volumes, volume.key+":"+textOf(volume.value))
	}
	keys := mapping{}.with("image", "${OUTRIDER_IMAGE:-outrider}").with("command", verbatim(v.command)).
		with("volumes", volumes).with("network_mode", "none").
		with("healthcheck", mapping{}.with("disable", literal("true")))
	if v.isRoot {
		keys = keys.with("user", "0").with("read_only", literal("true")).with("cap_drop", []any{"ALL"})
	}
	if !o.Legacy { // `up --exit-code-from` stops the project when an attached container exits
		keys = keys.with("attach", literal("false"))
	}
	return "\n  # " + v.comment + block(mapping{}.with(v.name, keys), "  ") + "\n"
}

// mount returns the entry of volumes for a container that reads the provider's file.
func (v provider) mount() string { return v.name + ":" + v.folder + ":ro" }

// done returns the entry of depends_on for such a container.
func (v provider) done() entry { return condition(v.name, "service_completed_successfully") }

// checkProviders returns an error if the project uses the name of a provider for something else.
func (p *project) checkProviders(providers ...provider) error {
	for _, v := range providers {
		if s := p.service(v.name); s != nil && !slices.Equal(scalars(s.get("command")), v.command) {
			return s.errorAt("", "a service with this name already exists; rename it, because the sidecars need the name")
		}
	}
	return nil
}

// writeShared returns an override file for sidecars in the containers of their apps.
func writeShared(o Options, providers []provider, services mapping, comments []string) []byte {
	var text strings.Builder
	text.WriteString(header(services.keys(), comments, o) + `#
# Entrypoints, and commands of images, are copied here. To find a stale copy, run: outrider init --check

services:`)
	var volumes mapping
	for _, v := range append(slices.Clip(providers), stateProvider(services.keys()...)) {
		text.WriteString(v.definition(o))
		for _, name := range v.fills.keys() {
			volumes = volumes.with(name, nil)
		}
	}
	for _, s := range services {
		text.WriteString(block(mapping{s}, "  ") + "\n")
	}
	text.WriteString("\nvolumes:" + block(volumes, "  ") + "\n")
	return withCopyList(text.String())
}
