#!/usr/bin/env bash
# Runs the model test of migrations on the quick build. Its options are those of scripts/check/rest_leader/model, such as --seeds 0-199.
#
# OPENSEARCH_URL names an OpenSearch that answers without credentials. Without it, a Tandem node stands in.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

# The tests' own program takes a planted bug.
cargo test --locked --no-run --quiet
node=$(realpath "${CARGO_TARGET_DIR:-target}/debug/node")
cd scripts
exec python3 -m check.rest_leader.model "$node" ${OPENSEARCH_URL:+"$OPENSEARCH_URL"} "$@"
