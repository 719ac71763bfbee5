#!/usr/bin/env bash
# Builds the tarball and, where dpkg-deb is installed, the Debian package, in dist/.
#
#   scripts/release/package.sh [--target TARGET] [VERSION]      default: this machine, and the program's version
#
# TARGET is aarch64-unknown-linux-gnu or x86_64-unknown-linux-gnu. A program for another machine writes its manual pages under qemu.
# They carry the dictionaries that scripts/release/dictionaries.sh has put into dist/dictionaries.
# $STATIC_TANDEM names a binary to use instead of building one. $DEBFULLNAME and $DEBEMAIL name the package's maintainer.
# $LICENSE_NOTICES names a file from scripts/release/notices.sh to include.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/lib/lib.sh
source scripts/lib/target.sh
if [[ ${1:-} == --target && $# -ge 2 ]]; then
  choose_target "$2"
  shift 2
fi
[[ $# -le 1 && ${1:-} != -* ]] || usage scripts/release/package.sh

need_runner
binary=$(target_binary)
version=${1:-$("${runner[@]}" "$binary" --version | cut -d' ' -f2)}
packaging=server/packaging
stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
umask 022
mkdir -p dist

# install_into PREFIX: the program, its manual pages, completions and documentation.
install_into() {
  install -D "$binary" "$1/bin/tandem"
  "${runner[@]}" "$binary" man "$1/share/man/man1" > /dev/null
  gzip -9n "$1"/share/man/man1/*.1
  local shell
  for shell in bash:bash-completion/completions/tandem zsh:zsh/vendor-completions/_tandem fish:fish/vendor_completions.d/tandem.fish; do
    "${runner[@]}" "$binary" completions "${shell%%:*}" | install -D -m 644 /dev/stdin "$1/share/${shell#*:}"
  done
  mkdir -p "$1/share/doc/tandem" "$1/share/tandem"
  cp -r --no-preserve=mode README.md docs "$1/share/doc/tandem"
  install -m 644 server/web/dist/LICENSES.txt "$1/share/doc/tandem/console-licenses.txt"
  [[ ! -f NOTICE ]] || install -m 644 NOTICE "$1/share/doc/tandem"
  [[ -z ${LICENSE_NOTICES:-} ]] || install -m 644 "$LICENSE_NOTICES" "$1/share/doc/tandem"
  gzip -9n < CHANGELOG.md > "$1/share/doc/tandem/changelog.gz"
  cp --no-preserve=mode "$packaging"/monitoring/{alerts.yml,dashboard.json} "$packaging/statefulset.yaml" "$1/share/tandem"
  cp -r --no-preserve=mode "$packaging/helm" "$1/share/tandem"
  copy_dictionaries "$1"
}

name=tandem-$version-linux-$target_machine
install_into "$stage/$name"
install -m 644 LICENSE "$stage/$name"
install -m 644 "$packaging"/{tandem.service,opensearch.yml} "$stage/$name/share/tandem"
tar --create --gzip --owner=0 --group=0 --sort=name --file "dist/$name.tar.gz" -C "$stage" "$name"
echo "dist/$name.tar.gz"

if ! command -v dpkg-deb > /dev/null; then
  echo "dpkg-deb is not installed, so there is no Debian package" >&2
  exit
fi
root=$stage/debian architecture=${target_architecture:-$(dpkg --print-architecture)}
install_into "$root/usr"
install -D -m 644 "$packaging/tandem.service" "$root/lib/systemd/system/tandem.service"
install -D -m 644 "$packaging/opensearch.yml" "$root/etc/tandem/opensearch.yml"
install -m 644 "$packaging/debian/copyright" "$root/usr/share/doc/tandem"
size=$(du -sk "$root" | cut -f1)
sums=$(cd "$root" && find usr lib -type f -exec md5sum {} +)
install -D -t "$root/DEBIAN" "$packaging"/debian/{postinst,prerm,postrm}
install -m 644 "$packaging/debian/conffiles" "$root/DEBIAN"
echo "$sums" > "$root/DEBIAN/md5sums"
control=$(< "$packaging/debian/control")
control=${control/@VERSION@/"$version"} control=${control/@ARCHITECTURE@/"$architecture"} control=${control/@SIZE@/"$size"}
echo "${control/@MAINTAINER@/"${DEBFULLNAME:-Tandem} <${DEBEMAIL:-root@localhost}>"}" > "$root/DEBIAN/control"
dpkg-deb --root-owner-group -Zgzip --build "$root" "dist/tandem_${version}_$architecture.deb" > /dev/null
echo "dist/tandem_${version}_$architecture.deb"
