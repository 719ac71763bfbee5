//! The order in which the primaries of a restore are allocated.

use super::{apply, apply_at, cluster, create, join, leave, set, starts};
use crate::allocation::next_retry;
use crate::archive_restores::ArchivePoint;
use crate::command::snapshots::{FromArchive, SnapshotCommand, StartRestore};
use crate::command::{Command, DeleteIndex, NodeLeft, Reroute, ShardFailed, UpdateIndexSettings};
use crate::snapshots::{RepositoryMetadata, SnapshotSource};
use crate::{AliasMetadata, ClusterState, CopyState, IndexMetadata, IndexOrigin};
use std::collections::BTreeSet;
use tandem_common::{IndexUuid, SessionId, Settings, feature_level};

/// Returns indices of one shard, oldest first. Each has the aliases that follow its name, and a `*`
/// marks it as their write index.
fn indices(described: &[&str]) -> Vec<IndexMetadata> {
    let mut source = cluster(&[]);
    let mut indices = Vec::new();
    for (text, creation_date) in described.iter().zip(0..) {
        let mut words = text.split(' ');
        let name = words.next().unwrap();
        create(&mut source, name, 1, 0);
        let alias = |word: &str| {
            let is_write_index = word.ends_with('*').then_some(true);
            (
                word.trim_end_matches('*').to_owned(),
                AliasMetadata {
                    is_write_index,
                    ..AliasMetadata::default()
                },
            )
        };
        let repository = "r".into();
        let snapshot = "t".into();
        let restore = "id".into();
        let from = SnapshotSource {
            repository,
            snapshot,
            index: name.into(),
            record: String::new(),
            restore,
            replay: None,
        };
        let origin = IndexOrigin::Snapshot(Box::new(from));
        indices.push(IndexMetadata {
            creation_date,
            origin,
            aliases: words.map(alias).collect(),
            ..IndexMetadata::clone(&source.indices[name])
        });
    }
    indices
}

/// Returns nodes that each restore one shard at a time.
fn narrow_cluster(nodes: &[&str]) -> ClusterState {
    let mut state = cluster(nodes);
    set(
        &mut state,
        "cluster.routing.allocation.node_initial_primaries_recoveries",
        "1",
    );
    state
}

pub(super) fn restore(state: &mut ClusterState, described: &[&str], closed: &[&str]) {
    let repository = RepositoryMetadata {
        kind: "fs".into(),
        settings: Settings::new(),
    };
    let archive = FromArchive {
        point: ArchivePoint {
            timeline: "t".into(),
            mark: 1,
            at_millis: 0,
            tag: 0,
            is_full: true,
        },
        definitions: Vec::new(),
        closed: closed
            .iter()
            .map(|name| (*name).to_owned())
            .collect::<BTreeSet<_>>(),
        cluster: None,
        key: None,
        work: Vec::new(),
        request_digest: None,
    };
    let start = StartRestore {
        id: "id".into(),
        repository: "r".into(),
        snapshot: "t".into(),
        snapshot_uuid: "1".into(),
        indices: indices(described),
        keep_aliases: false,
        unarchived: Default::default(),
        global_state: None,
        key: None,
        archive: Some(Box::new(archive)),
    };
    for command in [
        SnapshotCommand::PutRepository("r".into(), repository),
        SnapshotCommand::StartRestore(start),
    ] {
        apply(state, Command::Snapshot(Box::new(command))).unwrap();
    }
}

fn under_way(state: &ClusterState) -> Vec<&str> {
    let initializing = state
        .routing
        .values()
        .filter(|routing| routing.shards[0][0].state == CopyState::Initializing);
    initializing.map(|routing| routing.index.as_str()).collect()
}

fn finish(state: &mut ClusterState, name: &str) {
    let started = starts(state)
        .into_iter()
        .find(|started| started.uuid.as_str() == name)
        .unwrap();
    apply(state, Command::ShardStarted(started)).unwrap();
}

/// Finishes the restore of a node that takes one shard at a time, and returns the order.
fn finish_all(state: &mut ClusterState) -> String {
    let mut order = Vec::new();
    while let Some(name) = under_way(state).first().map(ToString::to_string) {
        finish(state, &name);
        order.push(name);
    }
    order.join(" ")
}

#[test]
fn write_indices_come_first_then_higher_priorities_then_newer_indices() {
    let mut state = narrow_cluster(&["a"]);
    restore(
        &mut state,
        &[
            "sole own",
            "written both*",
            "read both",
            "x shared",
            "urgent",
            "b shared",
            "shut other*",
        ],
        &["shut"],
    );
    let mut changes = Settings::new();
    changes.set("index.priority", "2");
    let raise = UpdateIndexSettings {
        uuids: vec![IndexUuid("urgent".into())],
        changes,
        preserve_existing: false,
        release: None,
    };
    apply(&mut state, Command::UpdateIndexSettings(raise)).unwrap();
    assert_eq!(finish_all(&mut state), "written sole urgent b x read shut");
}

#[test]
fn below_level_13_a_restore_goes_by_name() {
    let mut state = narrow_cluster(&["a"]);
    state.feature_level = feature_level::ORDERED_RESTORE - 1;
    restore(&mut state, &["a", "b", "c w*"], &[]);
    assert!(
        state
            .routing
            .values()
            .all(|routing| routing.rank().is_none())
    );
    assert_eq!(finish_all(&mut state), "a b c");
}

#[test]
fn the_rest_waits_for_the_first_wave_also_after_a_lost_node_but_not_after_a_failure() {
    let mut state = narrow_cluster(&["a", "b", "c"]);
    restore(&mut state, &["hot w*", "old", "new"], &[]);
    assert_eq!(under_way(&state), ["hot"]);
    leave(&mut state, "a");
    join(&mut state, "a");
    assert_eq!(under_way(&state), ["hot"]);

    let copy = starts(&state).remove(0);
    let reason = "damaged".to_owned();
    let failed = ShardFailed {
        uuid: copy.uuid,
        shard: 0,
        allocation_id: copy.allocation_id,
        by: None,
        reason,
        in_favour_of: None,
    };
    apply(&mut state, Command::ShardFailed(failed)).unwrap();
    assert_eq!(under_way(&state), ["hot", "new", "old"]);
}

#[test]
fn a_new_or_restarted_primary_does_not_wait_for_a_restore() {
    let mut state = narrow_cluster(&["a"]);
    restore(&mut state, &["oldest", "old", "today"], &[]);
    finish(&mut state, "today");
    create(&mut state, "tomorrow", 1, 0);
    assert_eq!(under_way(&state), ["old", "tomorrow"]);
    finish(&mut state, "tomorrow");
    leave(&mut state, "a");
    join(&mut state, "a");
    assert_eq!(under_way(&state), ["old", "today"]);
}

#[test]
fn a_restore_goes_on_after_the_deletion_of_the_index_that_it_was_copying() {
    let mut state = narrow_cluster(&["a"]);
    restore(&mut state, &["old", "new"], &[]);
    assert!(!next_retry(&state).is_stalled);
    apply(
        &mut state,
        Command::DeleteIndex(DeleteIndex {
            uuids: vec![IndexUuid("new".into())],
        }),
    )
    .unwrap();
    assert!(next_retry(&state).is_stalled);
    apply(&mut state, Command::Reroute(Reroute::default())).unwrap();
    assert_eq!(under_way(&state), ["old"]);
    assert!(!next_retry(&state).is_stalled);
}

#[test]
fn a_shard_that_is_being_restored_waits_for_its_node_as_long_as_it_has_taken() {
    let node_of = |state: &ClusterState| {
        state.routing.values().next().unwrap().shards[0][0]
            .node
            .clone()
    };
    let mut state = cluster(&["a", "b", "c"]);
    restore(&mut state, &["x"], &[]);
    let home = node_of(&state).unwrap();
    let left = NodeLeft {
        node: home.clone(),
        session: SessionId(1),
        reason: "gone".into(),
    };
    apply_at(&mut state, &Command::NodeLeft(left), 21_000).unwrap();
    assert_eq!(
        (node_of(&state), next_retry(&state).delayed_until),
        (None, Some(41_000))
    );

    let mut returned = state.clone();
    join(&mut returned, "0");
    join(&mut returned, home.as_str());
    assert_eq!(node_of(&returned), Some(home.clone()));

    apply_at(&mut state, &Command::Reroute(Reroute::default()), 41_000).unwrap();
    assert!(node_of(&state).is_some_and(|node| node != home));
}

#[test]
fn old_indices_with_aliases_of_their_own_do_not_hold_up_a_write_index() {
    let mut state = cluster(&["a"]);
    restore(
        &mut state,
        &["orders w*", "january j", "february f", "plain"],
        &[],
    );
    assert_eq!(under_way(&state), ["orders"]);
}

#[test]
fn a_write_index_that_has_lost_its_node_does_not_queue_behind_older_data() {
    let mut state = narrow_cluster(&["a", "b"]);
    restore(&mut state, &["older", "old", "today w*"], &[]);
    let home = state
        .primary_node(&IndexUuid("today".into()), 0)
        .unwrap()
        .clone();
    apply_at(
        &mut state,
        &Command::NodeLeft(NodeLeft {
            node: home,
            session: SessionId(1),
            reason: "gone".into(),
        }),
        2_000,
    )
    .unwrap();
    assert_eq!(under_way(&state), ["old"]);
    apply_at(&mut state, &Command::Reroute(Reroute::default()), 3_000).unwrap();
    assert!(under_way(&state).contains(&"today"));
}
