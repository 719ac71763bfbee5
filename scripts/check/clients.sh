#!/usr/bin/env bash
# Tests the official Python and JavaScript clients of OpenSearch, the DSL packages and elasticdump against running servers.
#
#   scripts/check/clients.sh LEADER_URL [FOLLOWER_URL LEADER_SEED]
#   scripts/check/clients.sh --secured BINARY
#
#   scripts/check/clients.sh http://127.0.0.1:9200 http://127.0.0.1:9210 127.0.0.1:9300
#
# LEADER_SEED is the leader's transport address as the follower reaches it. Without a follower, the replication checks are reported as
# skipped. The clients are installed once, into target/clients. Exit status: 0 all passed, 1 some failed, 2 nothing could be run.
#
# With --secured it starts a node with security, and signs the clients in with passwords and with certificates. rsyslog is among them,
# and must be installed with its module omelasticsearch.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
if [[ $# -ne 1 && $# -ne 3 && ($# -ne 2 || $1 != --secured) ]]; then
  sed -n '2,/^set /{/^set /d;s/^# \{0,1\}//;p}' "${BASH_SOURCE[0]}" >&2
  exit 2
fi

source "$root/scripts/lib/clients-lib.sh"

status=0
if [[ $1 == --secured ]]; then
  binary=$2
  source "$root/scripts/lib/lib.sh"
  source "$root/scripts/lib/secured-lib.sh"
  start_node secured plugins.security.disabled=false
  "$binary" certs client shipper --out "$scratch" -E "path.data=$scratch/secured" >/dev/null
  "$home/py/bin/python" -B "$root/cluster-tests/clients/check_secured.py" "$url" "$scratch/secured/tls/ca.pem" "$scratch" || status=1
  exit $status
fi
"$home/py/bin/python" "$root/cluster-tests/clients/check_py.py" "$@" || status=1
"$home/py/bin/python" -B "$root/cluster-tests/clients/check_reading.py" "${@:1:2}" || status=1
node "$root/cluster-tests/clients/check_js.mjs" "$@" || status=1
exit $status
