# Clients without a sidecar.
apiVersion: v1
kind: Pod
metadata: { name: load }
spec:
  restartPolicy: Never # a restart would forget the failures
  containers:
    - name: load
      image: shop
      args: [load]
      readinessProbe: { httpGet: { port: 8080 }, periodSeconds: 1, timeoutSeconds: 5 }
      securityContext: # for a namespace with Pod Security "restricted"
        runAsNonRoot: true
        allowPrivilegeEscalation: false
        capabilities: { drop: [ALL] }
        seccompProfile: { type: RuntimeDefault }
