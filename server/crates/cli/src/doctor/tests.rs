//! Tests of the checks, on responses in the format that nodes return.

use super::*;
use crate::client::Access;
use crate::replication::{Follower, Group, Overview};

/// Each finding as `severity check: message`, followed by its commands.
fn found(facts: &Facts) -> Vec<String> {
    let api = Api::new("http://node".to_owned(), Access::default());
    let line = |one: &Finding| format!("{} {}: {} | {}", one.severity.word(), one.check, one.message, one.commands.join("; "));
    examine(&api, facts, Duration::from_secs(60)).iter().map(line).collect()
}

#[track_caller]
fn assert_finds(facts: &Facts, expected: &[&[&str]]) {
    let found = found(facts);
    assert_eq!(found.len(), expected.len(), "{found:#?}");
    for (line, parts) in found.iter().zip(expected) {
        assert!(parts.iter().all(|part| line.contains(part)), "{line} lacks one of {parts:?}");
    }
}

fn node(name: &str, available_gb: u64, open_files: u64, files_max: u64) -> Value {
    let fs = json!({"total": {"total_in_bytes": 1_000u64 << 30, "available_in_bytes": available_gb << 30}});
    json!({"name": name, "fs": fs, "process": {"open_file_descriptors": open_files, "max_file_descriptors": files_max}})
}

#[test]
fn disks_are_judged_by_the_watermarks_of_the_cluster() {
    let node_stats = json!({"nodes": {"1": node("a", 50, 9, 65_535), "2": node("b", 1, 9, 65_535)}});
    let settings = json!({"defaults": {"cluster.routing.allocation.disk.watermark.low": "85%"}});
    let mut facts = Facts { node_stats, settings, ..Facts::default() };
    assert_finds(&facts, &[&["problem disk", "of b has 1gb", "flood stage"]]);
    facts.settings["persistent"] = json!({"cluster.routing.allocation.disk.watermark.low": "85%"});
    assert_finds(&facts, &[&["problem disk"], &["warning disk", "of a has 50gb", "low watermark"]]);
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
    assert_finds(&Facts { node_stats: json!({"nodes": nodes}), ..Facts::default() }, &[&["problem map_limit", "b has 53,000"]]);
}

#[test]
fn a_certificate_is_named_once_unless_its_node_renews_it() {
    let own =
        json!({"subject_dn": "CN=n", "issuer_dn": "CN=ca,O=Tandem", "has_private_key": true, "not_after": "1970-01-02T00:00:00.000Z"});
    let authority = json!({"subject_dn": "CN=ca", "not_after": "1970-01-20T00:00:00.000Z"});
    let bought = json!({"subject_dn": "CN=web", "issuer_dn": "CN=shop", "has_private_key": true, "not_after": "1970-01-03T00:00:00.000Z"});
    let a = json!({"name": "a", "certificates": {"http": [bought], "transport": [own, authority]}});
    let b = json!({"name": "b", "certificates": {"http": [own, authority], "transport": [own, authority]}});
    let facts = Facts { certificates: json!({"nodes": {"1": a, "2": b}}), ..Facts::default() };
    assert_finds(&facts, &[&["problem certificate", "[CN=web] of a expires"], &["warning certificate", "[CN=ca] of a, b expires"]]);
}

#[test]
fn a_warning_about_tls_is_left_out_only_if_the_certificates_tell_the_same() {
    let health = json!({"tls": {"warnings": ["of a new kind", "it expires"], "tandem": {"expiry_warnings": ["it expires"]}}});
    let facts = Facts { health, ..Facts::default() };
    assert_finds(&facts, &[&["of a new kind"], &["it expires"]]);
    assert_finds(&Facts { certificates: json!({"nodes": {}}), ..facts }, &[&["of a new kind"]]);
}

#[test]
fn only_the_last_snapshot_of_a_repository_counts() {
    let snapshot =
        |state: &str, at: u64| json!({"snapshot": format!("s{at}"), "state": state, "start_time_in_millis": at, "reason": "why"});
    let mended = json!({"snapshots": [snapshot("FAILED", 1), snapshot("SUCCESS", 2)]});
    let broken = json!({"snapshots": [snapshot("SUCCESS", 1), snapshot("FAILED", 2), snapshot("IN_PROGRESS", 3)]});
    let facts = Facts { snapshots: vec![("a".to_owned(), Ok(mended)), ("b".to_owned(), Ok(broken))], ..Facts::default() };
    assert_finds(&facts, &[&["problem snapshot", "b/s2, is FAILED: why", "tandem snapshot create b"]]);
}

#[test]
fn followers_and_leases_get_the_remedy_of_the_runbook() {
    let lag = json!({"lag": {"operations": 7, "seconds": 90.0}, "leader": "reachable"});
    let followers = Follower::list(&json!({"indices": {
        "a;b": {"status": "PAUSED", "reason": "AutoPaused: HistoryMismatchException"},
        "slow": {"status": "SYNCING", "tandem": lag},
        "cut": {"status": "SYNCING", "leader_alias": "east", "tandem": {"leader": "unreachable"}},
    }}));
    let lease =
        |age: u64, left: u64| json!([{"follower_cluster": "w", "shards": [{"renewed_millis_ago": age, "expires_in_millis": left}]}]);
    let followed = [("old".to_owned(), lease(40_000, 10_000)), ("fresh".to_owned(), lease(1_000, 49_000))].into_iter().collect();
    let facts = Facts {
        replication: Overview { followers, followed, ..Overview::default() },
        remotes: json!({"east": {"connected": false}}),
        ..Facts::default()
    };
    let expected: [&[&str]; 4] = [
        &["problem remote_unreachable", "tandem replication promote cut"],
        &["problem follower_paused", "tandem replication resume 'a;b' --force"],
        &["problem lease_expiring", "on old expires in 10s", "_forget_follower"],
        &["warning follower_lag", "1.5m and 7 operations behind"],
    ];
    assert_finds(&facts, &expected);
}

#[test]
fn a_leader_that_is_alone_and_a_lost_witness_are_problems() {
    let alone = json!([{"follower_cluster": "west", "shards": [], "tandem": {"synchronous": {"state": "alone"}}}]);
    let followed = [("a".to_owned(), alone.clone()), ("b".to_owned(), alone)].into_iter().collect();
    let voters = json!([{"name": "east", "role": "leader"}, {"name": "w", "role": "witness", "reachable": false, "error": "refused"}]);
    let groups = vec![Group { name: "shop".to_owned(), status: json!({"tandem": {"lead": {"state": "leading", "voters": voters}}}) }];
    let facts = Facts { replication: Overview { followed, groups, ..Overview::default() }, ..Facts::default() };
    assert_finds(&facts, &[&["problem synchronous_alone", "west: a, b"], &["problem witness_lost", "[w] of the group shop"]]);
}

#[test]
fn a_leader_repeats_what_its_standby_says_or_that_it_could_not_ask() {
    let unready = json!({"group": "a", "cluster_name": "west", "problems": [{"reason": "it is paused"}], "only_in_standby": [".app"]});
    let silent = json!({"group": "b", "cluster_name": "north", "not_asked": "refused"});
    let facts = Facts { readiness: json!({"standbys": [unready, silent, {"group": "c", "ready": true}]}), ..Facts::default() };
    let expected: [&[&str]; 3] = [
        &["warning standby_not_ready", "west is not ready", "it is paused"],
        &["warning standby_not_ready", "north could not be asked: refused"],
        &["warning only_in_standby", ".app"],
    ];
    assert_finds(&facts, &expected);
}

#[test]
fn the_advice_for_a_delayed_deletion_is_to_undo_it_not_to_resume() {
    let member = json!({"status": "PAUSED", "reason": "AutoPaused: IndexNotFoundException", "tandem": {"group": {"name": "late"}}});
    let status = json!({"role": "follower", "indices": {"a": member}, "tandem": {"delay": {"held_deletions": ["a"]}}});
    let (followers, groups) = (Follower::list(&status), vec![Group { name: "late".to_owned(), status }]);
    let facts = Facts { replication: Overview { followers, groups, ..Overview::default() }, ..Facts::default() };
    assert_finds(&facts, &[&["warning held_deletion", "promote a --group late --before-deletion-of a"]]);
    assert!(facts.replication.is_healthy());
}

#[test]
fn a_manager_that_has_lost_its_quorum_is_a_problem_before_it_steps_down() {
    let state = json!({"metadata": {"cluster_coordination": {"last_committed_config": ["1", "2", "3"]}}});
    let facts = Facts { state, node_stats: json!({"nodes": {"1": node("a", 500, 9, 65_535)}}), ..Facts::default() };
    assert_finds(&facts, &[&["problem no_quorum", "1 of 3 voting nodes (a), and a quorum is 2"]]);
}

#[test]
fn an_index_with_the_tokens_of_an_earlier_release_is_named() {
    let state = json!({"metadata": {"indices": {"shop": {"tandem": {"old_tokens": ["kstem", "smartcn"]}}}}});
    let facts = Facts { state, ..Facts::default() };
    assert_finds(&facts, &[&["warning old_tokens", "[shop]", "[kstem, smartcn]"]]);
}

#[test]
fn an_archive_is_judged_by_its_newest_time_and_its_last_check() {
    const DAY: i64 = 86_400_000;
    let cases: [(Value, &[&[&str]]); 9] = [
        (json!({}), &[]),
        (json!({"state": "standby", "last_check": {"problem": "old"}}), &[]),
        (json!({"state": "stopped"}), &[&["warning archive_stopped", "tandem archive start vault"]]),
        (json!({"state": "starting"}), &[&["warning archive_behind"]]),
        (json!({"behind_millis": 180_000}), &[&["problem archive_behind", "3m ago"]]),
        (json!({"last_check": {"problem": "[x] is missing"}}), &[&["problem archive_check_failed", "[x]", "vault --new-timeline"]]),
        (json!({"last_check": {"at_millis": DAY}}), &[&["warning archive_unchecked", "9d"]]),
        (
            json!({"last_check": null, "timeline_began_millis": 0, "restorable_from_millis": 9 * DAY}),
            &[&["warning archive_unchecked", "10d"]],
        ),
        (json!({"missing_timeline": "t1"}), &[&["problem archive_past_missing", "t1", "vault --new-timeline"]]),
    ];
    for (changes, expected) in cases {
        let mut archive =
            json!({"state": "running", "repository": "vault", "check_every_millis": DAY, "last_check": {"at_millis": 9 * DAY}});
        archive.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
        assert_finds(&Facts { now_millis: 10 * DAY, archive, ..Facts::default() }, expected);
    }
    let restored = Facts { archive_restores: json!({"off": ["policies"]}), ..Facts::default() };
    assert_finds(&restored, &[&["warning restored_cluster", "policies", "turn-on"]]);
}
