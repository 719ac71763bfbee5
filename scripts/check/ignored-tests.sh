#!/usr/bin/env bash
# Runs the tests that plain `cargo test` ignores. The reason in a test's #[ignore] says when it runs:
#
#   "... runs a share"                if it is drawn, see scripts/check/share.sh
#   "... TANDEM_ROUNDS=full"          in the full round
#   "the other tests run it ..."      never by itself
#   any other                         always
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/lib/lib.sh
[[ $# -eq 0 ]] || usage scripts/check/ignored-tests.sh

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
names() { cut -d' ' -f1; }

turn=$(scripts/check/share.sh tests 1000000)
all=$(reasons | grep -v ' the other tests run it')
if [[ $turn == all ]]; then
  chosen=$(names <<< "$all")
else
  chosen=$(
    grep -Ev 'runs a share$|TANDEM_ROUNDS=full$' <<< "$all" | names
    awk '/runs a share$/ { print $1 }' <<< "$all" | in_turn "$turn" 3
  )
  names <<< "$all" | { grep -vxF -- "$chosen" || true; } | sed 's/^/check: leaves out /'
  # Tests that divide their cases take the first part in `cargo test`, and this one here.
  export TANDEM_ROUNDS=$turn
  cargo_test --test sim
fi
mapfile -t names <<< "$chosen"
output=$(mktemp)
trap 'rm -f "$output"' EXIT
if ! cargo_test --no-fail-fast -- --ignored --exact "${names[@]}" 2>&1 | tee "$output"; then
  # The logs of nodes and the results of later tests bury the causes, and a viewer may show only the end.
  grep -a -A3 "^thread '.*panicked at" "$output" | cut -c1-3000 >&2 || true
  die "ignored tests have failed"
fi
