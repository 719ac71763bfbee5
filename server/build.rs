//! Finds the commit that is being built. A build outside of a git checkout can name it in
//! `TANDEM_COMMIT`.
//!
//! Cargo links the program again whenever this script runs. So it runs when the sources change, and
//! not for every commit: after a commit of the documentation alone, the program keeps the hash of
//! the earlier commit, which has the same sources.

use std::path::Path;
use std::process::Command;

/// What the program is built from, relative to this folder.
const SOURCES: [&str; 9] = [
    "src",
    "crates",
    "web/dist",
    "web/src",
    "build.rs",
    "Cargo.toml",
    "../proto",
    "../Cargo.toml",
    "../Cargo.lock",
];

fn git(arguments: &[&str]) -> Option<String> {
    // Without this, git would describe any repository that the sources were unpacked in.
    Path::new("../.git").exists().then_some(())?;
    let output = Command::new("git")
        .arg("--no-optional-locks")
        .args(arguments)
        .output()
        .ok()
        .filter(|output| output.status.success())?;
    Some(String::from_utf8(output.stdout).ok()?.trim().to_owned())
}

fn watch(path: &str) {
    // Cargo takes a missing file as changed, in every build.
    if Path::new(path).exists() {
        println!("cargo::rerun-if-changed={path}");
    }
}

fn main() {
    println!("cargo::rerun-if-env-changed=TANDEM_COMMIT");
    SOURCES.into_iter().for_each(watch);
    // Sources that no commit has yet will get their hash from a later one.
    if git(&[&["status", "--porcelain", "--"], &SOURCES[..]].concat())
        .is_some_and(|changes| !changes.is_empty())
    {
        ["HEAD", "logs/HEAD"]
            .into_iter()
            .filter_map(|name| git(&["rev-parse", "--git-path", name]))
            .for_each(|path| watch(&path));
    }
    let commit = std::env::var("TANDEM_COMMIT")
        .ok()
        .or_else(|| git(&["rev-parse", "HEAD"]));
    println!(
        "cargo::rustc-env=TANDEM_COMMIT={}",
        commit.as_deref().unwrap_or("unknown")
    );
}
