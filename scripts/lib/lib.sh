# shellcheck shell=bash
# Helpers for scripts that build and start nodes. Sourced from the root of the repository.

die() { printf '%s: %s\n' "${0##*/}" "$*" >&2; exit 1; }

# usage SCRIPT: prints the comment at the head of a script and exits.
usage() { sed -n '2,/^set /{/^set /d;s/^# \{0,1\}//;p}' "$1" >&2; exit 2; }

# cargo_binary VERB [ARGUMENT...]: builds the server, showing Cargo's progress, and prints where Cargo put the binary.
cargo_binary() {
  echo "Building Tandem. The first build takes ten to fifteen minutes on two cores." >&2
  cargo "$1" --locked --package tandem-search --bin tandem --message-format json-render-diagnostics "${@:2}" |
    sed -n 's/.*"executable":"\([^"]*\)".*/\1/p'
}

# copy_dictionaries PREFIX: puts those of dist/dictionaries where a program in PREFIX/bin finds them. No build downloads them.
copy_dictionaries() {
  local folder
  [[ -d dist/dictionaries ]] || echo "Japanese, Korean, Chinese and Beider-Morse are left out: run scripts/release/dictionaries.sh first to have them." >&2
  for folder in dist/dictionaries/*/; do
    [[ ! -d $folder ]] || install -D -m 644 -t "$1/share/tandem/dictionaries/$(basename "$folder")" "$folder"*
  done
}

# static_binary: prints the path of the program to distribute: $STATIC_TANDEM, or a build with $TANDEM_PROFILE (dist). That is linked
# statically against this machine's C library, so that no other compiler is needed.
static_binary() {
  if [[ -n ${STATIC_TANDEM:-} ]]; then
    echo "$STATIC_TANDEM"
    return
  fi
  # A fixed address saves the table of relocations. Folding identical functions needs lld, which Rust uses only on x86-64.
  local flags=(-C target-feature=+crt-static -C relocation-model=static -C strip=symbols)
  [[ $(uname -m) != x86_64 ]] || flags+=(-C "link-arg=-Wl,--icf=all")
  local profile=${TANDEM_PROFILE:-dist} for_all_crates=${RUSTFLAGS:-} sources
  if [[ $profile == dist ]]; then
    # Link-time optimisation runs at the level of the final crate, and needs 2 to vectorise. It does little inlining and unrolling: each
    # crate has already inlined its own calls, and more adds 1.6 MB without a measurable gain.
    flags+=(-C opt-level=2 -C "link-arg=-Wl,-O2" -C llvm-args=-inline-threshold=5 -C llvm-args=-inlinehint-threshold=5
      -C llvm-args=-tail-dup-placement=false -C llvm-args=-unroll-runtime=false)
    # Functions that cannot unwind need no unwind table, and panic locations need no path of the builder's home.
    for_all_crates+=" -C force-unwind-tables=no"
    cargo fetch --locked --quiet --target "$(rustc --print host-tuple)"
    for sources in "${CARGO_HOME:-$HOME/.cargo}"/registry/src/*/; do for_all_crates+=" --remap-path-prefix=$sources="; done
  fi
  RUSTFLAGS=$for_all_crates cargo_binary rustc --profile "$profile" -- "${flags[@]}"
}

# port_in_use PORT: whether anything listens there. Reads the kernel's tables, so that nothing is sent to an unknown listener.
port_in_use() {
  grep -Eqs "^ *[0-9]+: [0-9A-F]+:$(printf %04X "$1") [0-9A-F:]+ 0A " /proc/net/tcp /proc/net/tcp6
}

# await_node PID LOG: waits for the banner that a node prints once it holds its ports; shows the log and fails if none comes.
await_node() {
  local end=$((SECONDS + 60))
  until grep -q '^  data ' "$2"; do
    if ! kill -0 "$1" 2>/dev/null || [[ $SECONDS -ge $end ]]; then
      tail -n 5 "$2" >&2
      return 1
    fi
    sleep 0.05
  done
}
