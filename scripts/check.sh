#!/usr/bin/env bash
# Checks format, lints, tests and documentation. It changes no file; --fix only formats the code.
#
# It runs only a share of the long tests, which scripts/check/share.sh selects. TANDEM_ROUNDS=full runs all of them.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
source scripts/lib/lib.sh

if [[ ${1:-} == --fix ]]; then
  cargo fmt --all
  exit
fi

# step NAME COMMAND...: runs the command and reports its time.
step() {
  local began=$SECONDS
  "${@:2}"
  echo "check: $1 took $((SECONDS - began)) s"
}

# These mostly wait for their registries, so they run beside the build.
check_scripts_and_console() {
  step scripts scripts/check/lint-scripts.sh
  step console scripts/check/console-check.sh
}

build() {
  cargo test --workspace --locked --no-run
  # Chaos runs beside the lints, which hold Cargo's lock on the build directory.
  CHAOS_PROGRAM=$(test_program chaos)
  REPLICATION_PROGRAM=$(test_program replication)
  export CHAOS_PROGRAM REPLICATION_PROGRAM
}

# The tests of clusters mostly wait, so these steps run beside them at the lowest priority.
lint() {
  # Lets `cargo test` take and release the lock on the build directory first. The other order only takes longer.
  sleep 5
  step lints nice -n 19 cargo clippy --workspace --all-targets --locked --quiet -- -Dwarnings
  # With the two variables that `cargo clippy` sets, Cargo reuses what that has checked, and does not check every crate once more.
  step documentation nice -n 19 env RUSTC_WORKSPACE_WRAPPER="$(rustc --print sysroot)/bin/clippy-driver" \
    CLIPPY_ARGS=-Dwarnings__CLIPPY_HACKERY__ RUSTDOCFLAGS=-Dwarnings cargo doc --workspace --no-deps --locked --quiet
}

ignored_tests() { cargo test --quiet --workspace --locked "$@" -- --list --ignored | test_names; }

# Sets $skipped to the options that leave out the ignored tests, except for this check's share.
draw_tests() {
  local turn ignored processes simulations drawn name
  turn=$(scripts/check/share.sh tests 1000000)
  ignored=$(ignored_tests)
  if [[ $turn == all ]]; then
    # These three are the child processes of the other simulations.
    drawn=$(grep -Ev '(^|::)(one_seed|a_single_seed|one_model_seed)$' <<< "$ignored")
  else
    processes=$(ignored_tests --test it | in_turn "$turn" 3)
    simulations=$(ignored_tests --test sim | grep '_is_found$' | in_turn "$turn" 2)
    drawn=$processes$'\n'$simulations
  fi
  skipped=()
  for name in $ignored; do
    if grep -qxF "$name" <<< "$drawn"; then
      echo "check: runs the long test $name"
    else
      echo "check: ignores $name"
      skipped+=(--skip "$name")
    fi
  done
}

trap wait EXIT
step format cargo fmt --all --check
check_scripts_and_console &
beside=$!
step build build
wait "$beside" || die "the scripts or the console failed their checks, see above"
draw_tests
lint &
beside=$!
step tests cargo test --workspace --locked -- --include-ignored --exact "${skipped[@]}"
binary=${CARGO_TARGET_DIR:-target}/debug/tandem
step manual scripts/check/manual-check.py "$binary"
step chaos scripts/check/chaos.sh --share
wait "$beside" || die "the lints or the documentation failed, see above"
part=$(scripts/check/share.sh power-cuts 4)
if [[ $part == all ]]; then cuts=(100); else cuts=(25 $((20 + part))); fi
step "power cuts" scripts/check/power-cuts.sh "${cuts[@]}"
if [[ ${TANDEM_ROUNDS:-} == full ]]; then
  need cargo-deny "it with: cargo install --locked cargo-deny"
  step dependencies cargo deny --locked check licenses bans
  step browser scripts/check/console-check.sh --browser "$binary"
  step upgrade scripts/check/upgrade-check.sh
  step "runbook of groups" scripts/demo/failover-demo.sh --binary "$binary" --groups
  step OpenAPI scripts/check/openapi-check.sh "$binary"
  step packages scripts/check/package-check.sh
fi
