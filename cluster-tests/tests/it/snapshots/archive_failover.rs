//! The archive of a pair through changes of its leader.

use super::to_a_time::{
    ARCHIVE, KEY, RESTORE, archived, as_copy, files_below, index_with_base, node_with_repository,
    refused, restored,
};
use super::{LIMIT, Store, create_index, write};
use crate::cli::at;
use crate::groups::{definition, syncing};
use crate::lead::regions::GROUP;
use serde_json::{Value, json};
use std::path::PathBuf;
use tandem_cluster_tests::process::{TestNode, assert_same, eventually};

/// Starts a leader and its standby. `shop-1` has a base and later operations, and `shop-2` has only
/// operations.
pub(super) fn pair(store: &Store, archive_settings: &Value) -> [TestNode; 2] {
    let east = node_with_repository(store, "east");
    let west = store.node("west");
    for (node, other) in [(&east, "west"), (&west, "east")] {
        let allowlist =
            json!({"persistent": {"plugins.replication.standby.allowed_clusters": [other]}});
        node.must(200, "PUT", "/_cluster/settings", Some(&allowlist));
    }
    index_with_base(&east, "shop-1", 2, 32);
    create_index(&east, "shop-2", 1, 0);
    write(&east, "shop-2", 0..5, 32);
    definition(&west, &east);
    let mut group = definition(&east, &west);
    group["standby"] = true.into();
    west.must(200, "PUT", GROUP, Some(&group));
    syncing(&west, 2);
    east.must(200, "PUT", ARCHIVE, Some(archive_settings));
    await_standby(&east, &west);
    [east, west]
}

fn timeline(node: &TestNode) -> Value {
    node.must(200, "GET", ARCHIVE, None)["timeline"].take()
}

pub(super) fn await_standby(leader: &TestNode, standby: &TestNode) {
    archived(leader);
    syncing(standby, 2);
    eventually(LIMIT, "the standby knows the leader's timeline", || {
        timeline(standby) == timeline(leader)
    });
}

fn bases(store: &Store) -> Vec<PathBuf> {
    let mut files = files_below(&store.folder.path().join("r/tandem/archive"));
    files.retain(|path| path.to_string_lossy().contains("/bases/"));
    files
}

#[test]
fn ci_switchovers_upload_no_base_and_every_time_across_them_restores() {
    let store = Store::folder();
    let mut nodes = pair(&store, &json!({"encrypt": true}));
    let first = timeline(&nodes[0]);
    let began = archived(&nodes[0]);
    let stored = bases(&store);
    for round in 1..=3 {
        for index in ["shop-1", "shop-2"] {
            write(&nodes[0], index, round * 10..round * 10 + 15, 48);
        }
        nodes[1].must(
            200,
            "POST",
            &format!("{GROUP}/_switchover?wait_for_completion=true"),
            None,
        );
        nodes.reverse();
        await_standby(&nodes[0], &nodes[1]);
    }
    write(&nodes[0], "shop-1", 0..3, 64);
    let ended = archived(&nodes[0]);
    assert_eq!(bases(&store), stored);

    let empty = node_with_repository(&store, "empty");
    for at in (began..ended).step_by((ended - began) as usize / 30 + 1) {
        empty.must(
            200,
            "POST",
            &format!("{RESTORE}?dry_run=true"),
            Some(&json!({"at": at, "key": KEY})),
        );
    }
    let removed = nodes[0].must(
        200,
        "DELETE",
        &format!(
            "{ARCHIVE}/_repository/r/_timeline/{}",
            first.as_str().unwrap()
        ),
        None,
    );
    assert_eq!(removed["partly_kept"], json!([first]));
    restored(&empty, "done", &json!({"at": "latest", "key": KEY}));
    for index in ["shop-1", "shop-2"] {
        assert_same(&empty.documents(index), &nodes[0].documents(index));
    }
}

#[test]
fn ci_the_commands_show_one_range_across_a_switchover() {
    let store = Store::folder();
    let [east, west] = pair(&store, &json!({}));
    let first = east.must(200, "GET", &format!("{ARCHIVE}/_repository/r"), None)["timelines"][0]["from_millis"].as_i64().unwrap();
    west.must(
        200,
        "POST",
        &format!("{GROUP}/_switchover?wait_for_completion=true"),
        None,
    );
    await_standby(&west, &east);
    for words in [
        "archive status",
        "archive restore r --at latest --indices shop-2 --prefix old- --dry-run",
    ] {
        let shown = at(&west, words).printed;
        assert!(
            shown.contains(&format!(
                "can be restored from {}",
                tandem_common::units::iso_time(first)
            )),
            "{shown}"
        );
        assert!(
            !shown.contains(timeline(&west).as_str().unwrap()) && !shown.contains("earlier"),
            "{shown}"
        );
    }
}

#[test]
fn ci_removing_the_plain_timelines_oldest_first_leaves_none_of_their_bases() {
    let store = Store::folder();
    let [east, west] = pair(&store, &json!({}));
    let first = timeline(&east);
    west.must(
        200,
        "POST",
        &format!("{GROUP}/_switchover?wait_for_completion=true"),
        None,
    );
    await_standby(&west, &east);
    let second = timeline(&west);
    let plain_bases = bases(&store);
    west.must(200, "PUT", ARCHIVE, Some(&json!({"encrypt": true})));
    eventually(LIMIT, "the encrypted timeline has begun", || {
        timeline(&west) != second
    });
    archived(&west);
    for id in [first, second] {
        assert!(plain_bases.iter().any(|path| path.exists()));
        west.must(
            200,
            "DELETE",
            &format!("{ARCHIVE}/_repository/r/_timeline/{}", id.as_str().unwrap()),
            None,
        );
    }
    assert!(
        !plain_bases.iter().any(|path| path.exists()),
        "{:?}",
        bases(&store)
    );
}

#[test]
fn ci_a_failover_inherits_no_lost_write_and_a_rejoin_ends_the_old_timeline() {
    let store = Store::folder();
    let [mut east, mut west] = pair(&store, &json!({}));
    let stored = bases(&store);
    west.kill();
    write(&east, "shop-1", 1_000..1_010, 32);
    let mut before = as_copy(archived(&east), "shop-1", "before");
    // The idle time after the last mark becomes part of the gap that the restart records, if the
    // failover is slow.
    let plan = east.must(
        200,
        "POST",
        &format!("{RESTORE}?dry_run=true"),
        Some(&before),
    )["plan"]
        .take();
    before["at"] = plan["at_millis"].clone();
    let with_lost_writes = east.documents("shop-1");
    east.kill();
    west.restart();
    west.must(
        200,
        "GET",
        "/_cluster/health?wait_for_status=yellow&wait_for_no_initializing_shards=true",
        None,
    );
    west.must(200, "POST", &format!("{GROUP}/_promote"), None);
    write(&west, "shop-1", 2_000..2_020, 32);
    archived(&west);
    assert_eq!(bases(&store), stored);

    // Until it rejoins, the former leader archives beside the new one.
    east.restart();
    east.must(
        200,
        "PUT",
        "/_ingest/pipeline/late",
        Some(&json!({"processors": []})),
    );
    archived(&east);
    let empty = node_with_repository(&store, "empty");
    let latest = json!({"at": "latest", "indices": "shop-1"});
    refused(&empty, 409, &latest, "more than one cluster");
    east.must(
        200,
        "POST",
        &format!("{GROUP}/_rejoin?wait_for_completion=true"),
        Some(&json!({"leader_alias": "leader"})),
    );
    eventually(LIMIT, "the latest state needs no choice", || {
        empty
            .client()
            .json("POST", &format!("{RESTORE}?dry_run=true"), Some(&latest))
            .is_ok_and(|(status, _)| status == 200)
    });
    let warnings = restored(&empty, "done", &latest)["plan"]["warnings"].to_string();
    assert!(!warnings.contains("also has timeline"), "{warnings}");
    let from = west.must(200, "GET", ARCHIVE, None)["restorable_from_millis"].as_i64();
    let events = west.must(
        200,
        "GET",
        &format!("{ARCHIVE}/_repository/r/_events"),
        None,
    )["events"]
        .take();
    let covers_new_leader = |event: &Value| {
        event["before_millis"].as_i64() < from && event["at_millis"].as_i64() > from
    };
    assert!(
        !events.as_array().unwrap().iter().any(covers_new_leader),
        "{events}"
    );
    assert_same(&empty.documents("shop-1"), &west.documents("shop-1"));
    restored(&empty, "done", &before);
    assert_same(&empty.documents("before"), &with_lost_writes);
}

#[test]
fn ci_a_standby_that_has_missed_the_switch_to_encryption_encrypts_after_its_promotion() {
    let store = Store::folder();
    let [mut east, west] = pair(&store, &json!({}));
    west.must(200, "POST", &format!("{GROUP}/_pause"), None);
    east.must(200, "PUT", ARCHIVE, Some(&json!({"encrypt": true})));
    archived(&east);
    east.kill();
    west.must(200, "POST", &format!("{GROUP}/_promote"), None);
    let mut body = as_copy(archived(&west), "shop-1", "copy");
    body["key"] = KEY.replace('A', "E").into();
    refused(&west, 400, &body, "is encrypted");
}

#[test]
fn ci_a_leader_without_a_connection_to_its_standby_encrypts_and_the_standby_continues() {
    let store = Store::folder();
    let [mut east, west] = pair(&store, &json!({}));
    east.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {"cluster.remote.leader.seeds": null}})),
    );
    east.must(200, "PUT", ARCHIVE, Some(&json!({"encrypt": true})));
    await_standby(&east, &west);
    east.kill();
    west.must(200, "POST", &format!("{GROUP}/_promote"), None);
    archived(&west);
    assert_eq!(west.must(200, "GET", ARCHIVE, None)["encrypted"], true);
}
