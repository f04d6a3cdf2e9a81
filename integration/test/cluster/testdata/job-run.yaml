apiVersion: batch/v1
kind: Job
metadata: { name: run }
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      enableServiceLinks: false
      containers:
        - name: job
          image: shop
          command: [/outrider, run, --, /workload, order]
          env:
            - { name: OUTRIDER_CLUSTER_ORDERS, value: "orders-pods:8080" }
            - { name: OUTRIDER_DEFAULT_CLUSTER, value: orders }
            - { name: ORDERS_URL, value: "http://127.0.0.1:6188" }
