#!/usr/bin/env bash
# Installs the Helm chart in a real API server, and runs its pods as processes. No kubelet, controller or container engine runs.
#
#   scripts/check/kubernetes.sh [--small] [--from BINARY] [--opensearch-chart FOLDER] [BINARY]      default: the quick build
#
#   --small              the objects, a witness, and the rolling upgrade of one region; without it, also a protected pair
#   --from               the program that the one region runs before its upgrade
#   --opensearch-chart   also starts a copy of OpenSearch's own chart, with server/packaging/helm/opensearch-values.yaml
#
# Needs Helm 4, kubectl, kube-apiserver and etcd. conda-forge has them in kubernetes-helm, kubernetes-client, kubernetes-server and etcd.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
# shellcheck source=scripts/lib/lib.sh
source scripts/lib/lib.sh

options=()
binary=
while [[ $# -gt 0 ]]; do
  case $1 in
    --small) options+=("$1") ;;
    --from | --opensearch-chart)
      [[ -e ${2:-} ]] || usage scripts/check/kubernetes.sh
      options+=("$1" "$(realpath "$2")")
      shift
      ;;
    -*) usage scripts/check/kubernetes.sh ;;
    *) binary=$1 ;;
  esac
  shift
done
need helm "the package kubernetes-helm of conda-forge"
need kubectl "the package kubernetes-client of conda-forge"
need kube-apiserver "the package kubernetes-server of conda-forge"
need etcd "the package etcd of conda-forge"
need openssl "the package openssl"
need ip "the package iproute2"
[[ -n $binary ]] || binary=$(quick_binary)

# In namespaces of its own it has its own addresses and /etc/hosts, reaches no other host, and leaves no process behind.
user=()
[[ $EUID -eq 0 ]] || user=(--map-root-user)
scratch=$(mktemp -d)
trap 'rm -rf --one-file-system "$scratch"' EXIT
PYTHONPATH=scripts:scripts/check unshare "${user[@]}" --net --mount --pid --fork --kill-child --mount-proc \
  python3 -B -m kubernetes "$scratch" "$(realpath "$binary")" "${options[@]}"
