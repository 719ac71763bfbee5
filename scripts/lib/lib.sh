# shellcheck shell=bash
# How scripts build the program, start processes and send requests. Sourced from the root of the repository.

# Debian leaves these out of a user's PATH, which sudo may keep.
[[ :$PATH: == *:/usr/sbin:* ]] || PATH=$PATH:/usr/sbin:/sbin

die() { printf '%s: %s\n' "${0##*/}" "$*" >&2; exit 1; }

# need COMMAND WHAT: fails unless the command is there, and says what to install.
need() { command -v "$1" > /dev/null || die "$1 is missing; install $2"; }

# usage SCRIPT: prints the comment at the head of a script and exits.
usage() { sed -n '2,/^set /{/^set /d;s/^# \{0,1\}//;p}' "$1" >&2; exit 2; }

# need_number NAME VALUE and need_count NAME VALUE: die unless the value is a whole number. A number fits 64 bits without a sign. A count
# is above 0, and small enough for the shell's arithmetic.
need_number() {
  [[ $2 =~ ^(0|[1-9][0-9]*)$ ]] || die "$1 needs a whole number, not [$2]"
  printf '%s\n' "$2" 18446744073709551615 | sort -nC || die "$1 needs a number below 2^64, not [$2]"
}
need_count() { [[ $2 =~ ^[1-9][0-9]{0,8}$ ]] || die "$1 needs a whole number from 1 to 999999999, not [$2]"; }

# need_networks WHO: dies unless the nodes of a test can get network namespaces.
need_networks() {
  [[ $EUID -eq 0 ]] || die "$1 needs root, for the network namespaces of the nodes"
  need ip "the package iproute2"
  need iptables "the package iptables"
}

# rust_constant FILE NAME: prints the value of a constant in one line, so that a script can check its options before the build.
rust_constant() {
  tr '\n' ' ' < "$1" | grep -oP "\bconst $2: [^=]+= \K[^;]+" || die "$1 has no constant $2"
}

# workspace_version: prints the version in Cargo.toml.
workspace_version() { grep -m1 -oP '^version = "\K[^"]+' Cargo.toml; }

# callers_path PATH: prints the absolute path of an argument, which must exist. For a script whose only `cd` so far was to the root.
callers_path() { (cd "$OLDPWD" && realpath -e -- "$1"); }

# callers_program PATH: the same for a file that must be executable.
callers_program() {
  local path
  path=$(callers_path "$1") || exit
  [[ -f $path && -x $path ]] || die "$path is no program"
  echo "$path"
}

# built_binary ARGUMENT...: builds the server, showing Cargo's progress, and prints where Cargo put the binary.
built_binary() {
  echo "Building Tandem. The first build takes many minutes." >&2
  cargo "$1" --locked --bin tandem --message-format json-render-diagnostics "${@:2}" | sed -n 's/.*"executable":"\([^"]*\)".*/\1/p'
}

# quick_binary: the build of `cargo run` and `cargo test`.
quick_binary() { built_binary build; }

# cargo_binary VERB [ARGUMENT...]: the server's package alone, so that with --release it shares the build of `cargo install`.
cargo_binary() { built_binary "$1" --package tandem-search "${@:2}"; }

# test_program NAME [ARGUMENT...]: builds that test target and prints its path. --workspace reuses the build of the other tests.
test_program() {
  cargo test --quiet --workspace --locked --no-run --test "$1" --message-format json-render-diagnostics "${@:2}" |
    sed -n '/"kind":\["test"\]/s/.*"executable":"\([^"]*\)".*/\1/p'
}

# test_names: prints the names in the output of a test program's --list.
test_names() { sed -n 's/: test$//p'; }

# in_turn TURN COUNT: prints at most COUNT of the lines of standard input. Consecutive turns reach every line.
in_turn() {
  awk -v turn="$1" -v count="$2" '
    { lines[NR] = $0 }
    END { parts = int((NR + count - 1) / count); if (parts) for (at = turn % parts + 1; at <= NR; at += parts) print lines[at] }'
}

# copy_dictionaries PREFIX: puts those of dist/dictionaries where a program in PREFIX/bin finds them. No build downloads them.
copy_dictionaries() {
  local folder
  [[ -d dist/dictionaries ]] || echo "Japanese, Korean, Chinese and Beider-Morse are left out: run scripts/release/dictionaries.sh first to have them." >&2
  for folder in dist/dictionaries/*/; do
    [[ ! -d $folder ]] || install -D -m 644 -t "$1/share/tandem/dictionaries/$(basename "$folder")" "$folder"*
  done
}

# static_binary: prints the path of the program to distribute: $STATIC_TANDEM, or the release build, linked statically
# against this machine's C library, so that no other compiler is needed. It shares all libraries with `cargo install`, and repeats the LTO.
static_binary() {
  if [[ -n ${STATIC_TANDEM:-} ]]; then
    echo "$STATIC_TANDEM"
  else
    cargo_binary rustc --release -- -C target-feature=+crt-static -C relocation-model=static
  fi
}

# port_in_use PORT: whether anything listens there. Reads the kernel's tables, so that nothing is sent to an unknown listener.
port_in_use() {
  grep -Eqs "^ *[0-9]+: [0-9A-F]+:$(printf %04X "$1") [0-9A-F:]+ 0A " /proc/net/tcp /proc/net/tcp6
}

# spawn LOG COMMAND...: starts a process in the background, with its output in a new log. $! is its id.
spawn() {
  # Emptied here, so that nobody reads the log of an earlier process.
  : > "$1"
  "${@:2}" >> "$1" 2>&1 < /dev/null &
}

# spawn_node LOG COMMAND...: as spawn, and waits until the node listens. A node that does not is ended.
spawn_node() {
  spawn "$@"
  await_node "$!" "$1" || { kill "$!" 2> /dev/null; return 1; }
}

# call_node PROGRAM URL METHOD PATH [BODY [OPTION...]]: sends a request with `tandem req`, and prints the response. Fails on a status
# from 400 on. A BODY of - is standard input.
call_node() {
  if [[ ${5:-} == - ]]; then
    "$1" req "$3" "$4" - --url "$2" "${@:6}"
  else
    "$1" req "$3" "$4" --url "$2" ${5:+--body "$5"} "${@:6}" < /dev/null
  fi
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
