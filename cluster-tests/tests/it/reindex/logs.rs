//! The slow logs, and log levels that change while the node runs.

use crate::NODE;
use serde_json::{Value, json};
use std::time::Duration;
use tandem_cluster_tests::process::{TestNode, eventually};

/// Returns the level and the fields of each entry with this target.
fn entries(node: &TestNode, target: &str) -> Vec<(String, Value)> {
    let lines: Vec<Value> = node
        .log()
        .lines()
        .filter_map(|line| serde_json::from_str(line).ok())
        .collect();
    let found = lines.into_iter().filter(|line| line["target"] == target);
    found
        .map(|mut line| {
            (
                line["level"].as_str().unwrap().to_owned(),
                line["fields"].take(),
            )
        })
        .collect()
}

#[test]
fn slow_work_is_logged_at_the_level_of_its_threshold_until_the_logger_is_turned_down() {
    let node = TestNode::start(NODE, "slow-logs");
    let settings = json!({
        "search.slowlog.threshold": {"query": {"warn": "1h", "debug": "0ms"}, "fetch.info": "0ms"},
        "indexing.slowlog": {"threshold.index.warn": "0ms", "source": 8},
    });
    node.must(200, "PUT", "/slow", Some(&json!({"settings": settings})));
    for index in ["slow", "quiet"] {
        node.must(
            201,
            "PUT",
            &format!("/{index}/_doc/a%0Ab?refresh"),
            Some(&json!({"word": "hello"})),
        );
    }
    let set = |settings: Value| {
        node.must(
            200,
            "PUT",
            "/_cluster/settings",
            Some(&json!({"transient": settings})),
        )
    };
    let search = || {
        node.must(
            200,
            "POST",
            "/slow,quiet/_search",
            Some(&json!({"query": {"match": {"word": "hello"}}})),
        )
    };
    set(json!({"cluster.search.request.slowlog.threshold.trace": "0ms"}));
    search();
    for (target, level, field, value) in [
        ("slowlog::index", "WARN", "id", json!("a\\nb")),
        ("slowlog::index", "WARN", "source", json!("{\"word\":")),
        ("slowlog::search::query", "DEBUG", "total_hits", json!(1)),
        ("slowlog::search::fetch", "INFO", "index", json!("slow")),
        ("slowlog::request", "TRACE", "indices", json!("slow,quiet")),
    ] {
        let found: Vec<_> = entries(&node, target)
            .into_iter()
            .map(|(level, mut fields)| (level, fields[field].take()))
            .collect();
        assert_eq!(found, [(level.to_owned(), value)], "{target}");
    }

    let changes = |count| {
        eventually(Duration::from_secs(30), "the levels change", || {
            entries(&node, "tandem_search::logging").len() == count
        });
    };
    let counts = || {
        ["slowlog::search::query", "slowlog::search::fetch"]
            .map(|target| entries(&node, target).len())
    };
    set(json!({"logger.org.opensearch.index.search.slowlog": "INFO"}));
    changes(1);
    search();
    assert_eq!(counts(), [1, 2]);
    set(json!({"logger.*": null}));
    changes(2);
    search();
    assert_eq!(counts(), [2, 3]);
}
