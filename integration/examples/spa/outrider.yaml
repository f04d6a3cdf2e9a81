listen:
  - { address: "127.0.0.1:8080", compress: true, max_body: 64KiB }
app: { command: [go, run, api/main.go] } # the sidecar starts the API, as the cluster "app"
script: { file: route.js }
clusters:
  site: { folder: public, fallback: index.html }
