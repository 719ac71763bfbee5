//! An acknowledged mapping update holds for the next request.

use crate::NODE;
use serde_json::json;
use std::thread;
use tandem_cluster_tests::process::TestNode;

#[test]
fn nightly_a_write_obeys_the_mapping_that_was_acknowledged_before_it() {
    let node = &TestNode::start(NODE, "mappings");
    // Updates of other indices keep the node busy, so that a shard is now and then behind the
    // cluster state.
    thread::scope(|scope| {
        for index in 0..6 {
            scope.spawn(move || {
                node.must(200, "PUT", &format!("/{index}"), None);
                for (dynamic, status) in [("strict", 400), ("false", 201)].repeat(200) {
                    node.must(
                        200,
                        "PUT",
                        &format!("/{index}/_mapping"),
                        Some(&json!({"dynamic": dynamic})),
                    );
                    node.must(
                        status,
                        "POST",
                        &format!("/{index}/_doc"),
                        Some(&json!({"unmapped": 1})),
                    );
                }
            });
        }
    });
}
