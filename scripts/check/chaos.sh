#!/usr/bin/env bash
# Injects faults into a cluster under load (four tests of ten rounds), then plants one bug after another and expects the checkers to find
# it. Does the same for a leader and a follower cluster, and for two regions and a witness, also against a plain cluster. Takes over an
# hour, and needs an otherwise idle machine.
#
#   scripts/check/chaos.sh [--rounds | --share] [--cluster | --replication] [filter]
#
#   --rounds        only the rounds, without planted bugs: ten minutes
#   --share         a share of the rounds and planted bugs, for one cluster or for two, selected by scripts/check/share.sh: two minutes
#   --cluster       only the one cluster
#   --replication   only the two clusters
#
# Each node gets its own network namespace, so this needs root, ip and iptables. Without them it prints what is missing, and fails unless
# --rounds or --share is given.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

targets=(chaos replication)
rounds=
share=
while [[ ${1:-} == --* ]]; do
  case $1 in
    --rounds) rounds=rounds ;;
    --share) share=yes ;;
    --cluster) targets=(chaos) ;;
    --replication) targets=(replication) ;;
    *) sed -n '2,14p' "$0" >&2; exit 2 ;;
  esac
  shift
done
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
  printf 'chaos DID NOT RUN: networks cannot be cut here, for want of %s\n' "${missing[@]}" >&2
  [[ -n $rounds$share ]]
  exit
fi
# --workspace reuses the build of the other tests.
run() { cargo test --workspace --locked "$@" --test-threads=1 --nocapture; }
if [[ -z $share ]]; then
  run "${targets[@]/#/--test=}" -- ${rounds:+"$rounds"} "$@"
  exit
fi
# The number of shares of each kind of test.
declare -A parts=([chaos rounds]=4 [chaos planted]=8 [replication rounds]=5 [replication planted]=11)
part=$(scripts/check/share.sh "chaos target" "${#targets[@]}")
[[ $part == all ]] || targets=("${targets[part]}")
for target in "${targets[@]}"; do
  names=$(cargo test --quiet --workspace --locked --test "$target" -- --list | sed -n 's/: test$//p')
  chosen=()
  for kind in rounds planted; do
    of=${parts[$target $kind]}
    part=$(scripts/check/share.sh "$target $kind" "$of")
    mapfile -t -O "${#chosen[@]}" chosen < <(grep "^$kind::" <<< "$names" | awk -v part="$part" -v of="$of" 'part == "all" || NR % of == part')
  done
  if [[ $target == replication ]]; then
    regions='^regions::a_lost_region\|^model::a_promoted_region'
    [[ ${TANDEM_ROUNDS:-} != full ]] || regions='^regions::\|^model::'
    mapfile -t -O "${#chosen[@]}" chosen < <(grep "$regions" <<< "$names")
  fi
  printf 'chaos runs %s\n' "${chosen[@]}"
  run --test "$target" -- --exact "${chosen[@]}"
done
