//! A group is promoted atomically, even if its node dies during the promotion.

use super::{GROUP, LIMIT, clusters, create, definition, syncing};
use crate::NODE;
use std::time::Instant;
use tandem_cluster_tests::process::TestNode;

/// Returns the number of indices with a block. In this test, only followers have one.
fn followers(node: &TestNode) -> usize {
    node.must(200, "GET", "/_cluster/state/blocks", None)["blocks"]["indices"]
        .as_object()
        .map_or(0, |indices| indices.len())
}

/// Kills the follower as soon as one of its indices is promoted. Returns how many still follow
/// after its restart.
fn followers_after_a_crash(members: usize, planted_bug: &str) -> usize {
    let [mut east] = clusters(["crash-east"]);
    let mut west = TestNode::new(NODE, "crash-west", "crash-west", Vec::new());
    west.set_variable("PLANTED_BUG", planted_bug);
    west.restart();
    (0..members).for_each(|number| create(&east, &format!("shop-{number}")));
    west.must(200, "PUT", GROUP, Some(&definition(&east, &west)));
    syncing(&west, members);
    assert_eq!(followers(&west), members);
    east.kill();

    let client = west.client();
    let began = Instant::now();
    let promoting = std::thread::spawn(move || {
        drop(client.json("POST", &format!("{GROUP}/_promote?drain_timeout=0s"), None))
    });
    while followers(&west) == members {
        assert!(began.elapsed() < LIMIT, "no index is promoted");
    }
    west.kill();
    promoting.join().unwrap();
    west.restart();
    followers(&west)
}

#[test]
fn a_crash_never_leaves_a_group_partly_promoted() {
    assert_eq!(followers_after_a_crash(4, ""), 0);
}

#[test]
fn nightly_promoting_a_group_index_by_index_is_found() {
    assert_eq!(followers_after_a_crash(40, ""), 0);
    assert_ne!(
        followers_after_a_crash(40, "GroupOneByOne"),
        0,
        "the planted bug is found"
    );
}
