package compose

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"text/template"
)

// write returns the text of the override file.
func write(plans []plan, comments []string, o Options) ([]byte, error) {
	page, err := template.New("override").Parse(layout)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, p := range plans {
		names = append(names, p.Service)
	}
	var keyService string
	var volumes mapping
	if o.Gossip {
		v := keyProvider(keyFolder)
		keyService, volumes = v.definition(o), volumes.with(v.name, nil)
	}
	for _, p := range plans {
		volumes = volumes.with(p.Sidecar(), nil)
		if p.SharesFiles() {
			volumes = volumes.with(p.Authority(), nil)
		}
	}
	var intervals string
	if o.StartInterval { // each check starts a process, which costs far more than an idle sidecar
		intervals = "interval: 30s, start_period: 1m, start_interval: 1s"
	}
	var text bytes.Buffer
	err = page.Execute(&text, map[string]any{
		"Plans": plans, "Folder": o.Folder, "Header": header(names, comments, o), "Legacy": o.Legacy, "KeyProvider": keyService, "Intervals": intervals,
	})
	text.WriteString("\nvolumes:" + block(volumes, "  ") + "\n")
	return withCopyList(text.String()), err
}

// header returns the first lines of an override file.
func header(services, comments []string, o Options) string {
	text := fmt.Sprintf(`# Adds an Outrider sidecar to %s. Compose reads this file after the project's own; with -f, name it too.
# To detach, delete it and run: %s up -d --remove-orphans
`, strings.Join(services, ", "), strings.NewReplacer("\n", " ", "\r", " ").Replace(o.command()))
	if !o.Legacy {
		text += "#\n# Written for Docker Compose 2.24.4 or newer. For an older one, create it with --compose-v1.\n"
	}
	if len(comments) > 0 {
		text += "#\n# What works differently now:\n" + commentList(comments)
	}
	return text
}

// commentList returns texts as a list in a comment, in lines that fit an editor.
func commentList(texts []string) string {
	const width = 110
	var list strings.Builder
	for _, text := range texts {
		line := []string{"# -"}
		for word := range strings.FieldsSeq(text) {
			if len(strings.Join(line, " "))+len(word) >= width {
				fmt.Fprintln(&list, strings.Join(line, " "))
				line = []string{"#  "}
			}
			line = append(line, word)
		}
		fmt.Fprintln(&list, strings.Join(line, " "))
	}
	return list.String()
}

// IsOverride reports whether a text is that of an override file from this package, in any version.
func IsOverride(text []byte) bool {
	first, _, _ := bytes.Cut(text, []byte("\n"))
	return bytes.HasPrefix(first, []byte("# ")) && bytes.Contains(first, []byte(" an Outrider sidecar "))
}

// Orphans reports whether the override file that this one replaces has containers that this one lacks.
// They would keep running, and keep their ports.
func (o *Override) Orphans(replaced []byte) bool {
	containers := func(text []byte) (names []string) {
		documents, _ := readDocuments("", text) // none if it is not valid
		for _, document := range documents {
			for _, s := range document.section("services") {
				if keys, _ := s.value.(mapping); keys.has("image") {
					names = append(names, s.key)
				}
			}
		}
		return names
	}
	now := containers(o.Text)
	return slices.ContainsFunc(containers(replaced), func(name string) bool { return !slices.Contains(now, name) })
}

// The template calls the methods below, because it cannot read unexported fields.

func (m plan) Held() bool         { return m.form == Holder }
func (m plan) Key() string        { return scalar(m.Service) }
func (m plan) Why() string        { return strings.Join(strings.Fields(m.why), " ") } // in a comment
func (m plan) Moved() string      { return block(m.moved, "    ") }
func (m plan) Reset() []string    { return m.reset }
func (m plan) Published() string  { return m.published }
func (m plan) StopPeriod() string { return m.stopPeriod }
func (m plan) Admin() string      { return m.admin }

// Profiles returns the profiles of the service. Without them, its sidecar would start on
// its own.
func (m plan) Profiles() string {
	if m.profiles == nil {
		return ""
	}
	return "\n    profiles:" + block(m.profiles, "      ")
}

// AppSettings returns the keys by which the service starts its sidecar, and uses the outbound listener.
func (m plan) AppSettings() string {
	var keys, first mapping
	if m.outbound != nil {
		keys = keys.with("environment", asMapping(m.appVariables))
	}
	if m.gossip != nil && m.form == Joined {
		keys = keys.with("networks", mapping{}.with(m.gossip.network, mapping{}.with("aliases", []any{m.gossip.join})))
	}
	if m.capture != 0 {
		first = append(first, m.afterRedirect())
	}
	if m.form == Holder {
		first = append(append(first, condition(m.Sidecar(), "service_started")), m.needs...)
	}
	if m.SharesFiles() {
		first = append(first, condition(m.Authority(), "service_completed_successfully"))
		keys = keys.with("volumes", []any{m.Authority() + ":" + bundleFolder + ":ro"})
	}
	if len(first) > 0 {
		keys = keys.with("depends_on", first)
	}
	if len(keys) == 0 {
		return ""
	}
	return block(keys, "    ")
}

// folderMount returns the mount of a sidecar's folder. Under SELinux, z labels it so that containers can read it.
func folderMount(folder, service string) string {
	return folder + "/" + service + ":/etc/outrider:ro,z"
}

// FolderMount returns [folderMount], for the template.
func (m plan) FolderMount(folder string) string { return folderMount(folder, m.Service) }

// SidecarNeeds returns the key depends_on of the sidecar; "" if it needs none.
func (m plan) SidecarNeeds() string {
	var first mapping
	if m.capture != 0 {
		first = append(first, m.afterRedirect())
	}
	if m.gossip != nil {
		first = append(first, keyProvider(keyFolder).done())
	}
	if len(first) == 0 {
		return ""
	}
	return block(mapping{}.with("depends_on", first), "    ")
}

// Owner returns the service whose network namespace the sidecar joins.
func (m plan) Owner() string {
	if m.form == Holder {
		return m.Holder()
	}
	return m.Service
}

const layout = `{{ .Header }}
services:
{{- range .Plans }}
{{- if .Held }}
  # Owns the network of {{ .Service }}: its names, addresses and published ports. The app and the
  # sidecar join it, and each can be restarted alone. If one joined the other's network, it
  # would lose it whenever the other restarts.
  {{ .Holder }}:
    image: ${OUTRIDER_IMAGE:-outrider}
{{- if .Redirect }}
    # Leads other containers' connections to the sidecar. To end that: outrider init ... --force --capture=false
    command: [hold, --redirect, "{{ .Redirect }}"]{{ .Moved }}
    user: "0"
    read_only: true
    cap_drop: [ALL]
    cap_add: [NET_ADMIN]
    security_opt: ["no-new-privileges:true"]
{{- template "remedy" $ }}
    healthcheck: { test: [CMD, /outrider, hold, --check], {{ or $.Intervals "interval: 2s" }}, timeout: 30s } # the app waits for it
{{- else }}
    command: [hold]{{ .Moved }}
{{- template "remedy" $ }}
    healthcheck: { test: [CMD, /outrider, version], {{ or $.Intervals "interval: 5s" }}, timeout: 30s } # "up --wait" fails on a disabled one
{{- end }}
    restart: unless-stopped{{ .Profiles }}

  {{ .Key }}:
    network_mode: "service:{{ .Holder }}"
{{- range .Reset }}
    {{ . }}: !reset null
{{- end }}{{ .AppSettings }}
{{ else }}
  # The sidecar joins the network of {{ .Service }}, since
  # {{ .Why }}.
  # Limitation: when the container of {{ .Service }} restarts, it gets a new network, and the
  # sidecar keeps the old one with nothing but lo. "outrider healthcheck" then fails; to
  # repair it, run compose with: up -d --no-deps --force-recreate {{ .Sidecar }}
  {{ .Key }}:
    ports:
      - "{{ .Published }}" # through the sidecar; the other ports bypass it
      - "{{ .Admin }}" # its dashboard{{ .AppSettings }}
{{ end }}
  {{ .Sidecar }}:
    image: ${OUTRIDER_IMAGE:-outrider}
    network_mode: "service:{{ .Owner }}"{{ .SidecarNeeds }}
    volumes: ["{{ .FolderMount $.Folder }}"{{ .SidecarVolumes }}{{ .KeyVolume }}]
    environment:
      CI: "${CI:-}" # in CI, cassettes record nothing{{ .SidecarVariables }}{{ .GossipVariables }}
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
{{- if and .Held $.Intervals }}{{ template "remedy" $ }}
    healthcheck: { {{ $.Intervals }} }
{{- end }}
    stop_grace_period: {{ .StopPeriod }} # the sum of shutdown.drain, pending and grace, with a margin
    restart: unless-stopped{{ .Profiles }}
{{- if .SharesFiles }}

  # Writes the certificates that {{ .Service }} trusts, and the files for Node and Java, before it
  # starts. The app never gets the key.
  {{ .Authority }}:
    image: ${OUTRIDER_IMAGE:-outrider}
    command: [env, --prepare]
{{- if not $.Legacy }}
    attach: false # its exit must not end "up --exit-code-from"
{{- end }}
    network_mode: none
    volumes: ["{{ .FolderMount $.Folder }}"{{ .SidecarVolumes }}]
    environment:{{ .SidecarVariables }}
    healthcheck: { disable: true }
    read_only: true
    cap_drop: [ALL]{{ .Profiles }}
{{- end }}
{{ end -}}
{{ .KeyProvider }}
{{- define "remedy" }}{{ if .Intervals }}
    # start_interval needs Docker 25. For an older one or Podman: outrider init ... --force --start-interval=false
{{- end }}{{ end }}`
