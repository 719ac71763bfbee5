#!/usr/bin/env bash
# Fails if an #[ignore] attribute names no tier, because nothing would run that test. Needs no build.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/lib/lib.sh

tier='#\[ignore = "(ci|nightly|subprocess)(: [^"]+)?"\]$'
# Every tier builds with debug assertions, so this form removes no test from one.
release_only='#\[cfg_attr\(not\(debug_assertions\), ignore = "[^"]+"\)\]$'
attributes=$(git grep --untracked -nE '^\s*(#\[.*\]\s*)?#\[(cfg_attr\(.*,\s*)?ignore\b' -- '*.rs')
if grep -Ev "$tier|$release_only" <<< "$attributes" >&2; then
  die 'the reason must be "ci", "nightly" or "subprocess", with an optional note as in "ci: needs root"'
fi
