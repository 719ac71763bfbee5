"""The check of the Helm chart. scripts/check/kubernetes.sh starts it, in namespaces of its own."""
