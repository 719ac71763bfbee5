#!/usr/bin/env bash
# Selects the part of a long test that a check runs: scripts/check/share.sh NAME PARTS prints the number of one part, from 0, or "all".
#
# All long tests together take hours, so a check runs one part of each. The part derives from the commit hash, so a few checks cover all
# parts and a given commit always runs the same ones. TANDEM_ROUNDS=full runs everything. TANDEM_ROUNDS=3 runs part 3, modulo the number of
# parts.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

case ${TANDEM_ROUNDS:-} in
  full) echo all ;;
  '')
    # Outside a repository, the part changes daily.
    commit=$(git rev-parse --verify --quiet HEAD 2> /dev/null || date -u +%F)
    drawn=$(printf '%s %s' "$1" "$commit" | sha256sum | cut -c1-7)
    echo $((16#$drawn % $2))
    ;;
  *[!0-9]*)
    echo "TANDEM_ROUNDS is [$TANDEM_ROUNDS], and not a number or full" >&2
    exit 2
    ;;
  *) echo $((10#$TANDEM_ROUNDS % $2)) ;;
esac
