# The sidecar in each container of {{ .Service }}, which mounts this folder at /etc/outrider.
# The reference documents all keys; `outrider schema` prints them for your editor.
app: { address: ":{{ .Port }}" }

service:
  name: "{{ .Sidecar.Name }}"
{{- with .Sidecar.Calls }}
  calls:   # extra_hosts in the override file points each name at its address
{{- range . }}
    "{{ .Name }}": "{{ .Address }}"
{{- end }}
{{- end }}

gossip: { join: ["{{ .Sidecar.Join }}"], secret_file: /run/outrider/gossip.key }

# Decides on the calls that {{ .Service }} gets from other services. The key is only in the containers,
# so test it there: docker compose exec {{ .Service }} /outrider/outrider test
script: { file: scripts/route.js, tests: scripts/route.test.yaml }

# A proxy for all other HTTP and HTTPS calls of {{ .Service }}. Run `outrider init --compose ... --force`
# again after you change this key.
{{ if not .Outbound }}#{{ end }}outbound: on
{{- if .Sidecar.Dashboard }}

# The dashboard. Compose publishes this port on 127.0.0.1 of the host only.
admin: { listen: ":{{ .Sidecar.Admin }}" }
{{- end }}
