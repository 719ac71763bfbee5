# shellcheck shell=bash
# What the scripts share that build and start nodes. Sourced from the root of the repository.

die() { printf '%s: %s\n' "${0##*/}" "$*" >&2; exit 1; }

# usage SCRIPT: prints the comment at the head of a script and exits.
usage() { sed -n '2,/^set /{/^set /d;s/^# \{0,1\}//;p}' "$1" >&2; exit 2; }

# cargo_binary VERB [ARGUMENT...]: builds the server, showing Cargo's progress, and prints where Cargo put the binary.
cargo_binary() {
  echo "Building Tandem. The first build takes about ten minutes on two cores." >&2
  cargo "$1" --locked --package tandem-search --bin tandem --message-format json-render-diagnostics "${@:2}" |
    sed -n 's/.*"executable":"\([^"]*\)".*/\1/p'
}

# port_in_use PORT: whether anything listens there. Reads the kernel's tables, so that nothing is sent to a stranger.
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
