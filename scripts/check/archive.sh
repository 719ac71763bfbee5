#!/usr/bin/env bash
# Runs the checks of the archive on the quick build, or on the program in $TANDEM. --help lists the options.
#
#   scripts/check/archive.sh                         the long form, against a folder
#   scripts/check/archive.sh --store s3              the same against SeaweedFS; --store minio takes MinIO
#   scripts/check/archive.sh --plant BaseSkipped     must fail, and so must the other planted bugs
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
# shellcheck source=scripts/lib/lib.sh
source scripts/lib/lib.sh

if [[ -z ${TANDEM:-} ]]; then
  # The tests' own program takes a planted bug.
  cargo test --locked --no-run --quiet
  TANDEM=${CARGO_TARGET_DIR:-target}/debug/node
else
  TANDEM=$(callers_path "$TANDEM")
fi
PYTHONPATH=scripts:scripts/check exec python3 -m archive "$(realpath "$TANDEM")" "$@"
