#!/usr/bin/env bash
# The compiler wrapper of scripts/check/fuzz.sh: adds coverage counters to the crates with parsers, and links libFuzzer to the program.
set -euo pipefail

case ${CARGO_CRATE_NAME:-} in
  tandem_common | tandem_mapping | tandem_script | tandem_analysis | tandem_query | tandem_fuzz)
    # Light optimisation compiles faster, and assertions are findings too.
    exec "$@" -C opt-level=1 -C codegen-units=16 -C debug-assertions=on -C passes=sancov-module -C llvm-args=-sanitizer-coverage-level=3 \
      -C llvm-args=-sanitizer-coverage-inline-8bit-counters -C llvm-args=-sanitizer-coverage-pc-table
    ;;
  fuzzer) exec "$@" -C "link-arg=$LIBFUZZER" -C link-arg=-lstdc++ -C link-arg=-lm -C link-arg=-lc ;;
  *) exec "$@" ;;
esac
