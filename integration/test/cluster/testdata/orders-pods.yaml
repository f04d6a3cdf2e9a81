apiVersion: v1
kind: Service
metadata: { name: orders-pods }
spec:
  clusterIP: None
  selector: { app.kubernetes.io/name: orders }
  ports: [{ port: 8080 }]
