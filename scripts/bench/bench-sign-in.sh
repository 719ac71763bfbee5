#!/usr/bin/env bash
# Measures the processor time that a password and TLS add to a request.
#
#   scripts/bench/bench-sign-in.sh BINARY [REQUESTS [ROUNDS]]
#
# Three nodes get the same document over 8 open connections: one without security, one with passwords over HTTP, one with passwords over
# HTTPS. Each round sends every node at least REQUESTS (200000) requests and divides the node's user and system time by their number. The
# result is the median of ROUNDS (5). The user has a role on an index pattern, so the figure includes the permission check. Last, one
# client's 99th percentile is measured alone and while 200 connections guess its password. Needs wrk.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
source "$root/scripts/lib/lib.sh"
[[ $# -ge 1 && $# -le 3 ]] || usage "${BASH_SOURCE[0]}"
binary=$1 requests=${2:-200000} rounds=${3:-5}
command -v wrk >/dev/null || die "wrk is not installed"
source "$root/scripts/lib/secured-lib.sh"

declare -A urls nodes
put() { call_node "$binary" "${urls[$1]}" PUT "$2" "$3" --data "$scratch/$1" --quiet; }
prepare() {
  start_node "$@"
  urls[$1]=$url nodes[$1]=$pid
  put "$1" '/logs-1/_doc/1?refresh' '{"message": "one small document"}'
  [[ $1 != open ]] || return 0
  put "$1" /_plugins/_security/api/roles/logs '{"index_permissions": [{"index_patterns": ["logs-*"], "allowed_actions": ["read"]}]}'
  put "$1" /_plugins/_security/api/internalusers/reader '{"password": "blue-Tulip-47-river", "opendistro_security_roles": ["logs"]}'
}
prepare open
prepare password plugins.security.disabled=false plugins.security.ssl.http.enabled=false
prepare tls plugins.security.disabled=false

ticks() { awk '{ print $14 + $15 }' "/proc/${nodes[$1]}/stat"; }
# load NAME: sends requests for a second, and prints how many.
load() {
  local report
  report=$(wrk -t1 -c8 -d1s -H "Authorization: Basic $(printf reader:blue-Tulip-47-river | base64)" "${urls[$1]}/logs-1/_doc/1")
  [[ $report != *Non-2xx* ]] || die "requests to the node $1 failed"
  awk '/requests in/ { print $1 }' <<<"$report"
}

for name in open password tls; do load "$name" >/dev/null; done
declare -A sent before
for ((round = 0; round < rounds; round++)); do
  for name in open password tls; do sent[$name]=0 before[$name]=$(ticks "$name"); done
  # The nodes take turns each second, so that a change in the machine's speed reaches all three alike.
  while ((sent[open] < requests || sent[password] < requests || sent[tls] < requests)); do
    for name in open password tls; do
      count=$(load "$name")
      sent[$name]=$((sent[$name] + count))
    done
  done
  for name in open password tls; do
    echo $((($(ticks "$name") - before[$name]) * 1000000000 / $(getconf CLK_TCK) / sent[$name])) >>"$scratch/$name.nanos"
  done
done

median() { sort -n "$scratch/$1.nanos" | sed -n "$(((rounds + 1) / 2))p"; }
for name in open password tls; do
  sort -n "$scratch/$name.nanos" | awk -v name="$name" -v median="$(median "$name")" -v open="$(median open)" '
    NR == 1 { least = $1 }
    END { printf "%-9s %5.1f µs a request (%.1f to %.1f), %+.1f µs\n", name, median / 1e3, least / 1e3, $1 / 1e3, (median - open) / 1e3 }'
done

# ask PASSWORD CONNECTIONS SECONDS
ask() { wrk -t1 "-c$2" "-d$3s" --latency -H "Authorization: Basic $(printf "reader:%s" "$1" | base64)" "${urls[password]}/logs-1/_doc/1"; }
percentile() { ask blue-Tulip-47-river 1 5 | awk '$1 == "99%" { print $2 }'; }
alone=$(percentile)
ask wrong 200 7 >/dev/null &
sleep 1
echo "99th percentile: $alone alone, $(percentile) during guessing"
wait $!
