{{/*
outrider.container prints the sidecar. What has to agree with the pod is in variables, because the
ConfigMap also reaches the old pods of a rolling update.
*/}}
{{- define "outrider.container" }}
{{- $token := include "outrider.drainToken" . }}
name: outrider
image: {{ quote .values.image }}
restartPolicy: Always
env:
  - { name: XDG_RUNTIME_DIR, value: /run/outrider }
  - { name: OUTRIDER_SERVICE__NAME, value: {{ quote .service }} }
  {{- with .calls }}
  {{- $addresses := dict }}
  {{- range $name, $call := . }}{{ $_ := set $addresses $name (printf "%s:%d" $call.ip $call.port) }}{{ end }}
  - { name: OUTRIDER_SERVICE__CALLS, value: {{ toJson $addresses | quote }} }
  {{- end }}
  {{- if .port }}
  - { name: OUTRIDER_APP, value: "127.0.0.1:{{ .port }}" }
  - { name: OUTRIDER_STATUS__DRAIN_TOKEN, value: {{ quote $token }} }
  {{- end }}
  {{- with .check }}
  - { name: OUTRIDER_CLUSTERS__APP__CHECK, value: {{ toJson . | replace "$" "$$" | quote }} }
  {{- if and .path (not .host) }}{{/* the Host that the kubelet sends, which may be the only address that the app allows */}}
  - { name: OUTRIDER_CLUSTERS__APP__CHECK__HOST, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
  {{- end }}
  {{- end }}
  - { name: OUTRIDER_GOSSIP__ADVERTISE, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
  - { name: OUTRIDER_GOSSIP__JOIN, value: {{ prepend .values.join .name | join "," | quote }} }
  - { name: OUTRIDER_GOSSIP__LABEL, value: {{ quote .group }} }
  - { name: OUTRIDER_GOSSIP__SECRET_FILE, value: /run/secrets/outrider/gossip }
  - { name: OUTRIDER_STATE_DIR, value: /var/lib/outrider }
  - { name: OUTRIDER_SHUTDOWN__DRAIN, value: 0s }
  {{- if .release.Name }}
  - { name: HELM_OUTRIDER_RELEASE, value: {{ include "outrider.release" . | quote }} }
  - { name: HELM_OUTRIDER_ISOLATED, value: {{ not .values.group | quote }} }
  {{- end }}
  {{- range .settings.env }}
  - {{ toJson . }}
  {{- end }}
{{- if and .calls .release.Name (not .values.group) }}
envFrom:
  {{- range $name, $_ := .calls }}
  - configMapRef: { name: {{ include "outrider.markerName" (list $ $name) | quote }}, optional: true }
  {{- end }}
{{- end }}
ports:
  - { name: outrider-status, containerPort: 6190 }
  - { containerPort: 6191, protocol: TCP }
  - { containerPort: 6191, protocol: UDP }
  - { containerPort: 6192 }
startupProbe:
  httpGet: { path: /readyz, port: 6190 }
  periodSeconds: 1
  failureThreshold: 60
livenessProbe:
  httpGet: { path: /livez, port: 6190 }
  periodSeconds: 10
  timeoutSeconds: 3
  failureThreshold: 3
{{- if .port }}
lifecycle:
  preStop:
    httpGet:
      path: /drain
      port: 6190
      httpHeaders: [{ name: Authorization, value: "Bearer {{ $token }}" }]
{{- end }}
resources: {{ .settings.resources | default (include "outrider.resources" . | fromYaml) | toJson }}
securityContext: {{ .settings.securityContext | default (include "outrider.securityContext" . | fromYaml) | toJson }}
volumeMounts:
  - { name: outrider-config, mountPath: /etc/outrider, readOnly: true }
  - { name: outrider-secret, mountPath: /run/secrets/outrider, readOnly: true }
  - { name: outrider-state, mountPath: /var/lib/outrider }
  - { name: outrider-runtime, mountPath: /run/outrider }
  {{- range .settings.volumeMounts }}
  - {{ toJson . }}
  {{- end }}
{{- end }}

{{/* There is no CPU limit, because throttling the proxy delays every request. */}}
{{- define "outrider.resources" }}
requests: { cpu: 50m, memory: 64Mi }
limits: { memory: 64Mi }
{{- end }}

{{- define "outrider.securityContext" }}
runAsUser: 65532
runAsGroup: 65532
runAsNonRoot: true
readOnlyRootFilesystem: true
allowPrivilegeEscalation: false
capabilities: { drop: [ALL] }
seccompProfile: { type: RuntimeDefault }
{{- end }}

{{/* Only the sidecar mounts the key. Its mode lets the sidecar read it with any fsGroup, or none. */}}
{{- define "outrider.volumes" }}
- name: outrider-config
  configMap: { name: {{ quote .name }} }
- name: outrider-secret
  secret: { secretName: {{ quote .values.secretName }}, defaultMode: 0444 }
- name: outrider-state
  emptyDir: { sizeLimit: {{ add 16 (include "outrider.diskBuffers" .) }}Mi }
- name: outrider-runtime
  emptyDir: { medium: Memory, sizeLimit: 1Mi }
{{- end }}

{{/* outrider.diskBuffers prints limits.disk_buffers in MiB, rounded up. */}}
{{- define "outrider.diskBuffers" }}
  {{- $size := ((.settings.config).limits).disk_buffers }}
  {{- if kindIs "invalid" $size }}{{ $size = "off" }}{{ end }}
  {{- range .settings.env }}
    {{- if eq .name "OUTRIDER_LIMITS__DISK_BUFFERS" }}{{ $size = .value | default "a reference" }}{{ end }}
  {{- end }}
  {{- $size = toString $size }}
  {{- if regexMatch "^[0-9]{1,9}([KMG]i)?B$" $size }}
    {{- $unit := get (dict "B" 1 "KiB" 1024 "MiB" 1048576 "GiB" 1073741824) (regexFind "[^0-9]+" $size) }}
    {{- div (regexFind "[0-9]+" $size | atoi | mul $unit | add 1048575) 1048576 }}
  {{- else if eq $size "off" }}0
  {{- else }}
    {{- include "outrider.fail" (list . (printf "limits.disk_buffers is %s; write a size such as 512MiB or 1GiB, because it also sets the size of the sidecar's volume" $size)) }}
  {{- end }}
{{- end }}

{{/*
outrider.drainToken prints a token that cannot be guessed. A new one replaces the pods, so it is derived
from the uid of the key's Secret, which outlasts upgrades and rotations of the key.
*/}}
{{- define "outrider.drainToken" }}
  {{- if .values.drainToken }}
    {{- .values.drainToken }}
  {{- else if not .release }}
    {{- include "outrider.fail" (list . "the context of outrider.attach has no Release; add it, or set outrider.drainToken") }}
  {{- else }}
    {{- $secret := lookup "v1" "Secret" (.workload.metadata.namespace | default .release.Namespace) .values.secretName }}
    {{- printf "drain %s %s" .service (dig "metadata" "uid" (randAlphaNum 32) $secret) | sha256sum }}
  {{- end }}
{{- end }}
