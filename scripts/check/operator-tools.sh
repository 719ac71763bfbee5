#!/usr/bin/env bash
# Runs three operator tools, unchanged from their registries, against a throwaway node, and checks their results:
# curator-opensearch, prometheus-elasticsearch-exporter and opensearch-benchmark.
#
#   scripts/check/operator-tools.sh BINARY [PORT]
#
# It uses the loopback ports PORT (default 9290), PORT+1 and PORT+2. The tools are installed once, into $TOOLS_HOME (default
# target/operator-tools), with pip and with `apt-get download`. Needs jq.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=scripts/lib/lib.sh
source "$root/scripts/lib/lib.sh"
[[ $# -eq 1 || $# -eq 2 ]] || usage "${BASH_SOURCE[0]}"
binary=$(realpath "$1") port=${2:-9290} home=${TOOLS_HOME:-$root/target/operator-tools}
url=http://127.0.0.1:$port

mkdir -p "$home"
# The two need different releases of the Python client.
[[ -x $home/curator/bin/curator ]] ||
  { python3 -m venv "$home/curator" && "$home/curator/bin/pip" -q install curator-opensearch==0.0.13 opensearch-py==2.6.0; }
[[ -x $home/benchmark/bin/osb ]] ||
  { python3 -m venv "$home/benchmark" && "$home/benchmark/bin/pip" -q install opensearch-benchmark==2.4.0; }
[[ -d $home/exporter ]] ||
  (cd "$home" && apt-get download prometheus-elasticsearch-exporter && dpkg -x prometheus-elasticsearch-exporter_*.deb exporter)

work=$(mktemp -d) pids=()
trap 'kill "${pids[@]}" 2>/dev/null; wait; rm -rf "$work"' EXIT
cd "$work"
for each in "$port" $((port + 1)) $((port + 2)); do ! port_in_use "$each" || die "port $each is in use"; done
spawn_node node.log "$binary" -E http.port="$port" -E transport.port=$((port + 1)) -E path.data="$work/data" -E path.repo="$work/repo" ||
  die "the node did not start"
pids+=($!)

call() { call_node "$binary" "$url" "$@"; }
# same WHAT EXPECTED FOUND
same() { if [[ $2 == "$3" ]]; then echo "ok    $1"; else die "$1: expected [$2], found [$3]"; fi; }
count() { call GET "/$1/_count" | jq .count; }
documents() { seq "$1" | jq -c '{n: ., host: "host-\(. % 7)", message: "request \(.) was answered"}'; }

for day in 2020.01.01 2020.01.02 "$(date -u +%Y.%m.%d)"; do
  call PUT "/logs-$day" '{"settings": {"number_of_shards": 2, "number_of_replicas": 0}}' >/dev/null
  # Two segments, so that there is something to merge.
  for _ in 1 2; do documents 50 | sed 's/^/{"index":{}}\n/' | call POST "/logs-$day/_bulk?refresh" - >/dev/null; done
done
call PUT /_snapshot/backup "{\"type\": \"fs\", \"settings\": {\"location\": \"$work/repo/backup\"}}" >/dev/null
call PUT /rolled-000001 '{"settings": {"number_of_replicas": 0}, "aliases": {"rolled": {}}}' >/dev/null
call POST '/rolled/_doc?refresh' '{}' >/dev/null

cat >curator.yml <<END
client: {hosts: [127.0.0.1], port: $port}
logging: {loglevel: INFO}
END
old="[{filtertype: pattern, kind: prefix, value: logs-},
      {filtertype: age, source: name, direction: older, timestring: '%Y.%m.%d', unit: days, unit_count: 30}]"
cat >actions.yml <<END
actions:
  1:
    action: alias
    options: {name: old}
    add:
      filters: $old
  2: {action: forcemerge, options: {max_num_segments: 1}, filters: $old}
  3:
    action: reindex
    options: {wait_interval: 1, request_body: {source: {index: REINDEX_SELECTION}, dest: {index: archive}}}
    filters: $old
  4: {action: snapshot, options: {repository: backup, name: old, wait_interval: 1}, filters: $old}
  5: {action: close, options: {skip_flush: true}, filters: $old}
  6: {action: open, filters: $old}
  7: {action: delete_indices, filters: $old}
  8:
    action: restore
    options: {repository: backup, indices: [logs-2020.01.01], rename_pattern: 'logs-(.+)', rename_replacement: 'back-\$1', wait_interval: 1}
    filters: [{filtertype: state, state: SUCCESS}]
  9: {action: rollover, options: {name: rolled, conditions: {max_docs: 1}, extra_settings: {index.number_of_replicas: 0}}}
  10:
    action: replicas
    options: {count: 0, wait_for_completion: true, wait_interval: 1}
    filters: [{filtertype: pattern, kind: prefix, value: archive}]
  11:
    action: shrink
    options: {shrink_node: DETERMINISTIC, node_filters: {permit_masters: true}, number_of_replicas: 0, wait_interval: 1}
    filters: [{filtertype: pattern, kind: prefix, value: back-}]
  12: {action: delete_snapshots, options: {repository: backup}, filters: [{filtertype: pattern, kind: prefix, value: old}]}
END
"$home/curator/bin/curator" --config curator.yml actions.yml >curator.log 2>&1 || { tail -n 5 curator.log >&2; die "curator failed"; }
same "curator: indices" "archive back-2020.01.01-shrink logs-$day rolled-000001 rolled-000002" "$(call GET '/_cat/indices?h=i&s=i' | xargs)"
call POST /_refresh >/dev/null
same "curator: documents reindexed, and restored and shrunk" "200 100" "$(count archive) $(count back-2020.01.01-shrink)"
same "curator: snapshots left" 0 "$(call GET /_snapshot/backup/_all | jq '.snapshots | length')"

call PUT /_snapshot/backup/last?wait_for_completion=true >/dev/null
spawn exporter.log "$home/exporter/usr/bin/prometheus-elasticsearch-exporter" --es.uri="$url" --web.listen-address="127.0.0.1:$((port + 2))" \
  --es.all --es.indices --es.shards --es.indices_settings --es.indices_mappings --es.cluster_settings --es.snapshots
pids+=($!)
until port_in_use $((port + 2)); do
  kill -0 $! || die "the exporter did not start: $(cat exporter.log)"
  sleep 0.1
done
call_node "$binary" "http://127.0.0.1:$((port + 2))" GET /metrics >metrics
metric() { grep -E "^elasticsearch_$1" metrics | awk '{sum += $NF} END {print sum + 0}'; }
same "exporter: collectors that are down, or could not parse" "" "$(grep -E '^elasticsearch_\w+(_up 0|_json_parse_failures [1-9])' metrics || true)"
same "exporter: errors" "" "$(grep -E 'level=(warn|error)' exporter.log || true)"
same "exporter: documents of the node" "$(count _all)" "$(metric 'indices_docs\{')"
same "exporter: documents of an index" 200 "$(metric 'indices_docs_primary\{.*index="archive"')"
same "exporter: snapshots" 1 "$(metric snapshot_stats_number_of_snapshots)"

mkdir workload
documents 5000 >workload/documents.json
cat >workload/index.json <<'END'
{"settings": {"number_of_replicas": 0}, "mappings": {"properties": {"n": {"type": "long"}, "host": {"type": "keyword"}, "message": {"type": "text"}}}}
END
cat >workload/workload.json <<'END'
{
  "version": 2,
  "description": "Indexes, merges, searches, aggregates and scrolls a small log.",
  "indices": [{"name": "bench", "body": "index.json"}],
  "corpora": [{"name": "bench", "documents": [{"source-file": "documents.json", "document-count": 5000}]}],
  "schedule": [
    {"operation": {"operation-type": "delete-index"}},
    {"operation": {"operation-type": "create-index"}},
    {"operation": {"operation-type": "cluster-health", "index": "bench", "request-params": {"wait_for_status": "green"}}},
    {"operation": {"operation-type": "bulk", "bulk-size": 500}, "clients": 2},
    {"operation": {"operation-type": "refresh"}},
    {"operation": {"operation-type": "force-merge"}},
    {"operation": {"operation-type": "node-stats"}, "iterations": 3},
    {"operation": {"name": "match", "operation-type": "search", "body": {"query": {"match": {"message": "answered"}}}}, "iterations": 20},
    {"operation": {"name": "terms", "operation-type": "search", "body": {"aggs": {"hosts": {"terms": {"field": "host"}}}}}, "iterations": 20},
    {"operation": {"name": "scroll", "operation-type": "search", "pages": 5, "results-per-page": 1000, "body": {}}, "iterations": 2}
  ]
}
END
BENCHMARK_HOME=$work "$home/benchmark/bin/osb" run --offline --pipeline=benchmark-only --target-hosts="127.0.0.1:$port" --on-error=abort \
  --workload-path="$work/workload" --telemetry=node-stats --results-format=csv --results-file="$work/results.csv" >benchmark.log 2>&1 ||
  { tail -n 30 benchmark.log >&2; die "opensearch-benchmark failed"; }
same "benchmark: documents" 5000 "$(count bench)"
same "benchmark: error rates" "0.00" "$(awk -F, '$1 == "error rate" {printf "%.2f\n", $3}' results.csv | sort -u)"
