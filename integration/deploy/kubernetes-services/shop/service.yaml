# For clients without a sidecar, such as an Ingress: leads through the sidecar of shop.
apiVersion: v1
kind: Service
metadata:
  name: shop
  labels: { app.kubernetes.io/name: shop }
spec:
  selector: { app.kubernetes.io/name: shop }
  ports:
    - { name: http, port: 80, targetPort: 6187 }
