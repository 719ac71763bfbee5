#!/usr/bin/env bash
# Sends the same generated searches to two servers of OpenSearch's REST API and reports every difference between their answers.
#
#   scripts/compare/compare-searches.sh URL-A URL-B [--seed N] [--requests 5000] [--only queries,sorts,aggregations] [--show 20]
#
#   scripts/compare/compare-searches.sh http://127.0.0.1:9200 http://127.0.0.1:9400
#   scripts/compare/compare-searches.sh http://127.0.0.1:9400 http://127.0.0.1:9400     # the server against itself: it must agree
#
# Both servers get the same indices, searches-*, through the same bulk requests. Indices with these names are deleted before and after.
# Requests and documents depend only on the seed. compare_searches_answers.py defines what counts as a difference. Each difference is
# reduced to the smallest request that still shows it. Differences with the same cause are reported on one line, with their count. Exit
# status: 0 only allowed differences, 1 other differences, 2 could not be compared. More options: --help.
set -euo pipefail
if [[ $# -eq 0 ]]; then
  sed -n '2,/^set /{/^set /d;s/^# \{0,1\}//;p}' "${BASH_SOURCE[0]}" >&2
  exit 2
fi
exec python3 -B "$(dirname "${BASH_SOURCE[0]}")/compare_searches.py" "$@"
