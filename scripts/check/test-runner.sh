#!/usr/bin/env bash
# Cargo starts every program through this script (.cargo/config.toml). It makes a test program skip the tests of the later tiers, unless
# a filter names their tier, as `::ci_` does, or `--include-ignored` asks for all tests.
set -euo pipefail

# Only test programs are run from `deps`.
[[ $1 == */deps/* ]] || exec "$@"

arguments=" ${*:2} "
skipped=()
for tier in ci nightly; do
  if [[ $arguments != *[\ :]"$tier"_* && $arguments != *" --include-ignored "* ]]; then
    skipped+=(--skip "::${tier}_")
  fi
done
exec "$1" "${skipped[@]}" "${@:2}"
