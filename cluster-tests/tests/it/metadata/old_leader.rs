//! A leader or a follower that is started from an old copy of its disks.

use super::deleted::deleted_path;
use super::replacements::{following_by_a_rule, shrink};
use super::*;
use crate::groups::{clusters, create, definition, has, status_when, syncing, write};
use crate::lead::regions::{failover, write_eventually};
use tandem_cluster_tests::process::{copy_folder, follow, replication_status};
use tempfile::TempDir;

fn copy_disks(node: &mut TestNode) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    node.pause();
    copy_folder(&node.data(), &folder.path().join("data"));
    node.resume();
    folder
}

fn put_back(node: &mut TestNode, copy: &TempDir) {
    node.kill();
    node.wipe();
    copy_folder(&copy.path().join("data"), &node.data());
    node.restart();
}

fn set(node: &TestNode, persistent: &Value) {
    put(
        node,
        "/_cluster/settings",
        &json!({"persistent": persistent}),
    );
}

fn put_pipeline(node: &TestNode, id: &str, description: &str) {
    put(
        node,
        &format!("/_ingest/pipeline/{id}"),
        &json!({"description": description, "processors": []}),
    );
}

fn pipelines(node: &TestNode) -> Vec<String> {
    let all = get(node, "/_ingest/pipeline");
    all.as_object()
        .unwrap()
        .iter()
        .map(|(id, pipeline)| format!("{id} {}", pipeline["description"].as_str().unwrap()))
        .collect()
}

fn allow_standby(east: &TestNode, west: &TestNode) {
    set(
        east,
        &json!({"plugins.replication.standby.allowed_clusters": ["west"]}),
    );
    set(
        west,
        &json!({"plugins.replication.standby.allowed_clusters": ["east"], "plugins.replication.replicate.delete_index": true}),
    );
}

/// Copies east's disks, changes indices and definitions, and starts east from the copy.
fn lose_a_week(east: &mut TestNode, west: &TestNode) {
    put_pipeline(east, "changed", "old");
    put_pipeline(east, "dropped", "old");
    let copy = copy_disks(east);
    create_behind(east, "shop-new", "new");
    write(east, "shop-new", "1");
    east.must(200, "DELETE", "/_ingest/pipeline/dropped", None);
    put_pipeline(east, "changed", "new");
    put_pipeline(east, "made", "new");
    becomes(["changed new", "made new"], || pipelines(west));
    becomes(true, || has(west, "new", "1"));
    put_back(east, &copy);
    // The versions of the old copy pass those that the standby has seen.
    (0..40).for_each(|turn| {
        set(
            east,
            &json!({"cluster.routing.allocation.node_concurrent_recoveries": 2 + turn}),
        )
    });
    let status = status_when(west, "the group is paused", |status| {
        status["status"] == "PAUSED"
    });
    assert!(
        status["reason"]
            .as_str()
            .unwrap()
            .contains("put back to an older state"),
        "{status}"
    );
    assert_eq!(pipelines(west), ["changed new", "made new"]);
    assert!(has(west, "new", "1"));
    west.must(400, "POST", &format!("{GROUP}/_resume"), None);
}

#[test]
fn ci_a_protected_standby_keeps_what_it_has_until_it_is_promoted() {
    let mut regions = Regions::start();
    let [east, west] = &mut regions.sides;
    allow_standby(east, west);
    create(east, "shop-orders");
    let failover_of = json!({"witnesses": ["w"], "lease": "30s"});
    put(
        west,
        GROUP,
        &json!({"leader_alias": "east", "pattern": "shop-*", "standby": true, "synchronous": true, "failover": failover_of}),
    );
    assert_eq!(regions.leader_with_heir(), EAST);
    let [east, west] = &mut regions.sides;
    lose_a_week(east, west);
    assert_eq!(failover(west)["takeover"]["eligible"], false);

    switch_to(&regions, WEST);
    write_eventually(&regions.sides[WEST], 1);
    for side in &regions.sides {
        assert_eq!(pipelines(side), ["changed new", "made new"]);
        assert!(has(side, "new", "1"));
    }
}

#[test]
fn a_forced_resume_takes_the_older_state_and_what_it_gives_up_can_be_restored() {
    let [mut east, west] = clusters(["east", "west"]);
    allow_standby(&east, &west);
    create(&east, "shop-orders");
    let mut group = definition(&east, &west);
    group["standby"] = json!(true);
    put(&west, GROUP, &group);
    syncing(&west, 1);
    lose_a_week(&mut east, &west);

    west.must(
        200,
        "POST",
        &format!("{GROUP}/_resume"),
        Some(&json!({"force_resume": true})),
    );
    becomes(["changed old", "dropped old"], || pipelines(&west));
    syncing(&west, 1);
    assert_eq!(retired_names(&west), ["shop-new"]);
    west.must(
        200,
        "POST",
        &format!("{}/_restore", deleted_path(&west, "made")),
        None,
    );
    let restore = format!("{}/_restore", deleted_path(&west, "changed"));
    west.must(400, "POST", &restore, None);
    west.must(200, "POST", &restore, Some(&json!({"overwrite": true})));
    assert_eq!(pipelines(&east), ["changed new", "dropped old", "made new"]);
    assert_eq!(pipelines(&west), pipelines(&east));
}

#[test]
fn a_single_follower_and_a_rule_keep_their_index_and_their_pipelines() {
    let [mut east, west] = clusters(["east", "west"]);
    set(
        &west,
        &json!({"plugins.replication.replicate.delete_index": true}),
    );
    put_pipeline(&east, "changed", "old");
    let copy = copy_disks(&mut east);
    create_behind(&east, "orders", "new");
    write(&east, "orders", "1");
    follow(&east, &west, "orders", "orders");
    put_pipeline(&east, "changed", "new");
    let mut rule = definition(&east, &west);
    (rule["name"], rule["pipelines"]) = (json!("shop"), json!(["*"]));
    west.must(200, "POST", &format!("{CCR}/_autofollow"), Some(&rule));
    becomes(["changed new"], || pipelines(&west));
    becomes(true, || has(&west, "new", "1"));

    put_back(&mut east, &copy);
    becomes(true, || {
        replication_status(&west, "orders")["reason"]
            .as_str()
            .is_some_and(|why| why.contains("put back"))
    });
    becomes(true, || {
        get(&west, &format!("{CCR}/autofollow_stats"))
            .to_string()
            .contains("put back")
    });
    assert!(has(&west, "new", "1"));
    assert_eq!(pipelines(&west), ["changed new"]);
}

#[test]
fn a_single_follower_keeps_a_newer_alias_until_it_is_resumed_by_force() {
    let [mut east, west] = clusters(["east", "west"]);
    create_behind(&east, "orders", "old");
    write(&east, "orders", "1");
    follow(&east, &west, "orders", "orders");
    becomes(true, || has(&west, "old", "1"));
    let copy = copy_disks(&mut east);
    east.must(200, "PUT", "/orders/_alias/new", None);
    becomes(true, || has(&west, "new", "1"));

    put_back(&mut east, &copy);
    becomes(true, || {
        replication_status(&west, "orders")["reason"]
            .as_str()
            .is_some_and(|why| why.contains("put back"))
    });
    east.must(200, "PUT", "/orders/_alias/other", None);
    let resume = format!("{CCR}/orders/_resume");
    west.must(400, "POST", &resume, Some(&json!({})));
    assert!(has(&west, "new", "1"));

    write(&east, "orders", "2");
    west.must(200, "POST", &resume, Some(&json!({"force_resume": true})));
    becomes(true, || has(&west, "other", "2"));
    assert!(!has(&west, "new", "1"));
}

#[test]
fn nightly_a_follower_that_has_not_noticed_an_old_copy_neither_switches_over_nor_takes_a_field_of_another_type()
 {
    let [mut east, west] = clusters(["east", "west"]);
    create(&east, "orders");
    follow(&east, &west, "orders", "orders");
    let copy = copy_disks(&mut east);
    put(
        &east,
        "/orders/_mapping",
        &json!({"properties": {"later": {"type": "keyword"}}}),
    );
    becomes(true, || {
        get(&west, "/orders/_mapping").to_string().contains("later")
    });
    create(&east, "newer");
    follow(&east, &west, "newer", "newer");
    write(&east, "newer", "1");
    becomes(true, || has(&west, "newer", "1"));
    // Paused by hand, they cannot notice.
    for index in ["orders", "newer"] {
        west.must(
            200,
            "POST",
            &format!("{CCR}/{index}/_pause"),
            Some(&json!({})),
        );
    }
    put_back(&mut east, &copy);
    put(
        &east,
        "/orders/_mapping",
        &json!({"properties": {"later": {"type": "long"}}}),
    );

    for (verb, body, reason) in [
        ("_switchover", json!({"indices": ["newer"]}), "put back"),
        (
            "orders/_resume",
            json!({"force_resume": true}),
            "older mapping",
        ),
    ] {
        becomes(true, || {
            let answer = west
                .client()
                .json("POST", &format!("{CCR}/{verb}"), Some(&body));
            answer.is_ok_and(|(status, refusal)| {
                status == 400 && refusal.to_string().contains(reason)
            })
        });
    }
}

#[test]
fn nightly_a_group_does_not_switch_over_while_a_member_has_documents_that_its_leader_has_lost() {
    let [mut east, west] = clusters(["east", "west"]);
    create(&east, "shop-a");
    put(&west, GROUP, &definition(&east, &west));
    write(&east, "shop-a", "1");
    syncing(&west, 1);
    let copy = copy_disks(&mut east);
    write(&east, "shop-a", "2");
    becomes(true, || has(&west, "shop-a", "2"));
    put_back(&mut east, &copy);
    becomes(true, || {
        replication_status(&west, "shop-a")["status"] == "PAUSED"
    });
    for verb in ["_switchover", "_rejoin"] {
        let refusal = west.must(400, "POST", &format!("{GROUP}/{verb}"), Some(&json!({})));
        assert!(
            refusal.to_string().contains("[shop-a] is paused"),
            "{verb}: {refusal}"
        );
    }
    let promoted = west.must(200, "POST", &format!("{GROUP}/_promote"), Some(&json!({})));
    assert!(
        promoted
            .to_string()
            .contains("the leader was restored from a backup"),
        "{promoted}"
    );
}

#[test]
fn ci_a_rule_goes_on_after_a_failback_to_the_old_copy() {
    let [mut east, west] = following_by_a_rule();
    let copy = copy_disks(&mut east);
    create(&east, "shop-new");
    write(&east, "shop-new", "1");
    becomes(true, || has(&west, "shop-new", "1"));
    put_back(&mut east, &copy);
    becomes(true, || {
        get(&west, &format!("{CCR}/_readiness"))
            .to_string()
            .contains("a rule follows no new index")
    });

    west.must(
        200,
        "POST",
        &format!("{CCR}/_promote"),
        Some(&json!({"pattern": "shop-*"})),
    );
    set(&east, &json!({"cluster.remote.west.seeds": [west.seed()]}));
    let failback = json!({"indices": ["shop-*"], "rules": true, "leader_alias": "west"});
    let ended = east.must(
        200,
        "POST",
        &format!("{CCR}/_failback?wait_for_completion=true"),
        Some(&failback),
    );
    assert_eq!(ended["state"], "done", "{ended}");
    create(&east, "shop-later");
    write(&east, "shop-later", "1");
    becomes(true, || has(&west, "shop-later", "1"));
}

#[test]
fn a_rule_without_definitions_starts_no_index_of_an_old_copy_until_it_is_created_again() {
    let [mut east, west] = following_by_a_rule();
    set(
        &west,
        &json!({"plugins.replication.replicate.delete_index": true}),
    );
    let copy = copy_disks(&mut east);
    shrink(&east);
    becomes(["shop-small"], || indices(&west));

    put_back(&mut east, &copy);
    becomes(true, || {
        get(&west, &format!("{CCR}/autofollow_stats"))
            .to_string()
            .contains("put back")
    });
    assert_eq!(indices(&west), ["shop-small"]);

    let mut rule = definition(&east, &west);
    rule["name"] = json!("shop");
    west.must(
        200,
        "DELETE",
        &format!("{CCR}/_autofollow"),
        Some(&json!({"leader_alias": rule["leader_alias"], "name": "shop"})),
    );
    west.must(200, "POST", &format!("{CCR}/_autofollow"), Some(&rule));
    becomes(["shop-big", "shop-small"], || indices(&west));
}

#[test]
fn an_index_that_the_old_copy_deletes_unseen_is_retired_with_its_newer_documents() {
    let [mut east, mut west] = clusters(["east", "west"]);
    set(
        &west,
        &json!({"plugins.replication.replicate.delete_index": true}),
    );
    create(&east, "shop-orders");
    write(&east, "shop-orders", "1");
    put(&west, GROUP, &definition(&east, &west));
    syncing(&west, 1);
    create(&east, "single");
    write(&east, "single", "1");
    follow(&east, &west, "single", "single");
    becomes(true, || has(&west, "single", "1"));
    let copy = copy_disks(&mut east);
    write(&east, "shop-orders", "2");
    becomes(true, || has(&west, "shop-orders", "2"));
    west.kill();
    put_back(&mut east, &copy);
    east.must(200, "DELETE", "/shop-orders,single", None);
    west.restart();

    becomes(["shop-orders", "single"], || retired_names(&west));
    west.must(
        200,
        "POST",
        &format!("{CCR}/shop-orders/_stop"),
        Some(&json!({})),
    );
    becomes(true, || has(&west, "shop-orders", "2"));
}

#[test]
fn ci_a_synchronous_follower_is_complete_only_if_it_has_caught_up_since_it_started() {
    let [mut east, mut west] = clusters(["east", "west"]);
    set(
        &east,
        &json!({"plugins.replication.leader.may_hold_writes": ["west"]}),
    );
    create(&east, "shop-orders");
    let mut group = definition(&east, &west);
    group["synchronous"] = json!(true);
    put(&west, GROUP, &group);
    let await_state = |west: &TestNode, state: &str| {
        becomes(state, || {
            get(west, &format!("{GROUP}/_status"))["tandem"]["synchronous"]["state"].take()
        })
    };
    await_state(&west, "complete");
    west.kill();
    west.restart();
    write_eventually(&east, 1);
    await_state(&west, "complete");

    let copy = copy_disks(&mut west);
    write_eventually(&east, 2);
    east.kill();
    put_back(&mut west, &copy);
    await_state(&west, "joining");
    let report =
        west.must(200, "POST", &format!("{GROUP}/_promote"), None)["indices"]["shop-orders"].take();
    assert_eq!(report["synchronous"]["state"], "joining");
    assert!(
        report["warning"]
            .as_str()
            .is_some_and(|warning| warning.contains("an old copy")),
        "{report}"
    );
}
