{{- define "tandem.replicas" -}}
{{ eq .Values.role "witness" | ternary 1 .Values.region.replicas }}
{{- end }}

{{- define "tandem.image" -}}
{{- $image := .Values.image }}
{{- if regexMatch "[:@][^/]*$" $image.repository }}
{{- fail "image.repository must have no tag or digest: set image.tag or image.digest" }}
{{- end }}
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
{{- include "tandem.checkSettings" (dict "settings" $settings "role" .Values.role) }}
{{- range $key, $value := include "tandem.ownSettings" . | fromYaml }}
{{- if hasKey $settings $key }}
{{- fail (printf "the chart sets [%s] itself: remove it from settings" $key) }}
{{- end }}
{{- $_ := set $settings $key $value }}
{{- end }}
{{- $arguments := eq .Values.role "witness" | ternary (list "witness") list }}
{{- range $key, $value := $settings }}
{{- /* As text, Helm would write a million as 1e+06. */}}
{{- $arguments = append $arguments (printf "-E%s=%s" $key (kindIs "string" $value | ternary $value (toJson $value))) }}
{{- end }}
{{- toYaml $arguments }}
{{- end }}

{{/* Refuses the flattened settings that contradict the chart's own. */}}
{{- define "tandem.checkSettings" -}}
{{- $oldNames := dict "transport.tcp.port" "transport.port" "discovery.zen.ping.unicast.hosts" "discovery.seed_hosts" }}
{{- $_ := set $oldNames "cluster.initial_master_nodes" "cluster.initial_cluster_manager_nodes" }}
{{- range $old, $new := $oldNames }}
{{- if hasKey $.settings $old }}
{{- fail (printf "[%s] is the old name of [%s], which the chart sets itself: remove it from settings" $old $new) }}
{{- end }}
{{- end }}
{{- range keys .settings }}
{{- if hasPrefix "opendistro_security." . }}
{{- fail (printf "[%s] is an old name: write plugins.security. for its prefix" .) }}
{{- end }}
{{- end }}
{{- if and (eq .role "region") (eq (get .settings "discovery.type" | toString | lower) "single-node") }}
{{- fail "discovery.type cannot be single-node in a region: its pods must form one cluster" }}
{{- end }}
{{- if eq (get .settings "plugins.security.disabled" | toString | lower) "true" }}
{{- fail "plugins.security.disabled cannot be true: the chart runs secured nodes, and its probes use HTTPS" }}
{{- end }}
{{- end }}

{{/* Refuses what the schema cannot express, or not with a clear message. */}}
{{- define "tandem.checkValues" -}}
{{- if not (regexMatch "^[a-z][-a-z0-9]*$" .Release.Name) }}
{{- fail (printf "the release name [%s] cannot name a Service: begin with a letter, and use only a-z, 0-9 and -" .Release.Name) }}
{{- end }}
{{- if eq (int .Values.ports.https) (int .Values.ports.transport) }}
{{- fail "ports.https and ports.transport must differ" }}
{{- end }}
{{- if gt (int .Values.shutdown.delaySeconds) (int .Values.shutdown.gracePeriodSeconds) }}
{{- fail "shutdown.delaySeconds must not exceed shutdown.gracePeriodSeconds, of which it is a part" }}
{{- end }}
{{- $storage := get (get .Values .Values.role) "storage" }}
{{- if not (and (regexMatch `^[0-9]*\.?[0-9]+([KMGTPE]i|[kMGTPE]|[eE][0-9]+)?$` $storage) (regexMatch "^[0.]*[1-9]" $storage)) }}
{{- fail (printf "%s.storage must be a size such as 20Gi, not [%s]" .Values.role $storage) }}
{{- end }}
{{- end }}

{{/* Refuses an upgrade that would take the running cluster's data or its quorum away. `helm template` sees no such cluster. */}}
{{- define "tandem.checkUpgrade" -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- if ne (has "witness" (first .spec.template.spec.containers).args) (eq $.Values.role "witness") }}
{{- fail "the role of a release cannot change: give the values that it was installed with" }}
{{- end }}
{{- if gt (sub .spec.replicas (include "tandem.replicas" $)) 1 }}
{{- fail (printf "%d pods run: remove one at a time, after its shards have moved away" (int .spec.replicas)) }}
{{- end }}
{{- end }}
{{- end }}
