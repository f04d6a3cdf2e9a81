# yaml-language-server: $schema=outrider.schema.json
# The sidecar in each container of {{ .Service }}, which mounts this folder at /etc/outrider.
# The reference documents all keys.
# The override file sets state_dir, and app.ready from healthcheck. If you write one of them
# here, or a key of shutdown, run `outrider init --compose ... --force` again.
app:
{{- if .Port }}
  address: "*:{{ .Port }}"   # if {{ .Service }} listens only on loopback: "127.0.0.1:{{ .Port }}"
{{- else }}
  address: none   # a worker, which gets no calls
{{- end }}
  sighup: forward   # to the app; the sidecar notices changed files by itself
  stop_scope: first   # as in Docker, only the first process of {{ .Service }} gets the stop signal

# Standard output belongs to {{ .Service }}.
log: { access: { file: /dev/stderr } }

service:
  name: "{{ .Sidecar.Name }}"
{{- with .Sidecar.Calls }}
  calls:   # extra_hosts in the override file points each name at its address
{{- range . }}
    "{{ .Name }}": {{ if .Address.IsValid }}"{{ .Address }}"{{ else }}""   # it has the port of {{ $.Service }}, so only the outbound listener takes these calls{{ end }}
{{- end }}
{{- end }}
{{- with .Sidecar.OnAllDown }}

clusters:
{{- range $name, $wait := . }}
  "{{ $name }}": { on_all_down: {{ $wait }} }   # its profile may be off, so calls wait only this long for a replica
{{- end }}
{{- end }}

gossip: { join: ["{{ .Sidecar.Join }}"], secret_file: {{ .Sidecar.KeyFile }} }
{{- if .Port }}

# Decides on the calls that {{ .Service }} gets from other services. The key is only in the containers,
# so test it there: docker compose exec {{ .Service }} /outrider/outrider test
script: { file: scripts/route.js, tests: scripts/route.test.yaml }
{{- end }}

# A proxy for all other HTTP and HTTPS calls of {{ .Service }}. Run `outrider init --compose ... --force`
# again after you change this key.
{{ if not .Outbound }}#{{ end }}outbound: on
{{- if .Sidecar.Dashboard }}

# The dashboard. Compose publishes this port on 127.0.0.1 of the host only.
admin: { listen: ":{{ .Sidecar.Admin }}" }
{{- end }}
