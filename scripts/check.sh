#!/usr/bin/env bash
# Everything that must be true of a change: format, lints, tests, documentation. It only looks; --fix rewrites the format.
#
# Of what takes long it runs a part, which scripts/share.sh draws; TANDEM_ROUNDS=full runs all of it.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

if [[ ${1:-} == --fix ]]; then
  cargo fmt --all
  exit
fi
cargo fmt --all --check
cargo clippy --workspace --all-targets --locked -- -D warnings
cargo test --workspace --locked
part=$(scripts/share.sh power-cuts 4)
if [[ $part == all ]]; then scripts/power-cuts.sh 100; else scripts/power-cuts.sh 25 $((20 + part)); fi
scripts/chaos.sh --share
if [[ ${TANDEM_ROUNDS:-} == full ]]; then scripts/upgrade-check.sh; fi
RUSTDOCFLAGS="-D warnings" cargo doc --workspace --no-deps --locked --quiet
