//! Checks of the source tree: the order of the crates, their headers, leftover debug code, untyped
//! JSON, who knows of REST leaders, and the purity of decision code.

use std::path::{Path, PathBuf};
use tandem_common::env::fs;

/// The crates. Each may depend only on those before it.
const CRATES: [&str; 30] = [
    "macros",
    "common",
    "api",
    "tls",
    "config",
    "mapping",
    "script",
    "redaction",
    "analysis",
    "index",
    "query",
    "shard",
    "state",
    "cluster",
    "protection",
    "security",
    "ingest",
    "repository",
    "indices",
    "action",
    "following",
    "failover",
    "bridge",
    "archive",
    "alter",
    "node",
    "load",
    "doctor",
    "rest",
    "cli",
];

/// Dependencies that the order would allow, but that would tie together what is built and tested
/// apart.
const APART: [(&str, &[&str]); 4] = [
    ("state", &["index", "query", "shard"]),
    ("cluster", &["index", "query", "shard"]),
    ("security", &["index", "query", "shard"]),
    (
        "cli",
        &["shard", "query", "action", "node", "doctor", "rest"],
    ),
];

/// The code that must be pure: no async, clock or randomness.
const PURE: [&str; 10] = [
    "mapping/src",
    "config/src/yaml.rs",
    "state/src",
    "protection/src",
    "action/src/write/validation.rs",
    "action/src/write/versioning.rs",
    "rest/src/framework/fields.rs",
    "rest/src/framework/filter_path.rs",
    "rest/src/framework/params.rs",
    "rest/src/framework/render.rs",
];

/// How often the product builds JSON with `json!` instead of a type. This number may only fall.
const JSON_MACROS: usize = 782;

pub(crate) fn server() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
}

/// Every Rust file at or below `path`, with its text.
pub(crate) fn sources(path: &Path) -> Vec<(PathBuf, String)> {
    if path.extension().is_some_and(|extension| extension == "rs") {
        return vec![(
            path.to_owned(),
            String::from_utf8(fs::read(path).unwrap()).unwrap(),
        )];
    }
    if !path.is_dir() {
        return Vec::new();
    }
    fs::list(path)
        .unwrap()
        .iter()
        .flat_map(|name| sources(&path.join(name)))
        .collect()
}

fn crates() -> PathBuf {
    server().join("crates")
}

fn text_of(path: &Path) -> String {
    String::from_utf8(fs::read(path).unwrap()).unwrap()
}

#[test]
fn a_crate_depends_only_on_the_crates_listed_before_it() {
    assert_eq!(fs::list(&crates()).unwrap().len(), CRATES.len());
    for (at, name) in CRATES.iter().enumerate() {
        let manifest = text_of(&crates().join(name).join("Cargo.toml"));
        let apart = APART
            .iter()
            .filter(|(of, _)| of == name)
            .flat_map(|(_, others)| *others);
        for other in CRATES[at + 1..].iter().chain(apart) {
            assert!(
                !manifest.contains(&format!("\ntandem-{other}.")),
                "{name} depends on {other}"
            );
        }
    }
}

#[test]
fn every_crate_has_the_standard_header() {
    const PARTS: [&str; 5] = [
        "*What it is*",
        "*Types to know*",
        "**Invariants**",
        "*How it fails*",
        "*How it is tested*",
    ];
    let mut wrong = Vec::new();
    for name in &CRATES[2..] {
        let text = text_of(&crates().join(name).join("src/lib.rs"));
        let header = text
            .lines()
            .map_while(|line| line.strip_prefix("//!"))
            .map(str::trim)
            .collect::<Vec<_>>()
            .join(" ");
        wrong.extend(
            PARTS
                .iter()
                .filter(|part| !header.contains(**part))
                .map(|part| format!("{name} lacks {part}")),
        );
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn nothing_logs_under_the_path_of_its_module() {
    for (path, text) in sources(&crates())
        .into_iter()
        .chain(sources(&server().join("src")))
    {
        let is_direct = |line: &str| {
            ["error", "warn", "info", "debug", "trace"]
                .iter()
                .any(|level| line.contains(&format!("tracing::{level}!")))
        };
        assert!(
            !text
                .lines()
                .any(|line| is_direct(line) && !line.contains("target:")),
            "{} should use `log`",
            path.display()
        );
    }
}

#[test]
fn no_debug_code_is_left_over() {
    // The strings are split so that this file does not match them.
    let leftovers = [
        concat!("to", "do!("),
        concat!("unimple", "mented!("),
        concat!("db", "g!("),
        concat!("FIX", "ME"),
    ];
    let workspace = server().join("..");
    let mut wrong = Vec::new();
    for (path, text) in ["server", "proto", "cluster-tests"]
        .iter()
        .flat_map(|part| sources(&workspace.join(part)))
    {
        wrong.extend(
            leftovers
                .iter()
                .filter(|leftover| text.contains(**leftover))
                .map(|leftover| format!("{} has {leftover}", path.display())),
        );
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn no_limit_depends_on_being_tested() {
    for (path, text) in sources(&crates())
        .into_iter()
        .chain(sources(&server().join("src")))
    {
        assert!(
            !text.contains("cfg!(test)") && !text.contains("cfg(not(test))"),
            "{} should take its limits as values",
            path.display()
        );
    }
}

/// Returns the part of a file that is not tests. `path` starts below `server`, whose own place may
/// be called anything.
fn without_tests<'a>(path: &Path, text: &'a str) -> &'a str {
    let is_of_tests = |name: &str| name == "tests" || name.ends_with("_tests");
    if path
        .with_extension("")
        .iter()
        .filter_map(|name| name.to_str())
        .any(is_of_tests)
    {
        return "";
    }
    text.split("mod tests {").next().unwrap_or_default()
}

#[test]
fn the_number_of_json_macros_outside_tests_only_falls() {
    let files = sources(&crates())
        .into_iter()
        .chain(sources(&server().join("src")));
    let count: usize = files
        .map(|(path, text)| {
            without_tests(path.strip_prefix(server()).unwrap(), &text)
                .matches("json!(")
                .count()
        })
        .sum();
    assert!(
        count <= JSON_MACROS,
        "`json!` is used {count} times outside tests, more than {JSON_MACROS}: write a struct instead"
    );
    assert_eq!(
        count, JSON_MACROS,
        "`json!` is used less often than before: lower JSON_MACROS to {count}"
    );
}

#[test]
fn only_the_bridge_asks_whether_a_leader_is_a_rest_leader() {
    // Besides it: the stored type, the command that commits it, and the list of the connections
    // that can be migrated.
    const EXEMPT: [&str; 5] = [
        "bridge",
        "state/src/lib.rs",
        "state/src/replication.rs",
        "state/src/command/replication.rs",
        "rest/src/replication/migration/mod.rs",
    ];
    const ASKING: [&str; 4] = [".rest", "RestLeader", "bridge::is_rest", "bridge::aliases"];
    let has_word = |code: &str, word: &str| {
        code.split(word)
            .skip(1)
            .any(|after| !after.starts_with(|next: char| next.is_alphanumeric() || next == '_'))
    };
    let mut wrong = Vec::new();
    for name in CRATES.iter().skip_while(|name| **name != "state") {
        for (path, text) in sources(&crates().join(name)) {
            let path = path.strip_prefix(crates()).unwrap();
            // These forms belong to other things of that name.
            let code = without_tests(path, &text)
                .replace("self.rest", "")
                .replace("..rest", "")
                .replace(".rest(", "");
            let is_exempt = EXEMPT.iter().any(|exempt| path.starts_with(exempt));
            if !is_exempt && ASKING.iter().any(|word| has_word(&code, word)) {
                wrong.push(path.to_owned());
            }
        }
    }
    assert!(
        wrong.is_empty(),
        "ask the `Source`, or the entry for a property of the follower: {wrong:#?}"
    );
}

/// Cargo downloads the dev-dependencies only for a test, and their features would build the other
/// crates again.
#[test]
fn cargo_run_fetches_all_that_the_tests_need() {
    let root = server().join("..");
    let members =
        ["proto", "server", "cluster-tests", "cluster-tests/fuzz"].map(|member| root.join(member));
    let mut built = Vec::new();
    let mut tested = Vec::new();
    for member in members
        .into_iter()
        .chain(CRATES.map(|name| crates().join(name)))
    {
        for section in text_of(&member.join("Cargo.toml")).split("\n[") {
            let (title, lines) = section.split_once('\n').unwrap_or_default();
            let names = lines
                .lines()
                .filter(|line| line.contains("workspace = true"))
                .filter_map(|line| line.split(['.', ' ']).next());
            match title {
                "dependencies]" => built.extend(names.map(str::to_owned)),
                "dev-dependencies]" => tested.extend(names.map(str::to_owned)),
                _ => {}
            }
        }
    }
    assert!(
        tested.iter().any(|name| name == "proptest"),
        "the manifests are not understood"
    );
    tested.retain(|name| !built.contains(name));
    assert!(
        tested.is_empty(),
        "add {tested:?} to the dependencies of cluster-tests"
    );
}

#[test]
fn decision_code_is_pure() {
    let mut wrong = Vec::new();
    for part in PURE {
        let files = sources(&crates().join(part));
        assert!(!files.is_empty(), "{part} is not there any more");
        for (path, text) in files {
            let code = text.split("#[cfg(test)]").next().unwrap_or_default();
            for word in ["async ", "clock::", "rng::", "now()"] {
                if !path.ends_with("tests.rs")
                    && code
                        .lines()
                        .any(|line| !line.trim_start().starts_with("//") && line.contains(word))
                {
                    wrong.push(format!("{} has {word}", path.display()));
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}
