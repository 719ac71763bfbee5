//! A data stream on a follower cluster, before and after the promotion.

use super::{LIMIT, count, put_stream_template};
use crate::NODE;
use serde_json::json;
use tandem_cluster_tests::process::{TestNode, eventually, level};

#[test]
fn ci_a_shipper_keeps_writing_to_the_promoted_stream() {
    let leader = TestNode::start(NODE, "stream-leader");
    let follower = TestNode::start(NODE, "stream-follower");
    let line = json!({"@timestamp": 1});
    put_stream_template(&leader, 0);
    put_stream_template(&follower, 0);
    leader.must(201, "POST", "/logs/_doc", Some(&line));
    follower.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {"cluster.remote.leader.seeds": [leader.seed()]}})),
    );
    let rule = json!({"leader_alias": "leader", "name": "logs", "pattern": "log*"});
    follower.must(
        200,
        "POST",
        "/_plugins/_replication/_autofollow",
        Some(&rule),
    );
    leader.must(200, "POST", "/logs/_rollover", None);
    leader.must(201, "POST", "/logs/_doc", Some(&line));
    eventually(LIMIT, "both backing indices are followed", || {
        follower.must(200, "GET", "/_data_stream", None)["data_streams"][0]["indices"]
            .as_array()
            .is_some_and(|indices| indices.len() == 2)
    });
    level(&follower, ".ds-logs-000001", 0);
    level(&follower, ".ds-logs-000002", 0);
    follower.must(403, "POST", "/logs/_doc", Some(&line));
    follower.must(403, "POST", "/logs/_rollover", None);

    follower.must(
        200,
        "POST",
        "/_plugins/_replication/_promote",
        Some(&json!({"pattern": "logs"})),
    );
    assert_eq!(
        follower.must(201, "POST", "/logs/_doc", Some(&line))["_index"],
        ".ds-logs-000002"
    );
    assert_eq!(
        follower.must(200, "POST", "/logs/_rollover", None)["new_index"],
        ".ds-logs-000003"
    );
    assert_eq!(count(&follower, "logs"), 3);
}
