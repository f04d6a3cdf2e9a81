# One pod without a sidecar, whose preStop is shorter than the callers' resolve.interval.
apiVersion: apps/v1
kind: Deployment
metadata: { name: orders-next }
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: orders-next }
  strategy:
    rollingUpdate: { maxUnavailable: 0, maxSurge: 1 }
  template:
    metadata:
      labels: { app.kubernetes.io/name: orders-next }
    spec:
      containers:
        - name: orders-next
          image: shop
          args: [linger]
          readinessProbe: { httpGet: { path: /healthz, port: 8080 }, periodSeconds: 2 }
          lifecycle: { preStop: { sleep: { seconds: 2 } } }
---
apiVersion: v1
kind: Service
metadata: { name: orders-next-pods }
spec:
  clusterIP: None
  selector: { app.kubernetes.io/name: orders-next }
  ports: [{ port: 8080 }]
