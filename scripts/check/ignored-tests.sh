#!/usr/bin/env bash
# Runs the ignored tests of one tier: those marked #[ignore = "TIER"] or #[ignore = "TIER: note"].
#
#   scripts/check/ignored-tests.sh [ci | nightly]      default: ci, or both with TANDEM_ROUNDS=full
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/lib/lib.sh
case $* in
  '') if [[ ${TANDEM_ROUNDS:-} == full ]]; then tiers='ci|nightly'; else tiers=ci; fi ;;
  ci) tiers=ci ;;
  nightly)
    tiers=nightly
    export TANDEM_ROUNDS=full
    ;;
  *) usage scripts/check/ignored-tests.sh ;;
esac

cargo_test() { cargo test --locked "$@"; }

# reasons: prints the name and the reason of each ignored test. Only a run shows reasons, and this one runs no test.
reasons() {
  local listed names run
  listed=$(cargo_test --quiet -- --list --ignored | test_names)
  [[ -n $listed ]] || die "no ignored tests are listed"
  mapfile -t names <<< "$listed"
  run=$(cargo_test -- --exact "${names[@]}" 2>&1) || die "the reasons cannot be listed: $run"
  ! grep ' \.\.\. ignored$' <<< "$run" >&2 || die "these tests are ignored without a reason"
  sed -n 's/^test \([^ ]*\) \(- should panic \)\?\.\.\. ignored, /\1 /p' <<< "$run"
}

all=$(reasons)
! grep -Ev '^[^ ]+ (ci|nightly|subprocess)(: |$)' <<< "$all" >&2 || die "these tests name no tier"
chosen=$(grep -E "^[^ ]+ ($tiers)(: |\$)" <<< "$all" | cut -d' ' -f1) || die "no test is marked [$tiers]"
mapfile -t names <<< "$chosen"
output=$(mktemp)
trap 'rm -f "$output"' EXIT
if ! cargo_test --no-fail-fast -- --ignored --exact "${names[@]}" 2>&1 | tee "$output"; then
  # The logs of nodes and the results of later tests bury the causes, and a viewer may show only the end.
  grep -a -A3 "^thread '.*panicked at" "$output" | cut -c1-3000 >&2 || true
  die "ignored tests have failed"
fi
