apiVersion: apps/v1
kind: Deployment
metadata:
  name: orders
  labels: { app.kubernetes.io/name: orders }
spec:
  replicas: 2
  selector:
    matchLabels: { app.kubernetes.io/name: orders }
  strategy:
    rollingUpdate: { maxUnavailable: 0, maxSurge: 1 }
  template:
    metadata:
      labels: { app.kubernetes.io/name: orders }
    spec:
      enableServiceLinks: false
      automountServiceAccountToken: false
      # The pod ends with the app's preStop (5 s), then the app itself (up to 30 s), then the
      # sidecar (shutdown.drain and shutdown.grace: 8 s).
      terminationGracePeriodSeconds: 45
      securityContext:
        seccompProfile: { type: RuntimeDefault }
        sysctls:
          - { name: net.ipv4.ip_unprivileged_port_start, value: "0" } # lets the sidecar listen for calls on port 80
      hostAliases: # as service.calls in outrider.yaml
        - { ip: 127.61.0.3, hostnames: [stock] }
      containers:
        - name: orders
          image: orders
          env:
            - { name: STOCK_URL, value: "http://stock" }
          ports:
            - { name: http, containerPort: 8080 }
          readinessProbe:
            httpGet: { path: /healthz, port: 8080 }
            periodSeconds: 2
          lifecycle:
            preStop:
              sleep: { seconds: 5 } # the app serves until its callers have moved
          resources:
            requests: { cpu: 100m, memory: 128Mi }
            limits: { memory: 128Mi }
          securityContext:
            runAsUser: 65532
            runAsGroup: 65532
            runAsNonRoot: true
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
      volumes:
        - name: config
          configMap: { name: orders-outrider }
