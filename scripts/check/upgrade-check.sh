#!/usr/bin/env bash
# Tests the current release against the previous one: a rolling upgrade, a mixed cluster, replication in both directions, a migration in
# each phase, and a group with automatic failover whose clusters are upgraded in every order. Release 0.11 must
# not be sent what it cannot read. An older release must be refused, and go on once it is upgraded.
#
#   scripts/check/upgrade-check.sh [COMMIT]         without a commit: the previous release, and then those of formats 11, 10, 9 and 5
#
# An earlier release is built from the repository's history once. Its binary is kept in ~/.cache/tandem, for every checkout.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/lib/lib.sh

previous=e1a52d83
earlier=(e1f25d5f ce29c2f4 262c2d81 533172f)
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

check() {
  local commit lacking tests=(too_old::)
  commit=$(git rev-parse --verify --quiet "$1^{commit}") || die "the history of this checkout has no commit $1; a shallow clone needs: git fetch --unshallow"
  [[ -x $kept/$commit/tandem ]] || build "$commit" "$kept/$commit/tandem"
  # Feature level 11 begins with 2495953, and 12 with 9d54d4c.
  lacking=$(git rev-list --count "$commit..2495953")
  if [[ $lacking == 0 ]]; then tests=(--skip too_old::); fi
  lacking=$(git rev-list --count "$commit..9d54d4c")
  if [[ $lacking == 0 ]]; then
    for of_level_12 in alter:: archive:: command_line:: mappings:: pair:: vectors::; do tests+=(--skip "$of_level_12"); done
  fi
  # The overrides of a group are tested with the last release that carried them over.
  if [[ $1 != "$previous" && ${tests[0]} == --skip ]]; then tests+=(--skip overrides::); fi
  echo "upgrade: from $1"
  PREVIOUS_TANDEM=$kept/$commit/tandem cargo test --locked --test upgrade -- "${tests[@]}"
}

case $* in
  '') for commit in "$previous" "${earlier[@]}"; do check "$commit"; done ;;
  -* | *' '*) usage scripts/check/upgrade-check.sh ;;
  *) check "$1" ;;
esac
