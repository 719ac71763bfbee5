#!/usr/bin/env bash
# Overloads two regions of three nodes while their nodes restart in turn. Fails on a failover or a lost write.
#
#   scripts/check/overload.sh [--minutes N] [--cpus SHARE] [--keep-logs] BINARY
set -euo pipefail
scripts=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
PYTHONPATH=$scripts:$scripts/check exec python3 -B -m overload "$@"
