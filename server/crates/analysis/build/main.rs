//! Extracts word lists from crates whose whole data would add megabytes to the binary.

mod headwords;
mod thai;

use std::path::Path;

#[allow(
    clippy::disallowed_methods,
    reason = "`common::env` is not available to build scripts"
)]
#[allow(
    clippy::print_stdout,
    reason = "Cargo reads its instructions from standard output"
)]
fn main() {
    println!("cargo:rerun-if-changed=build");
    let directory = std::env::var_os("OUT_DIR").expect("cargo sets OUT_DIR for build scripts");
    for (name, contents) in [
        ("headwords.txt", headwords::extract().into_bytes()),
        ("thai_dictionary.bin", thai::extract()),
    ] {
        std::fs::write(Path::new(&directory).join(name), contents).expect("OUT_DIR is writable");
    }
}
