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
declare -A sizes=([sim]=',"nodes":15,"shards":10000' [chaos]=',"nodes":9,"shards":1000')
build=(--profile optimised-tests)
given=
seed=1
while [[ $# -gt 0 ]]; do
  case $1 in
    --small)
      # The tests have the small sizes as their defaults.
      sizes=([sim]='' [chaos]='')
      build=()
      ;;
    --simulation) targets+=(sim) ;;
    --processes) targets+=(chaos) ;;
    --nodes | --zones | --shards | --seed)
      need_count "$1" "${2:-}"
      [[ $1 != --zones || $2 -ge 3 ]] || die "--zones needs at least 3, not [$2]"
      if [[ $1 == --seed ]]; then seed=$2; else given+=",\"${1#--}\":$2"; fi
      shift
      ;;
    *) usage scripts/check/wide.sh ;;
  esac
  shift
done
[[ ${#targets[@]} -gt 0 ]] || targets=(sim chaos)

test=wide::a_wide_cluster_keeps_every_write_and_pays_only_for_what_changes
failed=()
for target in "${targets[@]}"; do
  program=$(test_program "$target" "${build[@]}")
  [[ $("$program" --list --exact "$test" | test_names) == "$test" ]] || die "the test program $target lacks $test"
  # Of two fields with one name, the later counts.
  fields=${sizes[$target]}$given
  variables=("CLUSTER_SIZE={${fields#,}}")
  [[ $target != sim ]] || variables+=("TANDEM_SIM_SEED=$seed")
  (cd cluster-tests && env "${variables[@]}" "$program" --ignored --exact "$test" --nocapture) || failed+=("$target")
done
[[ ${#failed[@]} -eq 0 ]] || die "the trial failed in: ${failed[*]}"
