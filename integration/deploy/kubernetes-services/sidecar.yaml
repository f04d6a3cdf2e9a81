# What all Deployments have in common. Each adds its app, its hostAliases and the volume config.
apiVersion: apps/v1
kind: Deployment
metadata: { name: any }
spec:
  strategy:
    rollingUpdate: { maxUnavailable: 0, maxSurge: 1 }
  template:
    metadata:
      labels: { outrider-mesh: shop }
    spec:
      enableServiceLinks: false # each Service would set a dozen variables; those of outrider look like OUTRIDER_* settings
      automountServiceAccountToken: false
      # The pod ends with the app's preStop (5 s), then the app itself (up to 30 s), then the
      # sidecar (shutdown.drain and shutdown.grace: 8 s).
      terminationGracePeriodSeconds: 45
      securityContext:
        runAsNonRoot: true
        fsGroup: 65532 # can read the secret
        seccompProfile: { type: RuntimeDefault }
        sysctls:
          - { name: net.ipv4.ip_unprivileged_port_start, value: "80" } # for the listeners of service.calls

      # A sidecar container: it starts before the app and ends after it.
      initContainers:
        - name: outrider
          image: outrider
          restartPolicy: Always
          env:
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            - { name: XDG_RUNTIME_DIR, value: /run/outrider } # where drain finds the admin token
          ports:
            - { name: status, containerPort: 6190 }
            - { name: gossip-tcp, containerPort: 6191, protocol: TCP }
            - { name: gossip-udp, containerPort: 6191, protocol: UDP }
            - { name: service, containerPort: 6192 }
          startupProbe:
            httpGet: { path: /readyz, port: 6190 }
            periodSeconds: 1
            failureThreshold: 60
          livenessProbe:
            httpGet: { path: /livez, port: 6190 }
            periodSeconds: 10
            timeoutSeconds: 3
            failureThreshold: 3
          readinessProbe:
            httpGet: { path: /readyz, port: 6190 }
            periodSeconds: 2
            failureThreshold: 1
          lifecycle:
            # Tells the callers at the start of the pod's termination. SIGTERM would be too
            # late: a sidecar container gets it after the app has ended.
            preStop:
              exec: { command: [/outrider, drain, --wait, 3s] }
          resources:
            requests: { cpu: 50m, memory: 64Mi }
            limits: { memory: 64Mi } # no CPU limit: throttling the proxy delays every request
          securityContext:
            runAsUser: 65532
            runAsGroup: 65532
            runAsNonRoot: true
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          volumeMounts:
            # Whole folders, because files mounted with subPath are never updated.
            - { name: config, mountPath: /etc/outrider, readOnly: true }
            - { name: secret, mountPath: /run/secrets/outrider, readOnly: true }
            - { name: state, mountPath: /var/lib/outrider }
            - { name: runtime, mountPath: /run/outrider }

      volumes:
        - name: secret # only the sidecar mounts it, so the app cannot take another service's name
          secret: { secretName: outrider, defaultMode: 0440 }
        - name: state
          emptyDir: { sizeLimit: 16Mi }
        - name: runtime
          emptyDir: { medium: Memory, sizeLimit: 1Mi }
