#!/usr/bin/env bash
# Sends generated requests for each search feature to two servers of OpenSearch's REST API, and reports every difference.
#
#   scripts/compare/compare-features.sh URL-A URL-B [--seed N] [--count 300] [--only highlight,suggest]
#
# Both servers get the same indices, searches-*; existing indices with these names are deleted. Exit status: 0 only allowed differences, 1
# other differences. More options: --help.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/lib/lib.sh
[[ $# -gt 0 ]] || usage scripts/compare/compare-features.sh
exec python3 -B scripts/compare/compare_features "$@"
