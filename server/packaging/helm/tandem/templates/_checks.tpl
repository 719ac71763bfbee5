{{/* Ends with a message. `helm lint` only logs a `fail` and goes on, so it is stopped by a template that does not exist. */}}
{{- define "tandem.refuse" -}}
{{- fail . }}
{{- include (print "refused: " .) . }}
{{- end }}

{{/* Refuses what contradicts the chart's `own` settings, in the flattened `settings` and in the variables that a node reads as settings. */}}
{{- define "tandem.checkSettings" -}}
{{- $oldNames := dict "transport.tcp.port" "transport.port" "discovery.zen.ping.unicast.hosts" "discovery.seed_hosts" }}
{{- $_ := set $oldNames "cluster.initial_master_nodes" "cluster.initial_cluster_manager_nodes" }}
{{- $rules := dict "own" .own "oldNames" $oldNames "role" .Values.role }}
{{- range $key, $value := .settings }}
{{- if regexMatch `[\s=]` $key }}
{{- include "tandem.refuse" (printf "[%s] is not the name of a setting" $key) }}
{{- end }}
{{- include "tandem.checkSetting" (dict "key" $key "value" (toString $value) "place" "settings" "rules" $rules) }}
{{- end }}
{{- $keysOfVariables := dict }}
{{- range concat (keys .own .settings $oldNames) (list "discovery.type" "plugins.security.disabled") }}
{{- $_ := set $keysOfVariables (regexReplaceAll "[.-]" . "_" | upper | print "TANDEM_") . }}
{{- end }}
{{- $_ := set $keysOfVariables "DISABLE_SECURITY_PLUGIN" "plugins.security.disabled" }}
{{- range .Values.env }}
{{- $key := get $keysOfVariables (hasPrefix "TANDEM_" .name | ternary (upper .name) .name) | default .name }}
{{- $value := empty .valueFrom | ternary (get . "value" | toString) "valueFrom" }}
{{- include "tandem.checkSetting" (dict "key" $key "value" $value "place" (printf "env (%s)" .name) "rules" $rules) }}
{{- if hasKey $.settings $key }}
{{- include "tandem.refuse" (printf "env (%s) has no effect, because [%s] is on the command line: give it only in settings" .name $key) }}
{{- end }}
{{- end }}
{{- end }}

{{/* Only harmless values pass, because quotes, placeholders and references can spell a harmful one in many ways. */}}
{{- define "tandem.checkSetting" -}}
{{- $problem := "" }}
{{- if hasKey .rules.own .key }}
{{- $problem = printf "the chart sets [%s] itself" .key }}
{{- else if hasKey .rules.oldNames .key }}
{{- $problem = printf "[%s] is the old name of [%s], which the chart sets itself" .key (get .rules.oldNames .key) }}
{{- else if hasPrefix "opendistro_security." .key }}
{{- $problem = printf "[%s] is an old name, whose prefix is now plugins.security" .key }}
{{- else if and (eq .key "discovery.type") (eq .rules.role "region") (not (has (lower .value) (list "" "multi-node" "zen"))) }}
{{- $problem = "the pods of a region must form one cluster, so [discovery.type] can only be multi-node" }}
{{- else if and (eq .key "plugins.security.disabled") (ne (lower .value) "false") }}
{{- $problem = "the chart runs secured nodes, and its probes use HTTPS, so [plugins.security.disabled] can only be false" }}
{{- end }}
{{- if $problem }}
{{- include "tandem.refuse" (printf "%s: remove it from %s" $problem .place) }}
{{- end }}
{{- end }}

{{/* Refuses what the schema cannot express, or not with a clear message. */}}
{{- define "tandem.checkValues" -}}
{{- if not (regexMatch "^[a-z][-a-z0-9]*$" .Release.Name) }}
{{- include "tandem.refuse" (printf "the release name [%s] cannot name a Service: begin with a letter, and use only a-z, 0-9 and -" .Release.Name) }}
{{- end }}
{{- /* A node refuses a colon, trims spaces, and reads the others as a list, a quoted text or a placeholder. */}}
{{- if regexMatch `[:[:cntrl:]]|^[\s\["']|\s$|\$[({]` (.Values.clusterName | default "") }}
{{- include "tandem.refuse" (printf "clusterName [%s] must have no colon, placeholder or outer space, and no quote or [ first" .Values.clusterName) }}
{{- end }}
{{- if regexMatch "[:@][^/]*$" .Values.image.repository }}
{{- include "tandem.refuse" "image.repository must have no tag or digest: set image.tag or image.digest" }}
{{- end }}
{{- $word := `[a-z0-9]+(([._]|__|-+)[a-z0-9]+)*` }}
{{- if not (regexMatch (printf `^(([A-Za-z0-9.-]+|\[[0-9A-Fa-f:]+\])(:[0-9]+)?/)?%s(/%s)*$` $word $word) .Values.image.repository) }}
{{- include "tandem.refuse" (printf "image.repository must be a name such as example.com/tandem, not [%s]" .Values.image.repository) }}
{{- end }}
{{- range .Values.env }}
{{- if or (has .name (list "POD" "POD_IP" "OPENSEARCH_INITIAL_ADMIN_PASSWORD")) (and $.Values.zoneLabel (eq .name "ZONE")) }}
{{- include "tandem.refuse" (printf "the chart sets the variable %s itself: remove it from env" .name) }}
{{- end }}
{{- end }}
{{- if eq (int .Values.ports.https) (int .Values.ports.transport) }}
{{- include "tandem.refuse" "ports.https and ports.transport must differ" }}
{{- end }}
{{- if gt (int .Values.shutdown.delaySeconds) (int .Values.shutdown.gracePeriodSeconds) }}
{{- include "tandem.refuse" "shutdown.delaySeconds must not exceed shutdown.gracePeriodSeconds, of which it is a part" }}
{{- end }}
{{- $storage := get (get .Values .Values.role) "storage" }}
{{- if not (and (regexMatch `^[0-9]*\.?[0-9]+([KMGTPE]i|[kMGTPE]|[eE][0-9]+)?$` $storage) (regexMatch "^[0.]*[1-9]" $storage)) }}
{{- include "tandem.refuse" (printf "%s.storage must be a size such as 20Gi, not [%s]" .Values.role $storage) }}
{{- end }}
{{- end }}

{{/* Refuses an upgrade that would take the running cluster's data or its quorum away. `helm template` sees no such cluster. */}}
{{- define "tandem.checkUpgrade" -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- if ne (has "witness" (first .spec.template.spec.containers).args) (eq $.Values.role "witness") }}
{{- include "tandem.refuse" "the role of a release cannot change: give the values that it was installed with" }}
{{- end }}
{{- if gt (sub .spec.replicas (include "tandem.replicas" $)) 1 }}
{{- include "tandem.refuse" (printf "%d pods run: remove one at a time, after its shards have moved away" (int .spec.replicas)) }}
{{- end }}
{{- end }}
{{- end }}
