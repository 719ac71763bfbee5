#!/usr/bin/env bash
# Protects three empty secured clusters by one command. Then the official clients, with the options of docs/guide/clients.md, write
# through a killed leader, a rejoin, a switchover, and regions that go silent.
#
#   scripts/check/clients-failover.sh BINARY [CLIENT...]
#
# The clients are urllib3, requests and async (all opensearch-py), js, java and go; by default all of them.
# Each client keeps its own record of acknowledged writes, and finds them all after each step. Any error of a client fails the check.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=/dev/null
source "$root/scripts/lib/lib.sh"
[[ $# -ge 1 && $1 != -* ]] || usage "${BASH_SOURCE[0]}"
binary=$1
clients=("${@:2}")
[[ $# -gt 1 ]] || clients=(urllib3 requests async js java go)
sources=$root/cluster-tests/clients
home='' scratch='' pids=()
# shellcheck source=/dev/null
source "$root/scripts/lib/clients-lib.sh"

# Downloads come first. The rest runs in namespaces of its own, so that no packet filter or frozen node outlives it.
if [[ -z ${CLIENTS_ISOLATED:-} ]]; then
  need ip "the package iproute2"
  need iptables "the package iptables"
  for client in "${clients[@]}"; do
    case $client in
      urllib3 | requests | async | js) ;;
      java)
        need mvn "the package maven"
        need javac "the package default-jdk-headless"
        mvn --quiet --batch-mode --file "$sources/java/pom.xml" dependency:build-classpath "-Dmdep.outputFile=$home/java-classpath"
        ;;
      go)
        need go "Go 1.21 or newer"
        (cd "$sources/go" && go build -buildvcs=false -o "$home/failover-go" .) || die "cannot build the Go client, which needs Go 1.21 or newer"
        ;;
      *) die "there is no client [$client]" ;;
    esac
  done
  CLIENTS_ISOLATED=yes exec unshare --map-root-user --net --pid --fork --kill-child --mount-proc "$BASH" "${BASH_SOURCE[0]}" "$@"
fi
ip link set dev lo up
# The library requests prefers these to the client's options.
unset REQUESTS_CA_BUNDLE CURL_CA_BUNDLE HTTPS_PROXY https_proxy ALL_PROXY all_proxy
# shellcheck source=/dev/null
source "$root/scripts/lib/secured-lib.sh"

group=/_plugins/_replication/_group/standby
export APP_USER=shop APP_PASSWORD=blue-Tulip-47-river APP_CA=$scratch/tandem-ca.pem
declare -A http transport process

# Replaces the trap of secured-lib.sh, which would wait for a frozen node.
clean_up() {
  local status=$?
  { kill -KILL "${pids[@]}" || true; wait; } 2> /dev/null
  if ((status == 0)); then rm -rf "$scratch"; else echo "The logs are in $scratch." >&2; fi
}
trap clean_up EXIT

# start NAME: starts a cluster of one node, on the ports that it had before.
start() {
  local name=$1 log=$scratch/$1.log
  TANDEM_INITIAL_ADMIN_PASSWORD=${TANDEM_PASSWORD:?} spawn_node "$log" "$binary" -E "cluster.name=$name" -E "path.data=$scratch/$name" \
    -E "http.port=${http[$name]:-0}" -E "transport.port=${transport[$name]:-0}" -E discovery.type=single-node \
    -E plugins.security.disabled=false || die "the cluster $name did not start"
  process[$name]=$!
  pids+=("$!")
  http[$name]=$(sed -n 's/^  REST .*:\([0-9]*\)$/\1/p' "$log")
  transport[$name]=$(sed -n 's/^  gRPC .*:\([0-9]*\)$/\1/p' "$log")
}

url() { echo "https://127.0.0.1:${http[$1]}"; }

# ask NAME METHOD PATH [BODY]: sends a request as admin.
ask() { call_node "$binary" "$(url "$1")" "$2" "$3" "${4:-}" --cacert "$APP_CA"; }

# answers NAME PATH PATTERN: whether the response to a GET matches.
answers() { [[ $(ask "$1" GET "$2" 2> /dev/null | tr -d ' \n') == *$3* ]]; }

# await WHAT COMMAND...: waits until the command succeeds, while all writers keep running.
await() {
  local end=$((SECONDS + 180)) client
  until "${@:2}"; do
    for client in "${clients[@]}"; do
      kill -0 "${process[$client]}" 2> /dev/null || die "the $client client failed before $1: $(< "$scratch/$client.log")"
    done
    ((SECONDS < end)) || die "gave up waiting until $1"
    sleep 0.2
  done
}

# has_recorded CLIENT COUNT: whether the client has recorded that many writes.
has_recorded() { (($(wc -l < "$scratch/$1.record") >= $2)); }

# run_client CLIENT MODE: becomes the process that writes or verifies. Python verifies the records of Java and Go.
run_client() {
  local arguments=("$scratch/$1.record" "${urls[@]}")
  case $1-$2 in
    js-*) exec node "$sources/failover.mjs" "$2" "${arguments[@]}" ;;
    java-write) exec java -cp "$(< "$home/java-classpath")" "$sources/java/Failover.java" "${arguments[@]}" ;;
    go-write) exec "$home/failover-go" "${arguments[@]}" ;;
    *) APP_CLIENT=$1 exec "$home/py/bin/python" -B "$sources/failover.py" "$2" "${arguments[@]}" ;;
  esac
}

# verify STEP: lets the clients write some more, and then looks for all that they have recorded.
verify() {
  local client
  local -A wanted verifier
  for client in "${clients[@]}"; do wanted[$client]=$(($(wc -l < "$scratch/$client.record") + 50)); done
  for client in "${clients[@]}"; do
    await "$client wrote on, $1" has_recorded "$client" "${wanted[$client]}"
    run_client "$client" verify &
    verifier[$client]=$!
    pids+=("$!")
  done
  for client in "${clients[@]}"; do wait "${verifier[$client]}" || die "the writes of $client could not be verified $1"; done
  echo "ok    $1: $(cat "$scratch"/*.record | wc -l) acknowledged writes"
}

# drop_rule -A|-D NAME: adds or deletes the rules that drop all packets to a cluster's ports.
drop_rule() {
  local port
  for port in "${http[$2]}" "${transport[$2]}"; do iptables "$1" INPUT -p tcp --dport "$port" -j DROP; done
}

# await_standby NAME: waits until that cluster could take over.
await_standby() { await "$1 could take over" answers "$1" "$group/_failover" '"eligible":true'; }

for name in east west witness; do start "$name"; done
urls=("$(url east)" "$(url west)")
cat "$scratch"/{east,west,witness}/tls/ca.pem > "$scratch/all.pem"
"$binary" protect "${urls[@]}" --witness "$(url witness)" --without-standby continue --yes --cacert "$scratch/all.pem" --ca-out "$APP_CA"
ask east PUT "/_plugins/_security/api/roles/$APP_USER" '{
  "cluster_permissions": ["cluster_composite_ops", "cluster:monitor/main",
    "cluster_manage_index_templates", "cluster_manage_pipelines", "indices:data/read/scroll*"],
  "index_permissions": [{"index_patterns": ["shop-*"], "allowed_actions": ["indices_all"]}]}' > /dev/null
ask east PUT "/_plugins/_security/api/internalusers/$APP_USER" \
  "{\"password\": \"$APP_PASSWORD\", \"opendistro_security_roles\": [\"$APP_USER\"]}" > /dev/null

# These clients only write documents.
for client in async java go; do
  ask east PUT "/shop-$client" '{"settings": {"number_of_replicas": 0}, "mappings": {"properties": {"id": {"type": "keyword"}}}}' > /dev/null
done
for client in "${clients[@]}"; do
  touch "$scratch/$client.record"
  spawn "$scratch/$client.log" run_client "$client" write
  process[$client]=$!
  pids+=("$!")
done
verify "before the takeover"

await_standby west
kill -KILL "${process[east]}"
wait "${process[east]}" 2> /dev/null || true
await "west leads" answers west "$group/_leader" '"leads":true'
verify "after the takeover"

start east
await_standby east
verify "after the rejoin"

ask east POST "$group/_switchover" > /dev/null
await "east leads" answers east "$group/_leader" '"leads":true'
await_standby west
verify "after the switchover"

# The kernel still accepts connections for a frozen process.
await_standby west
kill -STOP "${process[east]}"
await "west leads" answers west "$group/_leader" '"leads":true'
verify "while the former leader accepts connections and never answers"
kill -CONT "${process[east]}"
await_standby east
verify "after it has answered again"

await_standby east
kill -STOP "${process[west]}"
drop_rule -A west
await "east leads" answers east "$group/_leader" '"leads":true'
verify "while the former leader drops packets"
drop_rule -D west
kill -CONT "${process[west]}"
await_standby west
verify "after its packets pass again"

kill -STOP "${process[west]}"
verify "while the standby is silent"
