# A secured cluster of three nodes. It needs two secrets and an image that the Kubernetes nodes can pull:
# see docs/reference/deployment/helm-chart.md.
# Below these two lines is the output of `helm template tandem server/packaging/helm/tandem`.
---
# Source: tandem/templates/disruption-budget.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "tandem"
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: "tandem"}

---
# Source: tandem/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: tandem-nodes
spec:
  clusterIP: None
  # The nodes must find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector: {app: "tandem"}
  ports:
    - {name: transport, port: 9300}
---
# Source: tandem/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "tandem"
spec:
  type: ClusterIP
  selector: {app: "tandem"}
  ports:
    - {name: https, port: 9200}

---
# Source: tandem/templates/statefulset.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "tandem"
spec:
  serviceName: tandem-nodes
  replicas: 3
  # One node alone has no quorum, so it would never become ready.
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  # The probe does not wait for replicas to catch up. This gives them time, and a stopping node waits for those that still need it.
  minReadySeconds: 30
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels: {app: "tandem"}
  template:
    metadata:
      labels:
        app: tandem
    spec:
      automountServiceAccountToken: false
      # Their variables could begin with TANDEM_, as settings do.
      enableServiceLinks: false
      # After its own grace period a node still leaves the cluster and flushes.
      terminationGracePeriodSeconds: 620
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: "tandem"}
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: "tandem"}
      containers:
        - name: tandem
          image: "tandem:0.14.0"
          imagePullPolicy: IfNotPresent
          args:
            - -Ecluster.initial_cluster_manager_nodes=tandem-0,tandem-1,tandem-2
            - -Ecluster.name=tandem
            - -Ediscovery.seed_hosts=tandem-0.tandem-nodes:9300,tandem-1.tandem-nodes:9300,tandem-2.tandem-nodes:9300
            - -Ehttp.port=9200
            - -Enetwork.host=0.0.0.0
            - -Enetwork.publish_host=$(POD_IP)
            - -Enode.name=$(POD)
            - -Enode.shutdown.delay=15s
            - -Enode.shutdown.grace_period=600s
            - -Epath.data=/data
            - -Eplugins.security.ssl.http.enabled=true
            - -Eplugins.security.ssl.http.pemcert_filepath=/tls/tls.crt
            - -Eplugins.security.ssl.http.pemkey_filepath=/tls/tls.key
            - -Eplugins.security.ssl.transport.pemcert_filepath=/tls/tls.crt
            - -Eplugins.security.ssl.transport.pemkey_filepath=/tls/tls.key
            - -Eplugins.security.ssl.transport.pemtrustedcas_filepath=/tls/ca.crt
            - -Etransport.port=9300
          env:
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: POD_IP
              valueFrom:
                fieldRef: {fieldPath: status.podIP}
            - name: OPENSEARCH_INITIAL_ADMIN_PASSWORD
              valueFrom:
                secretKeyRef: {name: "tandem-admin", key: password}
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
            limits:
              memory: 2Gi
            requests:
              cpu: 500m
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tls, mountPath: /tls, readOnly: true}
      volumes:
        - name: tls
          secret: {secretName: "tandem-tls", defaultMode: 0440}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
