{{- include "tandem.checkValues" . }}
{{- include "tandem.checkUpgrade" . }}
{{- $name := .Release.Name }}
{{- $role := get .Values .Values.role -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ quote $name }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ include "tandem.replicas" . }}
  # One node alone has no quorum, so it would never become ready.
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  # The probe does not wait for replicas to catch up. This gives them time, and a stopping node waits for those that still need it.
  minReadySeconds: {{ int .Values.minReadySeconds }}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels: {app: {{ quote $name }}}
  template:
    metadata:
      labels: {{- include "tandem.podLabels" . | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- include "tandem.strings" . | nindent 8 }}
      {{- end }}
    spec:
      automountServiceAccountToken: false
      # Their variables could begin with TANDEM_, as settings do.
      enableServiceLinks: false
      # After its own grace period a node still leaves the cluster and flushes.
      terminationGracePeriodSeconds: {{ add .Values.shutdown.gracePeriodSeconds 20 }}
      securityContext: {{- include "tandem.podSecurityContext" . | nindent 8 }}
      topologySpreadConstraints:
        {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
        - maxSkew: 1
          topologyKey: {{ . }}
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: {{ quote $name }}}
        {{- end }}
      {{- $given := pick .Values "affinity" "priorityClassName" "serviceAccountName" }}
      {{- $_ := set $given "nodeSelector" (include "tandem.strings" .Values.nodeSelector | fromYaml) }}
      {{- $_ := set $given "tolerations" (include "tandem.stringValues" .Values.tolerations | fromYamlArray) }}
      {{- range $key, $value := set $given "imagePullSecrets" .Values.image.pullSecrets }}
      {{- if $value }}
      {{- dict $key $value | toYaml | nindent 6 }}
      {{- end }}
      {{- end }}
      containers:
        - name: tandem
          image: {{ include "tandem.image" . | quote }}
          imagePullPolicy: IfNotPresent
          args: {{- include "tandem.arguments" . | nindent 12 }}
          env:
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: POD_IP
              valueFrom:
                fieldRef: {fieldPath: status.podIP}
            {{- with .Values.zoneLabel }}
            - name: ZONE
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['{{ . }}']"}
            {{- end }}
            - name: OPENSEARCH_INITIAL_ADMIN_PASSWORD
              valueFrom:
                secretKeyRef: {name: {{ .Values.adminSecret | default (print $name "-admin") | quote }}, key: password}
            {{- with .Values.env }}
            {{- include "tandem.stringValues" . | nindent 12 }}
            {{- end }}
          {{- with .Values.envFrom }}
          envFrom: {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - {name: https, containerPort: {{ .Values.ports.https }}}
            - {name: transport, containerPort: {{ .Values.ports.transport }}}
          startupProbe:
            httpGet: {path: /_health/live, port: https, scheme: HTTPS}
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: {path: /_health/live, port: https, scheme: HTTPS}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /_health/ready, port: https, scheme: HTTPS}
            periodSeconds: 5
            timeoutSeconds: 5
          resources: {{- toYaml $role.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tls, mountPath: /tls, readOnly: true}
            {{- if .Values.archiveKeySecret }}
            - {name: archive-key, mountPath: /archive-key, readOnly: true}
            {{- end }}
            {{- with .Values.volumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: tls
          secret: {secretName: {{ .Values.tlsSecret | default (print $name "-tls") | quote }}, defaultMode: 0440}
        {{- with .Values.archiveKeySecret }}
        - name: archive-key
          secret: {secretName: {{ quote . }}, defaultMode: 0440, items: [{key: key, path: key}]}
        {{- end }}
        {{- with .Values.volumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ $role.storage }}}
