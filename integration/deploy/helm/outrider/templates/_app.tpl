{{/* These templates read what the workload and the values say about the app. They print nothing. */}}

{{/*
outrider.findPort sets port to the app's port, or to 0 if the app serves no calls. It also sets
declaredPorts to the numbers of all TCP ports of the pod.
*/}}
{{- define "outrider.findPort" }}
  {{- $declared := list }}
  {{- $http := 0 }}
  {{- range concat .pod.containers (.pod.initContainers | default list) }}
    {{- range .ports }}
      {{- if eq (.protocol | default "TCP") "TCP" }}
        {{- $declared = append $declared (int .containerPort) }}
        {{- if and (not $http) (eq (toString .name) "http") }}{{ $http = int .containerPort }}{{ end }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- $port := $http }}
  {{- if .settings.port }}
    {{- $port = int .settings.port }}{{/* none is 0 */}}
  {{- else if eq (len $declared) 1 }}
    {{- $port = first $declared }}
  {{- else if not $http }}
    {{- include "outrider.fail" (list . (printf "the pod declares %d TCP ports, and none is named http; set port to the app's port, or to none if the app serves no calls" (len $declared))) }}
  {{- end }}
  {{- $declared = append $declared $port }}
  {{- range list 6189 6190 6191 6192 }}
    {{- if has . $declared }}
      {{- include "outrider.fail" (list $ (printf "the sidecar needs port %d; give the app another" .)) }}
    {{- end }}
  {{- end }}
  {{- $_ := set . "port" $port }}
  {{- $_ = set . "declaredPorts" $declared }}
{{- end }}

{{/*
outrider.findCalls sets calls to the ip and port of each called service, by name. The addresses may
change with the list, because a pod has both its hostAliases and its listeners in its own spec.
*/}}
{{- define "outrider.findCalls" }}
  {{- $calls := dict }}
  {{- range $i, $call := .settings.calls | default list | sortAlpha }}
    {{- $parts := split ":" $call }}
    {{- $port := $parts._1 | default 80 | int }}
    {{- if hasKey $calls $parts._0 }}
      {{- include "outrider.fail" (list $ (printf "calls has %s twice; remove one" $parts._0)) }}
    {{- end }}
    {{- if or (has $port $.declaredPorts) (has $port (list 6190 6191 6192)) (gt $port 65535) }}
      {{- include "outrider.fail" (list $ (printf "calls to %s cannot use port %d, which is not free in the pod; write %[1]s:PORT in calls with another port, and let the app call http://%[1]s:PORT/" $parts._0 $port)) }}
    {{- end }}
    {{- $_ := set $calls $parts._0 (dict "ip" (printf "127.61.0.%d" (add $i 2)) "port" $port) }}
  {{- end }}
  {{- range list "app" "fail" }}
    {{- if or (eq $.service .) (hasKey $calls .) }}
      {{- include "outrider.fail" (list $ (printf "a service cannot be called %s, which is a reserved name; choose another, such as my-%[1]s" .)) }}
    {{- end }}
  {{- end }}
  {{- $_ := set . "calls" $calls }}
{{- end }}

{{/*
outrider.findCheck sets check to the sidecar's equivalent of the probe that keeps the app's pod from
being ready. Callers find replicas by gossip, so the probe itself does not hold their calls back.
*/}}
{{- define "outrider.findCheck" }}
  {{- $check := dict }}
  {{- if and .port (not (hasKey (dig "config" "clusters" "app" dict .settings | default dict) "check")) }}
    {{- $app := first .pod.containers }}
    {{- $names := list (toString .port) }}
    {{- range $container := .pod.containers }}
      {{- range .ports }}
        {{- if eq (int .containerPort) $.port }}
          {{- $app = $container }}
          {{- $names = append $names (toString .name) }}
        {{- end }}
      {{- end }}
    {{- end }}
    {{- with $app.readinessProbe | default $app.startupProbe }}
      {{- $action := .httpGet | default .grpc | default .tcpSocket | default dict }}
      {{- if or (not $action) (not (has (toString $action.port) $names)) $action.host (eq (toString $action.scheme) "HTTPS") }}
        {{- include "outrider.fail" (list $ (printf "the sidecar cannot repeat the probe of %s, which is not cleartext HTTP, gRPC or TCP on port %d; set config.clusters.app.check, at least to { type: tcp }" $app.name $.port)) }}
      {{- end }}
      {{- if .httpGet }}
        {{- include "outrider.httpCheck" (list $check .httpGet) }}
      {{- else if .grpc }}
        {{- $_ := set $check "type" "grpc" }}
        {{- with .grpc.service }}{{ $_ = set $check "service" . }}{{ end }}
      {{- end }}
      {{- with .periodSeconds }}{{ $_ := set $check "interval" (printf "%ds" (int .)) }}{{ end }}
      {{- with .timeoutSeconds }}{{ $_ := set $check "timeout" (printf "%ds" (int .)) }}{{ end }}
    {{- end }}
  {{- end }}
  {{- $_ := set . "check" $check }}
{{- end }}

{{/*
outrider.httpCheck takes a check and the httpGet of a probe, and copies the request into the check. Apps
recognize probes by their User-Agent. The sidecar manages the header Connection itself.
*/}}
{{- define "outrider.httpCheck" }}
  {{- $check := first . }}
  {{- $request := last . }}
  {{- $_ := set $check "type" "http" }}
  {{- $_ = set $check "path" (print "/" (trimPrefix "/" ($request.path | default ""))) }}
  {{- $headers := dict "user-agent" "kube-probe/outrider" }}
  {{- range $request.httpHeaders }}
    {{- if eq (lower .name) "host" }}
      {{- $_ = set $check "host" .value }}
    {{- else if ne (lower .name) "connection" }}
      {{- $_ = set $headers (lower .name) .value }}
    {{- end }}
  {{- end }}
  {{- $_ = set $check "headers" $headers }}
{{- end }}
