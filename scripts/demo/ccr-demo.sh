#!/usr/bin/env bash
# Replicates one index between two clusters, fails over and fails back. Prints every request and response in Dev Tools format.
#
#   scripts/demo/ccr-demo.sh                                             builds Tandem, starts both clusters here, removes them
#   scripts/demo/ccr-demo.sh --leader URL --follower URL --seed HOST:PORT --back-seed HOST:PORT     uses clusters that run
#   scripts/demo/ccr-demo.sh --compose                                   uses the clusters of docker-compose.yml, secured or not
#
# --seed is the leader's gRPC address as the follower reaches it; --back-seed is the follower's as the leader reaches it.
# Its own clusters take free ports, unless $LEADER_HTTP, $LEADER_TRANSPORT, $FOLLOWER_HTTP and $FOLLOWER_TRANSPORT name others.
# $TANDEM names a binary to use instead of building one. Exits with 0 only if every response was as expected.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/lib/lib.sh
source scripts/lib/demo-lib.sh

leader='' follower='' seed='' back_seed='' in_compose=''
while [[ $# -gt 0 ]]; do
  if [[ $1 == --compose ]]; then in_compose=yes; shift; continue; fi
  [[ $# -ge 2 ]] || usage scripts/demo/ccr-demo.sh
  case $1 in
    --leader) leader=$2 ;; --follower) follower=$2 ;; --seed) seed=$2 ;; --back-seed) back_seed=$2 ;;
    *) usage scripts/demo/ccr-demo.sh ;;
  esac
  shift 2
done
[[ -z $leader || (-n $follower && -n $seed && -n $back_seed) ]] || usage scripts/demo/ccr-demo.sh

[[ -n $tandem ]] || tandem=$(cargo_binary build --release)
work=$(mktemp -d)
declare -A pids=()
finish() {
  for pid in "${pids[@]}"; do kill "$pid" 2>/dev/null || true; done
  wait 2>/dev/null || true
  rm -rf "$work"
}
trap finish EXIT

# start_node NAME HTTP TRANSPORT: sets $url and $transport to the addresses that the new process has bound.
start_node() {
  local log=$work/$1.log
  spawn_node "$log" "$tandem" -E cluster.name="$1" -E node.name="$1-1" -E discovery.type=single-node -E path.data="$work/$1" \
    -E http.port="$2" -E transport.port="$3" || die "$1 did not start"
  pids[$1]=$!
  url=$(awk '$1 == "REST" { print $2 }' "$log") transport=$(awk '$1 == "gRPC" { print $2 }' "$log")
}

if [[ -n $in_compose ]]; then
  reach_compose leader-1 9200 "$work/leader"
  leader=$url seed=leader-1:9300
  reach_compose follower-1 9210 "$work/follower"
  follower=$url back_seed=follower-1:9300
elif [[ -z $leader ]]; then
  start_node leader-east "${LEADER_HTTP:-0}" "${LEADER_TRANSPORT:-0}"
  leader=$url seed=$transport
  start_node follower-west "${FOLLOWER_HTTP:-0}" "${FOLLOWER_TRANSPORT:-0}"
  follower=$url back_seed=$transport
fi
cluster_at=(["$leader"]=leader-east ["$follower"]=follower-west)
say "Two clusters: leader-east at $leader, follower-west at $follower"
for url in "$leader" "$follower"; do
  at "$url" health --wait yellow --timeout 30s || fail "$url is not there"
  send "$url" HEAD /catalog
  [[ $status == 404 ]] || die "$url has an index [catalog] already; the demo needs that name"
done

say "The sample: 20,000 places, to be indexed while the follower is being made, a third of them changed or deleted again"
gzip -dc cluster-tests/data/cities.ndjson.gz > "$work/cities"
awk -v dir="$work" '
  { match($0, /"id":"[^"]*"/); id = substr($0, RSTART + 6, RLENGTH - 7)
    part = int((NR - 1) / 2000)
    file = dir "/load-" sprintf("%02d", part)
    print "{\"index\":{\"_id\":\"" id "\"}}\n" $0 > file
    if (NR % 6 == 0) print "{\"update\":{\"_id\":\"" id "\"}}\n{\"doc\":{\"population\":" NR "}}" > file
    if (NR % 6 == 3 && NR > 6) print "{\"delete\":{\"_id\":\"" before "\"}}" > file
    before = id }' "$work/cities"

say "On the follower: a connection to the leader"
pair "$follower" leader-east "$leader" "$seed"
ask "$follower" PUT /_cluster/settings "{\"persistent\":{\"cluster.remote.leader-east.seeds\":[\"$seed\"]}}"
must 200 '"acknowledged":true'
until_holds 10 "$follower" /_remote/info '"connected":true'

say "On the leader: an index"
mapping=$(tr -d '\n' < cluster-tests/data/cities-mapping.json)
ask "$leader" PUT /catalog "$mapping"
must 200 '"acknowledged":true' '"shards_acknowledged":true'
bulk "$leader" catalog < "$work/load-00"

say "On the follower: follow it, while the leader goes on indexing"
ask "$follower" PUT /_plugins/_replication/catalog/_start '{"leader_alias":"leader-east","leader_index":"catalog",'"$use_roles"'}'
must 200 '"acknowledged":true'
for part in "$work"/load-0[1-4]; do bulk "$leader" catalog < "$part"; done
until_holds 60 "$follower" /_plugins/_replication/catalog/_status '"status":"SYNCING"'
for part in "$work"/load-0[5-9]; do bulk "$leader" catalog < "$part"; done

say "A document on the leader is found on the follower"
ask "$leader" PUT /catalog/_doc/hg3YsYIBcxKtCcyhNyp4 '{"id":"1","name":"Leader East"}'
must 201 '"result":"created"'
until_holds 10 "$follower" '/catalog/_search?filter_path=hits.hits&source_content_type=application/json&source=%7B%22query%22:%7B%22match%22:%7B%22name%22:%22leader%20east%22%7D%7D%7D' '"_id":"hg3YsYIBcxKtCcyhNyp4"'

# level: waits until the follower holds everything that the leader has acknowledged.
level() {
  local end=$((SECONDS + 60)) counts
  while :; do
    send "$follower" GET /_plugins/_replication/catalog/_status
    counts=$(sed -n 's/.*"leader_checkpoint":\(-\{0,1\}[0-9]*\),"follower_checkpoint":\(-\{0,1\}[0-9]*\).*/\1 \2/p' <<< "$answer" | head -1)
    [[ -n $counts && ${counts% *} == "${counts#* }" ]] && break
    [[ $SECONDS -lt $end ]] || fail "the follower did not catch up: $answer"
    sleep 0.05
  done
}
# dump URL FILE: every document with version, sequence number, term and source, by id.
dump() {
  local url=$1 file=$2 after='' body page
  send "$url" POST /catalog/_refresh
  : > "$file"
  while :; do
    body="{\"size\":5000,\"version\":true,\"seq_no_primary_term\":true,\"sort\":[\"id\"],\"query\":{\"match_all\":{}}$after}"
    page=$(call_at "$url" POST '/catalog/_search?filter_path=hits.hits' "$body")
    [[ $page == *'"_id"'* ]] || break
    printf '%s\n' "$page" | sed 's/},{"_index"/},\n{"_index"/g' | grep -o '"_id".*' | sed 's/]}}$//; s/,$//' >> "$file"
    after=",\"search_after\":[\"$(tail -1 "$file" | sed 's/.*"sort":\["\(.*\)"\]}*$/\1/')\"]"
  done
}
compare() {
  level
  dump "$leader" "$work/leader.docs"
  dump "$follower" "$work/follower.docs"
  local count
  count=$(wc -l < "$work/leader.docs")
  [[ $count -gt 13000 ]] || fail "only $count documents were found on the leader"
  cmp "$work/leader.docs" "$work/follower.docs" || fail "leader and follower differ"
  say "Leader and follower hold the same $count documents: id, _version, _seq_no, _primary_term and _source"
}
compare

say "The follower takes no writes of its own"
ask "$follower" PUT /catalog/_doc/mine '{"name":"mine"}'
must 403 'index [catalog] blocked by: [FORBIDDEN/1000/index read-only(cross-cluster-replication)];'

say "The leader sees what holds its history"
ask "$leader" GET '/catalog/_stats/docs?level=shards&filter_path=indices.*.shards.*.retention_leases'
must 200 '"id":"replication:'

say "Pause and resume"
ask "$follower" POST /_plugins/_replication/catalog/_pause '{}'
must 200 '"acknowledged":true'
ask "$follower" GET /_plugins/_replication/catalog/_status
must 200 '"status":"PAUSED"'
ask "$leader" PUT /catalog/_doc/while-paused '{"id":"while-paused","name":"Written during the pause"}'
must 201
ask "$follower" GET /catalog/_doc/while-paused
must 404 '"found":false'
ask "$follower" POST /_plugins/_replication/catalog/_resume '{}'
must 200 '"acknowledged":true'
until_holds 30 "$follower" /catalog/_doc/while-paused '"found":true'
compare

say "The leader's region is lost: the follower stops following and takes over"
if [[ ${#pids[@]} -gt 0 ]]; then
  { kill -9 "${pids[leader-east]}" && wait "${pids[leader-east]}"; } 2>/dev/null || true
  unset 'pids[leader-east]'
else
  say "(These clusters run elsewhere, so the leader is left alone and simply no longer followed.)"
fi
ask "$follower" POST /_plugins/_replication/catalog/_stop '{}'
must 200 '"acknowledged":true'
ask "$follower" GET /_plugins/_replication/catalog/_status
must 200 '{"status":"REPLICATION NOT IN PROGRESS"}'
ask "$follower" PUT /catalog/_doc/mine '{"id":"mine","name":"Follower West takes writes"}'
must 201 '"result":"created"'
ask "$follower" GET /catalog/_doc/while-paused
must 200 'Written during the pause'

say "The region is back: its index follows in the other direction, by a delta resync that moves only what differs"
if [[ ${#pids[@]} -gt 0 ]]; then
  start_node leader-east "${LEADER_HTTP:-0}" "${LEADER_TRANSPORT:-0}"
  leader=$url
  cluster_at[$leader]='leader-east'
  "$tandem" health --wait yellow --timeout 30s --url "$leader" || fail "the old leader did not come back"
fi
ask "$leader" PUT /_cluster/settings "{\"persistent\":{\"cluster.remote.follower-west.seeds\":[\"$back_seed\"]}}"
must 200 '"acknowledged":true'
ask "$leader" PUT /_plugins/_replication/catalog/_start '{"leader_alias":"follower-west","leader_index":"catalog",'"$use_roles"'}'
must 200 '"acknowledged":true'
until_holds 60 "$leader" /_plugins/_replication/catalog/_status '"delta":{"state":"done"'
until_holds 30 "$leader" /catalog/_doc/mine 'Follower West takes writes'
dump "$leader" "$work/leader.docs"
dump "$follower" "$work/follower.docs"
cmp "$work/leader.docs" "$work/follower.docs" || fail "the two sides differ after the way back"
send "$leader" POST /_plugins/_replication/catalog/_stop '{}'
must 200 '"acknowledged":true'
for url in "$leader" "$follower"; do send "$url" DELETE /catalog; must 200; done
for url in "$leader" "$follower"; do
  send "$url" PUT /_cluster/settings '{"persistent":{"cluster.remote.leader-east.*":null,"cluster.remote.follower-west.*":null}}'
done

say "Every step was as it must be."
