#!/usr/bin/env bash
# Protects three empty secured clusters by one command. Then opensearch-py and the JavaScript client, with both regions' addresses and
# their default retries, write and search through a takeover, a rejoin and a switchover.
#
#   scripts/check/clients-failover.sh BINARY
#
# Each client keeps its own record of acknowledged writes, and finds them all after each step. Any error of a client fails the check.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=/dev/null
source "$root/scripts/lib/lib.sh"
[[ $# -eq 1 ]] || usage "${BASH_SOURCE[0]}"
binary=$1
home='' scratch='' pids=()
# shellcheck source=/dev/null
source "$root/scripts/lib/clients-lib.sh"
# shellcheck source=/dev/null
source "$root/scripts/lib/secured-lib.sh"

group=/_plugins/_replication/_group/standby
export APP_USER=shop APP_PASSWORD=blue-Tulip-47-river APP_CA=$scratch/tandem-ca.pem
declare -A http transport process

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

# await WHAT COMMAND...: waits until the command succeeds, while both writers keep running.
await() {
  local end=$((SECONDS + 180)) client
  until "${@:2}"; do
    for client in py js; do
      kill -0 "${process[$client]}" 2> /dev/null || die "the $client client failed before $1: $(< "$scratch/$client.log")"
    done
    ((SECONDS < end)) || die "gave up waiting until $1"
    sleep 0.2
  done
}

# has_recorded CLIENT COUNT: whether the client has recorded that many writes.
has_recorded() { (($(wc -l < "$scratch/$1.record") >= $2)); }

# verify STEP: lets both clients write some more, and then look for all that they have recorded.
verify() {
  local client
  for client in py js; do
    await "it wrote on, $1" has_recorded "$client" $(($(wc -l < "$scratch/$client.record") + 50))
  done
  "${py[@]}" verify "$scratch/py.record" "${urls[@]}" || die "opensearch-py failed $1"
  "${js[@]}" verify "$scratch/js.record" "${urls[@]}" || die "the JavaScript client failed $1"
  echo "ok    $1: $(cat "$scratch"/{py,js}.record | wc -l) acknowledged writes"
}

# await_standby NAME: waits until that cluster could take over.
await_standby() { await "$1 could take over" answers "$1" "$group/_failover" '"eligible":true'; }

for name in east west witness; do start "$name"; done
urls=("$(url east)" "$(url west)")
cat "$scratch"/{east,west,witness}/tls/ca.pem > "$scratch/all.pem"
"$binary" protect "${urls[@]}" --witness "$(url witness)" --without-standby continue --yes --cacert "$scratch/all.pem" --ca-out "$APP_CA"
ask east PUT "/_plugins/_security/api/roles/$APP_USER" '{
  "cluster_permissions": ["cluster_composite_ops", "cluster_manage_index_templates", "cluster_manage_pipelines", "indices:data/read/scroll*"],
  "index_permissions": [{"index_patterns": ["shop-*"], "allowed_actions": ["indices_all"]}]}' > /dev/null
ask east PUT "/_plugins/_security/api/internalusers/$APP_USER" \
  "{\"password\": \"$APP_PASSWORD\", \"opendistro_security_roles\": [\"$APP_USER\"]}" > /dev/null

py=("$home/py/bin/python" -B "$root/cluster-tests/clients/failover.py")
js=(node "$root/cluster-tests/clients/failover.mjs")
touch "$scratch"/{py,js}.record
spawn "$scratch/py.log" "${py[@]}" write "$scratch/py.record" "${urls[@]}"
process[py]=$!
spawn "$scratch/js.log" "${js[@]}" write "$scratch/js.record" "${urls[@]}"
process[js]=$!
pids+=("${process[py]}" "${process[js]}")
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
