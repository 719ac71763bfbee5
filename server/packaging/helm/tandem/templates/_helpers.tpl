{{- define "tandem.replicas" -}}
{{ eq .Values.role "witness" | ternary 1 .Values.region.replicas }}
{{- end }}

{{- define "tandem.image" -}}
{{- $image := .Values.image }}
{{- $image.repository }}:{{ $image.tag | default .Chart.AppVersion }}{{ with $image.digest }}@{{ . }}{{ end }}
{{- end }}

{{/* The settings that the rest of the chart relies on. Only the first three pods are named, so adding one restarts no other. */}}
{{- define "tandem.ownSettings" -}}
{{- $names := list }}
{{- $seeds := list }}
{{- range until (include "tandem.replicas" . | min 3 | int) }}
{{- $names = append $names (printf "%s-%d" $.Release.Name .) }}
{{- $seeds = append $seeds (printf "%s-%d.%s-nodes:%d" $.Release.Name . $.Release.Name (int $.Values.ports.transport)) }}
{{- end -}}
cluster.name: {{ .Values.clusterName | default .Release.Name | quote }}
node.name: $(POD)
{{- if .Values.zoneLabel }}
node.attr.zone: $(ZONE)
{{- end }}
path.data: /data
network.host: 0.0.0.0
network.publish_host: $(POD_IP)
http.port: {{ .Values.ports.https }}
transport.port: {{ .Values.ports.transport }}
node.shutdown.delay: {{ .Values.shutdown.delaySeconds }}s
node.shutdown.grace_period: {{ .Values.shutdown.gracePeriodSeconds }}s
discovery.seed_hosts: {{ join "," $seeds }}
cluster.initial_cluster_manager_nodes: {{ join "," $names }}
plugins.security.ssl.transport.pemcert_filepath: /tls/tls.crt
plugins.security.ssl.transport.pemkey_filepath: /tls/tls.key
plugins.security.ssl.transport.pemtrustedcas_filepath: /tls/ca.crt
plugins.security.ssl.http.enabled: true
{{- end }}

{{/* Copies the map `from` into `into`, with dots for its nesting: `--set settings.path.repo=...` nests. */}}
{{- define "tandem.flatten" -}}
{{- range $key, $value := .from }}
{{- if kindIs "map" $value }}
{{- include "tandem.flatten" (dict "from" $value "into" $.into "prefix" (print $.prefix $key ".")) }}
{{- else if not (kindIs "invalid" $value) }}
{{- $_ := set $.into (print $.prefix $key) $value }}
{{- end }}
{{- end }}
{{- end }}

{{- define "tandem.arguments" -}}
{{- $settings := dict "plugins.security.ssl.http.pemcert_filepath" "/tls/tls.crt" "plugins.security.ssl.http.pemkey_filepath" "/tls/tls.key" }}
{{- include "tandem.flatten" (dict "from" .Values.settings "into" $settings "prefix" "") }}
{{- $own := include "tandem.ownSettings" . | fromYaml }}
{{- include "tandem.checkSettings" (dict "settings" $settings "own" $own "Values" .Values) }}
{{- range $key, $value := $own }}
{{- $_ := set $settings $key $value }}
{{- end }}
{{- $arguments := eq .Values.role "witness" | ternary (list "witness") list }}
{{- range $key, $value := $settings }}
{{- $arguments = append $arguments (printf "-E%s=%s" $key (include "tandem.text" $value)) }}
{{- end }}
{{- toYaml $arguments }}
{{- end }}

{{/* A scalar as text, and a list as JSON. `toString` would write a million as 1e+06. */}}
{{- define "tandem.text" -}}
{{ kindIs "string" . | ternary . (toJson .) }}
{{- end }}

{{/* A map with its values as strings: Kubernetes takes no others in annotations and labels. */}}
{{- define "tandem.strings" -}}
{{- $strings := dict }}
{{- range $key, $value := . }}
{{- if not (kindIs "invalid" $value) }}
{{- $_ := set $strings $key (include "tandem.text" $value) }}
{{- end }}
{{- end }}
{{- toYaml $strings }}
{{- end }}

{{/* A list of variables or tolerations, with each `value` as a string. */}}
{{- define "tandem.stringValues" -}}
{{- $items := list }}
{{- range . }}
{{- $items = append $items (merge (include "tandem.strings" (pick . "value") | fromYaml) (omit . "value")) }}
{{- end }}
{{- toYaml $items }}
{{- end }}

{{- define "tandem.podLabels" -}}
{{- $labels := include "tandem.strings" .Values.podLabels | fromYaml }}
{{- if hasKey $labels "app" }}
{{- include "tandem.refuse" "podLabels cannot set [app], by which the Services find the pods" }}
{{- end }}
{{- toYaml (set $labels "app" .Release.Name) }}
{{- end }}

{{/* The defaults are here, because `helm upgrade --reuse-values` would not see new ones in values.yaml. */}}
{{- define "tandem.podSecurityContext" -}}
{{- $context := dict "runAsNonRoot" true "runAsUser" 1000 "runAsGroup" 1000 "fsGroup" 1000 "fsGroupChangePolicy" "OnRootMismatch" }}
{{- $_ := set $context "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- range $key, $value := .Values.podSecurityContext }}
{{- if kindIs "invalid" $value }}
{{- $_ := unset $context $key }}
{{- else }}
{{- $_ := set $context $key $value }}
{{- end }}
{{- end }}
{{- toYaml $context }}
{{- end }}
