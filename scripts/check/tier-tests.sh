#!/usr/bin/env bash
# Runs the tests that one tier adds: those whose names begin with `ci_` or `nightly_`.
#
#   scripts/check/tier-tests.sh [ci | nightly]      default: ci, or both with TANDEM_ROUNDS=full
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/lib/lib.sh
case $* in
  '') if [[ ${TANDEM_ROUNDS:-} == full ]]; then filters=(::ci_ ::nightly_); else filters=(::ci_); fi ;;
  ci) filters=(::ci_) ;;
  nightly)
    filters=(::nightly_)
    export TANDEM_ROUNDS=full
    ;;
  *) usage scripts/check/tier-tests.sh ;;
esac

output=$(mktemp)
trap 'rm -f "$output"' EXIT
if ! cargo test --locked --no-fail-fast --tests -- "${filters[@]}" 2>&1 | tee "$output"; then
  # The logs of nodes and the results of later tests bury the causes, and a viewer may show only the end.
  grep -a -A3 "^thread '.*panicked at" "$output" | cut -c1-3000 >&2 || true
  die "tests have failed"
fi
grep -aq '^test .* ok$' "$output" || die "no test matches [${filters[*]}]"
