# shellcheck shell=bash disable=SC2154
# The cases of docs/reference/replication/failover.md that use replication groups.
# failover-demo.sh --groups runs this once both clusters are up.

groups=/_plugins/_replication/_group
# The longest that applications may have to wait when a region dies.
outage_limit_millis=10000

now_millis() { echo $((${EPOCHREALTIME/[.,]/} / 1000)); }
fill() { # URL INDEX FROM TO
  seq "$3" "$4" | sed 's/.*/{"index":{"_id":"&"}}\n{"order":&}/' | bulk "$1" "$2"
}
has_count() { # URL INDEX COUNT
  send "$1" POST "/$2/_refresh"
  until_holds 30 "$1" "/$2/_count" "\"count\":$3,"
}
acknowledged() { ask "$@"; must 200 '"acknowledged":true'; }
operate() { # URL VERB [BODY]: shows the plan of an operation on the group shop, and runs it to its end
  ask "$1" POST "$groups/shop/$2?dry_run=true" "${3:-{\}}"
  must 200 '"state":"planned"'
  ask "$1" POST "$groups/shop/$2" "${3:-{\}}"
  must 200 '"state":"running"'
  local id
  id=$(grep -o '"id":"[^"]*"' <<< "$answer" | cut -d'"' -f4)
  until_holds 120 "$1" "/_plugins/_replication/_operations/$id" '"ended_at"'
  [[ $answer != *'"error"'* ]] || fail "the operation has failed: $answer"
}
consent() { # URL
  acknowledged "$1" PUT /_cluster/settings '{"persistent":{"plugins.replication.leader":{"may_hold_writes":["leader","follower"],"allowed_forwarders":["leader","follower"]}}}'
}
start_witness() {
  local http=$((port + 5))
  witness_seed=127.0.0.1:$((http + 100))
  spawn_node "$folder/witness.log" "$tandem" witness -E "path.data=$folder/witness" -E "http.port=$http" -E "transport.port=$((http + 100))" ||
    die "the witness did not start"
  witness_pid=$!
}

say "The clusters know each other, and each may hold and forward the other's writes"
connect "$west" east "${east_seeds[@]}"
connect "$east" west "${west_seeds[@]}"
consent "$east"
consent "$west"

say "1. A wrong deletion is undone: west applies what east does an hour later"
acknowledged "$east" PUT /docs-pages '{"settings":{"number_of_shards":2}}'
acknowledged "$west" PUT $groups/docs '{"leader_alias":"east","pattern":"docs-*","apply_delay":"1h"}'
until_holds 30 "$west" $groups/docs/_status '"status":"SYNCING","leader_alias"'
fill "$east" docs-pages 1 1000
until_holds 30 "$west" /_plugins/_replication/docs-pages/_status '"follower_checkpoint":998'
acknowledged "$east" DELETE /docs-pages
until_holds 30 "$west" $groups/docs/_moments '"before_deletion_of":["docs-pages"]'
acknowledged "$west" POST $groups/docs/_promote '{"indices":["docs-pages"],"before_deletion_of":"docs-pages"}'
has_count "$west" docs-pages 1000

say "East gets the index back, and west follows it again"
acknowledged "$east" PUT '/_plugins/_replication/docs-pages/_start?wait_for_restore=true' '{"leader_alias":"west","leader_index":"docs-pages"}'
acknowledged "$east" POST /_plugins/_replication/_promote '{"indices":["docs-pages"]}'
has_count "$east" docs-pages 1000
acknowledged "$west" PUT /_plugins/_replication/docs-pages/_start '{"leader_alias":"east","leader_index":"docs-pages"}'
until_holds 60 "$west" $groups/docs/_status '"status":"SYNCING","leader_alias"'

say "2. A region is lost and nothing acknowledged is: east waits for west"
shop='"pattern":"shop-*","synchronous":true'
acknowledged "$east" PUT /shop-orders '{"settings":{"number_of_shards":2},"aliases":{"orders":{"is_write_index":true}}}'
acknowledged "$west" PUT $groups/shop "{\"leader_alias\":\"east\",$shop}"
until_holds 30 "$west" "$groups/shop/_status?filter_path=status,tandem.synchronous.state" '"SYNCING","tandem":{"synchronous":{"state":"complete"'
fill "$east" orders 1 5000
kill_east
acknowledged "$west" POST $groups/shop/_promote
has_count "$west" shop-orders 5000
fill "$west" orders 5001 5100

say "Failback: east returns, follows west, and leads again"
start_east
operate "$east" _failback
has_count "$east" shop-orders 5100
ask "$west" GET $groups/shop/_verify
must 200 '"group":"shop","equal":true'

say "3. Failover without a person: a witness joins, and the application writes to west"
start_witness
connect "$east" witness "$witness_seed"
connect "$west" witness "$witness_seed"
acknowledged "$west" PUT $groups/shop "{\"leader_alias\":\"east\",$shop,\"forward_writes\":true,\"failover\":{\"witnesses\":[\"witness\"]}}"
until_holds 60 "$west" "$groups/shop/_status?filter_path=tandem.lead.heirs" '"heirs":["follower","leader"]'
fill "$west" orders 5101 5200
ask "$east" GET $groups/shop/_leader
must 200

say "East dies, and nobody does anything"
kill_east
died=$(now_millis)
ask "$west" PUT /orders/_create/5201 '{"order":5201}'
must 201
outage_millis=$(($(now_millis) - died))
printf 'the next write was acknowledged after %s ms\n' "$outage_millis"
[[ $outage_millis -le $outage_limit_millis ]] || fail "the application waited for $outage_millis ms"
ask "$west" GET $groups/shop/_leader
must 200
has_count "$west" shop-orders 5201

say "East returns, and follows by itself"
start_east
until_holds 60 "$east" $groups/shop/_status '"status":"SYNCING","leader_alias"'
ask "$east" GET $groups/shop/_leader
must 503
has_count "$east" shop-orders 5201

say "4. A planned switch: east leads again"
until_holds 60 "$east" "$groups/shop/_readiness?filter_path=ready" '"ready":true'
operate "$east" _switchover
ask "$east" GET $groups/shop/_leader
must 200
fill "$east" orders 5202 5300
ask "$east" POST $groups/shop/_switchover
must 200 '"state":"done"' '"steps":[]'

say "5. East is lost with its disks, and is built anew"
until_holds 60 "$west" "$groups/shop/_readiness?filter_path=ready" '"ready":true'
kill_east
rm -rf "${folder:?}/leader"
start_east
until_holds 60 "$west" $groups/shop/_leader '"leads":true'
connect "$east" west "${west_seeds[@]}"
connect "$east" witness "$witness_seed"
consent "$east"
operate "$east" _rejoin '{"leader_alias":"west"}'
has_count "$east" shop-orders 5300
until_holds 60 "$east" "$groups/shop/_readiness?filter_path=ready,takeover.would_happen" '"ready":true,"takeover":{"would_happen":true}'

say "Every step was as it must be."
