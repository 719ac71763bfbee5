//! Checks of the source tree: module dependencies, module headers, leftover debug code, and the purity of decision code.

use std::path::{Path, PathBuf};
use tandem_common::env::fs;

/// Each crate (floor) with its top-level modules (rooms). A module may use only those listed before it.
const FLOORS: [(&str, &[&str]); 5] = [
    ("common", &["mapping"]),
    ("engine", &["script", "analysis", "shard", "search"]),
    ("cluster", &["state", "transport", "allocation", "command", "raft", "coordination"]),
    ("node", &["audit", "authentication", "authorization", "ingest", "snapshots", "indices", "action", "ccr", "lifecycle"]),
    ("", &["load", "cli", "identity", "rest", "grpc"]),
];

/// The allowed violations, as (path, module used, reason). An unused entry fails the test.
const EXCEPTIONS: [(&str, &str, &str); 5] = [
    ("allocation/tests.rs", "command", "the states to allocate in are built by commands"),
    ("deciders/tests.rs", "command", "the states to decide on are built by commands"),
    ("indices/history", "action", "the history of shards is served from `Services`, which the actions work with too"),
    ("shard/tests/nested.rs", "search", "whether a document is whole shows in what a search finds of it"),
    ("shard/tests/words.rs", "search", "what is made of words shows in what a search finds by them"),
];

/// The code that must be pure: no async, clock or randomness.
const PURE: [&str; 12] = [
    "common/src/mapping",
    "common/src/config/yaml.rs",
    "cluster/src/command",
    "cluster/src/allocation",
    "cluster/src/state",
    "cluster/src/index_names.rs",
    "node/src/action/write/validation.rs",
    "node/src/action/write/versioning.rs",
    "src/rest/fields.rs",
    "src/rest/filter_path.rs",
    "src/rest/params.rs",
    "src/rest/render.rs",
];

pub(crate) fn server() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
}

/// Every Rust file at or below `path`, with its text.
pub(crate) fn sources(path: &Path) -> Vec<(PathBuf, String)> {
    if path.extension().is_some_and(|extension| extension == "rs") {
        return vec![(path.to_owned(), String::from_utf8(fs::read(path).unwrap()).unwrap())];
    }
    if !path.is_dir() {
        return Vec::new();
    }
    fs::list(path).unwrap().iter().flat_map(|name| sources(&path.join(name))).collect()
}

/// The files of a room: a folder, or one file.
fn room(floor: &str, name: &str) -> Vec<(PathBuf, String)> {
    let folder = server().join(floor).join("src");
    [sources(&folder.join(name)), sources_if_exists(&folder.join(format!("{name}.rs")))].concat()
}

fn sources_if_exists(path: &Path) -> Vec<(PathBuf, String)> {
    if path.exists() { sources(path) } else { Vec::new() }
}

#[test]
fn a_module_uses_only_the_modules_listed_before_it() {
    let (mut wrong, mut excused) = (Vec::new(), Vec::new());
    for (floor, rooms) in FLOORS {
        for (at, name) in rooms.iter().enumerate() {
            for (path, text) in room(floor, name) {
                for right in &rooms[at + 1..] {
                    if text.contains(&format!("crate::{right}::")) || text.contains(&format!("use crate::{right};")) {
                        let place = path.to_string_lossy();
                        match EXCEPTIONS.iter().find(|(part, used, _)| place.contains(part) && used == right) {
                            Some(exception) => excused.push(exception),
                            None => wrong.push(format!("{place} uses {right}")),
                        }
                    }
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
    assert!(EXCEPTIONS.iter().all(|exception| excused.contains(&exception)), "an exception is no longer needed");
}

#[test]
fn every_top_level_module_has_the_standard_header() {
    const PARTS: [&str; 5] = ["*What it is*", "*Types to know*", "**Invariants**", "*How it fails*", "*How it is tested*"];
    let mut wrong = Vec::new();
    for (floor, rooms) in FLOORS {
        for name in rooms {
            let path = server().join(floor).join("src").join(name).join("mod.rs");
            for (path, text) in sources_if_exists(&path) {
                let header = text.lines().map_while(|line| line.strip_prefix("//!")).map(str::trim).collect::<Vec<_>>().join(" ");
                wrong.extend(PARTS.iter().filter(|part| !header.contains(**part)).map(|part| format!("{} lacks {part}", path.display())));
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn no_debug_code_is_left_over() {
    // The strings are split so that this file does not match them.
    let leftovers = [concat!("to", "do!("), concat!("unimple", "mented!("), concat!("db", "g!("), concat!("FIX", "ME")];
    let workspace = server().join("..");
    let mut wrong = Vec::new();
    for (path, text) in ["server", "proto", "cluster-tests"].iter().flat_map(|part| sources(&workspace.join(part))) {
        wrong.extend(
            leftovers.iter().filter(|leftover| text.contains(**leftover)).map(|leftover| format!("{} has {leftover}", path.display())),
        );
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

/// See [`tandem_common::boxed`].
#[test]
fn public_async_functions_are_boxed() {
    let mut wrong = Vec::new();
    for (path, text) in ["engine", "cluster", "node"].iter().flat_map(|floor| sources(&server().join(floor).join("src"))) {
        let lines: Vec<&str> = text.lines().map(str::trim).collect();
        for (at, line) in lines.iter().enumerate().filter(|(_, line)| line.starts_with("pub async fn ")) {
            let signature = lines[at..].iter().take_while(|line| !line.ends_with(") {")).chain([line]).copied().collect::<String>();
            let is_generic = signature.contains("impl ") || line.split('(').next().is_some_and(|name| name.contains('<'));
            if !is_generic && at.checked_sub(1).is_none_or(|before| lines[before] != "#[tandem_common::boxed]") {
                wrong.push(format!("{}: {line}", path.display()));
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn decision_code_is_pure() {
    let mut wrong = Vec::new();
    for part in PURE {
        let files = sources(&server().join(part));
        assert!(!files.is_empty(), "{part} is not there any more");
        for (path, text) in files {
            let code = text.split("#[cfg(test)]").next().unwrap_or_default();
            for word in ["async ", "clock::", "rng::", "now()"] {
                if !path.ends_with("tests.rs") && code.lines().any(|line| !line.trim_start().starts_with("//") && line.contains(word)) {
                    wrong.push(format!("{} has {word}", path.display()));
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}
