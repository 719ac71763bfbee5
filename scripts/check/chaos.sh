#!/usr/bin/env bash
# Injects faults into a cluster under load (four tests of 12 rounds), then plants one bug after another and expects the checkers to find
# it. Does the same for a leader and a follower cluster, and for two regions and a witness, also against a plain cluster. Takes over an
# hour, and needs an otherwise idle machine.
#
#   scripts/check/chaos.sh [--rounds | --share] [--cluster | --replication] [filter]
#
#   --rounds        only the rounds, without planted bugs: ten minutes
#   --share         what CI runs, the first test of each module for two clusters: two minutes. TANDEM_ROUNDS=N selects other tests.
#   --cluster       only the one cluster
#   --replication   only the two clusters
#
# Each node gets its own network namespace, so this needs root, ip and iptables.
# CLUSTER_SIZE gives the one cluster another size, such as '{"nodes": 9, "zones": 3, "shards": 300}'.
# CHAOS_PROGRAM and REPLICATION_PROGRAM name test programs that are built already.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/lib/lib.sh

targets=(replication chaos)
rounds=
share=
while [[ ${1:-} == --* ]]; do
  case $1 in
    --rounds) rounds=rounds ;;
    --share) share=yes ;;
    --cluster) targets=(chaos) ;;
    --replication) targets=(replication) ;;
    *) usage scripts/check/chaos.sh ;;
  esac
  shift
done
[[ -z $share || (-z $rounds && $# -eq 0) ]] || die "--share selects the tests itself: it takes no --rounds and no filter"
missing=()
[[ $(id -u) -eq 0 ]] || missing+=("root")
command -v ip > /dev/null || missing+=("the command ip (package iproute2)")
command -v iptables > /dev/null || missing+=("the command iptables (package iptables)")
if [[ ${#missing[@]} -eq 0 ]]; then
  probe="tandem-probe-$$"
  if ip netns add "$probe"; then
    ip netns exec "$probe" iptables -w 5 -I INPUT -s 10.64.0.1 -j DROP || missing+=("a kernel in which iptables can drop packets")
    ip netns exec "$probe" iptables -w 5 -t mangle -A POSTROUTING -d 10.64.0.1 -j TEE --gateway 10.64.0.1 ||
      missing+=("a kernel in which iptables can copy packets")
    ip netns del "$probe"
  else
    missing+=("the right to make network namespaces")
  fi
fi
if [[ ${#missing[@]} -gt 0 ]]; then
  printf 'chaos: cutting networks needs %s\n' "${missing[@]}" >&2
  exit 1
fi

turn=all
# One number decides everything. With a part for each choice, TANDEM_ROUNDS=N would give each target only the even or the odd tests.
[[ -z $share ]] || turn=$(scripts/check/share.sh chaos 1000000)
if [[ $turn != all ]]; then
  count=${#targets[@]}
  targets=("${targets[turn % count]}")
  turn=$((turn / count))
fi
ran=
for target in "${targets[@]}"; do
  built=${target^^}_PROGRAM
  program=${!built:-$(test_program "$target")}
  if [[ $turn == all ]]; then
    # scripts/check/wide.sh runs the trial of a wide cluster.
    chosen=(--include-ignored --skip wide:: ${rounds:+"$rounds"} "$@")
  else
    # The ignored tests take minutes each.
    ignored=$("$program" --list --ignored | test_names)
    names=$("$program" --list | test_names | grep -vxF -- "$ignored")
    chosen=()
    for module in $(cut -d: -f1 <<< "$names" | uniq); do
      chosen+=("$(grep "^$module::" <<< "$names" | in_turn "$turn" 1)")
    done
    printf 'chaos runs %s\n' "${chosen[@]}"
    chosen+=(--exact)
  fi
  ran+=$("$program" "${chosen[@]}" --list | test_names)
  (cd cluster-tests && "$program" "${chosen[@]}" --test-threads=1 --nocapture)
done
[[ -n $ran ]] || die "no test matches [$*]"
