# A secured cluster of three nodes. It needs two secrets and an image that the Kubernetes nodes can pull: see docs/start/packages.md.
apiVersion: v1
kind: Service
metadata:
  name: tandem-nodes
spec:
  clusterIP: None
  # The nodes must find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector: {app: tandem}
  ports:
    - {name: transport, port: 9300}
---
apiVersion: v1
kind: Service
metadata:
  name: tandem
spec:
  selector: {app: tandem}
  ports:
    - {name: https, port: 9200}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: tandem
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: tandem}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: tandem
spec:
  serviceName: tandem-nodes
  replicas: 3
  # One node alone has no quorum, so it would never become ready.
  podManagementPolicy: Parallel
  # The probe does not wait for replicas to catch up; this gives them time during a rolling update.
  minReadySeconds: 30
  selector:
    matchLabels: {app: tandem}
  template:
    metadata:
      labels: {app: tandem}
    spec:
      automountServiceAccountToken: false
      # Their variables would begin with TANDEM_, as settings do.
      enableServiceLinks: false
      terminationGracePeriodSeconds: 120
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: tandem}
      containers:
        - name: tandem
          image: tandem:latest
          args:
            - -Enode.name=$(POD)
            - -Enetwork.host=0.0.0.0
            - -Enetwork.publish_host=$(POD_IP)
            - -Enode.shutdown.delay=15s
            - -Enode.shutdown.grace_period=100s
            - -Ediscovery.seed_hosts=tandem-0.tandem-nodes,tandem-1.tandem-nodes,tandem-2.tandem-nodes
            - -Ecluster.initial_cluster_manager_nodes=tandem-0,tandem-1,tandem-2
            - -Eplugins.security.ssl.transport.pemcert_filepath=/tls/tls.crt
            - -Eplugins.security.ssl.transport.pemkey_filepath=/tls/tls.key
            - -Eplugins.security.ssl.transport.pemtrustedcas_filepath=/tls/ca.crt
            - -Eplugins.security.ssl.http.enabled=true
            - -Eplugins.security.ssl.http.pemcert_filepath=/tls/tls.crt
            - -Eplugins.security.ssl.http.pemkey_filepath=/tls/tls.key
          env:
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: POD_IP
              valueFrom:
                fieldRef: {fieldPath: status.podIP}
            - name: OPENSEARCH_INITIAL_ADMIN_PASSWORD
              valueFrom:
                secretKeyRef: {name: tandem-admin, key: password}
          ports:
            - {name: https, containerPort: 9200}
            - {name: transport, containerPort: 9300}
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
          resources:
            requests: {cpu: 500m, memory: 2Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tls, mountPath: /tls, readOnly: true}
      volumes:
        - name: tls
          secret: {secretName: tandem-tls, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
