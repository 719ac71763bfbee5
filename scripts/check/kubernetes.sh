#!/usr/bin/env bash
# Installs the Helm chart in a real API server, and runs its pods as processes, or on a real kubelet.
#
#   scripts/check/kubernetes.sh [--small] [--from BINARY] [--opensearch-chart FOLDER] [BINARY]      default: the quick build
#   scripts/check/kubernetes.sh --kubelet [--from BINARY] [BINARY]
#
#   --small              the objects, a witness, and the rolling upgrade of one region; without it, also a protected pair
#   --from               the program that the one region runs before its upgrade
#   --opensearch-chart   also starts a copy of OpenSearch's own chart, with server/packaging/helm/opensearch-values.yaml
#   --kubelet            a region and a witness in containers, with Kubernetes' own controllers, proxy and DNS
#
# Needs Helm 4, kubectl, kube-apiserver and etcd. conda-forge has them in kubernetes-helm, kubernetes-client, kubernetes-server and etcd.
# --kubelet also needs root, cgroup v1, 2 cores and 8 GB; kubernetes-node and coredns of conda-forge; and Debian's containerd,
# containernetworking-plugins, iptables, buildah and catatonit.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
# shellcheck source=scripts/lib/lib.sh
source scripts/lib/lib.sh

options=()
binary=
kubelet=
chart=
small=
while [[ $# -gt 0 ]]; do
  case $1 in
    --small) options+=("$1") small=yes ;;
    --kubelet) options+=("$1") kubelet=yes ;;
    --from)
      [[ -n ${2:-} ]] || die "--from needs a program"
      old=$(callers_program "$2")
      options+=("$1" "$old")
      shift
      ;;
    --opensearch-chart)
      [[ -n ${2:-} ]] || die "--opensearch-chart needs a folder"
      chart=$(callers_path "$2")
      options+=("$1" "$chart")
      shift
      ;;
    -*) usage scripts/check/kubernetes.sh ;;
    *)
      [[ -z $binary ]] || usage scripts/check/kubernetes.sh
      binary=$(callers_program "$1")
      ;;
  esac
  shift
done
[[ -z $kubelet || -z $small$chart ]] || die "--kubelet takes no --small and no --opensearch-chart"
need helm "the package kubernetes-helm of conda-forge"
if [[ -n $chart ]]; then
  about=$(helm show chart "$chart") || die "$chart is no chart"
  grep -qx 'name: opensearch' <<< "$about" || die "$chart is not the chart named opensearch"
fi
need kubectl "the package kubernetes-client of conda-forge"
need kube-apiserver "the package kubernetes-server of conda-forge"
need etcd "the package etcd of conda-forge"
need openssl "the package openssl"
need ip "the package iproute2"
if [[ -n $kubelet ]]; then
  [[ $EUID -eq 0 ]] || die "--kubelet needs root"
  [[ -f /sys/fs/cgroup/memory/cgroup.procs ]] || die "--kubelet needs cgroup v1"
  for program in kube-controller-manager kube-scheduler; do need "$program" "the package kubernetes-server of conda-forge"; done
  for program in kubelet kube-proxy; do need "$program" "the package kubernetes-node of conda-forge"; done
  need coredns "the package coredns of conda-forge"
  need /usr/lib/cni/bridge "the package containernetworking-plugins"
  for program in containerd runc iptables buildah catatonit; do need "$program" "the package $program"; done
fi
[[ -n $binary ]] || binary=$(quick_binary)

scratch=$(mktemp -d)
cgroups=()
finish() {
  local status=$?
  # A second Ctrl-C would leave the cgroups and gigabytes of images behind.
  trap '' INT TERM HUP
  # The end of its first process ends all others, and with them their mounts and networks.
  for job in $(jobs -pr); do kill -KILL "$job" || true; done
  wait 2> /dev/null
  for cgroup in "${cgroups[@]}"; do
    for _ in {1..100}; do
      find "$cgroup" -depth -type d -delete 2> /dev/null && break
      sleep 0.3
    done
    [[ ! -d $cgroup ]] || { echo "kubernetes: cannot remove $cgroup" >&2; status=1; }
  done
  rm -rf --one-file-system "$scratch"
  # The machine makes it as a mount point.
  [[ ! -d dist ]] || rmdir --ignore-fail-on-non-empty dist
  exit "$status"
}
trap finish EXIT

# In namespaces of its own it has its own addresses and /etc/hosts, reaches no other host, and leaves no process behind.
namespaces=(--net --mount --pid)
[[ $EUID -eq 0 ]] || namespaces+=(--map-root-user)
if [[ -n $kubelet ]]; then
  # The kubelet takes new cgroups for the root. They are below those of this script, whose limits therefore hold.
  namespaces+=(--cgroup --ipc --uts)
  while IFS=: read -r _ controllers path; do
    [[ -n $controllers ]] || continue
    parent=/sys/fs/cgroup/${controllers#name=}$path
    cgroup=$parent/tandem-kubernetes-$$
    mkdir "$cgroup"
    cgroups+=("$cgroup")
    if [[ $controllers == cpuset ]]; then
      for file in cpuset.cpus cpuset.mems; do cat "$parent/$file" > "$cgroup/$file"; done
    fi
  done < /proc/self/cgroup
fi
# As a job, so that `finish` can end it after a signal.
(
  for cgroup in "${cgroups[@]}"; do echo "$BASHPID" > "$cgroup/cgroup.procs"; done
  PYTHONPATH=scripts:scripts/check exec unshare "${namespaces[@]}" --fork --kill-child --mount-proc \
    python3 -B -m kubernetes "$scratch" "$(realpath "$binary")" "${options[@]}"
) &
wait $!
