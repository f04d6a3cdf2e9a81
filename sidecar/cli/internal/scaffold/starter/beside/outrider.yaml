# yaml-language-server: $schema=outrider.schema.json
# The sidecar of {{ .Service }}. Its container mounts this folder at /etc/outrider. The reference
# documents all keys.
name: "{{ .Service }}"
app: "*:{{ .Port }}"   # if {{ .Service }} listens only on loopback: "127.0.0.1:{{ .Port }}"

{{ if .SkipsScript -}}
# Incoming requests skip the script, because their listener has a cluster. Before you remove that,
# let the script return 'app' if req.listener is 'in'.
{{- else -}}
# The script decides on the requests of both listeners, and tells them apart by req.listener.
{{- end }}
listen:
  - { name: in, address: ":{{ .In }}"{{ if .SkipsScript }}, cluster: app{{ end }}{{ with .Capture }}, capture: ":{{ . }}"{{ end }} }   # requests to {{ .Service }}; the override file shows which port leads here
  - { name: out, address: "127.0.0.1:{{ .Out }}", from_app: true }   # the calls that {{ .Service }} sends to http://127.0.0.1:{{ .Out }}

# A proxy for all HTTP and HTTPS calls of {{ .Service }}. Run `outrider init --compose ... --force` again
# after you change this key, or add the first cassette: the variables are in the override file.
{{ if not .Outbound }}#{{ end }}outbound: on

script: { file: scripts/route.js, tests: scripts/route.test.yaml{{ if not .SkipsScript }}, on_error: fail{{ end }} }

# The dashboard. Compose publishes this port on 127.0.0.1 of the host only.
admin: { listen: ":{{ .Sidecar.Admin }}" }

# If {{ .Service }} restarts on each save, clusters: { app: { on_all_down: 10s } } makes requests wait for it.
# Leave that out for replicas behind a balancer, which can use another replica after a quick 503.

# The services that {{ .Service }} calls: the ports of the apps, never those of their sidecars.
#clusters:
#  orders:
#    backends: ["orders:8080"]
#    check: { type: http, path: /healthz }

# Sidecars that list the same backend can tell each other when it is down. To turn that on, run
# `outrider init --compose ... --force --gossip`, which puts the settings into the override file.
