#!/usr/bin/env bash
# Uploads dist/release as a draft release on GitHub, with the version's section of CHANGELOG.md as its text.
#
#   scripts/release/draft.sh TAG
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/lib/lib.sh
[[ $# -eq 1 && $1 == v* ]] || usage scripts/release/draft.sh
need gh "GitHub's command line"

[[ -f dist/release/tandem-${1#v}.cdx.json ]] || die "dist/release has no release [$1]; run scripts/release/release.sh"
(cd dist/release && sha256sum --check --quiet SHA256SUMS)
notes=$(awk -v version="${1#v}" '/^## / { gsub(/[][,:]/, "", $2); inside = $2 == version; next } inside' CHANGELOG.md)
[[ -n $notes ]] || die "CHANGELOG.md has no section for ${1#v}"
gh release create "$1" --draft --verify-tag --title "Tandem ${1#v}" --notes-file - dist/release/* <<< "$notes"
