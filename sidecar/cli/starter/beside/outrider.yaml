# yaml-language-server: $schema=outrider.schema.json
# The sidecar of {{ .Service }}. Its container mounts this folder at /etc/outrider. The reference
# documents all keys.
name: "{{ .Service }}"
app: 127.0.0.1:{{ .Port }}

listen:
  - { name: out, address: "127.0.0.1:{{ .Out }}", from_app: true }   # requests that {{ .Service }} sends to http://127.0.0.1:{{ .Out }}; the script routes them
  - { name: in, address: ":{{ .In }}", cluster: app }               # requests to {{ .Service }}: the published port leads here

# A proxy for all HTTP and HTTPS calls of {{ .Service }}. Run `outrider init --compose ... --force` again
# after you change this key, or add the first cassette: the variables are in the override file.
{{ if not .Outbound }}#{{ end }}outbound: on

script: { file: scripts/route.js, tests: scripts/route.test.yaml }

# The dashboard. Compose publishes this port on 127.0.0.1 of the host only.
admin: { listen: ":{{ .Sidecar.Admin }}" }

# The services that {{ .Service }} calls: the ports of the apps, never those of their sidecars.
#clusters:
#  orders:
#    backends: ["orders:8080"]
#    check: { type: http, path: /healthz }

# The sidecars share which backends are down. They need one common key, created by: outrider keygen
#gossip:
#  join: ["outrider:6191"]
#  secret_file: /run/secrets/gossip
