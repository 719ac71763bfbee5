#!/usr/bin/env bash
# Soak test of the release binary: injects one fault after another into a cluster of three processes under load, and checks
# every acknowledged write after each fault. Prints statistics at the end.
#
#   scripts/check/soak.sh [--minutes N] [--seed N] [--faults KillAll,Wipe,...]
#   scripts/check/soak.sh --replication [--minutes N] [--seed N]    two clusters of three, one of which follows the other
#   scripts/check/soak.sh --age [--minutes N] [--small] [BINARY]    two hours without a restart; see --age --help
#
# All but --age need root, for the network namespaces of the nodes.
set -euo pipefail
if [[ ${1:-} == --age ]]; then
    scripts=$(realpath "$(dirname "$0")/..")
    PYTHONPATH=$scripts:$scripts/check:$scripts/bench exec python3 -m age "${@:2}"
fi
cd "$(dirname "$0")/../.."
source scripts/lib/lib.sh

minutes=30 seed=$RANDOM faults='' program=chaos
while [ $# -gt 0 ]; do
    case $1 in
        --replication) program=chaos-replication; shift; continue ;;
        --minutes) minutes=${2:-}; need_count "$1" "$minutes" ;;
        --seed) seed=${2:-}; need_number "$1" "$seed" ;;
        --faults) faults=${2:-}; [[ $faults == [!-]* ]] || die "--faults needs names, such as KillAll,Wipe" ;;
        -h | --help) usage scripts/check/soak.sh ;;
        *) echo "there is no option $1" >&2; usage scripts/check/soak.sh ;;
    esac
    shift 2
done
[[ $program == chaos || -z $faults ]] || die "--replication takes no --faults: it always injects all of its own"
if [[ -n $faults ]]; then
    nemesis=cluster-tests/src/chaos/nemesis.rs
    fault_names() { grep -oP 'Fault::\K\w+' | paste -sd ' '; }
    known=$(rust_constant "$nemesis" ALL | fault_names)
    of_network=$(sed -n '/fn needs_network/,/^    }/p' "$nemesis" | fault_names) || die "$nemesis has no needs_network"
    of_disk=$(sed -n '/fn needs_disk/,/^    }/p' "$nemesis" | fault_names) || die "$nemesis has no needs_disk"
    while IFS= read -r fault; do
        [[ $fault != *' '* && " $known " == *" $fault "* ]] || die "there is no fault [$fault], only $known"
        [[ " $of_network " != *" $fault "* ]] || need_networks "the fault $fault"
        [[ " $of_disk " != *" $fault "* || $EUID -eq 0 ]] || die "the fault $fault needs root, to mount a small disk"
    done <<< "${faults//,/$'\n'}"
else
    need_networks "a soak with all faults"
fi

cargo build --release --workspace --bin tandem --bin "$program"
echo "seed $seed, $minutes minutes"
built=${CARGO_TARGET_DIR:-target}/release
exec "$built/$program" "$built/tandem" "$minutes" "$seed" ${faults:+"$faults"}
