# The values with which OpenSearch's own chart starts Tandem's image: see docs/reference/deployment/helm-chart.md.
image:
  repository: tandem
  tag: "0.14.0"
# The init container that copies these files needs a shell. Settings go into extraEnvs instead.
config: null
# The same password lets the first nodes share a certificate authority.
extraEnvs:
  - name: OPENSEARCH_INITIAL_ADMIN_PASSWORD
    valueFrom:
      secretKeyRef: {name: tandem-admin, key: password}
  - {name: plugins.security.ssl.generated.hosts, value: opensearch-cluster-master}
  - {name: node.shutdown.delay, value: 15s}
  - {name: node.shutdown.grace_period, value: 100s}
# Their variables could begin with TANDEM_, as settings do.
enableServiceLinks: false
# An open port does not say that a node has joined its cluster.
readinessProbe:
  tcpSocket: null
  httpGet: {path: /_health/ready, port: http, scheme: HTTPS}
resources:
  requests: {memory: 2Gi}
  limits: {memory: 2Gi}
