//! The end of a chain and a delayed follower take the leader's metadata, too.

use super::*;
use crate::groups::{clusters, create, definition, has, syncing, write};

/// Deletes, blocks and closes an index in east, takes the last two back, and waits for each step in
/// `follower`.
fn assert_sees_changes(east: &TestNode, follower: &TestNode) {
    let block = || {
        get(follower, "/shop-blocked/_settings")["shop-blocked"]["settings"]["index"]["blocks"]["write"]
            == "true"
    };
    syncing(follower, 3);
    east.must(200, "DELETE", "/shop-deleted", None);
    east.must(200, "PUT", "/shop-blocked/_block/write", None);
    write(east, "shop-closed", "last");
    east.must(200, "POST", "/shop-closed/_close", None);
    becomes(["shop-blocked", "shop-closed"], || indices(follower));
    becomes(true, block);
    becomes("close", || state_of(follower, "shop-closed"));

    put(
        east,
        "/shop-blocked/_settings",
        &json!({"index.blocks.write": null}),
    );
    east.must(200, "POST", "/shop-closed/_open", None);
    for index in ["shop-blocked", "shop-closed"] {
        write(east, index, "again");
        becomes(true, || has(follower, index, "again"));
    }
    becomes(false, block);
    assert!(has(follower, "shop-closed", "last"));
    syncing(follower, 2);
}

fn create_indices(east: &TestNode) {
    ["shop-blocked", "shop-closed", "shop-deleted"]
        .into_iter()
        .for_each(|index| create(east, index));
}

#[test]
fn ci_the_end_of_a_chain_sees_deletions_blocks_and_closing() {
    let [east, west, south] = clusters(["east", "west", "south"]);
    create_indices(&east);
    put(&west, GROUP, &definition(&east, &west));
    syncing(&west, 3);
    put(&south, GROUP, &definition(&west, &south));
    assert_sees_changes(&east, &south);
    assert_eq!(retired_names(&south), ["shop-deleted"]);
}

#[test]
fn ci_a_delayed_follower_sees_deletions_blocks_and_closing() {
    let [east, south] = clusters(["east", "south"]);
    create_indices(&east);
    let mut delayed = definition(&east, &south);
    delayed["apply_delay"] = json!("1s");
    put(&south, GROUP, &delayed);
    assert_sees_changes(&east, &south);
}
