//! Allocation by the sizes of shards, and when those are recorded.

use super::restores::restore;
use super::{apply, cluster, create, join, leave, set, settle, starts};
use crate::allocation::deciders::Verdict;
use crate::allocation::explain::{Outlook, explain};
use crate::allocation::sizes::{DiskReport, shard_bytes, update_for};
use crate::command::snapshots::restore_failures;
use crate::command::{
    Command, CreateIndex, DiskShortage, Reroute, RerouteCommand, ShardRefused, ShardStarted,
    UpdateIndexSettings,
};
use crate::snapshots::{RunningIndex, RunningSnapshot, SnapshotHeader};
use crate::{ClusterState, DiskLevel, DiskPressure, DiskUsage, IndexOrigin};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::{HistoryId, IndexUuid, NodeId, Settings, feature_level};
use tandem_mapping::Mapping;

pub(super) const MB: u64 = 1 << 20;

/// Returns a disk of 1,000 MB, whose high watermark leaves 100 MB.
pub(super) fn disk(available_mb: u64) -> DiskUsage {
    DiskUsage {
        total: 1_000 * MB,
        available: available_mb * MB,
        ..DiskUsage::default()
    }
}

/// Polls nodes with so many free megabytes, of which `a` has `shard_mb` of each shard of `i`.
/// Returns whether that took a command.
fn poll(state: &mut ClusterState, available_mb: &[(&str, u64)], shard_mb: u64) -> bool {
    let shards = BTreeMap::from([(
        IndexUuid("i".into()),
        (0..4).map(|shard| (shard, shard_mb * MB)).collect(),
    )]);
    let report = |(node, available): &(&str, u64)| {
        let shards = if *node == "a" {
            shards.clone()
        } else {
            BTreeMap::new()
        };
        (
            NodeId((*node).into()),
            DiskReport {
                usage: disk(*available),
                shards,
            },
        )
    };
    record(state, &available_mb.iter().map(report).collect())
}

fn record(state: &mut ClusterState, reports: &BTreeMap<NodeId, DiskReport>) -> bool {
    update_for(state, reports, 1_000)
        .map(|update| apply(state, Command::UpdateDiskUsage(update)).unwrap())
        .is_some()
}

fn change_index(state: &mut ClusterState, key: &str, value: &str) {
    let mut changes = Settings::new();
    changes.set(key, value);
    let update = UpdateIndexSettings {
        uuids: vec![IndexUuid("i".into())],
        changes,
        preserve_existing: false,
        release: None,
    };
    apply(state, Command::UpdateIndexSettings(update)).unwrap();
}

/// Returns the nodes `a` and `b`. The index `i` has all its shards on `a`, and nothing is
/// rebalanced.
fn all_on_a(shards: usize) -> ClusterState {
    let mut state = cluster(&["a"]);
    set(&mut state, "cluster.routing.rebalance.enable", "none");
    create(&mut state, "i", shards, 0);
    settle(&mut state);
    join(&mut state, "b");
    state
}

fn copies_on(state: &ClusterState, index: &str, node: &str) -> usize {
    state
        .shards(&IndexUuid(index.into()))
        .iter()
        .flatten()
        .filter(|copy| copy.node == Some(NodeId(node.into())))
        .count()
}

/// Returns why the disk of a node refuses the first unassigned copy.
fn refusal_of(state: &ClusterState, node: &str) -> String {
    let Outlook::Unassigned {
        nodes,
        can_allocate: "no",
        ..
    } = explain(state, None, false, 1_000).unwrap().outlook
    else {
        panic!()
    };
    let mut decisions = nodes
        .into_iter()
        .filter(|one| one.node.name == node)
        .flat_map(|one| one.deciders);
    decisions
        .find(|decision| decision.decider == "disk_threshold" && decision.verdict == Verdict::No)
        .unwrap()
        .explanation
}

fn refuse(state: &mut ClusterState, shard_mb: u64, present_mb: u64, available_mb: u64) {
    let ShardStarted {
        uuid,
        shard,
        allocation_id,
        ..
    } = starts(state).pop().unwrap();
    let shortage = DiskShortage {
        shard_bytes: shard_mb * MB,
        present_bytes: present_mb * MB,
        disk: disk(available_mb),
    };
    apply(
        state,
        Command::ShardRefused(Box::new(ShardRefused {
            uuid,
            shard,
            allocation_id,
            shortage,
        })),
    )
    .unwrap();
}

#[test]
fn a_node_gets_as_many_copies_as_fit_below_its_high_watermark() {
    for (key, value) in [
        ("index.number_of_replicas", "1"),
        ("index.routing.allocation.exclude._name", "a"),
    ] {
        for (available_mb, expected) in [(159, 0), (160, 1), (279, 2), (280, 3), (900, 4)] {
            let mut state = all_on_a(4);
            poll(&mut state, &[("a", 500), ("b", available_mb)], 60);
            change_index(&mut state, key, value);
            // Those that have started count too, although the disk has not been measured since.
            settle(&mut state);
            assert_eq!(
                copies_on(&state, "i", "b"),
                expected,
                "{key} with {available_mb} MB"
            );
        }
    }
}

#[test]
fn a_rebalance_and_a_manual_move_need_room_unless_the_watermarks_are_off() {
    let mut state = all_on_a(4);
    poll(&mut state, &[("a", 500), ("b", 170)], 60);
    let mut move_to_b = |shard| {
        let commands = vec![RerouteCommand::Move {
            index: "i".into(),
            shard,
            from_node: "a".into(),
            to_node: "b".into(),
        }];
        apply(
            &mut state,
            Command::Reroute(Reroute {
                commands,
                ..Reroute::default()
            }),
        )
    };
    move_to_b(0).unwrap();
    assert!(
        move_to_b(1)
            .unwrap_err()
            .to_string()
            .contains("will bring the node above the high watermark")
    );
    set(&mut state, "cluster.routing.rebalance.enable", "all");
    settle(&mut state);
    assert_eq!(copies_on(&state, "i", "b"), 1);
    set(
        &mut state,
        "cluster.routing.allocation.disk.threshold_enabled",
        "false",
    );
    assert_eq!(copies_on(&state, "i", "b"), 2);
}

#[test]
fn the_explanation_gives_the_shard_and_those_that_are_arriving() {
    let mut state = all_on_a(2);
    poll(&mut state, &[("a", 500), ("b", 200)], 60);
    change_index(&mut state, "index.number_of_replicas", "1");
    assert_eq!(
        refusal_of(&state, "b"),
        "allocating the shard to this node will bring the node above the high watermark cluster setting \
         [cluster.routing.allocation.disk.watermark.high=90%] and cause it to have less than the minimum required [100mb] of free space \
         (free: [200mb], estimated shard size: [60mb], arriving shards: [60mb])"
    );
}

#[test]
fn a_node_that_comes_back_needs_no_room_for_the_copy_that_it_has() {
    let mut state = all_on_a(1);
    change_index(&mut state, "index.number_of_replicas", "1");
    settle(&mut state);
    poll(&mut state, &[("a", 200), ("b", 200)], 800);
    leave(&mut state, "b");
    join(&mut state, "b");
    assert_eq!(copies_on(&state, "i", "b"), 1);
}

#[test]
fn the_files_that_a_node_has_left_of_a_shard_do_not_keep_a_new_replica_from_it() {
    for (left_mb, expected) in [(699, 0), (700, 1)] {
        let mut state = all_on_a(1);
        poll(&mut state, &[("a", 200), ("b", 200)], 800);
        change_index(&mut state, "index.number_of_replicas", "1");
        let report = DiskReport {
            usage: disk(200),
            shards: [(IndexUuid("i".into()), vec![(0, left_mb * MB)])].into(),
        };
        record(&mut state, &[(NodeId("b".into()), report)].into());
        assert_eq!(copies_on(&state, "i", "b"), expected, "{left_mb}");
    }
}

/// Returns a cluster in which `b` has a deleted index, and lacks 200 MB for a replica of `i`.
fn with_deleted_index(deleted_mb: u64) -> ClusterState {
    let mut state = all_on_a(1);
    create(&mut state, "deleted", 1, 1);
    settle(&mut state);
    poll(&mut state, &[("a", 200), ("b", 200)], 300);
    let uuid = IndexUuid("deleted".into());
    state.routing_mut(&uuid).unwrap().shards[0][0].shard_bytes = deleted_mb * MB;
    let retired = r#"{"index": "deleted", "group": "g", "reason": "Deleted", "at_millis": 0, "expires": true}"#;
    state
        .retired
        .insert(uuid, serde_json::from_str(retired).unwrap());
    assert!(state.nodes_in_need_of_room().is_empty());
    change_index(&mut state, "index.number_of_replicas", "1");
    state
}

#[test]
fn deleted_indices_give_way_to_a_copy_only_if_it_then_fits() {
    assert_eq!(
        [199, 200].map(|deleted_mb| with_deleted_index(deleted_mb).nodes_in_need_of_room().len()),
        [0, 1]
    );
}

#[test]
fn deleted_indices_do_not_give_way_to_a_copy_that_another_decider_keeps_from_their_node() {
    for (key, value) in [
        ("index.routing.allocation.exclude._name", "b"),
        ("index.routing.allocation.enable", "none"),
    ] {
        for (deleted_mb, level) in [(200, None), (0, Some(DiskLevel::Low))] {
            let mut state = with_deleted_index(deleted_mb);
            state.disks.extend(level.map(|level| {
                (
                    NodeId("b".into()),
                    DiskPressure {
                        level,
                        free_per_mille: 140,
                    },
                )
            }));
            assert_eq!(state.nodes_in_need_of_room().len(), 1, "{level:?}");
            change_index(&mut state, key, value);
            assert!(state.nodes_in_need_of_room().is_empty(), "{key} {level:?}");

            state.feature_level = feature_level::DISK_USAGE - 1;
            assert_eq!(
                state.nodes_in_need_of_room().len(),
                usize::from(level.is_some()),
                "old logs replay as before"
            );
        }
    }
}

#[test]
fn a_deleted_index_that_may_not_be_purged_promises_no_room() {
    let mut state = with_deleted_index(200);
    let index = RunningIndex {
        uuid: IndexUuid("deleted".into()),
        base: None,
        shards: vec![None],
    };
    let snapshot = RunningSnapshot {
        repository: "r".into(),
        header: SnapshotHeader {
            name: "s".into(),
            uuid: "s".into(),
            ..SnapshotHeader::default()
        },
        partial: false,
        indices: [("deleted".into(), Arc::new(index))].into(),
        clone_of: None,
        stopped: None,
        key: None,
    };
    Arc::make_mut(&mut state.snapshots)
        .running
        .insert("s".into(), Arc::new(snapshot));
    assert!(state.nodes_in_need_of_room().is_empty());
}

#[test]
fn a_file_system_that_reports_no_size_takes_any_copy() {
    let mut state = all_on_a(1);
    poll(&mut state, &[("a", 500)], 60);
    record(
        &mut state,
        &[(NodeId("b".into()), DiskReport::default())].into(),
    );
    change_index(&mut state, "index.number_of_replicas", "1");
    assert_eq!(copies_on(&state, "i", "b"), 1);
}

#[test]
fn a_refused_copy_waits_for_the_room_that_it_lacked() {
    let mut state = all_on_a(1);
    change_index(&mut state, "index.number_of_replicas", "1");
    refuse(&mut state, 500, 100, 499);
    assert!(refusal_of(&state, "b").contains("(free: [499mb], estimated shard size: [400mb])"));
    poll(&mut state, &[("a", 500), ("b", 499)], 500);
    assert!(!poll(&mut state, &[("a", 500), ("b", 499)], 500));
    assert!(
        poll(&mut state, &[("a", 500), ("b", 500)], 500),
        "even one megabyte is recorded if it makes a copy fit"
    );
    assert_eq!(copies_on(&state, "i", "b"), 1);
}

#[test]
fn a_restore_tries_each_node_once_and_fails_if_none_has_room() {
    for nodes in [&["a"][..], &["a", "b", "c", "d", "e", "f", "g"]] {
        let mut state = cluster(nodes);
        restore(&mut state, &["i"], &[]);
        for _ in nodes {
            assert_eq!(
                restore_failures(&state, &state.snapshots.restores["id"]),
                None
            );
            refuse(&mut state, 600, 0, 500);
        }
        assert!(refusal_of(&state, "a").contains("estimated shard size: [600mb]"));
        assert_eq!(
            restore_failures(&state, &state.snapshots.restores["id"]),
            Some(1)
        );
    }
}

#[test]
fn a_restore_does_not_fail_by_the_recorded_room_of_a_node_that_was_not_asked() {
    let mut state = cluster(&["a", "b"]);
    poll(&mut state, &[("a", 500), ("b", 500)], 0);
    restore(&mut state, &["i"], &[]);
    refuse(&mut state, 600, 0, 500);
    assert_eq!(
        restore_failures(&state, &state.snapshots.restores["id"]),
        None
    );
    refuse(&mut state, 600, 0, 500);
    assert_eq!(
        restore_failures(&state, &state.snapshots.restores["id"]),
        Some(1)
    );
}

#[test]
fn the_target_of_a_resize_needs_room_for_the_sources_that_it_cannot_link() {
    for (source_shards, available_on_a, available_on_b, expected) in [
        (1, 100, 150, (1, 0)),
        (4, 280, 339, (1, 0)),
        (4, 279, 339, (0, 0)),
    ] {
        let mut state = all_on_a(source_shards);
        poll(
            &mut state,
            &[("a", available_on_a), ("b", available_on_b)],
            60,
        );
        let target = CreateIndex {
            name: "t".into(),
            uuid: IndexUuid("t".into()),
            creation_date: 1,
            settings: Settings::new(),
            mapping: Mapping::default(),
            aliases: BTreeMap::new(),
            origin: IndexOrigin::Resize {
                index: "i".into(),
                uuid: IndexUuid("i".into()),
            },
            histories: vec![HistoryId("h".into())],
        };
        apply(&mut state, Command::CreateIndex(target)).unwrap();
        assert_eq!(
            (copies_on(&state, "t", "a"), copies_on(&state, "t", "b")),
            expected,
            "{source_shards} with {available_on_a} MB"
        );
    }
}

#[test]
fn only_large_changes_take_a_command() {
    let mut state = all_on_a(1);
    for (available_mb, shard_mb, is_recorded, recorded_mb) in [
        (900, 0, true, 0),
        (900, 2, false, 0),
        (900, 100, true, 100),
        (850, 110, false, 100),
        (850, 120, true, 120),
        (700, 121, true, 120),
        (700, 0, true, 0),
    ] {
        let was_recorded = poll(&mut state, &[("a", available_mb), ("b", 900)], shard_mb);
        let recorded = shard_bytes(state.copies(&IndexUuid("i".into()), 0));
        assert_eq!(
            (was_recorded, recorded / MB),
            (is_recorded, recorded_mb),
            "{available_mb} {shard_mb}"
        );
    }
}

#[test]
fn only_the_data_that_a_node_has_at_a_poll_make_it_a_new_node() {
    for (data_gb, expected) in [(0, Some(DiskLevel::Low)), (980, None)] {
        let state = cluster(&["a"]);
        let node = NodeId("a".into());
        // What the node believes does not count: it may have been filled under the old margins
        // since it started.
        let usage = DiskUsage {
            total: 1_000 << 30,
            available: 8 << 30,
            data: data_gb << 30,
            arriving: 0,
            enforced_from: Some(DiskLevel::Low),
        };
        let update = update_for(
            &state,
            &[(
                node.clone(),
                DiskReport {
                    usage,
                    ..DiskReport::default()
                },
            )]
            .into(),
            0,
        )
        .unwrap();
        assert_eq!(update.disks[&node].enforced_from, expected, "{data_gb}");
    }
}

#[test]
fn a_margin_stays_enforced_across_a_restart() {
    let mut state = cluster(&["a", "b"]);
    let node = NodeId("a".into());
    let poll_large_disk = |state: &mut ClusterState, available_gb: u64| {
        let usage = DiskUsage {
            total: 1_000 << 30,
            available: available_gb << 30,
            data: (1_000 - available_gb) << 30,
            ..DiskUsage::default()
        };
        let reports = [(
            node.clone(),
            DiskReport {
                usage,
                ..DiskReport::default()
            },
        )]
        .into();
        let command = Command::UpdateDiskUsage(update_for(state, &reports, 0).unwrap());
        apply(state, command).unwrap();
        state.disk_usage[&node].enforced_from
    };
    assert_eq!(poll_large_disk(&mut state, 20), None);
    assert_eq!(poll_large_disk(&mut state, 200), Some(DiskLevel::Low));
    leave(&mut state, "a");
    join(&mut state, "a");
    assert_eq!(poll_large_disk(&mut state, 20), Some(DiskLevel::Low));
}
