#!/usr/bin/env bash
# Prints the licence notices of everything in the static binary: data, crates, the console's packages and the C library.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source scripts/lib/lib.sh
[[ $# -eq 0 ]] || usage scripts/release/notices.sh
need cargo-about "it with: cargo install --locked --features cli cargo-about"
libc_notices=(/usr/share/doc/libc6/copyright /usr/share/common-licenses/LGPL-2.1)
[[ -f ${libc_notices[0]} ]] || die "${libc_notices[0]} is missing; build releases on Debian or Ubuntu"

heading() { printf '\n======== %s ========\n\n' "$1"; }

[[ ! -f NOTICE ]] || cat NOTICE
heading "Tandem and its data"
cat server/packaging/debian/copyright
heading "Rust crates"
cargo about generate --locked --fail --manifest-path server/Cargo.toml --config scripts/release/about.toml scripts/release/about.hbs
heading "The web console"
cat server/web/dist/LICENSES.txt
heading "The GNU C Library, linked statically"
cat "${libc_notices[@]}"
