{{/* shop.pods takes the root, an app's name and its variables. */}}
{{- define "shop.pods" }}
{{- $name := index . 1 }}
replicas: 2
selector:
  matchLabels: { app.kubernetes.io/name: {{ $name }} }
template:
  metadata:
    labels: { app.kubernetes.io/name: {{ $name }} }
  spec:
    containers:
      - name: {{ $name }}
        image: {{ (first .).Values.image }}
        env: {{ last . }}
        ports: [{ name: http, containerPort: 8080 }]
        readinessProbe: { httpGet: { path: /healthz, port: http }, periodSeconds: 2, timeoutSeconds: 5 }
        securityContext:
          runAsNonRoot: true
          allowPrivilegeEscalation: false
          capabilities: { drop: [ALL] }
          seccompProfile: { type: RuntimeDefault }
{{- end }}
