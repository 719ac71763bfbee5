{{- $name := .Release.Name -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
spec:
  clusterIP: None
  # The nodes must find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector: {app: {{ quote $name }}}
  ports:
    - {name: transport, port: {{ .Values.ports.transport }}}
{{- $services := list (dict "name" $name "port" "https" "values" .Values.service) }}
{{- if .Values.transportService.enabled }}
{{- $services = append $services (dict "name" (print $name "-transport") "port" "transport" "values" .Values.transportService) }}
{{- end }}
{{- range $services }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ quote .name }}
  {{- with .values.annotations }}
  annotations: {{- include "tandem.strings" . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .values.type }}
  {{- if .values.loadBalancerSourceRanges }}
  {{- if ne .values.type "LoadBalancer" }}
  {{- include "tandem.refuse" (printf "loadBalancerSourceRanges of the Service %s needs the type LoadBalancer" .name) }}
  {{- end }}
  loadBalancerSourceRanges: {{ toJson .values.loadBalancerSourceRanges }}
  {{- end }}
  selector: {app: {{ quote $name }}}
  ports:
    - {name: {{ .port }}, port: {{ get $.Values.ports .port }}}
{{- end }}
