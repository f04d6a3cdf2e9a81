# yaml-language-server: $schema=outrider.schema.json
# The sidecar that runs {{ .Service }}, in the same container, which mounts this folder at /etc/outrider.
# The reference documents all keys.
name: "{{ .Service }}"
app:               # its command is in the override file
  address: "*:auto"   # if {{ .Service }} listens only on loopback: auto
  idle: 0          # 5m: stop {{ .Service }} after that time without requests; the next one starts it
  restart: never   # always: start it again when it ends
  sighup: forward  # to the app; the sidecar notices changed files by itself
  stop_scope: first   # as in Docker, only the first process of {{ .Service }} gets the stop signal

# Standard output belongs to {{ .Service }}.
log: { access: { file: /dev/stderr } }

{{ if .SkipsScript -}}
# Incoming requests skip the script, because their listener has a cluster. Before you remove that,
# let the script return 'app' if req.listener is 'in'.
{{- else -}}
# The script decides on the requests of both listeners, and tells them apart by req.listener.
{{- end }}
listen:
  - { name: in, address: ":{{ .Port }}"{{ if .SkipsScript }}, cluster: app{{ end }} }   # the port that {{ .Service }} had; it gets another one as PORT
  - { name: out, address: "127.0.0.1:{{ .Out }}", from_app: true }   # the calls that {{ .Service }} sends to http://127.0.0.1:{{ .Out }}

# A proxy for all HTTP and HTTPS calls of {{ .Service }}. The sidecar sets the variables when it starts {{ .Service }}.
{{ if not .Outbound }}#{{ end }}outbound: on

script: { file: scripts/route.js, tests: scripts/route.test.yaml{{ if not .SkipsScript }}, on_error: fail{{ end }} }
{{- if .Sidecar.Dashboard }}

# The dashboard. Compose publishes this port on 127.0.0.1 of the host only.
admin: { listen: ":{{ .Sidecar.Admin }}" }
{{- end }}

# If {{ .Service }} restarts on each save, clusters: { app: { on_all_down: 10s } } makes requests wait for it.
# Leave that out for replicas behind a balancer, which can use another replica after a quick 503.

# The services that {{ .Service }} calls: the ports of the apps, never those of their sidecars.
#clusters:
#  orders:
#    backends: ["orders:8080"]
#    check: { type: http, path: /healthz }

# The sidecars share which backends are down. They need one common key, created by: outrider keygen
#gossip:
#  join: ["outrider:6191"]
#  secret_file: /run/secrets/gossip
