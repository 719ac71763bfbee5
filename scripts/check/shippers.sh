#!/usr/bin/env bash
# Sends logs with rsyslog, syslog-ng and winston-opensearch, unchanged from their registries, and compares what is stored with what was
# sent. Then rsyslog goes on through a rolling restart, a planned failover and the loss of the leader cluster.
#
#   scripts/check/shippers.sh [--binary FILE] [--port PORT] [--lines COUNT]
#
# Each shipper sends COUNT lines (2000), and during the failovers a tenth of that each second.
#
# Needs Debian 12, Python 3 and npm. The shippers are unpacked once, into target/shippers; nothing is installed on the machine. Starts two
# clusters with scripts/demo/dev-cluster.sh in a folder of its own, and removes them. Ends with 0 only when every line has arrived once.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/lib/lib.sh
source scripts/lib/debian-lib.sh

binary='' port=free lines=2000
while [[ $# -gt 0 ]]; do
  case $1 in
    --binary) binary=$(callers_path "${2:?--binary needs a file}"); shift 2 ;;
    --port) port=${2:?--port needs a port}; shift 2 ;;
    --lines) lines=${2:-}; need_count "$1" "$lines"; shift 2 ;;
    *) usage scripts/check/shippers.sh ;;
  esac
done

js=(winston@3.17.0 winston-opensearch@0.3.0)
home=$PWD/target/shippers
unpack_debian "$home" "${debian_shippers[@]}"
if [[ $(cat "$home/installed" 2>/dev/null) != "${js[*]}" ]]; then
  mkdir -p "$home/js"
  npm install --prefix "$home/js" --no-audit --no-fund --silent "${js[@]}" || die "the npm packages could not be installed"
  echo "${js[*]}" > "$home/installed"
fi

[[ -n $binary ]] || binary=$(cargo_binary build --release)
folder=$(mktemp -d)
finish() {
  scripts/demo/dev-cluster.sh stop --folder "$folder" || true
  rm -rf "$folder"
}
trap finish EXIT
scripts/demo/dev-cluster.sh start --folder "$folder" --binary "$binary" --port "$port"
python3 -B scripts/check/shippers.py "$home" "$folder" "$binary" "$lines"
