//! A write passes a chain of followers, each of which has to allow it.

use super::{allow_forwarder, connect, east_and_west, follow_group, reason};
use crate::NODE;
use serde_json::{Value, json};
use tandem_cluster_tests::process::TestNode;

#[test]
fn a_write_reaches_the_leader_by_way_of_every_follower_that_forwards() {
    let (east, west) = east_and_west(&Value::Null);
    let south = TestNode::start(NODE, "south");
    connect(&south, &west);
    follow_group(&south, &Value::Null);
    let document = json!({"n": 1});
    allow_forwarder(&west, "south");
    let refused = south.must(403, "PUT", "/shop-orders/_doc/1", Some(&document));
    assert!(reason(&refused).contains("of cluster [east]"), "{refused}");

    allow_forwarder(&east, "west");
    south.must(
        201,
        "PUT",
        "/shop-orders/_doc/1?refresh=true",
        Some(&document),
    );
    for node in [&east, &west, &south] {
        assert_eq!(
            node.must(200, "GET", "/shop-orders/_count", None)["count"],
            1,
            "{}",
            node.name()
        );
    }

    follow_group(&west, &json!({"forward_writes": false}));
    for node in [&west, &south] {
        assert_eq!(
            node.must(403, "PUT", "/shop-orders/_doc/2", Some(&document))["error"]["type"],
            "cluster_block_exception"
        );
    }
}
