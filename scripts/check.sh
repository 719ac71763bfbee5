#!/usr/bin/env bash
# Checks format, lints, tests and documentation. It changes no file; --fix only formats the code.
#
# It runs only a share of the long tests, which scripts/check/share.sh selects. TANDEM_ROUNDS=full runs all of them.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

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

# The tests of clusters mostly wait, so these steps run beside them at the lowest priority.
lint() {
  # Lets `cargo test` take and release the lock on the build directory first. The other order only takes longer.
  sleep 5
  step lints nice -n 19 cargo clippy --workspace --all-targets --locked --quiet -- -D warnings
  step documentation nice -n 19 env RUSTDOCFLAGS="-D warnings" cargo doc --workspace --no-deps --locked --quiet
}

# The longest process tests, each of about half a minute or more. A check runs a sixth of them.
long_tests=(
  ccr::a_copy_that_is_made_while_eight_write
  ccr::documents_written_while_the_copy_is_made
  ccr_cluster::any_node_of_either_cluster_may_die
  ccr_cluster::the_primaries_of_both_sides_move
  ccr_cluster::a_follower_with_replicas_opens
  demo::the_failover_runbook
  delta::a_follower_whose_history_is_gone
  demo::the_demo_shows_its_build
  failover::a_node_without_a_quorum
  rolling::no_request_fails
  delta::the_primary_of_a_shard_may_die
  scenarios::replication_is_the_same
)
part=$(scripts/check/share.sh process 6)
skipped=()
for number in "${!long_tests[@]}"; do
  [[ $part == all || $part -eq $((number % 6)) ]] || skipped+=(--skip "${long_tests[number]}")
done

step format cargo fmt --all --check
step scripts scripts/check/lint-scripts.sh
step build cargo test --workspace --locked --no-run
lint &
linting=$!
trap wait EXIT
step tests cargo test --workspace --locked -- "${skipped[@]}"
binary=${CARGO_TARGET_DIR:-target}/debug/tandem
step manual scripts/check/manual-check.py "$binary"
step console scripts/check/console-check.sh "$binary"
wait "$linting" || { echo "check: the lints or the documentation failed, see above" >&2; exit 1; }
part=$(scripts/check/share.sh power-cuts 4)
if [[ $part == all ]]; then cuts=(100); else cuts=(25 $((20 + part))); fi
step "power cuts" scripts/check/power-cuts.sh "${cuts[@]}"
step chaos scripts/check/chaos.sh --share
if [[ ${TANDEM_ROUNDS:-} == full ]]; then
  step upgrade scripts/check/upgrade-check.sh
  step "runbook of groups" scripts/demo/failover-demo.sh --binary "$binary" --groups
  step OpenAPI scripts/check/openapi-check.sh "$binary"
  step packages scripts/check/package-check.sh
fi
