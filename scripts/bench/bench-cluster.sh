#!/usr/bin/env bash
# Benchmarks a cluster of three Tandem nodes on this machine: index creation time, and the cost of losing a node.
#
#   scripts/bench/bench-cluster.sh --tandem PATH [--rival URL,URL,URL --rival-restart COMMAND] [--only PART,…] [--rounds N]
#
#   scripts/bench/bench-cluster.sh --tandem target/release/tandem
#   scripts/bench/bench-cluster.sh --tandem target/release/tandem --rival http://127.0.0.1:9600,http://127.0.0.1:9601,http://127.0.0.1:9602 \
#       --rival-restart 'start-node {node}'
#   scripts/bench/bench-cluster.sh --tandem target/release/tandem --only calm --minutes 10
#
# The parts are start, create_index, failover, rejoin and bulk. The part calm runs only when it is named: it keeps every processor busy and
# checks that no node is removed from the cluster. --rival adds another cluster with the same API on this machine, whose nodes are killed
# and paused like Tandem's. COMMAND restarts one of them on its data and may return before the node responds; {node} is the node's position
# in the list, from 0. Without a command, the other cluster skips the parts that kill nodes. More options: --help.
set -euo pipefail
if [[ $# -eq 0 ]]; then
  sed -n '2,/^set /{/^set /d;s/^# \{0,1\}//;p}' "${BASH_SOURCE[0]}" >&2
  exit 2
fi
exec python3 -B "$(dirname "${BASH_SOURCE[0]}")/bench_cluster.py" "$@"
