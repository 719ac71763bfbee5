//! A program for another architecture, which `scripts/check/arm.sh` gives to the tests as a script
//! that starts an emulator.

use std::path::PathBuf;
use std::time::Duration;

/// How many times as long the tests wait for an emulated program.
const PATIENCE: u32 = 10;

/// Returns the script that starts the emulated program, if there is one.
pub fn emulated_program() -> Option<PathBuf> {
    std::env::var_os("EMULATED_TANDEM").map(PathBuf::from)
}

/// Returns `limit`, or more if the program is emulated.
pub(crate) fn stretched(limit: Duration) -> Duration {
    if emulated_program().is_some() {
        limit * PATIENCE
    } else {
        limit
    }
}
