{{- include "outrider.attach" (list . "stock" "shop.stock") }}
{{- define "shop.stock" }}
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: stock }
spec:
  serviceName: stock
  {{- include "shop.pods" (list . "stock" "[]") | nindent 2 }}
{{- end }}
