# docs/reference/deployment/helm-chart.md explains these values.

# `region` is a cluster with data. `witness` is one node that only votes on failover.
role: region
# Default: the name of the release. Clusters that replicate need different names.
clusterName: ""

image:
  # No registry has the image: push your own, and name it here.
  repository: tandem
  # Default: the chart's version. It must begin with a whole version, so that a restart never upgrades a node.
  tag: ""
  # sha256:..., which counts instead of the tag.
  digest: ""
  pullSecrets: []

# The names of two secrets that you create. Defaults: RELEASE-admin and RELEASE-tls.
adminSecret: ""
tlsSecret: ""
# A secret whose entry `key` is the key of the archive. The pods get it as /archive-key/key.
archiveKeySecret: ""

region:
  replicas: 3
  storage: 20Gi
  # A node sizes its buffers and circuit breakers by the limit. Kubernetes takes that for the request, too.
  resources:
    requests: {cpu: 500m}
    limits: {memory: 2Gi}
witness:
  storage: 1Gi
  resources:
    requests: {cpu: 100m}
    limits: {memory: 512Mi}
storageClass: ""

ports: {https: 9200, transport: 9300}
# For clients.
service: {type: ClusterIP, annotations: {}, loadBalancerSourceRanges: []}
# For clusters that cannot reach the pods. A load balancer may get a public address, so name the other sites in the ranges.
transportService: {enabled: false, type: LoadBalancer, annotations: {}, loadBalancerSourceRanges: []}

# How long a restarted pod is ready before the next one is stopped.
minReadySeconds: 30
shutdown:
  # The longest that a stopping node takes new requests, for Services and load balancers to notice.
  delaySeconds: 15
  # The longest that it waits for replicas that recover from its only copy of a shard.
  gracePeriodSeconds: 600

# The label of a pod that its node takes as `node.attr.zone`. From 1.35 on, Kubernetes gives pods `topology.kubernetes.io/zone`.
zoneLabel: ""

# Further settings of the nodes, such as `path.repo: /backups`.
settings: {}

# As in the specification of a pod.
env: []
envFrom: []
volumes: []
volumeMounts: []
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
serviceAccountName: ""
podAnnotations: {}
podLabels: {}
# Replaces single fields of the chart's own. A null removes one, as OpenShift needs for runAsUser, runAsGroup and fsGroup.
podSecurityContext: {}
