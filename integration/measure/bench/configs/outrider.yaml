# Outrider as it comes: health checks, timeouts and retries have their defaults. The listeners that no
# client of the benchmark asks are off, except under everyday load.
listen: [{ address: "{{.Listen}}"{{if .Gzip}}, compress: true{{end}}{{with .Listener}}, {{.}}{{end}}{{with .TLS}}, tls: { certificates: [{ cert: "{{.Cert}}", key: "{{.Key}}" }] }{{end}} }]
default_cluster: two
clusters:
{{- if .PHP}}
  one: { backends: ["unix:{{.PHP}}"], folder: "{{.Folder}}", fallback: index.php, php: true }
{{- else if .Folder}}
  one: { folder: "{{.Folder}}" }
{{- else}}
  one: { backends: ["{{.One}}"]{{with .Cluster}}, {{.}}{{end}}{{if .Calls}}, protocol: h2c{{end}} }
{{- end}}
  two: { backends: ["{{.Two}}"]{{with .Cluster}}, {{.}}{{end}}{{if .Calls}}, protocol: h2c{{end}} }
{{- with .Script}}
script: { file: "{{.}}" }
{{- end}}
admin: { listen: "{{if .Everyday}}127.0.0.1:0{{end}}" }
status: { listen: "{{.Metrics}}" }
{{- with .Gossip}}
gossip: { listen: "{{.}}", advertise: "{{.}}", share_loopback: true{{with $.Join}}, join: ["{{.}}"]{{end}} }
{{- end}}
{{- with .Record}}
script: { record: {{.}} }
{{- end}}
{{- with .Log}}
log: {{.}}
{{- end}}
