#!/usr/bin/env bash
# Builds the program for aarch64, and runs the scenarios and the stored formats against it under qemu. The tests themselves run natively.
#
#   scripts/check/arm.sh [--small] [--release | BINARY] [TEST...]      default: the quick build, and all of these tests
#   scripts/check/arm.sh --build [--release]                           only builds, and prints the path of the program
#
#   --small     a few scenarios, and the first and the newest format; without it, also the tarball and the Debian package
#   --release   the static program that the packages hold
#   TEST        part of a name with `::`, instead of the usual tests; $SCENARIOS names folders and files for scenarios::ci_every
#
# Needs Debian's gcc-aarch64-linux-gnu, libc6-dev-arm64-cross and qemu-user, and `rustup target add aarch64-unknown-linux-gnu`.
# $CROSS_RUSTC names another compiler, $CROSS_TARGET_DIR the build directory, and $QEMU_CPU the processor.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/lib/lib.sh
source scripts/lib/target.sh

target=aarch64-unknown-linux-gnu
small='' only_build='' release='' binary='' tests=()
for argument; do
  case $argument in
    --small) small=yes ;;
    --build) only_build=yes ;;
    --release) release=yes ;;
    -*) usage scripts/check/arm.sh ;;
    *::*) tests+=("$argument") ;;
    *)
      [[ -z $binary ]] || usage scripts/check/arm.sh
      binary=$(callers_path "$argument")
      ;;
  esac
done
[[ -z $binary || -z $release$only_build ]] || usage scripts/check/arm.sh

choose_target "$target"
[[ -n $only_build ]] || need_runner
if [[ -n $release ]]; then
  binary=$(target_binary)
elif [[ -z $binary ]]; then
  binary=$(for_target cargo_binary build)
fi
need_target_program "$binary"
if [[ -n $only_build ]]; then
  echo "$binary"
  exit
fi

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
# The core of Graviton 2 and Ampere Altra. qemu's default has every extension, which few machines do.
export QEMU_CPU=${QEMU_CPU:-neoverse-n1}
# The tests start this instead of their own program. `exec` keeps the process id, to which they send signals.
export EMULATED_TANDEM=$scratch/tandem
printf '#!/usr/bin/env bash\necho >> %q\nexec %s"$@"\n' "$scratch/starts" "$(printf '%q ' "${runner[@]}" "$(realpath "$binary")")" > "$EMULATED_TANDEM"
chmod +x "$EMULATED_TANDEM"
"$EMULATED_TANDEM" --version

# check_tests NAME: runs the tests whose names contain it, one at a time, because each emulated node keeps a core busy.
check_tests() {
  local began=$SECONDS
  : > "$scratch/starts"
  cargo test --locked --test it -- --include-ignored --test-threads 1 "$1" || return
  [[ -s $scratch/starts ]] || die "no test with $1 in its name has started the program for aarch64"
  echo "arm: $1 took $((SECONDS - began)) s"
}

check_packages() {
  STATIC_TANDEM=$binary scripts/release/package.sh --target "$target" 0.0.1 || return
  mv dist/tandem-0.0.1-linux-aarch64.tar.gz dist/tandem_0.0.1_arm64.deb "$scratch" &&
    [[ $(dpkg-deb --field "$scratch/tandem_0.0.1_arm64.deb" Architecture) == arm64 ]] &&
    tar -xf "$scratch/tandem-0.0.1-linux-aarch64.tar.gz" -C "$scratch" --strip-components=1 &&
    [[ -s $scratch/share/man/man1/tandem.1.gz ]] &&
    "${runner[@]}" "$scratch/bin/tandem" --version
}

failed=()
if [[ ${#tests[@]} -eq 0 && -n $small ]]; then
  export SCENARIOS=${SCENARIOS:-bulk document knn scripts ccr/bootstrap.yaml ccr/failover.yaml}
  tests=(not_a_number:: stored::data_of_the_first_format stored::rewritten scenarios::ci_every)
elif [[ ${#tests[@]} -eq 0 ]]; then
  need dpkg-deb "the package dpkg"
  tests=(not_a_number:: stored:: scenarios::ci_every)
  check_packages || failed+=(packages)
fi
for name in "${tests[@]}"; do check_tests "$name" || failed+=("$name"); done
[[ ${#failed[@]} -eq 0 ]] || die "failed on aarch64: ${failed[*]}"
echo "arm: passed"
