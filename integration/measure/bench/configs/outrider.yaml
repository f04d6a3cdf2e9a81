# Outrider as it comes: health checks, timeouts and retries have their defaults. The listeners that no
# client of the benchmark asks are off.
listen: [{ address: "{{.Listen}}"{{with .Listener}}, {{.}}{{end}}{{with .TLS}}, tls: { certificates: [{ cert: "{{.Cert}}", key: "{{.Key}}" }] }{{end}} }]
default_cluster: two
clusters:
  one: { backends: ["{{.One}}"]{{with .Cluster}}, {{.}}{{end}}{{if .Calls}}, protocol: h2c{{end}} }
  two: { backends: ["{{.Two}}"]{{with .Cluster}}, {{.}}{{end}}{{if .Calls}}, protocol: h2c{{end}} }
{{- with .Script}}
script: { file: "{{.}}" }
{{- end}}
admin: { listen: "" }
status: { listen: "{{if .Status}}127.0.0.1:0{{end}}" }
{{- with .Record}}
script: { record: {{.}} }
{{- end}}
{{- with .Log}}
log: {{.}}
{{- end}}
