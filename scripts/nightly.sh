#!/usr/bin/env bash
# Runs the nightly tier: the CI tier with every seed, and the checks that need hours, a second build or other software.
# A failed step does not stop the later ones.
#
#   scripts/nightly.sh              every step
#   scripts/nightly.sh STEP...      these steps
#   scripts/nightly.sh --rest       every step but `cargo test`
#   scripts/nightly.sh --for 60m    what fits in that time (s, m or h): the steps that passed longest ago, then new seeds
#   scripts/nightly.sh --list       prints the names of the steps
#
# Each result is added to tandem/nightly.tsv in $XDG_STATE_HOME, by default ~/.local/state. With --for, a step whose tools are missing is
# reported as unavailable, and one that is still running at its deadline is ended as unfinished. Neither fails the run.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
source scripts/lib/lib.sh
export TANDEM_ROUNDS=full

# The simulations that take any seed, with the name of each one's test.
declare -A simulations=([regions]=regions_keep_their_promises [model]=the_leading_region_answers [gray]=writes_resume_after_every_gray_failure)
# New seeds get this part of a budget, and whatever the steps leave.
seeds_percent=30
# How long a step has to clean up after its deadline.
grace_seconds=20

# simulate NAME: runs the seeds of a simulation, optimised.
simulate() { cargo test --locked --profile optimised-tests --test sim -- --include-ignored --nocapture "${simulations[$1]}"; }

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
define tests cargo test --locked --no-fail-fast -- --skip "${simulations[regions]}" --skip "${simulations[model]}"
define seeds-regions simulate regions
define seeds-model simulate model
define ci-tests scripts/check/tier-tests.sh ci
define nightly-tests scripts/check/tier-tests.sh nightly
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

# What steps need beyond Rust, Python and the base system: commands, or `root`. scripts/check/requirements.sh says how to get them.
networks='root ip iptables'
declare -A needs=(
  [scripts]=shellcheck [workflows]=actionlint [dependencies]=cargo-deny [advisories]=cargo-deny
  [ci-tests]=$networks [nightly-tests]=$networks [chaos-cluster]=$networks [chaos-replication]=$networks
  [power-cuts]='root losetup mkfs.ext4' [browser]='node npm java mvn' [clients-failover]="$networks node go javac mvn"
  [balancers-and-shippers]=$networks [balancers-without-witness]=$networks [alerts]=$networks [frameworks]=$networks
  [archive-s3]=weed [snapshots-s3]=weed [ldap]=slapd [wide]=$networks [large]=root [small-standby]=root
  [packages]='root debootstrap systemd-analyze promtool helm' [containers]='root dockerd' [kubernetes]='helm kubectl kube-apiserver etcd'
)
[[ $(uname -m) == aarch64 ]] || needs[arm]='aarch64-linux-gnu-gcc qemu-aarch64'

# missing_for STEP: prints what this machine lacks for the step.
missing_for() {
  local need missing=()
  for need in ${needs[$1]:-}; do
    if [[ $need == root ]]; then [[ $EUID -eq 0 ]]; else command -v "$need" > /dev/null; fi || missing+=("$need")
  done
  echo "${missing[*]}"
}

# within SECONDS COMMAND...: runs the command, and ends its process group at the deadline, with the status 124 of `timeout`.
within() {
  local status=0 began=$SECONDS
  # shellcheck disable=SC2016 # The inner shell expands it.
  timeout --kill-after="$grace_seconds" "$1" bash -c 'source scripts/lib/lib.sh; set -o pipefail; eval "$0"; "$@"' \
    "$(declare -p simulations; declare -f with_binary simulate)" "${@:2}" < /dev/null &
  # `timeout` has a process group of its own, which a signal from the terminal does not reach.
  trap 'kill "$!"; wait; exit 130' INT TERM
  wait "$!" || status=$?
  trap - INT TERM
  if ((status != 0 && $1 > 0 && SECONDS - began >= $1)); then return 124; fi
  return $((status != 0))
}

failed=()
# run STEP SECONDS DETAIL COMMAND...: runs a step within that time, or without a limit for 0, and records the result.
run() {
  local began=$SECONDS status=0 result
  within "$2" "${@:4}" || status=$?
  case $status in
    0) result=passed ;;
    124) result=unfinished ;;
    *) result=failed failed+=("$1${3:+ ($3)}") ;;
  esac
  echo "nightly: $1${3:+ ($3)} $result after $((SECONDS - began)) s"
  add_to_record "$1" "$result" $((SECONDS - began)) "$3"
  return "$status"
}

# run_step STEP SECONDS
run_step() {
  local command missing
  missing=$(missing_for "$1")
  if [[ -n $missing ]]; then
    echo "nightly: $1 cannot run on this machine, which lacks: $missing"
    add_to_record "$1" unavailable 0 "$missing"
    [[ $2 -gt 0 ]] || failed+=("$1")
    return
  fi
  read -ra command <<< "${commands[$1]}"
  run "$1" "$2" '' "${command[@]}" || true
}

# run_new_seeds DEADLINE: gives the simulations batches of random seeds in turn. The record has each range, for TANDEM_SIM_SEEDS.
run_new_seeds() {
  local name first count=$(($(nproc) * 4))
  # Cargo keeps what it has compiled, so a build that is cut off goes on in the next run.
  (($1 > SECONDS)) && run seeds-build $(($1 - SECONDS)) '' cargo test --locked --profile optimised-tests --test sim --no-run || return 0
  while true; do
    for name in "${!simulations[@]}"; do
      ((SECONDS < $1)) || return 0
      first=$((10000 + SRANDOM))
      export TANDEM_SIM_SEEDS=$first-$((first + count - 1))
      # Further failures would bury the first.
      run "new-seeds-$name" $(($1 - SECONDS)) "$TANDEM_SIM_SEEDS" simulate "$name" || return 0
    done
  done
}

# run_for SECONDS
run_for() {
  local step overdue steps_deadline=$((SECONDS + $1 * (100 - seeds_percent) / 100)) deadline=$((SECONDS + $1))
  mapfile -t overdue < <(most_overdue_first "${steps[@]}")
  for step in "${overdue[@]}"; do
    # New seeds stand in for the fixed ones, which take hours.
    [[ $step != seeds-* ]] || continue
    if (($(expected_seconds "$step") < steps_deadline - SECONDS)); then run_step "$step" $((steps_deadline - SECONDS)); fi
  done
  run_new_seeds "$deadline"
  print_record "${steps[@]}" new-seeds-{regions,model,gray}
}

budget=
case $* in
  '' | --rest) scripts/check/requirements.sh ;;
  --list)
    printf '%s\n' "${steps[@]}"
    exit
    ;;
  --for\ *)
    [[ $# -eq 2 && $2 =~ ^([1-9][0-9]{0,5})([smh])$ ]] || die "--for needs a time such as 90s, 60m or 8h"
    declare -A seconds_in=([s]=1 [m]=60 [h]=3600)
    budget=$((BASH_REMATCH[1] * ${seconds_in[${BASH_REMATCH[2]}]}))
    ;;
  -*) usage scripts/nightly.sh ;;
  *) steps=("$@") ;;
esac
for step in "${steps[@]}"; do
  [[ -n $step && -n ${commands[$step]:-} ]] || die "there is no step [$step]; see --list"
done

source scripts/lib/nightly-record.sh
if [[ -n $budget ]]; then
  run_for "$budget"
else
  for step in "${steps[@]}"; do
    [[ $* == --rest && $step == tests ]] || run_step "$step" 0
  done
fi
[[ ${#failed[@]} -eq 0 ]] || die "failed steps: ${failed[*]}"
