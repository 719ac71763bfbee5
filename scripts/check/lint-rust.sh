#!/usr/bin/env bash
# Runs Clippy and rustdoc, with warnings denied.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

# Cargo locks its build directory, so a separate one lets this run beside the tests.
export CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-target}/lints
cargo clippy --workspace --all-targets --locked --quiet -- -Dwarnings
# With the two variables that `cargo clippy` sets, Cargo reuses what that has checked, and does not check every crate once more.
RUSTC_WORKSPACE_WRAPPER="$(rustc --print sysroot)/bin/clippy-driver" CLIPPY_ARGS=-Dwarnings__CLIPPY_HACKERY__ RUSTDOCFLAGS=-Dwarnings \
  cargo doc --workspace --no-deps --locked --quiet
