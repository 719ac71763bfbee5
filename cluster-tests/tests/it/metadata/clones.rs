//! A synchronous group without voters, whose follower has a clone.

use super::*;
use crate::groups::{clusters, create, definition, has, syncing};
use tandem_cluster_tests::process::copy_folder;

pub(super) const KEEP: &str = "/_plugins/_replication/_votes/_keep";
const WAITING: &str = "the leader's writes wait for another copy of this cluster";

#[test]
fn nightly_writes_wait_for_a_stopped_copy_of_the_follower_until_the_other_is_kept() {
    let [east, mut west] = clusters(["east", "west"]);
    let is_written = |id: &str| {
        let answer = east.client().json(
            "PUT",
            &format!("/shop-new/_doc/{id}?timeout=1s"),
            Some(&json!({})),
        );
        answer.is_ok_and(|(status, _)| status < 300)
    };
    put(
        &east,
        "/_cluster/settings",
        &json!({"persistent": {"plugins.replication.leader.may_hold_writes": ["west"]}}),
    );
    create(&east, "shop-old");
    let mut group = definition(&east, &west);
    group["synchronous"] = json!(true);
    put(&west, GROUP, &group);
    syncing(&west, 1);
    west.terminate();
    let mut clone = west.twin();
    copy_folder(&west.data(), &clone.data());
    west.restart();
    create(&east, "shop-new");
    becomes(true, || is_written("1") && has(&west, "shop-new", "1"));
    let part = |node: &TestNode| {
        get(node, "/_plugins/_replication/shop-new/_status")["tandem"]["synchronous"]["state"]
            .take()
    };
    becomes("complete", || part(&west));

    // The clone makes a follower of its own for the new index. The original may have been promoted,
    // so the fence holds.
    west.pause();
    assert!(!is_written("unconfirmed"));
    clone.restart();
    becomes(true, || {
        has(&clone, "shop-new", "1") && clone.log().contains(WAITING)
    });
    assert!(!is_written("fenced"));
    let plan = clone.must(200, "POST", &format!("{GROUP}/_promote?dry_run=true"), None);
    assert!(
        plan["indices"]["shop-new"]["warning"]
            .as_str()
            .is_some_and(|warning| warning.contains("may lack")),
        "{plan}"
    );

    // Once it is kept, its follower takes the place of the original's, which lacks a write.
    clone.must(200, "POST", KEEP, None);
    becomes(true, || is_written("2") && has(&clone, "shop-new", "2"));
    becomes("complete", || part(&clone));
    becomes(true, || is_written("3"));
    west.resume();
    becomes(true, || has(&west, "shop-new", "3"));
    clone.kill();

    // The clone may have been promoted instead.
    becomes(true, || west.log().contains(WAITING));
    assert!(!is_written("4"));
    west.must(200, "POST", KEEP, None);
    becomes(true, || is_written("4") && has(&west, "shop-new", "4"));
}
