#!/usr/bin/env bash
# Builds a release in dist/release: a tarball and a Debian package with the static binary of each target, licence notices, an SBOM and
# SHA256SUMS.
#
#   scripts/release/release.sh TAG [TARGET...]      default: this machine
#
# TAG is "v" and the version of Cargo.toml. For the targets and $STATIC_TANDEM, see package.sh.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/lib/lib.sh
source scripts/lib/target.sh
[[ $# -ge 1 && $1 != -* ]] || usage scripts/release/release.sh

version=$(workspace_version)
[[ $1 == "v$version" ]] || die "the tag is [$1], but Cargo.toml has the version $version"
targets=("${@:2}")
[[ ${#targets[@]} -gt 0 ]] || targets=("$(uname -m)-unknown-linux-gnu")
need readelf "the package binutils"
need dpkg-deb "the package dpkg"
# A missing cross compiler is reported before the first build.
for target in "${targets[@]}"; do (choose_target "$target" && need_runner && for_target true); done

# package TARGET: a subshell, because choose_target sets global variables.
package() (
  choose_target "$1"
  binary=$(target_binary)
  headers=$(readelf --program-headers "$binary")
  [[ $headers != *INTERP* ]] || die "$binary is linked dynamically"
  [[ $("${runner[@]}" "$binary" --version | cut -d' ' -f2) == "$version" ]] || die "$binary does not have the version $version"
  STATIC_TANDEM=$binary scripts/release/package.sh --target "$1" "$version" | xargs mv -t dist/release
)

rm -rf dist/release
mkdir -p dist/release
export LICENSE_NOTICES=dist/release/THIRD-PARTY-LICENSES.txt
scripts/release/notices.sh > "$LICENSE_NOTICES"
scripts/release/sbom.sh > "dist/release/tandem-$version.cdx.json"
scripts/release/dictionaries.sh
for target in "${targets[@]}"; do package "$target"; done
cd dist/release
files=(*)
sha256sum -- "${files[@]}" | tee SHA256SUMS
