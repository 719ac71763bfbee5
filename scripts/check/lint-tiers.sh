#!/usr/bin/env bash
# Fails if a test would run in no tier, or in another than its name says. Needs no build.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/lib/lib.sh

subprocess='#\[ignore = "subprocess"\]$'
# scripts/check/chaos.sh runs these targets, and their ignored tests only in the nightly tier.
long_chaos='^cluster-tests/tests/(chaos|replication)/.*#\[ignore = "nightly(: [^"]+)?"\]$'
# Every tier builds with debug assertions, so this form removes no test from one.
release_only='#\[cfg_attr\(not\(debug_assertions\), ignore = "[^"]+"\)\]$'
attributes=$(git grep --untracked -nE '^\s*(#\[.*\]\s*)?#\[(cfg_attr\(.*,\s*)?ignore\b' -- '*.rs')
if grep -Ev "$subprocess|$long_chaos|$release_only" <<< "$attributes" >&2; then
  die 'nothing runs these tests; begin the name with ci_ or nightly_ in place of #[ignore]'
fi

if git grep --untracked -nE '^(async )?fn (ci|nightly)_' -- '*/main.rs' '*/lib.rs' >&2; then
  die 'the filter of a tier finds only tests within a module'
fi
