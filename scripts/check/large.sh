#!/usr/bin/env bash
# Loads, copies, searches and fails over much more data than the nodes have memory. --help lists the options.
#
#   scripts/check/large.sh [--documents N] [--small] [BINARY]
#
# Needs root, for the cgroups of the nodes and for a loop device.
set -euo pipefail
scripts=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
PYTHONPATH=$scripts:$scripts/check:$scripts/bench exec python3 -m large "$@"
