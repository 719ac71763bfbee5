#!/usr/bin/env bash
# Runs the CI tier: format, lints, `cargo test`, the tests named ci_*, the guide's commands, and a fixed share of chaos and power cuts.
#
#   scripts/check.sh            everything; it changes no file
#   scripts/check.sh --rest     everything but `cargo test`
#   scripts/check.sh --fix      formats the code
#
# With TANDEM_ROUNDS=full it runs scripts/nightly.sh instead.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
source scripts/lib/lib.sh

case $* in
  '' | --rest) ;;
  --fix) exec cargo fmt --all ;;
  *) usage scripts/check.sh ;;
esac
[[ ${TANDEM_ROUNDS:-} != full ]] || exec scripts/nightly.sh "$@"

# step NAME COMMAND...: runs the command and reports its time.
step() {
  local began=$SECONDS
  "${@:2}"
  echo "check: $1 took $((SECONDS - began)) s"
}

build() {
  cargo test --locked --no-run --quiet
  CHAOS_PROGRAM=$(test_program chaos)
  REPLICATION_PROGRAM=$(test_program replication)
  export CHAOS_PROGRAM REPLICATION_PROGRAM
}

part=$(scripts/check/share.sh power-cuts 4)
scripts/check/requirements.sh
trap wait EXIT
step format cargo fmt --all --check
step tiers scripts/check/lint-tiers.sh
step scripts scripts/check/lint-scripts.sh
step console scripts/check/console-check.sh
step build build
# The cluster tests mostly wait, so the lints run beside them at the lowest priority.
step "Clippy and rustdoc" nice -n 19 scripts/check/lint-rust.sh &
lints=$!
[[ $* == --rest ]] || step tests cargo test --locked
step "tests of the CI tier" scripts/check/tier-tests.sh ci
step manual scripts/check/manual-check.py "${CARGO_TARGET_DIR:-target}/debug/tandem"
step chaos scripts/check/chaos.sh --share
wait "$lints" || die "Clippy or rustdoc failed, see above"
step "power cuts" scripts/check/power-cuts.sh 25 $((20 + part))
