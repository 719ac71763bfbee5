//! Selects the part of the seeds that a check runs, by calling `scripts/check/share.sh`.

use std::process::Command;

/// Returns the number of the part to run, or `None` to run all parts.
pub(crate) fn part(name: &str, parts: u64) -> Option<u64> {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../scripts/check/share.sh");
    let drawn = Command::new(script).args([name, &parts.to_string()]).output().unwrap();
    assert!(drawn.status.success(), "{}", String::from_utf8_lossy(&drawn.stderr));
    let said = String::from_utf8(drawn.stdout).unwrap();
    (said.trim() != "all").then(|| said.trim().parse().unwrap())
}
