#!/usr/bin/env bash
# Prints the lost writes, the pause in writes and the stale reads of a protected pair for each kind of fault. --help lists the faults.
#
#   scripts/bench/bench-faults.sh [--jobs N] [--keep-logs] BINARY [FAULT...]
#
# Needs root, and a binary that is linked dynamically.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=/dev/null
source "$root/scripts/lib/lib.sh"
need_networks "the benchmark"
need cc "the package build-essential"
home=''
# shellcheck source=/dev/null
source "$root/scripts/lib/clients-lib.sh"
PYTHONPATH=$root/scripts:$root/scripts/bench exec "$home/py/bin/python" -B -m bench_faults "$@"
