#!/usr/bin/env bash
# Names everything that scripts/check.sh needs and this machine lacks, with the command that installs it. Fails if anything is missing.
#
#   scripts/check/requirements.sh [--install] [--containers]
#
#   --install      installs Debian's packages instead of naming them
#   --containers   also what scripts/check/compose-check.sh needs
#
# With TANDEM_ROUNDS=full it covers scripts/nightly.sh.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/lib/lib.sh
source scripts/lib/target.sh

install=
containers=
for option; do
  case $option in
    --install) install=yes ;;
    --containers) containers=yes ;;
    *) usage scripts/check/requirements.sh ;;
  esac
done

has() { command -v "$1" > /dev/null; }

packages=()
# package NAME COMMAND...: notes the package unless all of its commands are there.
package() {
  local command
  for command in "${@:2}"; do
    has "$command" || { packages+=("$1"); return; }
  done
}
package build-essential cc
package git git
package iproute2 ip
package iptables iptables
package e2fsprogs mkfs.ext4
package mount mount losetup
package util-linux unshare prlimit
package bsdutils script
package openssl openssl
package curl curl
package nodejs node
package npm npm
package maven mvn
package shellcheck shellcheck
python3 -c 'import ensurepip' 2> /dev/null || packages+=(python3-venv)
if [[ ${TANDEM_ROUNDS:-} == full ]]; then
  package default-jdk-headless javac
  [[ -n ${CHROMIUM:-} ]] || has chromium-browser || has google-chrome || package chromium chromium
  package debootstrap debootstrap
  package systemd systemd-analyze
  package zstd zstd
  [[ -n ${LIBFUZZER:-} ]] || compgen -G '/usr/lib/llvm-*/lib/libFuzzer.a' > /dev/null || packages+=(libfuzzer-19-dev)
  containers=yes
  choose_target aarch64-unknown-linux-gnu
  [[ -z $cross_target ]] || package qemu-user "${runner[0]}"
  mapfile -t -O "${#packages[@]}" packages < <(missing_target_packages)
fi
if [[ -n $containers ]]; then
  package docker.io dockerd
  docker compose version > /dev/null 2>&1 || package docker-compose docker-compose
fi
if [[ -n $install && ${#packages[@]} -gt 0 && $EUID -eq 0 ]]; then
  apt-get update -qq
  export DEBIAN_FRONTEND=noninteractive
  # qemu-user recommends a package that would register it for every foreign program of this machine.
  [[ " ${packages[*]} " != *" qemu-user "* ]] || apt-get install -y -qq --no-install-recommends qemu-user > /dev/null
  apt-get install -y -qq "${packages[@]}" > /dev/null
  packages=()
fi

if [[ -n $install ]] && has rustup && ! { cargo fmt --version && cargo clippy --version; } > /dev/null 2>&1; then
  rustup component add rustfmt clippy
fi

missing=()
[[ ${#packages[@]} -eq 0 ]] || missing+=("packages: sudo apt-get install ${packages[*]}")
if [[ $EUID -ne 0 ]]; then
  # shellcheck disable=SC2016 # The reader's shell expands it.
  missing+=('root, for network namespaces and loop devices: sudo env "PATH=$PATH" "RUSTUP_HOME=${RUSTUP_HOME:-$HOME/.rustup}" CARGO_TARGET_DIR=/var/cache/tandem-check '"${TANDEM_ROUNDS:+TANDEM_ROUNDS=$TANDEM_ROUNDS }scripts/check.sh")
elif [[ ! -e /dev/loop-control ]]; then
  missing+=("loop devices: modprobe loop")
fi
if ! has cargo; then
  missing+=("Rust 1.95 or newer: rustup default stable, with rustup from https://rustup.rs")
else
  cargo fmt --version > /dev/null 2>&1 || missing+=("rustfmt: rustup component add rustfmt")
  cargo clippy --version > /dev/null 2>&1 || missing+=("Clippy: rustup component add clippy")
  mapfile -t -O "${#missing[@]}" missing < <(missing_target_library)
fi
if has node && ! node -e 'process.exit(parseInt(process.versions.node) < 20 ? 1 : 0)'; then
  missing+=("Node 20 or newer, and $(node --version) is installed: sudo npm install --global n && sudo n 20")
fi
if has python3 && ! python3 -c 'import sys; sys.exit(sys.version_info < (3, 11))'; then
  missing+=("Python 3.11 or newer as python3, such as that of Debian 12")
fi
if has openssl && [[ $(openssl version) == "OpenSSL 1."* ]]; then
  missing+=("OpenSSL 3, such as that of Debian 12")
fi
if has git && ! git rev-parse --git-dir > /dev/null 2>&1; then
  missing+=("a git checkout that this user owns, to list the files: git clone")
fi
if [[ ${TANDEM_ROUNDS:-} == full ]]; then
  has cargo-deny || missing+=("cargo-deny: cargo install --locked cargo-deny")
  has go || missing+=("Go 1.21 or newer, from https://go.dev/dl")
  # These two are not installed here, because Debian's packages start a server.
  has promtool || missing+=("promtool on the PATH: the package prometheus, or promtool from Debian 13 on")
  has slapd || missing+=("OpenLDAP: sudo apt-get install slapd")
  has actionlint || missing+=("actionlint on the PATH: conda-forge has it")
  has weed || missing+=("weed on the PATH: conda-forge has seaweedfs")
  if ! { has helm && has kubectl && has kube-apiserver && has etcd; }; then
    missing+=("Helm 4, kubectl, kube-apiserver and etcd on the PATH: conda-forge has kubernetes-helm, kubernetes-client, kubernetes-server and etcd")
  fi
fi

if [[ ${#missing[@]} -gt 0 ]]; then
  {
    echo "scripts/check.sh needs:"
    printf '  %s\n' "${missing[@]}"
    echo "Plain \`cargo test\` needs only Rust and a C compiler."
  } >&2
  exit 1
fi
