//! Rollovers under writes, resizes under faults, and data streams on a follower cluster.

mod following;
mod resize;
mod rollover;

use serde_json::json;
use std::time::Duration;
use tandem_cluster_tests::process::TestNode;

const LIMIT: Duration = Duration::from_secs(60);

/// Stores the template of the data stream `logs`.
fn put_stream_template(node: &TestNode, replicas: u32) {
    let template = json!({"index_patterns": ["logs"], "data_stream": {}, "template": {"settings": {"number_of_replicas": replicas}}});
    node.must(200, "PUT", "/_index_template/logs", Some(&template));
}

fn count(node: &TestNode, name: &str) -> u64 {
    node.must(200, "POST", &format!("/{name}/_refresh"), None);
    node.must(200, "GET", &format!("/{name}/_count"), None)["count"]
        .as_u64()
        .unwrap()
}
