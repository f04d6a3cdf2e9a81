# The sidecar and the volumes are those of the Deployment shop, which the test copies here.
apiVersion: batch/v1
kind: Job
metadata: { name: sidecar }
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      enableServiceLinks: false
      initContainers: SIDECAR
      volumes: VOLUMES
      containers:
        - name: job
          image: shop
          args: [order]
          env: [{ name: ORDERS_URL, value: "http://127.0.0.1:6188" }]
