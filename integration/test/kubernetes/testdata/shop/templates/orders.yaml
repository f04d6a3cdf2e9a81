{{- include "outrider.attach" (list . "orders" "shop.orders") }}
{{- define "shop.orders" }}
apiVersion: apps/v1
kind: Deployment
metadata: { name: orders }
spec: {{- include "shop.pods" (list . "orders" `[{ name: STOCK_URL, value: "http://stock" }]`) | nindent 2 }}
{{- end }}
