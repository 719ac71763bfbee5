#!/usr/bin/env bash
# Tests this release against the previous one: a rolling upgrade, a mixed cluster, replication in both directions, a migration in each
# phase, and a group with automatic failover whose clusters are upgraded in every order.
#
#   scripts/check/upgrade-check.sh [FILTER]         FILTER selects tests by name
#
# The previous release is built from the repository's history once. Its binary is kept in ~/.cache/tandem, for every checkout.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/lib/lib.sh

previous=e99d1728
kept=${XDG_CACHE_HOME:-$HOME/.cache}/tandem/releases

# build COMMIT FILE: builds the binary of a commit. The file appears whole or not at all.
build() {
  local sources
  sources=$(realpath -m "${CARGO_TARGET_DIR:-target}/previous/$1")
  mkdir -p "$sources" "$(dirname "$2")"
  git archive "$1" | tar -x -C "$sources"
  (cd "$sources" && CARGO_INCREMENTAL=0 CARGO_PROFILE_DEV_DEBUG=false cargo build --locked --target-dir target --bin tandem)
  install --strip "$sources/target/debug/tandem" "$2.$$"
  mv "$2.$$" "$2"
  rm -r "$sources"
}

[[ $# -le 1 && ${1:-} != -* ]] || usage scripts/check/upgrade-check.sh
commit=$(git rev-parse --verify --quiet "$previous^{commit}") ||
  die "the history of this checkout has no commit $previous; a shallow clone needs: git fetch --unshallow"
[[ -x $kept/$commit/tandem ]] || build "$commit" "$kept/$commit/tandem"
PREVIOUS_TANDEM=$kept/$commit/tandem cargo test --locked --test upgrade -- "$@"
