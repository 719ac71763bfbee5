//! Reindex and the by-query calls as tasks, from remote servers and under roles; the slow logs and
//! log levels.

mod logs;
mod remote;
mod roles;
mod tasks;

use serde_json::{Value, json};
use tandem_cluster_tests::process::TestNode;

/// Fills an index with the documents `{"n": 0, "secret": "s0"}` and so on, each with `n` as its id.
fn fill(node: &TestNode, index: &str, documents: u32) {
    node.must(
        200,
        "PUT",
        &format!("/{index}"),
        Some(&json!({"settings": {"number_of_shards": 2, "number_of_replicas": 0}})),
    );
    let lines: String = (0..documents)
        .map(|n| format!("{{\"index\":{{\"_id\":\"{n}\"}}}}\n{{\"n\":{n},\"secret\":\"s{n}\"}}\n"))
        .collect();
    node.bulk(index, &lines).unwrap();
    node.must(200, "POST", &format!("/{index}/_refresh"), None);
}

/// Starts a reindex in the background, and returns the id of its task.
fn begin(node: &TestNode, parameters: &str, body: &Value) -> String {
    let answer = node.must(
        200,
        "POST",
        &format!("/_reindex?wait_for_completion=false&{parameters}"),
        Some(body),
    );
    answer["task"].as_str().unwrap().to_owned()
}

fn ended(node: &TestNode, task: &str) -> Value {
    node.must(
        200,
        "GET",
        &format!("/_tasks/{task}?wait_for_completion=true&timeout=60s"),
        None,
    )
}
