//! What ends the wait of a strict index for its follower, and what must not.

use super::clones::KEEP;
use super::*;
use crate::cli::findings;
use crate::groups::{clusters, create, definition, has, syncing, write};
use tandem_cluster_tests::client::json_request;

fn takes_write(node: &TestNode, index: &str) -> bool {
    let answer = node.client().json(
        "POST",
        &format!("/{index}/_doc?timeout=1s"),
        Some(&json!({})),
    );
    answer.is_ok_and(|(status, _)| status < 300)
}

#[test]
fn nightly_a_group_that_begins_to_follow_an_index_ends_its_wait_for_a_deleted_follower() {
    let [east, west] = clusters(["east", "west"]);
    let is_written = |index: &str| takes_write(&east, index);
    let is_complete = |index: &str| {
        get(&west, &format!("/_plugins/_replication/{index}/_status"))["tandem"]["synchronous"]["state"]
            == "complete"
    };
    put(
        &east,
        "/_cluster/settings",
        &json!({"persistent": {"plugins.replication.leader.may_hold_writes": ["west"]}}),
    );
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
    put(
        &west,
        "/_plugins/_replication/shop-named/_start",
        &json!({"leader_alias": "leader", "leader_index": "shop-named"}),
    );
    becomes(true, || {
        is_written("shop-named") && is_complete("shop-named")
    });
    west.must(
        200,
        "POST",
        "/_plugins/_replication/_promote",
        Some(&json!({"indices": ["shop-named"]})),
    );
    west.must(200, "DELETE", "/shop-named", None);
    assert!(!is_written("shop-named"));
    create(&east, "shop-other");

    // This one is promoted under another name, and stays.
    let by_uuid = json!([get(&west, "/")["cluster_uuid"]]);
    let settings = json!({"number_of_replicas": 0, "index.plugins.replication.leader.synchronous_followers": by_uuid});
    put(&east, "/shop-fenced", &json!({"settings": settings}));
    put(
        &west,
        "/_plugins/_replication/promoted/_start",
        &json!({"leader_alias": "leader", "leader_index": "shop-fenced"}),
    );
    becomes(true, || {
        is_written("shop-fenced") && is_complete("promoted")
    });
    west.must(
        200,
        "POST",
        "/_plugins/_replication/_promote",
        Some(&json!({"indices": ["promoted"]})),
    );

    put_group("shop-*");
    becomes(true, || {
        is_written("shop-named") && is_complete("shop-named") && is_complete("shop-other")
    });
    assert!(!is_written("shop-fenced"));
    west.must(200, "DELETE", "/promoted", None);
    west.must(200, "POST", KEEP, None);
    becomes(true, || is_written("shop-fenced"));

    // The same while the group runs.
    put(&east, "/side", &json!({"settings": named}));
    put(
        &west,
        "/_plugins/_replication/other/_start",
        &json!({"leader_alias": "leader", "leader_index": "side"}),
    );
    becomes(true, || is_written("side") && is_complete("other"));
    put_group("s*");
    syncing(&west, 4);
    west.must(
        200,
        "POST",
        "/_plugins/_replication/_promote",
        Some(&json!({"indices": ["other"]})),
    );
    assert!(!is_written("side"));
    west.must(200, "DELETE", "/other", None);
    west.must(200, "POST", KEEP, None);
    becomes(true, || is_written("side"));

    // A member is promoted alone, and the group leaves it out before it is deleted.
    west.must(
        200,
        "POST",
        &format!("{GROUP}/_promote"),
        Some(&json!({"indices": ["shop-other"]})),
    );
    write(&west, "shop-other", "own");
    put_group("shop*");
    write(&west, "shop-other", "later");
    assert!(
        has(&west, "shop-other", "own") && !is_written("shop-other"),
        "another pattern leaves it promoted"
    );
    put_group("shop-named*");
    west.must(200, "DELETE", "/shop-other", None);
    put_group("shop-*");
    becomes(true, || {
        is_written("shop-other") && is_complete("shop-other")
    });

    // A running group follows an index anew whose setting names the follower.
    west.must(
        200,
        "POST",
        &format!("{GROUP}/_promote"),
        Some(&json!({"indices": ["shop-named"]})),
    );
    assert!(!is_written("shop-named"));
    west.must(200, "DELETE", "/shop-named", None);
    becomes(true, || {
        is_written("shop-named") && is_complete("shop-named")
    });
}

/// Puts a strict group over the new index `shop-a`, and waits until the follower is complete.
fn follow_strictly(east: &TestNode, west: &TestNode) {
    put(
        east,
        "/_cluster/settings",
        &json!({"persistent": {"plugins.replication.leader.may_hold_writes": ["west"]}}),
    );
    create(east, "shop-a");
    let mut group = definition(east, west);
    group["synchronous"] = json!(true);
    put(west, GROUP, &group);
    for node in [east, west] {
        becomes("complete", || {
            get(node, &format!("{GROUP}/_status"))["tandem"]["synchronous"]["state"].take()
        });
    }
}

/// Returns a leader with the snapshot `r/s` of `shop-a` in `folder`, and its strict follower.
fn with_snapshot(folder: &tempfile::TempDir) -> [TestNode; 2] {
    let east = TestNode::start_with(
        crate::NODE,
        "east",
        &[&format!("path.repo={}", folder.path().display())],
    );
    let [west] = clusters(["west"]);
    follow_strictly(&east, &west);
    put(
        &east,
        "/_snapshot/r",
        &json!({"type": "fs", "settings": {"location": "r"}}),
    );
    put(&east, "/_snapshot/r/s?wait_for_completion=true", &json!({}));
    [east, west]
}

/// Restores `shop-a` over itself. Without the follower the answers may be 504, and the changes are
/// made all the same.
fn restore(east: &TestNode) {
    // A strict index ignores this setting.
    let weaker = json!({"index_settings": {"index.plugins.replication.leader.alone_after": "1s"}});
    for (target, body) in [
        ("/shop-a/_close?timeout=1s", None),
        (
            "/_snapshot/r/s/_restore?cluster_manager_timeout=1s",
            Some(&weaker),
        ),
    ] {
        let (status, answer) = east.client().json("POST", target, body).unwrap();
        assert!(matches!(status, 200 | 504), "{answer}");
    }
    becomes(Some(0), || count(east, "shop-a"));
    assert!(
        !get(east, "/shop-a/_settings")
            .to_string()
            .contains("alone_after")
    );
}

#[test]
fn nightly_a_restored_strict_index_takes_no_write_before_its_follower_knows_of_it() {
    let folder = tempfile::tempdir().unwrap();
    let [east, mut west] = with_snapshot(&folder);
    west.kill();
    restore(&east);
    assert!(!takes_write(&east, "shop-a") && !takes_write(&east, "shop-new"));
    let status = get(&east, &format!("{GROUP}/_status"));
    assert!(
        status["tandem"]["synchronous"]["incomplete_indices"]
            .to_string()
            .contains("shop-a"),
        "{status}"
    );
    let followers = get(&east, "/_plugins/_replication/shop-a/_followers");
    assert_eq!(
        followers["indices"]["shop-a"][0]["tandem"]["synchronous"]["state"], "joining",
        "{followers}"
    );
    west.restart();
    becomes(true, || {
        takes_write(&east, "shop-a") && takes_write(&east, "shop-new")
    });
}

#[test]
fn nightly_a_restore_into_an_empty_group_is_acknowledged_without_the_follower_only_after_alone_after_and_with_a_warning()
 {
    let folder = tempfile::tempdir().unwrap();
    let [east, mut west] = with_snapshot(&folder);
    east.must(200, "DELETE", "/shop-a", None);
    west.kill();
    let target = "/_snapshot/r/s/_restore?cluster_manager_timeout=3s";
    east.must(504, "POST", target, None);

    put(
        &east,
        &format!("{GROUP}/_alone_after?accept_data_loss=true"),
        &json!({"alone_after": "1s"}),
    );
    let renamed = json!({"rename_pattern": "shop-a", "rename_replacement": "shop-b"});
    let response = east
        .client()
        .send(&json_request("POST", target, Some(&renamed)))
        .unwrap();
    assert_eq!(response.status, 200);
    assert!(
        response
            .header("warning")
            .is_some_and(|warning| warning.contains("acknowledged without [west]"))
    );
}

#[test]
fn nightly_a_restore_leaves_the_leader_of_a_promoted_member_fenced() {
    let folder = tempfile::tempdir().unwrap();
    let [east, west] = with_snapshot(&folder);
    create(&east, "shop-b");
    becomes(true, || takes_write(&east, "shop-b"));
    west.must(
        200,
        "POST",
        &format!("{GROUP}/_promote"),
        Some(&json!({"indices": ["shop-a"]})),
    );
    restore(&east);
    assert!(!takes_write(&east, "shop-a") && takes_write(&east, "shop-b"));
    let put_group = |pattern: &str| {
        let mut group = definition(&east, &west);
        (group["synchronous"], group["pattern"]) = (json!(true), json!(pattern));
        put(&west, GROUP, &group);
    };
    put_group("shop-b*");
    assert!(!takes_write(&east, "shop-a"));
    west.must(200, "DELETE", "/shop-a", None);
    put_group("shop-*");
    becomes(true, || takes_write(&east, "shop-a"));
}

#[test]
fn nightly_the_restore_of_another_member_leaves_the_leader_of_a_promoted_member_fenced() {
    let folder = tempfile::tempdir().unwrap();
    let [east, west] = with_snapshot(&folder);
    let state = |index: &str| {
        get(&west, &format!("/_plugins/_replication/{index}/_status"))["tandem"]["synchronous"]
            .take()
    };
    create(&east, "shop-b");
    becomes(true, || {
        takes_write(&east, "shop-b") && state("shop-b")["state"] == "complete"
    });
    put(
        &east,
        "/_snapshot/r/b?wait_for_completion=true",
        &json!({"indices": "shop-b"}),
    );
    west.must(
        200,
        "POST",
        &format!("{GROUP}/_promote"),
        Some(&json!({"indices": ["shop-a"]})),
    );
    restore(&east);

    let since = state("shop-b")["since_millis"].take();
    east.must(200, "POST", "/shop-b/_close", None);
    east.must(200, "POST", "/_snapshot/r/b/_restore", None);
    becomes(true, || {
        let now = state("shop-b");
        now["state"] == "complete" && now["since_millis"] != since
    });
    assert!(!takes_write(&east, "shop-a"));
    becomes(true, || takes_write(&east, "shop-b"));

    // The follower is not complete in the group any more.
    restore(&east);
    assert!(!takes_write(&east, "shop-a"));
    let weaker = json!({"index.plugins.replication.leader.alone_after": "1s"});
    assert!(
        east.must(400, "PUT", "/shop-a/_settings", Some(&weaker))
            .to_string()
            .contains("may have been promoted")
    );
    west.must(200, "DELETE", "/shop-a", None);
    becomes(true, || takes_write(&east, "shop-a"));
}

#[test]
fn ci_a_clone_from_outside_a_strict_group_takes_no_write_after_a_promotion() {
    let [east, west] = clusters(["east", "west"]);
    follow_strictly(&east, &west);
    put(
        &east,
        "/outside",
        &json!({"settings": {"number_of_replicas": 0, "index.blocks.write": true}}),
    );
    west.must(200, "POST", &format!("{GROUP}/_promote"), Some(&json!({})));
    let open = json!({"settings": {"index.blocks.write": false}});
    let (status, answer) = east
        .client()
        .json("POST", "/outside/_clone/shop-x?timeout=1s", Some(&open))
        .unwrap();
    assert!(matches!(status, 200 | 504), "{answer}");
    becomes(Some(0), || count(&east, "shop-x"));
    assert!(!takes_write(&east, "shop-x"));
    put(
        &east,
        "/_cluster/settings",
        &json!({"persistent": {"plugins.replication.leader.may_hold_writes": []}}),
    );
    assert!(!takes_write(&east, "shop-x"));
    let weaker = json!({"index.plugins.replication.leader.alone_after": "1s"});
    assert!(
        east.must(400, "PUT", "/shop-x/_settings", Some(&weaker))
            .to_string()
            .contains("may have been promoted")
    );
}

#[test]
fn ci_a_group_with_a_promoted_member_is_deleted_only_with_accept_data_loss() {
    let [east, west] = clusters(["east", "west"]);
    follow_strictly(&east, &west);
    create(&east, "shop-b");
    becomes(true, || takes_write(&east, "shop-b"));
    west.must(
        200,
        "POST",
        &format!("{GROUP}/_promote"),
        Some(&json!({"indices": ["shop-a"]})),
    );
    assert!(
        get(&west, &format!("{GROUP}/_readiness"))
            .to_string()
            .contains("it was promoted")
    );
    assert!(
        west.must(400, "DELETE", GROUP, None)
            .to_string()
            .contains("was promoted")
    );
    let mut weaker = definition(&east, &west);
    (weaker["synchronous"], weaker["alone_after"]) = (json!(true), json!("1s"));
    for (path, body) in [
        (GROUP.to_owned(), weaker),
        (
            format!("{GROUP}/_alone_after"),
            json!({"alone_after": "1s"}),
        ),
    ] {
        assert!(
            west.must(400, "PUT", &path, Some(&body))
                .to_string()
                .contains("was promoted")
        );
    }
    assert!(!takes_write(&east, "shop-a"));
    west.must(
        200,
        "DELETE",
        &format!("{GROUP}?accept_data_loss=true"),
        None,
    );
    becomes(true, || takes_write(&east, "shop-a"));
}

#[test]
fn ci_a_promoted_member_that_has_followed_again_does_not_keep_its_group_from_being_deleted() {
    let [east, west] = clusters(["east", "west"]);
    follow_strictly(&east, &west);
    create(&east, "shop-b");
    becomes(true, || takes_write(&east, "shop-b"));
    west.must(
        200,
        "POST",
        &format!("{GROUP}/_promote"),
        Some(&json!({"indices": ["shop-a"]})),
    );
    put(
        &west,
        "/_plugins/_replication/shop-a/_start",
        &json!({"leader_alias": "leader", "leader_index": "shop-a"}),
    );
    becomes(true, || takes_write(&east, "shop-a"));
    east.must(200, "PUT", "/shop-a/_alias/again", None);
    east.must(200, "DELETE", "/shop-a", None);
    west.must(200, "DELETE", GROUP, None);
}

#[test]
fn ci_a_change_of_the_old_leader_of_a_promoted_member_has_the_warning_until_it_is_followed_again() {
    let [east, west] = clusters(["east", "west"]);
    put(
        &east,
        "/_cluster/settings",
        &json!({"persistent": {"plugins.replication.leader.may_hold_writes": ["west"]}}),
    );
    let mut group = definition(&east, &west);
    (group["synchronous"], group["follower_index_pattern"]) =
        (json!(true), json!("copy-{{leader_index}}"));
    for index in ["shop-a", "shop-b"] {
        create(&east, index);
    }
    put(&west, GROUP, &group);
    for node in [&east, &west] {
        becomes("complete", || {
            get(node, &format!("{GROUP}/_status"))["tandem"]["synchronous"]["state"].take()
        });
    }
    let warning = |method: &str, target: &str, body: Option<Value>| {
        let response = east
            .client()
            .send(&json_request(method, target, body.as_ref()))
            .unwrap();
        assert_eq!(response.status, 200, "{}", response.text());
        response
            .header("warning")
            .is_some_and(|warning| warning.contains("acknowledged without [west]"))
    };
    let promote = |index: &str| {
        west.must(
            200,
            "POST",
            &format!("{GROUP}/_promote"),
            Some(&json!({"indices": [index]})),
        )
    };
    promote("copy-shop-a");
    assert!(warning("PUT", "/shop-a/_alias/app", None));
    assert!(warning(
        "PUT",
        "/shop-a/_settings",
        Some(json!({"index.refresh_interval": "7s"}))
    ));
    assert!(!warning("PUT", "/shop-b/_alias/other", None));

    put(
        &west,
        "/_plugins/_replication/copy-shop-a/_start",
        &json!({"leader_alias": "leader", "leader_index": "shop-a"}),
    );
    becomes(true, || takes_write(&east, "shop-a"));
    assert!(!warning("PUT", "/shop-a/_alias/again", None));
    promote("copy-shop-b");
    assert!(warning(
        "POST",
        "/other/_rollover/shop-c",
        Some(json!({"settings": {"number_of_replicas": 0}}))
    ));
    assert!(warning(
        "PUT",
        "/shop-b/_mapping",
        Some(json!({"properties": {"address": {"type": "ip"}}}))
    ));
    assert!(warning("DELETE", "/shop-b", None));
}

#[test]
fn ci_readiness_names_an_alias_that_the_leader_has_moved_away_from_a_promoted_member() {
    let [east, west] = clusters(["east", "west"]);
    follow_strictly(&east, &west);
    create(&east, "shop-b");
    put(
        &east,
        "/shop-a/_alias/rolled",
        &json!({"is_write_index": true}),
    );
    for target in ["/shop-a/_alias/moved", "/shop-a,shop-b/_alias/read"] {
        east.must(200, "PUT", target, None);
    }
    west.must(
        200,
        "POST",
        &format!("{GROUP}/_promote"),
        Some(&json!({"indices": ["shop-a"]})),
    );
    let named = || {
        let readiness = get(&west, &format!("{GROUP}/_readiness")).to_string();
        ["rolled", "moved", "read"].map(|alias| readiness.contains(&format!("the alias [{alias}]")))
    };
    assert_eq!(named(), [false; 3]);
    east.must(
        200,
        "POST",
        "/rolled/_rollover/outside",
        Some(&json!({"settings": {"number_of_replicas": 0}})),
    );
    assert_eq!(named(), [true, false, false]);

    east.must(200, "DELETE", "/shop-b/_alias/read", None);
    becomes(json!({"shop-a": {"aliases": {"read": {}}}}), || {
        get(&west, "/_alias/read")
    });
    let actions = json!([{"add": {"index": "shop-b", "alias": "moved"}}, {"remove_index": {"index": "shop-a"}}]);
    east.must(200, "POST", "/_aliases", Some(&json!({"actions": actions})));
    assert_eq!(
        [written_to(&east, "moved"), written_to(&west, "moved")],
        ["shop-b", "shop-a"]
    );
    assert_eq!(named(), [true, true, false]);
    assert!(
        json!(findings(&west, "not_ready"))
            .to_string()
            .contains("the alias [moved]")
    );
    for alias in ["rolled", "moved"] {
        west.must(
            200,
            "POST",
            &format!("/{alias}/_rollover/own-{alias}"),
            Some(&json!({"settings": {"number_of_replicas": 0}})),
        );
    }
    assert_eq!(named(), [true, true, false]);
    east.must(200, "PUT", "/read", None);
    assert_eq!(named(), [true; 3]);
    west.must(200, "DELETE", "/shop-a", None);
    assert_eq!(named(), [false; 3]);
}
