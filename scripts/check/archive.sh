#!/usr/bin/env bash
# Runs the checks of the archive on the quick build, or on the program in $TANDEM. --help lists the options.
#
#   scripts/check/archive.sh                         the long form, against a folder
#   scripts/check/archive.sh --store s3              the same against SeaweedFS
#   scripts/check/archive.sh --plant BaseSkipped     must fail, and so must the other planted bugs
#   scripts/check/archive.sh --share                 what scripts/check.sh runs: one short seed, and one of the other parts
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
# shellcheck source=scripts/lib/lib.sh
source scripts/lib/lib.sh
need zstd "the package zstd"

if [[ -z ${TANDEM:-} ]]; then
  # The tests' own program takes a planted bug.
  cargo test --locked --no-run --quiet
  TANDEM=${CARGO_TARGET_DIR:-target}/debug/node
fi
options=("$@")
if [[ $* == --share ]]; then
  seed=$(scripts/check/share.sh archive 600)
  trials=(beside damage secrecy)
  options=()
  if [[ $seed != all ]]; then
    options=(--seeds "$seed" --parts model "${trials[seed % 3]}" --faults 2 --steps 50 --times 6 --refused 0.7 --damages 4)
    echo "archive: this is a share; all of it is run by scripts/check/archive.sh, and this again with ${options[*]}"
  fi
fi
PYTHONPATH=scripts:scripts/check exec python3 -m archive "$(realpath "$TANDEM")" "${options[@]}"
