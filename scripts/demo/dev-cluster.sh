#!/usr/bin/env bash
# A leader cluster and a follower cluster on this machine, three nodes each, without docker.
#
#   scripts/demo/dev-cluster.sh start [--binary FILE] [--folder DIR] [--leader-only] [--port PORT|free]
#   scripts/demo/dev-cluster.sh stop  [--folder DIR]
#
# Leader: REST at 127.0.0.1:9200 to 9202; follower: 9210 to 9212; transport ports are 100 higher. --port shifts all ports, and `free` picks
# an unused block; a port that is in use is refused. The data, the logs and the first port (in the file `port`) are under the folder, by
# default target/dev-cluster. A start reuses existing data and leaves running nodes alone.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/lib/lib.sh

verb=${1:-}
[[ $# -eq 0 ]] || shift
binary='' port='' folder=target/dev-cluster
clusters=(leader follower)
while [[ $# -gt 0 ]]; do
  case $1 in
    --binary) binary=${2:?--binary needs a file}; shift 2 ;;
    --folder) folder=${2:?--folder needs a directory}; shift 2 ;;
    --port) port=${2:?--port needs a port}; shift 2 ;;
    --leader-only) clusters=(leader); shift ;;
    *) echo "unknown option $1" >&2; exit 2 ;;
  esac
done
all_nodes=({leader,follower}-{1,2,3})

# The data folder of a node; its log and its pid file are beside it.
home_of() { echo "$folder/${1%-*}/$1"; }
pid_of() { cat "$(home_of "$1").pid" 2>/dev/null; }
http_port() { if [[ $1 == leader-* ]]; then echo $((port + ${1#*-} - 1)); else echo $((port + ${1#*-} + 9)); fi; }
transport_port() { echo $(($(http_port "$1") + 100)); }

# A pid file outlives a reboot, and its number may be another program's by now.
is_running() { grep -Fqsxz "node.name=$1" "/proc/$(pid_of "$1")/cmdline"; }

# port_taken NODE...: prints the first of their ports that is in use; fails if all are free.
port_taken() {
  local node one
  for node in "$@"; do
    for one in "$(http_port "$node")" "$(transport_port "$node")"; do
      if port_in_use "$one"; then echo "$one"; return 0; fi
    done
  done
  return 1
}

choose_port() {
  local before node
  before=$(cat "$folder/port" 2>/dev/null || echo 9200)
  port=${port:-$before}
  for node in "${all_nodes[@]}"; do
    is_running "$node" || continue
    [[ $port == free || $port == "$before" ]] || die "the nodes in $folder are running from port $before on; stop them first"
    port=$before
  done
  if [[ $port == free ]]; then
    # Below the ephemeral ports, so that no outgoing connection takes the port of a node that is down.
    for _ in {1..100}; do
      port=$((10000 + RANDOM % 9 * 200 + RANDOM % 5 * 20))
      port_taken "${all_nodes[@]}" > /dev/null || break
    done
  fi
  [[ $port =~ ^[1-9][0-9]{0,4}$ && $port -le 65423 ]] || die "--port takes a number up to 65423, or free"
}

start_node() {
  local cluster=${1%-*} home seed
  home=$(home_of "$1") seed=$(transport_port "$cluster-1")
  mkdir -p "$folder/$cluster"
  spawn "$home.log" setsid "$binary" \
    -E "cluster.name=$cluster" -E "node.name=$1" -E "path.data=$home" \
    -E "http.port=$(http_port "$1")" -E "transport.port=$(transport_port "$1")" \
    -E "discovery.seed_hosts=127.0.0.1:$seed,127.0.0.1:$((seed + 1)),127.0.0.1:$((seed + 2))" \
    -E "cluster.initial_cluster_manager_nodes=$cluster-1,$cluster-2,$cluster-3" 9<&-
  echo $! > "$home.pid"
}

stop_nodes() {
  local node end=$((SECONDS + 20))
  for node in "$@"; do
    if is_running "$node"; then kill -TERM "$(pid_of "$node")" 2>/dev/null || true; fi
  done
  for node in "$@"; do
    while is_running "$node"; do
      [[ $SECONDS -lt $end ]] || die "$node (pid $(pid_of "$node")) has not stopped"
      sleep 0.05
    done
    rm -f "$(home_of "$node").pid"
  done
}

start() {
  local cluster node taken url missing=()
  [[ -n $binary ]] || binary=$(cargo_binary build --release)
  mkdir -p "$folder"
  # One start at a time, so that two do not take the same ports or pid files.
  exec 9< scripts/demo/dev-cluster.sh
  flock 9
  choose_port
  for cluster in "${clusters[@]}"; do
    for node in "$cluster"-{1,2,3}; do
      if is_running "$node"; then echo "$node is already running" >&2; else missing+=("$node"); fi
    done
  done
  if taken=$(port_taken "${missing[@]}"); then die "port $taken is in use; free it, or choose others with --port PORT or --port free"; fi
  echo "$port" > "$folder/port"
  for node in "${missing[@]}"; do start_node "$node"; done
  for node in "${missing[@]}"; do
    await_node "$(pid_of "$node")" "$(home_of "$node").log" || { stop_nodes "${missing[@]}"; die "$node did not start"; }
  done
  for cluster in "${clusters[@]}"; do
    url=http://127.0.0.1:$(http_port "$cluster-1")
    for node in "$cluster"-{1,2,3}; do
      "$binary" health --wait green --timeout 30s --url "http://127.0.0.1:$(http_port "$node")" > /dev/null ||
        die "$node runs, but its cluster is not green; see $(home_of "$node").log"
    done
    echo "$cluster: $url"
  done
}

case $verb in
  start) start ;;
  stop) stop_nodes "${all_nodes[@]}" ;;
  *) usage scripts/demo/dev-cluster.sh ;;
esac
