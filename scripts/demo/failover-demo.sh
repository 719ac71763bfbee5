#!/usr/bin/env bash
# The runbook of docs/reference/replication/failover.md from the disaster to the failback, on two clusters of three nodes each.
#
#   scripts/demo/failover-demo.sh [--binary FILE] [--compose | --groups]
#
# Starts the clusters with scripts/demo/dev-cluster.sh on free ports and in a separate folder, and removes them. With --compose it uses the
# running clusters of docker-compose.yml, which must be empty, and kills and starts the leader's containers. Exits with 0 only if every
# response was as expected. With --groups it runs the page's cases with replication groups instead: an accidental deletion is undone,
# a region is lost without losing an acknowledged write and fails back, a region dies and applications resume within 10 s, a planned
# switch, and a region that is rebuilt from empty disks.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/lib/lib.sh
source scripts/lib/demo-lib.sh

in_compose='' with_groups=''
while [[ $# -gt 0 ]]; do
  case $1 in
    --binary) tandem=${2:?--binary needs a file}; shift 2 ;;
    --compose) in_compose=yes; shift ;;
    --groups) with_groups=yes; shift ;;
    *) usage scripts/demo/failover-demo.sh ;;
  esac
done

[[ -z $in_compose || -z $with_groups ]] || usage scripts/demo/failover-demo.sh
[[ -n $tandem ]] || tandem=$(cargo_binary build --release)
folder=$(mktemp -d)
finish() {
  if [[ -n ${witness_pid:-} ]]; then kill "$witness_pid" 2> /dev/null && wait "$witness_pid" || true; fi
  [[ -n $in_compose ]] || scripts/demo/dev-cluster.sh stop --folder "$folder" || true
  rm -rf "$folder"
}
trap finish EXIT

write() { # URL FROM TO
  seq "$2" "$3" | sed 's/.*/{"index":{"_id":"&"}}\n{"order":&}/' | bulk "$1" orders
  send "$1" POST /orders/_refresh
}
read_saved() { # FILE: on whichever node of east has it
  if [[ -z $in_compose ]]; then cat "$1"; return; fi
  local id
  for id in "${east_containers[@]}"; do docker cp "$id:$1" - 2> /dev/null | tar -xO 2> /dev/null && return; done
}
saved_lines() { # how many documents are in the files that the last answer names
  local file
  { grep -o '"saved":"[^"]*"' <<< "$answer" || true; } | cut -d'"' -f4 | while read -r file; do read_saved "$file"; done | wc -l
}
sum_of() { # FIELD: over the shards of the last answer
  grep -o "\"$1\":[0-9]*" <<< "$answer" | awk -F: '{ sum += $2 } END { print sum }'
}
moved_little() { # the shards of the last answer moved less than a fifth of what they hold
  local moved total
  moved=$(sum_of bytes_moved) total=$(sum_of bytes_total)
  printf 'moved %s of %s bytes\n' "$moved" "$total"
  [[ $((moved * 5)) -lt $total ]] || fail "$moved bytes of $total were moved"
}
connect() { # URL ALIAS SEED...
  local seeds
  seeds=$(printf '"%s",' "${@:3}")
  ask "$1" PUT /_cluster/settings "{\"persistent\":{\"cluster.remote.$2.seeds\":[${seeds%,}]}}"
}
resync() { # URL ALIAS: every index of that cluster is followed by a delta resync
  ask "$1" POST /_plugins/_replication/_bulk_start "{\"leader_alias\":\"$2\",\"pattern\":\"*\",$use_roles}"
  must 200 '"acknowledged":true'
  until_holds 60 "$1" /_plugins/_replication/_status '"delta":{"state":"done"'
}
kill_east() { # as a power cut would
  local file
  if [[ -n $in_compose ]]; then docker kill "${east_containers[@]}" > /dev/null; return; fi
  for file in "$folder/leader"/*.pid; do kill -KILL "$(cat "$file")"; rm -f "$file"; done
}
start_east() {
  if [[ -z $in_compose ]]; then scripts/demo/dev-cluster.sh start --folder "$folder" --binary "$tandem" --leader-only; return; fi
  docker start "${east_containers[@]}" > /dev/null
  at "$east" health --wait green --timeout 60s || fail "east did not come back"
}

say "Two clusters of three nodes"
if [[ -n $in_compose ]]; then
  reach_compose leader-1 9200 "$folder/leader"
  east=$url east_seeds=(leader-{1,2,3}:9300)
  reach_compose follower-1 9210 "$folder/follower"
  west=$url west_seeds=(follower-{1,2,3}:9300)
  mapfile -t east_containers < <(compose ps -q leader-{1,2,3})
  for url in "$east" "$west"; do
    at "$url" health --wait green --timeout 60s || fail "$url is not there"
    send "$url" GET '/*/_settings?filter_path=*.settings.index.uuid'
    [[ $answer == '{}' ]] || die "$url has indices, and the runbook follows and promotes all there are"
  done
else
  scripts/demo/dev-cluster.sh start --folder "$folder" --binary "$tandem" --port free
  port=$(< "$folder/port")
  east=http://127.0.0.1:$port west=http://127.0.0.1:$((port + 10))
  east_seeds=() west_seeds=()
  for node in 0 1 2; do east_seeds+=("127.0.0.1:$((port + 100 + node))") west_seeds+=("127.0.0.1:$((port + 110 + node))"); done
fi
cluster_at=(["$east"]=east ["$west"]=west)

if [[ -n $with_groups ]]; then
  source scripts/demo/failover-cases.sh
  exit
fi

say "East takes the writes; a rule in west follows what there is and what comes"
ask "$east" PUT /orders '{"settings":{"number_of_shards":2,"number_of_replicas":1},"aliases":{"orders-write":{"is_write_index":true}}}'
must 200 '"acknowledged":true'
write "$east" 1 5000
pair "$west" east "$east" "${east_seeds[0]}"
connect "$west" east "${east_seeds[@]}"
must 200 '"acknowledged":true'
ask "$west" POST /_plugins/_replication/_autofollow '{"leader_alias":"east","name":"all","pattern":"*",'"$use_roles"'}'
must 200 '"acknowledged":true'
until_holds 30 "$west" /_plugins/_replication/orders/_status '"status":"SYNCING"'
write "$east" 5001 5100
until_holds 30 "$west" '/orders/_count' '"count":5100'
ask "$west" GET /_plugins/_replication/autofollow_stats
must 200 '"failed_indices" : [ ]'
ask "$west" GET /_plugins/_replication/orders/_verify
must 200 '"equal":true'
until_holds 10 "$west" /_prometheus/metrics 'tandem_replication_lag_operations{index="orders",leader_alias="east"} 0'
ask "$west" PUT /orders/_doc/x '{}'
must 403 'FORBIDDEN/1000'

say "East is lost"
kill_east
until_holds 30 "$west" /_plugins/_replication/orders/_status '"leader":"unreachable"'
must 200 '"status":"SYNCING"'
ask "$west" GET /orders/_count
must 200 '"count":5100'

say "West is promoted"
ask "$west" POST /_plugins/_replication/_promote '{"pattern":"*"}'
must 200 '"acknowledged":true' '"leader":"unreachable"' '"missing_operations":null'
ask "$west" DELETE /_plugins/_replication/_autofollow '{"leader_alias":"east","name":"all"}'
must 200 '"acknowledged":true'
ask "$west" POST /_aliases '{"actions":[{"add":{"index":"orders","alias":"orders-write","is_write_index":true}}]}'
must 200 '"acknowledged":true'
write "$west" 5101 5200
ask "$west" GET /orders/_count
must 200 '"count":5200'

say "East returns, and a writer that nobody stopped finds it"
start_east
until_holds 60 "$east" /orders/_count '"count":5100'
write "$east" 9001 9010

say "East follows west by delta resync, and keeps what it gives up in a file"
connect "$east" west "${west_seeds[@]}"
must 200 '"acknowledged":true'
resync "$east" west
ask "$east" PUT /orders/_doc/x '{}'
must 403 'FORBIDDEN/1000'
until_holds 30 "$east" /orders/_count '"count":5200'
ask "$east" GET /_plugins/_replication/orders/_verify
must 200 '"equal":true'
until_holds 10 "$east" /_plugins/_replication/orders/_status '"status":"SYNCING"'
must 200 '"delta":{"state":"done"'
[[ $(saved_lines) -eq 10 ]] || fail "the saved files hold $(saved_lines) documents: $answer"
moved_little

say "Failback: east leads again"
ask "$east" POST /_plugins/_replication/_promote '{"indices":["orders"]}'
must 200 '"acknowledged":true' '"leader":"reachable"' '"missing_operations":0'
[[ $answer != *missing_from_seq_no* ]] || fail "something is missing: $answer"
write "$east" 5201 5300
resync "$west" east
until_holds 30 "$west" /orders/_count '"count":5300'
ask "$west" GET /_plugins/_replication/orders/_verify
must 200 '"equal":true'
until_holds 10 "$west" /_plugins/_replication/orders/_status '"status":"SYNCING"'
must 200 '"delta":{"state":"done"'
[[ $(saved_lines) -eq 0 ]] || fail "something was given up: $answer"

say "Every step was as it must be."
