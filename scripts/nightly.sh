#!/usr/bin/env bash
# Runs the nightly tier: the CI tier with every seed, and the checks that need hours, a second build or other software.
# A failed step does not stop the later ones.
#
#   scripts/nightly.sh            every step
#   scripts/nightly.sh STEP...    these steps
#   scripts/nightly.sh --rest     every step but `cargo test`
#   scripts/nightly.sh --list     prints the names of the steps
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
source scripts/lib/lib.sh
export TANDEM_ROUNDS=full

# with_binary COMMAND...: builds the server, and passes its path as the last argument.
with_binary() {
  local binary
  binary=$(quick_binary) && "$@" "$binary"
}

steps=()
declare -A commands
# define NAME COMMAND...: adds a step. No argument may contain a space.
define() {
  steps+=("$1")
  commands[$1]=${*:2}
}
define format cargo fmt --all --check
define tiers scripts/check/lint-tiers.sh
define scripts scripts/check/lint-scripts.sh
define workflows actionlint
define lints scripts/check/lint-rust.sh
define dependencies cargo deny --locked check licenses bans
define advisories cargo deny --locked check advisories
define tests cargo test --locked --no-fail-fast
define ci-tests scripts/check/ignored-tests.sh ci
define nightly-tests scripts/check/ignored-tests.sh nightly
define manual with_binary scripts/check/manual-check.py
define chaos-cluster scripts/check/chaos.sh --cluster
define chaos-replication scripts/check/chaos.sh --replication
define power-cuts scripts/check/power-cuts.sh 100
define upgrade scripts/check/upgrade-check.sh
define browser with_binary scripts/check/console-check.sh --browser
define runbook with_binary scripts/demo/failover-demo.sh --groups --binary
define clients-failover with_binary scripts/check/clients-failover.sh
define balancers-and-shippers with_binary scripts/check/programs.sh failovers
define balancers-without-witness with_binary scripts/check/programs.sh manual-failovers
define alerts with_binary scripts/check/programs.sh alerts
define frameworks with_binary scripts/check/programs.sh frameworks
define overload with_binary scripts/check/overload.sh
define migration scripts/check/migration-model.sh
define archive scripts/check/archive.sh
define archive-s3 scripts/check/archive.sh --store s3
define snapshots-s3 scripts/check/snapshots-s3.sh
define ldap with_binary scripts/check/ldap-check.sh
define wide scripts/check/wide.sh --small
define age with_binary scripts/check/soak.sh --age --small
define large with_binary scripts/check/large.sh --small
define small-standby with_binary scripts/check/small-standby.sh --documents 20000 --rate 200 --seconds 10
define openapi with_binary scripts/check/openapi-check.sh
define packages scripts/check/package-check.sh
define containers scripts/check/compose-check.sh
define kubernetes with_binary scripts/check/kubernetes.sh --small
define arm scripts/check/arm.sh --small
define fuzz scripts/check/fuzz.sh

case $* in
  '' | --rest) scripts/check/requirements.sh ;;
  --list)
    printf '%s\n' "${steps[@]}"
    exit
    ;;
  -*) usage scripts/nightly.sh ;;
  *) steps=("$@") ;;
esac
for step in "${steps[@]}"; do
  [[ -n $step && -n ${commands[$step]:-} ]] || die "there is no step [$step]; see --list"
done

failed=()
for step in "${steps[@]}"; do
  if [[ $* == --rest && $step == tests ]]; then continue; fi
  read -ra command <<< "${commands[$step]}"
  began=$SECONDS
  if "${command[@]}"; then
    echo "nightly: $step took $((SECONDS - began)) s"
  else
    echo "nightly: $step FAILED after $((SECONDS - began)) s"
    failed+=("$step")
  fi
done
[[ ${#failed[@]} -eq 0 ]] || die "failed steps: ${failed[*]}"
