#!/usr/bin/env bash
# The trial of a wide cluster, in the simulation and with real processes. A zone is lost and returns, and nodes are added and drained.
# No acknowledged write may be lost, and a small change of the cluster state may not cost more with ten times the shards.
#
#   scripts/check/wide.sh [--small] [--simulation] [--processes] [--nodes N] [--zones N] [--shards N] [--seed N]
#
#                  simulation                   processes                   build
#   by default     15 nodes, 10,000 shards      9 nodes, 1,000 shards       --profile optimised-tests
#   --small        9 nodes, 150 shards          6 nodes, 120 shards         the quick one
#
#   --simulation   the simulation; it needs a hard limit of one open file for each shard, and 1,000 more
#   --processes    real processes; they need root, ip and iptables. With neither option, both run
#   --nodes        a multiple of the zones
#   --zones        three or more; the default is three
#   --shards       primaries and replicas together, at least ten for each node
#   --seed         of the simulation; the default is 1
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/lib/lib.sh

targets=()
declare -A defaults=([sim]='nodes: 15, zones: 3, shards: 10000' [chaos]='nodes: 9, zones: 3, shards: 1000')
declare -A given=() sizes=()
build=(--profile optimised-tests)
seed=1
while [[ $# -gt 0 ]]; do
  case $1 in
    --small)
      for target in sim chaos; do defaults[$target]=$(rust_constant "cluster-tests/tests/$target/wide.rs" SMALL); done
      build=()
      ;;
    --simulation) targets+=(sim) ;;
    --processes) targets+=(chaos) ;;
    --nodes | --zones | --shards)
      need_count "$1" "${2:-}"
      given[${1#--}]=$2
      shift
      ;;
    --seed)
      need_number "$1" "${2:-}"
      seed=$2
      shift
      ;;
    *) usage scripts/check/wide.sh ;;
  esac
  shift
done
[[ ${#targets[@]} -gt 0 ]] || targets=(sim chaos)

# field TARGET NAME: prints that part of the target's size.
field() {
  [[ ${defaults[$1]} =~ $2:\ ([0-9_]+) ]] || die "the size [${defaults[$1]}] has no $2"
  echo "${given[$2]:-${BASH_REMATCH[1]//_/}}"
}

shards_min=$(rust_constant cluster-tests/src/chaos/wide/mod.rs SHARDS_PER_NODE_MIN)
files_besides=$(rust_constant cluster-tests/tests/sim/wide.rs FILES_BESIDES)
for target in "${targets[@]}"; do
  nodes=$(field "$target" nodes)
  zones=$(field "$target" zones)
  shards=$(field "$target" shards)
  ((zones >= 3)) || die "--zones needs at least 3, not [$zones]"
  ((nodes % zones == 0)) || die "--nodes must be a multiple of --zones: $nodes nodes do not fill $zones zones equally"
  least=$((nodes * ${shards_min//_/}))
  ((shards >= least)) || die "--shards needs at least $least for $nodes nodes, not [$shards]"
  if [[ $target == sim ]]; then
    files=$((shards + ${files_besides//_/})) limit=$(ulimit -Hn)
    ((files <= limit)) || die "the simulation of $shards shards needs $files open files; raise the hard limit of $limit, or lower --shards"
  else
    # Each zone gets one more node. They share a /24 with the test.
    ((nodes + zones <= 253)) || die "--processes has addresses for 253 nodes, not for $nodes and one more in each of $zones zones"
    need_networks "the trial with processes"
  fi
  sizes[$target]="{\"nodes\":$nodes,\"zones\":$zones,\"shards\":$shards}"
done

test=wide::a_wide_cluster_keeps_every_write_and_pays_only_for_what_changes
failed=()
for target in "${targets[@]}"; do
  program=$(test_program "$target" "${build[@]}")
  [[ $("$program" --list --exact "$test" | test_names) == "$test" ]] || die "the test program $target lacks $test"
  variables=("CLUSTER_SIZE=${sizes[$target]}")
  [[ $target != sim ]] || variables+=("TANDEM_SIM_SEED=$seed")
  (cd cluster-tests && env "${variables[@]}" "$program" --ignored --exact "$test" --nocapture) || failed+=("$target")
done
[[ ${#failed[@]} -eq 0 ]] || die "the trial failed in: ${failed[*]}"
