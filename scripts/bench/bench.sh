#!/usr/bin/env bash
# Measures a Tandem binary: start, memory, size, and bulk indexing per second of processor time.
#
#   scripts/bench/bench.sh --tandem PATH [--rival URL [--rival-pid PID]] [--corpora DIR] [--only PART,…]
#
#   scripts/bench/bench.sh --tandem target/release/tandem
#   scripts/bench/bench.sh --tandem target/release/tandem --corpora /tmp/corpora --rival http://127.0.0.1:9400 --rival-pid 4711
#
# The parts are start, idle, size, bulk, shapes, requests, search, features, and what single operations
# cost: refresh, fields, idle_indices, writers, get, replay. shapes is bulk with generated documents, and needs no DIR: logs like those of
# big5, and a hundred numeric fields in a sorted index. Processor time is counted until the merges have ended.
# DIR holds httplogs.ndjson and packages.ndjson, with one document per line. Next to each are an optional NAME.index.json (the body that
# creates its index) and NAME.queries.ndjson, with one search per line as {"name": …, "body": …}. --rival adds another server with the same
# API to the bulk indexing; with --rival-pid, its processor time and memory are read too. Tandem runs on free loopback ports with its data
# in the temporary directory, and is removed at the end. More options: --help.
set -euo pipefail
if [[ $# -eq 0 ]]; then
  sed -n '2,/^set /{/^set /d;s/^# \{0,1\}//;p}' "${BASH_SOURCE[0]}" >&2
  exit 2
fi
exec python3 -B "$(dirname "${BASH_SOURCE[0]}")/bench.py" "$@"
