//! Tests of the checks, on responses in the format that nodes return.

use super::*;
use serde_json::{Value, from_value, json};
use tandem_api::alter::{AlterStatus, CATCHING_UP};
use tandem_api::overview::{Follower, Group, Overview};

/// Each finding as `severity check: message`, followed by its commands.
fn found(facts: &Facts) -> Vec<String> {
    let line = |one: &Finding| {
        format!(
            "{} {}: {} | {}",
            one.severity,
            one.check,
            one.message,
            one.commands.join("; ")
        )
    };
    examine(facts, Duration::from_secs(60))
        .iter()
        .map(line)
        .collect()
}

#[track_caller]
fn assert_finds(facts: &Facts, expected: &[&[&str]]) {
    let found = found(facts);
    assert_eq!(found.len(), expected.len(), "{found:#?}");
    for (line, parts) in found.iter().zip(expected) {
        assert!(
            parts.iter().all(|part| line.contains(part)),
            "{line} lacks one of {parts:?}"
        );
    }
}

fn node(name: &str, available_gb: u64, open_files: u64, files_max: u64) -> Value {
    let fs = json!({"total": {"total_in_bytes": 1_000u64 << 30, "available_in_bytes": available_gb << 30}});
    json!({"name": name, "fs": fs, "process": {"open_file_descriptors": open_files, "max_file_descriptors": files_max}})
}

#[test]
fn disks_are_judged_by_the_watermarks_of_the_cluster() {
    let node_stats =
        json!({"nodes": {"1": node("a", 50, 9, 65_535), "2": node("b", 1, 9, 65_535)}});
    let settings = json!({"defaults": {"cluster.routing.allocation.disk.watermark.low": "85%"}});
    let mut facts = Facts {
        node_stats,
        settings,
        ..Facts::default()
    };
    assert_finds(&facts, &[&["problem disk", "of b has 1gb", "flood stage"]]);
    facts.settings["persistent"] = json!({"cluster.routing.allocation.disk.watermark.low": "85%"});
    assert_finds(
        &facts,
        &[
            &["problem disk"],
            &["warning disk", "of a has 50gb", "low watermark"],
        ],
    );
}

#[test]
fn a_large_disk_is_judged_by_its_data_and_only_warned_of_until_that_is_enforced() {
    for (enforced_from, expected) in [
        (
            json!("low"),
            &["problem disk", "has 20gb", "at the flood stage"],
        ),
        (
            Value::Null,
            &[
                "warning disk",
                "has 20gb",
                "the flood stage asks for 49gb beside 980gb of data",
            ],
        ),
    ] {
        let mut full = node("a", 20, 9, 65_535);
        full["fs"]["tandem"] =
            json!({"data_in_bytes": 980u64 << 30, "watermarks_enforced_from": enforced_from});
        assert_finds(
            &Facts {
                node_stats: json!({"nodes": {"1": full}}),
                ..Facts::default()
            },
            &[expected],
        );
    }
}

#[test]
fn unresponsive_nodes_low_file_limits_and_old_versions_are_reported() {
    let failures = json!([{"node_id": "3", "caused_by": {"reason": "timed out"}}]);
    let facts = Facts {
        state: json!({"nodes": {"3": {"name": "c"}}, "metadata": {"cluster_coordination": {"last_committed_config": ["1", "2", "3"]}}}),
        node_stats: json!({"_nodes": {"failures": failures}, "nodes": {"1": node("a", 500, 9, 1_024), "2": node("b", 500, 9_000, 10_000)}}),
        node_info: json!({"nodes": {"1": {"name": "a", "build_hash": "0.1.0"}, "2": {"name": "b", "build_hash": "0123456789", "jvm": {"version": "0.9.0"}}}}),
        ..Facts::default()
    };
    let expected: [&[&str]; 5] = [
        &["problem node_unreachable", "c does not answer: timed out"],
        &["problem file_limit", "b has 9,000"],
        &["warning voting_node_missing", "2 of 3"],
        &["warning file_limit", "only 1,024"],
        &["warning mixed_versions", "0.1.0 on a; 0.9.0 (0123456) on b"],
    ];
    assert_finds(&facts, &expected);
}

#[test]
fn memory_maps_near_their_limit_are_reported() {
    let with_maps = |name: &str, count: u64| {
        let mut node = node(name, 500, 9, 65_535);
        node["process"]["tandem"] = json!({"memory_maps": count, "max_memory_maps": 65_530});
        node
    };
    let nodes = json!({"1": with_maps("a", 52_000), "2": with_maps("b", 53_000), "3": node("older", 500, 9, 65_535)});
    assert_finds(
        &Facts {
            node_stats: json!({"nodes": nodes}),
            ..Facts::default()
        },
        &[&["problem map_limit", "b has 53,000"]],
    );
}

#[test]
fn a_certificate_is_named_once_unless_its_node_renews_it() {
    let own = json!({"subject_dn": "CN=n", "issuer_dn": "CN=ca,O=Tandem", "has_private_key": true, "not_after": "1970-01-02T00:00:00.000Z"});
    let authority = json!({"subject_dn": "CN=ca", "not_after": "1970-01-20T00:00:00.000Z"});
    let bought = json!({"subject_dn": "CN=web", "issuer_dn": "CN=shop", "has_private_key": true, "not_after": "1970-01-03T00:00:00.000Z"});
    let a = json!({"name": "a", "certificates": {"http": [bought], "transport": [own, authority]}});
    let b = json!({"name": "b", "certificates": {"http": [own, authority], "transport": [own, authority]}});
    let facts = Facts {
        certificates: json!({"nodes": {"1": a, "2": b}}),
        ..Facts::default()
    };
    assert_finds(
        &facts,
        &[
            &["problem certificate", "[CN=web] of a expires"],
            &["warning certificate", "[CN=ca] of a, b expires"],
        ],
    );
}

#[test]
fn a_warning_about_tls_is_left_out_only_if_the_certificates_tell_the_same() {
    let health = json!({"tls": {"warnings": ["of a new kind", "it expires"], "tandem": {"expiry_warnings": ["it expires"]}}});
    let facts = Facts {
        health,
        ..Facts::default()
    };
    assert_finds(&facts, &[&["of a new kind"], &["it expires"]]);
    assert_finds(
        &Facts {
            certificates: json!({"nodes": {}}),
            ..facts
        },
        &[&["of a new kind"]],
    );
}

#[test]
fn only_the_last_snapshot_of_a_repository_counts() {
    let snapshot = |state: &str, at: u64| json!({"snapshot": format!("s{at}"), "state": state, "start_time_in_millis": at, "reason": "why"});
    let mended = json!({"snapshots": [snapshot("FAILED", 1), snapshot("SUCCESS", 2)]});
    let broken = json!({"snapshots": [snapshot("SUCCESS", 1), snapshot("FAILED", 2), snapshot("IN_PROGRESS", 3)]});
    let facts = Facts {
        snapshots: vec![("a".to_owned(), Ok(mended)), ("b".to_owned(), Ok(broken))],
        ..Facts::default()
    };
    assert_finds(
        &facts,
        &[&[
            "problem snapshot",
            "b/s2, is FAILED: why",
            "tandem snapshot create b",
        ]],
    );
}

fn follower(status: &str, reason: &str, alias: &str, own: &Value) -> Value {
    json!({"status": status, "reason": reason, "leader_alias": alias, "leader_index": "a", "follower_index": "a", "tandem": own})
}

fn assessed(state: &str, reason: Option<&str>, mut own: Value) -> Value {
    own["protection"] = json!({"state": state, "health": "critical", "reason": reason, "data_loss": {"extent": "unknown", "description": ""}});
    own
}

fn contact(leader: &str) -> Value {
    json!({"lag": {"operations": 7, "bytes": 0, "seconds": 90.0}, "leader": leader})
}

/// Returns the `_followers` of one index.
fn followed_by_west(shards: &Value, own: &Value) -> Value {
    json!([{
        "follower_cluster": "west", "follower_cluster_uuid": "2", "follower_index": "a", "retained_operations": 0, "retained_bytes": 0,
        "shards": shards, "tandem": own,
    }])
}

fn group_shop(role: &str, indices: &Value, own: &Value) -> Overview {
    let peer = json!({"cluster_name": "east", "cluster_uuid": "1"});
    let status = json!({"name": "shop", "role": role, "peer": peer, "promotions": 0, "status": "SYNCING", "indices": indices, "tandem": own});
    let group = Group::from_status(from_value(status).unwrap()).unwrap();
    Overview {
        followers: group.followers.clone(),
        groups: vec![group],
        ..Overview::default()
    }
}

#[test]
fn followers_and_leases_get_the_remedy_of_the_runbook() {
    let statuses = json!({
        "a;b": follower("PAUSED", "AutoPaused: HistoryMismatchException", "north", &assessed("paused", Some("is paused"), json!({}))),
        "slow": follower("SYNCING", "", "north", &assessed("behind", None, contact("reachable"))),
        "cut": follower("SYNCING", "", "east", &assessed("disconnected", Some("is cut off"), contact("unreachable"))),
    });
    let followers = Follower::list(&from_value(statuses).unwrap()).unwrap();
    let lease = |age: u64, left: u64| {
        let shards = json!([{
            "shard": 0, "retaining_seq_no": 0, "retained_operations": 0, "retained_bytes": 0,
            "renewed_millis_ago": age, "expires_in_millis": left,
        }]);
        followed_by_west(&shards, &Value::Null)
    };
    let followed =
        from_value(json!({"old": lease(40_000, 10_000), "fresh": lease(1_000, 49_000)})).unwrap();
    let facts = Facts {
        replication: Overview {
            followers,
            followed,
            ..Overview::default()
        },
        remotes: json!({"east": {"connected": false}}),
        ..Facts::default()
    };
    let expected: [&[&str]; 4] = [
        &[
            "problem remote_unreachable",
            "tandem replication promote cut",
        ],
        &[
            "problem lease_expiring",
            "on old expires in 10s",
            "_forget_follower",
            "--confirm",
        ],
        &[
            "problem follower_paused",
            "tandem replication resume 'a;b' --force",
        ],
        &["warning follower_lag", "1.5m and 7 operations behind"],
    ];
    assert_finds(&facts, &expected);
}

#[test]
fn a_leader_that_is_alone_and_a_lost_witness_are_problems() {
    let synchronous = json!({
        "state": "alone", "confirmed": 0, "shards": [], "unconfirmed_operations": 0, "connected": false, "waiting_writes": 0,
        "alone_after": "1s",
    });
    let alone = followed_by_west(&json!([]), &json!({"synchronous": synchronous}));
    let followed = from_value(json!({"a": alone, "b": alone})).unwrap();
    let remedy = json!({"advice": "", "commands": []});
    let protection = json!({
        "health": "warning", "takes_writes": true, "data_loss": {"extent": "unknown", "description": ""},
        "problems": [{"kind": "witness_lost", "severity": "warning", "cluster": "north", "message": "[w] is silent", "remedy": remedy}],
    });
    let facts = Facts {
        replication: Overview {
            followed,
            ..group_shop("leader", &json!({}), &json!({"protection": protection}))
        },
        ..Facts::default()
    };
    assert_finds(
        &facts,
        &[
            &["problem witness_lost", "[w] is silent"],
            &["problem synchronous_alone", "west: a, b"],
        ],
    );
}

#[test]
fn a_leader_repeats_what_its_standby_says_or_that_it_could_not_ask() {
    let problems = json!([{"kind": "paused", "reason": "it is paused"}]);
    let readiness = json!({"ready": false, "leaders": [], "retired": [], "standbys": [
        {"group": "a", "cluster_name": "west", "ready": false, "problems": problems, "only_in_standby": [".app"]},
        {"group": "b", "cluster_name": "north", "ready": false, "problems": [], "only_in_standby": [], "not_asked": "refused"},
        {"group": "c", "cluster_name": "south", "ready": true, "problems": [], "only_in_standby": []},
    ]});
    let facts = Facts {
        readiness: from_value(readiness).unwrap(),
        ..Facts::default()
    };
    let expected: [&[&str]; 3] = [
        &[
            "warning standby_not_ready",
            "west is not ready",
            "it is paused",
        ],
        &[
            "warning standby_not_ready",
            "north could not be asked: refused",
        ],
        &["warning only_in_standby", ".app"],
    ];
    assert_finds(&facts, &expected);
}

#[test]
fn the_advice_for_a_delayed_deletion_is_to_undo_it_not_to_resume() {
    let member = follower(
        "PAUSED",
        "AutoPaused: IndexNotFoundException",
        "east",
        &json!({"group": {"name": "shop"}}),
    );
    let delay = json!({
        "apply_delay": "1h", "released": null, "earliest": null, "resynced": [], "held_operations": 0, "held_bytes": 0,
        "held_deletions": ["a"],
    });
    let facts = Facts {
        replication: group_shop("follower", &json!({"a": member}), &json!({"delay": delay})),
        ..Facts::default()
    };
    assert_finds(
        &facts,
        &[&[
            "warning held_deletion",
            "promote a --group shop --before-deletion-of a",
        ]],
    );
}

#[test]
fn a_manager_that_has_lost_its_quorum_is_a_problem_before_it_steps_down() {
    let state =
        json!({"metadata": {"cluster_coordination": {"last_committed_config": ["1", "2", "3"]}}});
    let facts = Facts {
        state,
        node_stats: json!({"nodes": {"1": node("a", 500, 9, 65_535)}}),
        ..Facts::default()
    };
    assert_finds(
        &facts,
        &[&[
            "problem no_quorum",
            "1 of 3 voting nodes (a), and a quorum is 2",
        ]],
    );
}

#[test]
fn an_index_with_the_tokens_of_an_earlier_release_is_named() {
    let state = json!({"metadata": {"indices": {"shop": {"tandem": {"old_tokens": ["kstem", "smartcn"]}}}}});
    let facts = Facts {
        state,
        ..Facts::default()
    };
    assert_finds(
        &facts,
        &[&["warning old_tokens", "[shop]", "[kstem, smartcn]"]],
    );
}

#[test]
fn only_an_alter_that_waits_is_named() {
    let alter = |index: &str, state: &str| AlterStatus {
        index: index.to_owned(),
        state: state.to_owned(),
        ..AlterStatus::default()
    };
    let alters = vec![
        alter("copying", "running"),
        AlterStatus {
            waiting_for: Some(CATCHING_UP.to_owned()),
            ..alter("busy", "running")
        },
        AlterStatus {
            refused_count: 2,
            ..alter("shop", "running")
        },
        AlterStatus {
            waiting_for: Some("a snapshot runs".to_owned()),
            ..alter("logs", "running")
        },
        AlterStatus {
            waiting_for: Some("a snapshot runs".to_owned()),
            waiting_seconds: Some(300),
            ..alter("long", "running")
        },
        AlterStatus {
            waiting_for: Some(CATCHING_UP.to_owned()),
            waiting_seconds: Some(300),
            ..alter("large", "running")
        },
        AlterStatus {
            waiting_for: Some(CATCHING_UP.to_owned()),
            waiting_seconds: Some(3_600),
            ..alter("swamped", "running")
        },
        AlterStatus {
            refused_count: 2,
            ..alter("ended", "cancelled")
        },
    ];
    let expected: [&[&str]; 4] = [
        &[
            "warning alter_waiting",
            "[shop]",
            "refuses 2 documents",
            "tandem alter shop --status",
        ],
        &[
            "warning alter_waiting",
            "[long] has been stuck for 5 minutes: a snapshot runs",
        ],
        &[
            "warning alter_waiting",
            "[swamped] has been stuck for 60 minutes",
        ],
        &["note alter_waiting", "[logs]", "a snapshot runs"],
    ];
    assert_finds(
        &Facts {
            alters,
            ..Facts::default()
        },
        &expected,
    );
}

#[test]
fn a_deletion_is_advised_only_where_it_is_known_to_stay_local() {
    let advises_deletion = |knows_replication: bool, replication: Overview| {
        let facts = Facts {
            node_stats: json!({"nodes": {"1": node("a", 1, 9, 65_535)}}),
            knows_replication,
            replication,
            ..Facts::default()
        };
        examine(&facts, Duration::ZERO)[0]
            .advice
            .concat()
            .contains("delete indices")
    };
    assert!(advises_deletion(
        true,
        group_shop("leader", &json!({}), &json!({}))
    ));
    assert!(!advises_deletion(
        true,
        group_shop("follower", &json!({}), &json!({}))
    ));
    assert!(!advises_deletion(false, Overview::default()));
}

#[test]
fn what_is_off_since_a_restore_is_named() {
    let restored = Facts {
        archive_restores: from_value(json!({"restores": [], "off": ["policies"]})).unwrap(),
        ..Facts::default()
    };
    assert_finds(
        &restored,
        &[&["warning restored_cluster", "policies", "turn-on"]],
    );
}
