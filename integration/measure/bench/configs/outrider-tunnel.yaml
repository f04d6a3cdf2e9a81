# Outrider with a TCP listener or, for comparison with intercepted requests, a TLS listener. That one adds
# no forwarding fields, as the outbound listener does not.
listen:
  - address: "{{.Listen}}"
    cluster: one
{{- with .TLS}}
    forwarded: off
    tls: { certificates: [{ cert: "{{.Cert}}", key: "{{.Key}}" }] }
{{- else}}
    protocol: tcp
{{- end}}
{{- with .Outbound}}
outbound: { listen: "{{.}}" }
{{- end}}
clusters:
  one: { backends: ["{{.One}}"]{{if and .TLS .Outbound}}, intercept: true{{end}} }
admin: { listen: "" }
status: { listen: "" }
