//! This release's command line against clusters of the release before.

use super::{CURRENT, LIMIT, previous};
use serde_json::{Value, json};
use std::process::{Command, Stdio};
use tandem_cluster_tests::process::{TestNode, eventually};

/// Returns a value without its numbers and texts, which change between two requests.
fn shape(value: &Value) -> Value {
    match value {
        Value::Object(fields) => fields.iter().map(|(key, value)| (key.clone(), shape(value))).collect(),
        Value::Array(items) => items.iter().map(shape).collect(),
        Value::Number(_) => json!(0),
        Value::String(_) => json!(""),
        Value::Bool(_) | Value::Null => value.clone(),
    }
}

#[test]
fn the_command_line_prints_the_json_of_the_release_before_and_says_what_it_cannot_check() {
    let folder = tempfile::tempdir().unwrap();
    let old = previous();
    let [east, west, witness] =
        ["east", "west", "witness"].map(|name| TestNode::start_with(&old, name, &[&format!("path.repo={}", folder.path().display())]));
    let run = |program: &str, node: &TestNode, words: &str| {
        let mut command = Command::new(program);
        command.args(words.split(' ')).env("TANDEM_URL", node.url()).current_dir(folder.path()).stdin(Stdio::null());
        let output = command.output().unwrap();
        assert!(matches!(output.status.code(), Some(0 | 3)), "{words}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    east.must(201, "PUT", "/orders/_doc/1", Some(&json!({})));
    run(CURRENT, &east, "snapshot repositories add vault vault");
    run(CURRENT, &east, "archive start vault");
    run(&old, &east, &format!("protect {} {} --witness {} --without-standby continue", east.url(), west.url(), witness.url()));
    for words in ["status", "replication status", "archive status", "doctor"] {
        assert!(run(CURRENT, &east, words).contains("elease 0.11"), "{words}");
    }
    for words in ["rehearse start standby", "rehearse end standby", "promote --all --dry-run", "switchover --all --yes"] {
        run(CURRENT, &west, &format!("replication {words}"));
    }
    let replication = ["status", "readiness", "operations", "promotions", "lost", "deleted list", "group show", "rehearse list"];
    let others = ["status", "doctor", "archive status", "archive timelines vault"].map(str::to_owned);
    for words in replication.iter().map(|verb| format!("replication {verb}")).chain(others) {
        for node in [&east, &west] {
            let printed = |program| shape(&serde_json::from_str(&run(program, node, &format!("{words} --json"))).unwrap());
            eventually(LIMIT, &words, || printed(CURRENT) == printed(&old));
        }
    }
}
