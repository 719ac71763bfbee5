//! A synchronous group without voters, whose leader waits for an index that the follower lacks.

use super::*;
use crate::groups::{clusters, create, definition, has, syncing, write};
use tandem_cluster_tests::process::copy_folder;

const KEEP: &str = "/_plugins/_replication/_votes/_keep";
const WAITING: &str = "the leader's writes wait for another copy of this cluster";

#[test]
#[ignore = "long: scripts/check.sh runs it"]
fn writes_wait_for_a_stopped_copy_of_the_follower_until_the_other_is_kept() {
    let [east, mut west] = clusters(["east", "west"]);
    let is_written = |id: &str| {
        let answer = east.client().json("PUT", &format!("/shop-new/_doc/{id}?timeout=1s"), Some(&json!({})));
        answer.is_ok_and(|(status, _)| status < 300)
    };
    put(&east, "/_cluster/settings", &json!({"persistent": {"plugins.replication.leader.may_hold_writes": ["west"]}}));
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
    let part = |node: &TestNode| get(node, "/_plugins/_replication/shop-new/_status")["tandem"]["synchronous"]["state"].take();
    becomes("complete", || part(&west));

    // The clone makes a follower of its own for the new index. The original may have been promoted, so the fence holds.
    west.pause();
    assert!(!is_written("unconfirmed"));
    clone.restart();
    becomes(true, || has(&clone, "shop-new", "1") && clone.log().contains(WAITING));
    assert!(!is_written("fenced"));
    let plan = clone.must(200, "POST", &format!("{GROUP}/_promote?dry_run=true"), None);
    assert!(plan["indices"]["shop-new"]["warning"].as_str().is_some_and(|warning| warning.contains("may lack")), "{plan}");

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

#[test]
#[ignore = "long: scripts/check.sh runs it"]
fn a_group_that_begins_to_follow_an_index_ends_its_wait_for_a_deleted_follower() {
    let [east, west] = clusters(["east", "west"]);
    let is_written = |index: &str| {
        let answer = east.client().json("POST", &format!("/{index}/_doc?timeout=1s"), Some(&json!({})));
        answer.is_ok_and(|(status, _)| status < 300)
    };
    let is_complete =
        |index: &str| get(&west, &format!("/_plugins/_replication/{index}/_status"))["tandem"]["synchronous"]["state"] == "complete";
    put(&east, "/_cluster/settings", &json!({"persistent": {"plugins.replication.leader.may_hold_writes": ["west"]}}));
    let mut group = definition(&east, &west);
    group["synchronous"] = json!(true);
    let put_group = |pattern: &str| {
        let mut group = group.clone();
        group["pattern"] = json!(pattern);
        put(&west, GROUP, &group);
    };

    // The setting of the index names the follower.
    let named = json!({"number_of_replicas": 0, "index.plugins.replication.leader.synchronous_followers": ["west"]});
    put(&east, "/shop-named", &json!({"settings": named}));
    put(&west, "/_plugins/_replication/shop-named/_start", &json!({"leader_alias": "leader", "leader_index": "shop-named"}));
    becomes(true, || is_written("shop-named") && is_complete("shop-named"));
    west.must(200, "POST", "/_plugins/_replication/_promote", Some(&json!({"indices": ["shop-named"]})));
    west.must(200, "DELETE", "/shop-named", None);
    assert!(!is_written("shop-named"));
    create(&east, "shop-other");

    // This one is promoted under another name, and stays.
    let by_uuid = json!([get(&west, "/")["cluster_uuid"]]);
    let settings = json!({"number_of_replicas": 0, "index.plugins.replication.leader.synchronous_followers": by_uuid});
    put(&east, "/shop-fenced", &json!({"settings": settings}));
    put(&west, "/_plugins/_replication/promoted/_start", &json!({"leader_alias": "leader", "leader_index": "shop-fenced"}));
    becomes(true, || is_written("shop-fenced") && is_complete("promoted"));
    west.must(200, "POST", "/_plugins/_replication/_promote", Some(&json!({"indices": ["promoted"]})));

    put_group("shop-*");
    becomes(true, || is_written("shop-named") && is_complete("shop-named") && is_complete("shop-other"));
    assert!(!is_written("shop-fenced"));
    west.must(200, "DELETE", "/promoted", None);
    west.must(200, "POST", KEEP, None);
    becomes(true, || is_written("shop-fenced"));

    // The same while the group runs.
    put(&east, "/side", &json!({"settings": named}));
    put(&west, "/_plugins/_replication/other/_start", &json!({"leader_alias": "leader", "leader_index": "side"}));
    becomes(true, || is_written("side") && is_complete("other"));
    put_group("s*");
    becomes(true, || is_written("side") && is_complete("side"));
    west.must(200, "POST", "/_plugins/_replication/_promote", Some(&json!({"indices": ["other"]})));
    assert!(!is_written("side"));
    west.must(200, "DELETE", "/other", None);
    west.must(200, "POST", KEEP, None);
    becomes(true, || is_written("side"));

    // A member is promoted alone, and the group leaves it out before it is deleted.
    west.must(200, "POST", &format!("{GROUP}/_promote"), Some(&json!({"indices": ["shop-other"]})));
    write(&west, "shop-other", "own");
    put_group("shop*");
    write(&west, "shop-other", "later");
    assert!(has(&west, "shop-other", "own") && !is_written("shop-other"), "another pattern leaves it promoted");
    put_group("shop-named*");
    west.must(200, "DELETE", "/shop-other", None);
    put_group("shop-*");
    becomes(true, || is_written("shop-other") && is_complete("shop-other"));

    // A running group follows an index anew whose setting names the follower.
    west.must(200, "POST", &format!("{GROUP}/_promote"), Some(&json!({"indices": ["shop-named"]})));
    assert!(!is_written("shop-named"));
    west.must(200, "DELETE", "/shop-named", None);
    becomes(true, || is_written("shop-named") && is_complete("shop-named"));
}
