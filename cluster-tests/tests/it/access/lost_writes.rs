//! Who may read and replay lost writes.

use super::{put, refused, user};
use crate::NODE;
use crate::lost_writes::{LOST, save};
use serde_json::json;
use tandem_cluster_tests::process::TestNode;

#[test]
fn ci_lost_writes_need_the_permissions_on_their_index_without_restrictions() {
    let node = TestNode::start_secured(NODE, "lost-access", &[]);
    node.must(
        200,
        "PUT",
        "/o",
        Some(&json!({"mappings": {"_source": {"excludes": ["hidden"]}}})),
    );
    for index in ["o", "other"] {
        save(
            &node,
            index,
            &[("1".to_owned(), 1, Some(json!({"shown": 1, "hidden": 2})))],
        );
    }
    let role = |name: &str, actions: &[&str], fls: &[&str]| {
        let permission = json!({"index_patterns": ["o"], "allowed_actions": actions, "fls": fls});
        put(
            &node,
            &format!("roles/{name}"),
            &json!({"index_permissions": [permission]}),
        );
        user(&node, name, &[name])
    };
    let reader = role("reader", &["read"], &[]);
    let limited = role("limited", &["indices_all"], &["shown"]);
    let listing = reader.json("GET", LOST, None).unwrap().1;
    assert_eq!(
        (
            &listing["indices"][0]["index"],
            listing["indices"].as_array().unwrap().len()
        ),
        (&json!("o"), 1),
        "{listing}"
    );
    let page = reader.json("GET", &format!("{LOST}/o"), None).unwrap().1;
    assert_eq!(
        page["writes"][0]["lost"]["_source"],
        json!({"shown": 1}),
        "{page}"
    );
    refused(
        &reader,
        &format!("GET {LOST}/other"),
        None,
        "indices:data/read/search",
    );
    for verb in ["_replay", "_discard"] {
        refused(
            &reader,
            &format!("POST {LOST}/o/{verb}"),
            None,
            "indices:data/write/index",
        );
    }
    assert_eq!(
        limited.json("GET", LOST, None).unwrap().1["indices"],
        json!([])
    );
    refused(&limited, &format!("GET {LOST}/o"), None, "FLS or DLS");
    let report = role("writer", &["indices_all"], &[])
        .json("POST", &format!("{LOST}/_replay"), None)
        .unwrap()
        .1;
    assert_eq!(
        (&report["written"], &report["conflicts"]),
        (&json!(1), &json!(0)),
        "{report}"
    );
}
