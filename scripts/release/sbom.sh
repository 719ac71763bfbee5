#!/usr/bin/env bash
# Prints a CycloneDX SBOM of the crates and the console's packages. It reads the lock files, so it also lists crates that only tests,
# build scripts or other platforms use.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/lib/lib.sh
[[ $# -eq 0 ]] || usage scripts/release/sbom.sh
need syft "the package syft of conda-forge"

# A scan of the checkout would also find the tools in target and node_modules.
locks=$(mktemp -d)
trap 'rm -r "$locks"' EXIT
cp --parents Cargo.lock server/web/package-lock.json "$locks"
SYFT_CHECK_FOR_APP_UPDATE=false SYFT_FILE_METADATA_SELECTION=none \
  syft scan "dir:$locks" --source-name tandem --source-version "$(workspace_version)" --output cyclonedx-json
