//! Online reindex with a standby, other followers and the archive.

use super::*;
use crate::groups::{clusters, definition, syncing};
use crate::protect::{self, Clusters, wait_until_leading, wait_until_ready};
use tandem_cluster_tests::process::{follow, level, replication_status};
use tandem_common::env::clock::wall_millis;

const KEY: &str = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";
const GROUP: &str = "/_plugins/_replication/_group/shop";

fn protected() -> Clusters {
    let clusters = Clusters::start(TestNode::secure);
    fill(&clusters.east, 300);
    clusters.protect("--without-standby continue").ends_with(0);
    clusters.west.must(200, "POST", "/shop/_refresh", None);
    clusters
}

#[test]
fn ci_a_standby_switches_with_its_leader_and_stays_ready() {
    let clusters = protected();
    let Clusters { east, west, .. } = &clusters;
    let traffic = [
        Traffic::start(east.client(), "e", 300),
        Traffic::start(west.client(), "w", 300),
    ];
    send(west, 400, "POST", ALTER, json!({}));
    for shards in [4, 2, 3] {
        alter(east, json!({"shards": shards}));
    }
    traffic
        .into_iter()
        .for_each(|traffic| traffic.check(&[east, west]));
    eventually_seen(
        LIMIT,
        "the standby has switched",
        || shards(west),
        |shards| shards == "3",
    );

    send(
        east,
        200,
        "PUT",
        "/_index_template/logs",
        json!({"index_patterns": ["logs"], "data_stream": {}}),
    );
    send(east, 201, "POST", "/logs/_doc", json!({"@timestamp": 1}));
    send(
        east,
        200,
        "POST",
        "/.ds-logs-000001/_alter",
        json!({"shards": 2}),
    );
    eventually_seen(
        LIMIT,
        "it is done",
        || get(east, "/.ds-logs-000001/_alter"),
        |status| status["state"] == "done",
    );
    send(west, 201, "POST", "/logs/_doc", json!({"@timestamp": 2}));
    eventually_seen(
        LIMIT,
        "the stream has switched",
        || get(west, "/logs/_count"),
        |found| found["count"] == 2 && found["_shards"]["total"] == 2,
    );
    let old_index = get(east, "/.ds-logs-000001/_alter")["old_index_id"].take();
    send(
        east,
        200,
        "POST",
        &format!(
            "/_plugins/_replication/_deleted/{}/_restore",
            old_index.as_str().unwrap()
        ),
        json!({"index": "old"}),
    );
    let old_at_standby = || {
        west.client()
            .json("GET", "/_cat/indices/ol*?format=json", None)
            .unwrap()
            .1
    };
    eventually_seen(
        LIMIT,
        "the standby has the old backing index",
        old_at_standby,
        |rows| rows[0]["index"] == "old",
    );
    wait_until_ready(&west.client());
}

#[test]
fn ci_a_failover_abandons_the_run_and_keeps_the_old_index() {
    let mut clusters = protected();
    start_slowly(&clusters.east, json!({"shards": 2}));
    wait_until_ready(&clusters.west.client());
    clusters.east.kill();
    wait_until_leading(&clusters.west.client());
    clusters.east.restart();
    ends_as(&clusters.east, "failed");
    let group = || get(&clusters.east, &format!("{}/_status", protect::GROUP));
    eventually_seen(LIMIT, "the copy is gone", group, |group| {
        !group.to_string().contains(".ALTER.")
    });
    wait_until_ready(&clusters.east.client());
    assert_eq!(shards(&clusters.west), "1");
    alter(&clusters.west, json!({"shards": 2}));
    assert_eq!(get(&clusters.west, "/shop/_count")["count"], 300);
}

/// Leaves 21 documents in two shards, one of them written after the switch.
fn alter_under_delay(east: &TestNode, west: &TestNode, delay: &str) {
    fill(east, 20);
    let mut group = definition(east, west);
    group["pattern"] = json!("shop");
    group["apply_delay"] = json!(delay);
    send(west, 200, "PUT", GROUP, group);
    syncing(west, 1);
    alter(east, json!({"shards": 2}));
    send(east, 201, "PUT", "/shop/_doc/later", json!({}));
}

#[test]
fn ci_a_delayed_group_promotes_the_new_index_by_its_name() {
    for target in ["received", "moment", "before_deletion_of"] {
        let [east, west] = clusters(["east", "west"]);
        alter_under_delay(&east, &west, "1h");
        let moments = || {
            get(&west, &format!("{GROUP}/_moments?verbose=true"))["moments"]
                .as_array()
                .unwrap()
                .clone()
        };
        let operations = |moment: &Value| -> i64 {
            let checkpoints = moment["indices"]["shop"]
                .as_array()
                .filter(|shards| shards.len() == 2);
            checkpoints
                .into_iter()
                .flatten()
                .map(|checkpoint| checkpoint.as_i64().unwrap() + 1)
                .sum()
        };
        let newest = || moments().pop().unwrap();
        let moment = eventually_seen(LIMIT, "the last write has arrived", newest, |moment| {
            operations(moment) == 21 && moment["common"] == true
        });
        assert!(
            moments()
                .iter()
                .all(|moment| moment["before_deletion_of"].is_null()),
            "a switch is no deletion"
        );

        let mut request = json!({"indices": ["shop"]});
        if target == "moment" {
            send(
                &east,
                200,
                "POST",
                "/shop/_delete_by_query",
                json!({"query": {"match_all": {}}}),
            );
            request["moment"] = moment["moment"].clone();
        } else if target == "before_deletion_of" {
            east.must(200, "DELETE", "/shop", None);
            eventually_seen(LIMIT, "the deletion has arrived", newest, |moment| {
                moment["indices"]["shop"].is_null()
            });
            send(
                &west,
                400,
                "POST",
                &format!("{GROUP}/_promote"),
                request.clone(),
            );
            request["before_deletion_of"] = json!("shop");
        }
        send(&west, 200, "POST", &format!("{GROUP}/_promote"), request);
        send(
            &west,
            201,
            "PUT",
            "/shop/_doc/promoted?refresh=true",
            json!({}),
        );
        west.must(200, "POST", "/shop/_refresh", None);
        let found = get(&west, "/shop/_count");
        assert_eq!(
            (&found["count"], &found["_shards"]["total"]),
            (&json!(22), &json!(2)),
            "{target}"
        );
    }
}

#[test]
fn ci_a_delayed_group_switches_after_its_delay_or_at_its_promotion() {
    for delay in ["3s", "1h"] {
        let [east, west] = clusters(["east", "west"]);
        alter_under_delay(&east, &west, delay);
        if delay == "1h" {
            assert_eq!(shards(&west), "1");
            send(&west, 200, "POST", &format!("{GROUP}/_promote"), json!({}));
        }
        eventually_seen(
            LIMIT,
            "it has switched",
            || get(&west, "/sh*/_count"),
            |found| found["count"] == 21 && found["_shards"]["total"] == 2,
        );
    }
}

#[test]
fn ci_a_follower_outside_a_group_is_left_only_on_request() {
    let [east, west] = clusters(["east", "west"]);
    fill(&east, 20);
    follow(&east, &west, "shop", "shop");
    level(&west, "shop", 19);
    send(&east, 200, "POST", ALTER, json!({}));
    status_when(&east, |status| {
        status["waiting_for"]
            .to_string()
            .contains("leave_followers")
    });
    east.must(200, "POST", "/shop/_alter/_cancel", None);
    ends_as(&east, "cancelled");
    alter(&east, json!({"leave_followers": true}));
    eventually_seen(
        LIMIT,
        "the follower has paused",
        || replication_status(&west, "shop"),
        |status| status["status"] == "PAUSED",
    );
    assert_eq!(get(&west, "/shop/_count")["count"], 20);
}

#[test]
fn ci_the_archive_restores_one_index_at_any_time() {
    let folder = tempfile::tempdir().unwrap();
    let node = TestNode::start_with(
        NODE,
        "alter",
        &[&format!("path.repo={}", folder.path().display())],
    );
    send(
        &node,
        200,
        "PUT",
        "/_snapshot/r",
        json!({"type": "fs", "settings": {"location": folder.path()}}),
    );
    send(
        &node,
        200,
        "PUT",
        "/_plugins/_archive",
        json!({"repository": "r", "interval": "100ms", "key": KEY}),
    );
    fill(&node, 200);
    start_slowly(&node, json!({"shards": 2}));
    let during = wall_millis();
    unthrottle(&node);
    ends_as(&node, "done");
    let switched = wall_millis();
    let has_passed =
        |status: &Value| status["restorable_to_millis"].as_i64() > Some(switched + 500);
    eventually_seen(
        LIMIT,
        "the archive has caught up",
        || get(&node, "/_plugins/_archive"),
        has_passed,
    );
    for at in [during, switched, switched + 150, switched + 500] {
        let restore = json!({"at": at, "indices": "sh*", "rename_pattern": "shop", "rename_replacement": format!("at{at}")});
        send(
            &node,
            200,
            "POST",
            "/_plugins/_archive/_repository/r/_restore?wait_for_completion=true",
            restore,
        );
        assert_eq!(get(&node, &format!("/at{at}*/_count"))["count"], 200);
    }
}
