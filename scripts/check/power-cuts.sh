#!/usr/bin/env bash
# Repeatedly cuts the power of a file system while a shard writes to it, and checks the acknowledged writes each time.
# Needs root, loop devices and mkfs.ext4; says so where it cannot run. Usage: scripts/check/power-cuts.sh [cuts [seed]]
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

if [[ $(id -u) != 0 || ! -e /dev/loop-control ]] || ! command -v mkfs.ext4 losetup python3 >/dev/null; then
  echo "power cuts DID NOT RUN: they need root, loop devices, mkfs.ext4 and python3" >&2
  exit 0
fi
# The whole workspace, because a crate alone would give its dependencies other features and build them anew.
cargo build --quiet --locked --workspace --example power_cut
exec python3 scripts/check/power-cuts.py "${CARGO_TARGET_DIR:-target}/debug/examples/power_cut" "${1:-100}" "${2:-20}"
