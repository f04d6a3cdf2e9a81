# yaml-language-server: $schema=outrider.schema.json
# The configuration of the sidecar. outrider.example.yaml shows every key with its default.
# Requests arrive on port 6188.

# The app next to this sidecar, which scripts know as the cluster `app`.
# `outrider run -- node app.js` starts it with a free port in PORT; plain `outrider run` expects
# it on port 3000. For a fixed port, write app: ":8000".
app: auto

script: { file: scripts/route.js }

# If the app restarts on each save, clusters: { app: { on_all_down: 10s } } makes requests wait for it.
# Leave that out for replicas behind a balancer, which can use another replica after a quick 503.

# Other services that the script can send requests to.
#clusters:
#  api:
#    backends: ["127.0.0.1:8001", "127.0.0.1:8002"]
#    check: { type: http, path: /healthz }
