{{- include "outrider.attach" (list . "shop" "shop.shop") }}
{{- define "shop.shop" }}
apiVersion: apps/v1
kind: Deployment
metadata: { name: shop }
spec: {{- include "shop.pods" (list . "shop" `[{ name: ORDERS_URL, value: "http://orders" }]`) | nindent 2 }}
---
apiVersion: v1
kind: Service
metadata: { name: shop }
spec:
  selector: { app.kubernetes.io/name: shop }
  ports: [{ port: 80, targetPort: 6187 }]
{{- end }}
