#!/usr/bin/env bash
# Builds an earlier release from the repository's history and tests the current one against it: a rolling upgrade, a mixed cluster,
# replication in both directions, and a group with automatic failover whose clusters are upgraded in every order.
#
#   scripts/check/upgrade-check.sh [COMMIT]      without a commit: one of each earlier data format
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

if (($# == 0)); then
    scripts/check/upgrade-check.sh 9188c2b
    scripts/check/upgrade-check.sh 50101f2
    scripts/check/upgrade-check.sh 531199a
    scripts/check/upgrade-check.sh 5ab6260
    scripts/check/upgrade-check.sh 533172f
    exec scripts/check/upgrade-check.sh 667fec56
fi

commit=$(git rev-parse --verify "$1^{commit}")
folder=$(realpath -m "${CARGO_TARGET_DIR:-target}/previous/$commit")
mkdir -p "$folder"
git archive "$commit" | tar -x -C "$folder"
(cd "$folder" && cargo build --locked --target-dir target --bin tandem)
# The ignored tests need format 5, which is that of 533172f.
with_groups=()
if git merge-base --is-ancestor 533172f "$commit"; then with_groups=(--include-ignored); fi
PREVIOUS_TANDEM=$folder/target/debug/tandem cargo test --workspace --locked --test upgrade -- "${with_groups[@]}"
