#!/usr/bin/env bash
# Lets one node with half a processor and little memory protect three. --help lists the options.
#
#   scripts/check/small-standby.sh [--memory-mb N] [--documents N] [--rate N] [BINARY]
#
# Needs root, for the cgroups of the node.
set -euo pipefail
scripts=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
PYTHONPATH=$scripts:$scripts/check:$scripts/bench exec python3 -m large.small_standby "$@"
