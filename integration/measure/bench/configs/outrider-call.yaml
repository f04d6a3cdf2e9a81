# The two sidecars of a call, as they come: they gossip, check readiness and record their last requests.
{{- if .IsCallee}}
name: callee
service: { name: orders, listen: "{{.Pair.Callee}}" }
app: "{{.One}}"
gossip: { listen: "{{.Pair.Gossip}}", secret_file: "{{.Pair.KeyFile}}" }
{{- else}}
name: caller
service: { name: shop, listen: "127.0.0.1:0", calls: { orders: "{{.Listen}}" } }
gossip: { listen: "127.0.0.1:0", join: ["{{.Pair.Gossip}}"], secret_file: "{{.Pair.KeyFile}}" }
{{- end}}
admin: { listen: "{{if .Everyday}}127.0.0.1:0{{end}}" }
status: { listen: "{{.Metrics}}" }
shutdown: { drain: 0s }
