//! Names and values cannot forge lines of text.

use crate::NODE;
use serde_json::json;
use std::time::Duration;
use tandem_cluster_tests::client::Request;
use tandem_cluster_tests::process::{TestNode, eventually};

#[test]
fn control_characters_are_escaped_in_the_text_log_and_in_tables() {
    let node = TestNode::start_with(NODE, "lines", &["log.format=text", "logger._root=debug"]);
    node.must(
        200,
        "PUT",
        "/a%0Aforged%1Bc",
        Some(&json!({"aliases": {"b": {"routing": "1\r\nforged\u{9b}"}}})),
    );
    eventually(
        Duration::from_secs(15),
        "the index is named in the log",
        || node.log().contains("forged"),
    );
    let table = |target: &str| {
        node.client()
            .send(&Request {
                method: "GET".into(),
                target: target.into(),
                ..Request::default()
            })
            .unwrap()
    };
    for text in [
        table("/_cat/indices").text(),
        table("/_cat/aliases").text(),
        node.log(),
    ] {
        assert!(
            text.contains("forged")
                && !text.contains("\nforged")
                && !text.contains(['\r', '\u{1b}', '\u{9b}']),
            "{text}"
        );
    }
    assert_eq!(
        node.must(200, "GET", "/_cat/indices?format=json", None)[0]["index"],
        "a\nforged\u{1b}c"
    );
}
