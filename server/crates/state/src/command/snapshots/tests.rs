//! Tests that apply snapshot commands and check the resulting state.

use super::*;
use crate::archive::{ArchiveConfig, KeyText};
use crate::archive_restores::ArchivePoint;
use crate::command::archive::{ArchiveCommand, StartArchive};
use crate::command::tests::{cluster_with, create, facts, joined_as, start_all};
use crate::command::{Command, DeleteIndex, SetIndexState};
use crate::push::{Push, PushVersions};
use crate::snapshots::{RunningIndex, SnapshotHeader, SnapshotSource};
use crate::{IndexMetadata, IndexOrigin, IndexState, Unassigned, UnassignedReason};
use std::time::Duration;
use tandem_common::{IndexUuid, Settings};

fn apply(state: &mut ClusterState, command: SnapshotCommand) -> Result<()> {
    let before = state.clone();
    command
        .apply(state, &mut facts())
        .inspect_err(|_| assert_eq!(*state, before, "a refused command changes nothing"))
}

/// A repository `r`, and a started index `a` with two shards.
fn cluster() -> ClusterState {
    let mut state = cluster_with(&[joined_as("n1", 1), Command::CreateIndex(create("a", 2, 0))]);
    start_all(&mut state, "a");
    let metadata = RepositoryMetadata {
        kind: "fs".into(),
        settings: Settings::new(),
    };
    apply(
        &mut state,
        SnapshotCommand::PutRepository("r".into(), metadata),
    )
    .unwrap();
    state
}

fn started(name: &str, partial: bool) -> SnapshotCommand {
    let index = RunningIndex {
        uuid: IndexUuid("u-a".into()),
        base: None,
        shards: vec![None, None],
    };
    let header = SnapshotHeader {
        name: name.into(),
        uuid: name.into(),
        ..SnapshotHeader::default()
    };
    let indices = [("a".to_owned(), Arc::new(index))].into();
    SnapshotCommand::Start(RunningSnapshot {
        repository: "r".into(),
        header,
        partial,
        indices,
        clone_of: None,
        stopped: None,
        key: None,
    })
}

fn shard_failed(snapshot: &str) -> SnapshotCommand {
    let outcome = ShardOutcome::Failed {
        node: None,
        reason: "lost".into(),
    };
    SnapshotCommand::FinishShard {
        snapshot: snapshot.into(),
        index: "a".into(),
        shard: 1,
        outcome,
    }
}

fn restore(state: &ClusterState, name: &str) -> SnapshotCommand {
    let mut index = IndexMetadata::clone(&state.indices["a"]);
    let source = SnapshotSource {
        repository: "r".into(),
        snapshot: "s".into(),
        index: "a".into(),
        record: "k".into(),
        restore: "id".into(),
        replay: None,
    };
    (index.name, index.uuid, index.state) =
        (name.into(), IndexUuid("new".into()), IndexState::Open);
    index.origin = IndexOrigin::Snapshot(Box::new(source));
    index
        .shards
        .iter_mut()
        .for_each(|shard| shard.in_sync.clear());
    SnapshotCommand::StartRestore(StartRestore {
        id: "id".into(),
        repository: "r".into(),
        snapshot: "s".into(),
        snapshot_uuid: "s".into(),
        indices: vec![index],
        keep_aliases: false,
        unarchived: Default::default(),
        global_state: None,
        key: None,
        archive: None,
    })
}

fn close(state: &mut ClusterState) -> Result<()> {
    Command::SetIndexState(SetIndexState {
        uuids: vec![IndexUuid("u-a".into())],
        state: IndexState::Close,
    })
    .apply(state, &mut facts())
}

#[test]
fn a_snapshot_either_succeeds_or_is_stopped_never_both() {
    let mut state = cluster();
    ["won", "lost"]
        .into_iter()
        .for_each(|name| apply(&mut state, started(name, false)).unwrap());
    apply(&mut state, SnapshotCommand::Succeed("won".into())).unwrap();
    assert!(
        apply(
            &mut state,
            SnapshotCommand::Stop("won".into(), "late".into())
        )
        .is_err()
    );
    assert!(
        apply(&mut state, SnapshotCommand::Discard("lost".into())).is_err(),
        "it is not stopped"
    );
    apply(&mut state, shard_failed("lost")).unwrap();
    assert!(apply(&mut state, SnapshotCommand::Succeed("lost".into())).is_err());
    apply(&mut state, SnapshotCommand::Discard("lost".into())).unwrap();
    assert_eq!(state.snapshots.outcome("won").unwrap().error, None);
    assert_eq!(
        state.snapshots.failed[0].reason,
        "shard [a][1] failed: lost"
    );
}

#[test]
fn outcomes_expire_after_ten_minutes_once_all_nodes_are_upgraded() {
    let mut state = cluster();
    let steps = [
        (10, 0, "a", "a"),
        (10, 20, "b", "ab"),
        (11, 40, "c", "abc"),
        (11, 49, "d", "abcd"),
        (11, 50, "e", "de"),
    ];
    for (level, minute, name, expected) in steps {
        state.feature_level = level;
        apply(&mut state, started(name, false)).unwrap();
        SnapshotCommand::Succeed(name.into())
            .apply(&mut state, &mut Facts::new(0, minute * 60_000))
            .unwrap();
        let outcomes = &state.snapshots.outcomes;
        assert_eq!(
            outcomes
                .iter()
                .map(|outcome| outcome.id.as_str())
                .collect::<String>(),
            expected
        );
        assert_eq!(
            serde_json::to_string(outcomes)
                .unwrap()
                .contains("ended_millis"),
            level == 11
        );
    }
}

#[test]
fn a_partial_snapshot_goes_on_without_a_shard() {
    let mut state = cluster();
    apply(&mut state, started("s", true)).unwrap();
    apply(&mut state, shard_failed("s")).unwrap();
    apply(&mut state, SnapshotCommand::Succeed("s".into())).unwrap();
}

#[test]
fn a_running_snapshot_holds_its_name_its_index_and_its_repository_until_it_is_aborted() {
    let mut state = cluster();
    apply(&mut state, started("s", false)).unwrap();
    let delete = Command::DeleteIndex(DeleteIndex {
        uuids: vec![IndexUuid("u-a".into())],
    });
    assert_eq!(
        apply(&mut state, started("s", false))
            .unwrap_err()
            .type_name(),
        "invalid_snapshot_name_exception"
    );
    assert_eq!(
        delete
            .apply(&mut state, &mut facts())
            .unwrap_err()
            .type_name(),
        "snapshot_in_progress_exception"
    );
    assert!(
        close(&mut state).is_err()
            && apply(
                &mut state,
                SnapshotCommand::DeleteRepositories(vec!["r".into()])
            )
            .is_err()
    );
    let deletion = Deletion {
        repository: "r".into(),
        snapshots: ["s".to_owned()].into(),
    };
    apply(
        &mut state,
        SnapshotCommand::StartDeletion("d".into(), deletion),
    )
    .unwrap();
    apply(&mut state, SnapshotCommand::Discard("s".into())).unwrap();
    assert!(
        state.snapshots.failed.is_empty(),
        "an aborted snapshot is not listed"
    );
    delete.apply(&mut state, &mut facts()).unwrap();
}

#[test]
fn a_restore_over_a_closed_index_keeps_its_identity_and_forks_its_history() {
    let mut state = cluster();
    let before = Arc::clone(&state.indices["a"]);
    let command = restore(&state, "a");
    assert_eq!(
        apply(&mut state, command.clone()).unwrap_err().type_name(),
        "snapshot_restore_exception"
    );
    close(&mut state).unwrap();
    apply(&mut state, command).unwrap();
    let index = &state.indices["a"];
    assert!(
        index.uuid == before.uuid
            && index.is_restored()
            && index.settings_version > before.settings_version
    );
    assert!(
        index
            .shards
            .iter()
            .zip(&before.shards)
            .all(|(shard, old)| shard.primary_term > old.primary_term)
    );
    assert!(
        close(&mut state).is_err()
            && apply(&mut state, SnapshotCommand::EndRestore("id".into())).is_err()
    );
    start_all(&mut state, "a");
    assert_eq!(state.indices["a"].origin, IndexOrigin::Empty);
    apply(&mut state, SnapshotCommand::EndRestore("id".into())).unwrap();
    assert_eq!(state.snapshots.outcome("id").unwrap().failed_shards, 0);
}

fn running_push() -> Push {
    Push {
        epoch: 1,
        paused: None,
        alias: "old".into(),
        target: "a".into(),
        target_uuid: "t".into(),
        target_type: None,
        target_stream: None,
        versions: PushVersions::Keep,
        starts: Vec::new(),
        is_back: false,
        offsets: Vec::new(),
        settings: Default::default(),
        former_settings: Default::default(),
        has_lost_history: false,
        snapshot_documents: Vec::new(),
        target_history: None,
    }
}

/// Fails the first shard of `a` until the restore gives up, and ends that.
fn fail_restore(state: &mut ClusterState) {
    let uuid = IndexUuid("u-a".into());
    let started_id = state
        .primary(&uuid, 1)
        .unwrap()
        .allocation_id
        .clone()
        .unwrap();
    Command::ShardStarted(crate::command::shards::started(&uuid, 1, &started_id))
        .apply(state, &mut facts())
        .unwrap();
    let why = Unassigned {
        failed_attempts: 100,
        ..Unassigned::new(UnassignedReason::AllocationFailed, 0)
    };
    state.routing_mut(&uuid).unwrap().shards[0][0].unassign(why);
    apply(state, SnapshotCommand::EndRestore("id".into())).unwrap();
}

#[test]
fn a_failed_restore_lets_the_push_of_the_closed_index_go_on_and_ends_that_of_its_replacement() {
    let uuid = IndexUuid("u-a".into());
    for is_of_replacement in [false, true] {
        let mut state = cluster();
        state.feature_level = feature_level::KEPT_UNTIL_RESTORED;
        state.pushes.insert(uuid.clone(), Arc::new(running_push()));
        close(&mut state).unwrap();
        let command = restore(&state, "a");
        apply(&mut state, command).unwrap();
        assert!(state.pushes[&uuid].paused.is_some());
        if is_of_replacement {
            state.pushes.insert(
                uuid.clone(),
                Arc::new(Push {
                    epoch: 77,
                    ..running_push()
                }),
            );
        }

        fail_restore(&mut state);
        let push = &state.pushes[&uuid];
        assert_eq!(
            (push.paused.is_some(), push.has_lost_history),
            (is_of_replacement, is_of_replacement)
        );
    }
}

#[test]
fn a_deleted_index_is_kept_for_the_archive_only_at_a_feature_level_whose_marks_earlier_releases_refuse()
 {
    for (level, is_kept) in [
        (feature_level::DELETIONS_AWAIT_ARCHIVE - 1, false),
        (feature_level::DELETIONS_AWAIT_ARCHIVE, true),
    ] {
        let mut state = cluster();
        state.feature_level = level;
        Arc::make_mut(&mut state.archive).config = Some(ArchiveConfig {
            repository: "r".into(),
            is_on: true,
            interval: Duration::from_secs(1),
            retention: Duration::from_secs(10),
            kept_until_millis: 0,
            check_every: None,
            key: KeyText(String::new()),
            encrypt: false,
            timeline: None,
        });
        let uuid = IndexUuid("u-a".into());
        Command::DeleteIndex(DeleteIndex {
            uuids: vec![uuid.clone()],
        })
        .apply(&mut state, &mut facts())
        .unwrap();
        assert_eq!(state.is_kept_for_archive(&uuid), is_kept);
    }
}

#[test]
fn a_whole_cluster_is_restored_only_on_empty_nodes_and_each_part_stays_off_until_it_is_turned_on() {
    let mut state = cluster();
    let SnapshotCommand::StartRestore(mut whole) = restore(&state, "b") else {
        unreachable!()
    };
    let mut settings = Settings::new();
    settings
        .set("cluster.remote.west.seeds", "west:9300")
        .set("cluster.blocks.read_only", "true");
    let point = ArchivePoint {
        timeline: "t".into(),
        mark: 1,
        at_millis: 0,
        tag: 0,
        is_full: true,
    };
    let cluster = Some(WholeCluster {
        settings,
        ..WholeCluster::default()
    });
    whole.archive = Some(Box::new(FromArchive {
        point,
        definitions: Vec::new(),
        closed: ["b".to_owned()].into(),
        cluster,
        key: None,
        work: Vec::new(),
        request_digest: None,
    }));
    assert!(apply(&mut state, SnapshotCommand::StartRestore(whole.clone())).is_err());
    Command::DeleteIndex(DeleteIndex {
        uuids: vec![IndexUuid("u-a".into())],
    })
    .apply(&mut state, &mut facts())
    .unwrap();
    apply(&mut state, SnapshotCommand::StartRestore(whole)).unwrap();
    start_all(&mut state, "b");
    apply(&mut state, SnapshotCommand::EndRestore("id".into())).unwrap();
    assert_eq!(state.indices["b"].state, IndexState::Close);
    let seen = |state: &ClusterState| {
        (
            state.snapshots.repositories["r"]
                .settings
                .get("readonly")
                .is_some(),
            state.persistent.len(),
            state.keeps_off(Switch::Policies),
        )
    };
    assert_eq!(seen(&state), (true, 0, true));
    for (switch, expected) in [
        (Switch::Connections, (true, 1, true)),
        (Switch::Repositories, (false, 1, true)),
        (Switch::Policies, (false, 1, false)),
    ] {
        apply(&mut state, SnapshotCommand::TurnOn([switch].into())).unwrap();
        assert_eq!(seen(&state), expected, "{switch:?}");
    }
}

#[test]
fn deleting_an_index_ends_its_restore_and_frees_the_snapshot() {
    let mut state = cluster();
    let command = restore(&state, "b");
    apply(&mut state, command).unwrap();
    let deletion = SnapshotCommand::StartDeletion(
        "d".into(),
        Deletion {
            repository: "r".into(),
            snapshots: ["s".to_owned()].into(),
        },
    );
    assert_eq!(
        apply(&mut state, deletion.clone()).unwrap_err().type_name(),
        "concurrent_snapshot_execution_exception"
    );
    Command::DeleteIndex(DeleteIndex {
        uuids: vec![IndexUuid("new".into())],
    })
    .apply(&mut state, &mut facts())
    .unwrap();
    apply(&mut state, SnapshotCommand::EndRestore("id".into())).unwrap();
    assert_eq!(state.snapshots.outcome("id").unwrap().failed_shards, 2);
    apply(&mut state, deletion).unwrap();
}

#[test]
fn the_global_state_leaves_security_settings_alone() {
    let mut source = cluster();
    let mut target = cluster();
    source
        .persistent
        .set("search.max_buckets", "7")
        .set("plugins.security.a", "theirs");
    target
        .persistent
        .set("cluster.max_shards_per_node", "9")
        .set("plugins.security.b", "ours");
    GlobalState::of(&source)
        .restore(&mut target, &mut facts())
        .unwrap();
    let keys: Vec<&str> = target.persistent.iter().map(|(key, _)| key).collect();
    assert_eq!(keys, ["plugins.security.b", "search.max_buckets"]);
}

#[test]
fn a_restore_replaces_the_kinds_that_the_global_state_has_and_leaves_the_others() {
    let mut source = cluster();
    let mut target = cluster();
    source
        .ingest_pipelines
        .insert("theirs".into(), Default::default());
    target
        .ingest_pipelines
        .insert("ours".into(), Default::default());
    target
        .search_pipelines
        .insert("ours".into(), Default::default());
    GlobalState::of(&source)
        .restore(&mut target, &mut facts())
        .unwrap();
    assert_eq!(
        Vec::from_iter(
            target
                .ingest_pipelines
                .keys()
                .chain(target.search_pipelines.keys())
        ),
        ["theirs", "ours"]
    );
}

#[test]
fn a_move_of_a_repository_is_refused_if_the_archive_has_started_since_it_was_asked_for() {
    let mut state = cluster();
    let start = StartArchive {
        repository: "r".into(),
        interval: Duration::from_secs(1),
        retention: Duration::from_secs(60),
        check_every: None,
        key: KeyText(String::new()),
        encrypt: false,
        new_timeline: false,
        restored_from: None,
    };
    let moved = SnapshotCommand::PutRepository(
        "r".into(),
        RepositoryMetadata {
            kind: "s3".into(),
            settings: Settings::new(),
        },
    );
    for (command, may_move) in [
        (ArchiveCommand::Start(start), false),
        (ArchiveCommand::Stop, true),
    ] {
        command.apply(&mut state, &facts()).unwrap();
        assert_eq!(apply(&mut state, moved.clone()).is_ok(), may_move);
    }
}

#[test]
fn a_folder_counts_as_used_from_its_first_snapshot_until_it_is_unregistered() {
    let put = |chunk_size: &str| {
        let mut settings = Settings::new();
        settings
            .set("location", "backups")
            .set("chunk_size", chunk_size);
        SnapshotCommand::PutRepository(
            "r".into(),
            RepositoryMetadata {
                kind: "fs".into(),
                settings,
            },
        )
    };
    for (level, is_noted) in [(10, false), (11, true)] {
        let mut state = ClusterState {
            feature_level: level,
            ..cluster()
        };
        for command in [
            put("1gb"),
            started("s", false),
            SnapshotCommand::Succeed("s".into()),
            put("2gb"),
        ] {
            apply(&mut state, command).unwrap();
        }
        assert_eq!(state.snapshots.is_used_folder("backups"), is_noted);
        for command in [
            SnapshotCommand::DeleteRepositories(vec!["r".into()]),
            put("2gb"),
        ] {
            apply(&mut state, command).unwrap();
        }
        apply(
            &mut state,
            SnapshotCommand::NoteUsedFolder("r".into(), "elsewhere".into()),
        )
        .unwrap();
        assert!(!state.snapshots.is_used_folder("backups"));
        apply(
            &mut state,
            SnapshotCommand::NoteUsedFolder("r".into(), "backups".into()),
        )
        .unwrap();
        assert!(state.snapshots.is_used_folder("backups"));
    }
}

#[test]
fn the_writable_folders_of_an_earlier_release_are_in_doubt_if_the_cluster_has_used_snapshots() {
    let put = |name: &str, readonly: &str| {
        let mut settings = Settings::new();
        settings.set("location", name).set("readonly", readonly);
        SnapshotCommand::PutRepository(
            name.into(),
            RepositoryMetadata {
                kind: "fs".into(),
                settings,
            },
        )
    };
    let in_doubt = |state: &ClusterState| state.snapshots.used_locations("r").in_doubt;
    let mut state = ClusterState {
        feature_level: 10,
        ..cluster()
    };
    for command in [put("r", "false"), put("archive", "true")] {
        apply(&mut state, command).unwrap();
    }
    assert!(state.snapshots.folders_in_doubt().is_empty());
    for command in [started("s", false), SnapshotCommand::Succeed("s".into())] {
        apply(&mut state, command).unwrap();
    }
    joined_as("n1", 2).apply(&mut state, &mut facts()).unwrap();
    apply(&mut state, put("later", "false")).unwrap();
    assert_eq!(in_doubt(&state), ["r"]);
    for command in [
        SnapshotCommand::DeleteRepositories(vec!["r".into()]),
        put("r", "false"),
    ] {
        apply(&mut state, command).unwrap();
    }
    assert!(in_doubt(&state).is_empty());
}
