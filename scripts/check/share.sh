#!/usr/bin/env bash
# Selects the part of a long test that a check runs: scripts/check/share.sh NAME PARTS prints the number of one part, from 0, or "all".
#
# CI runs part 0. TANDEM_ROUNDS=full runs everything. TANDEM_ROUNDS=3 runs part 3, modulo the number of parts.
set -euo pipefail

case ${TANDEM_ROUNDS:-} in
  full) echo all ;;
  '') echo 0 ;;
  *[!0-9]*)
    echo "TANDEM_ROUNDS is [$TANDEM_ROUNDS], and not a number or full" >&2
    exit 2
    ;;
  *) echo $((10#$TANDEM_ROUNDS % $2)) ;;
esac
