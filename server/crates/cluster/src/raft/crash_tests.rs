//! Crashes the log and the snapshot of a follower at each of their file operations, and starts a
//! node on what is left.
//!
//! The test plays the leader, and openraft decides the order of the operations.

use super::snapshot_file::SnapshotFile;
use super::*;
use openraft::raft::AppendEntriesRequest;
use openraft::storage::{RaftLogStorage as _, RaftStateMachine as _};
use openraft::{
    CommittedLeaderId, Entry, EntryPayload, LogId, Membership, RaftSnapshotBuilder as _, Vote,
};
use std::ops::RangeInclusive;
use tandem_common::env::disk::{Failure, Fault, Kind, Replay, TestDisk, Variant};
use tempfile::TempDir;

const LEADER: u64 = 7;
const LIMIT: Option<Duration> = Some(Duration::from_secs(60));
/// The entry that makes the log large enough to be compacted.
const LARGE: u64 = 23;
const LAST: u64 = 42;

fn id(index: u64) -> LogId<u64> {
    LogId::new(CommittedLeaderId::new(1, LEADER), index)
}

fn entry(index: u64) -> Entry<TypeConfig> {
    let members = |address: String| {
        Membership::new(
            vec![BTreeSet::from([LEADER])],
            BTreeMap::from([(LEADER, BasicNode::new(address))]),
        )
    };
    let payload = match index {
        0 | 24 => EntryPayload::Membership(members(String::new())),
        LARGE => EntryPayload::Membership(members("x".repeat(1 << 20))),
        _ => EntryPayload::Blank,
    };
    Entry {
        log_id: id(index),
        payload,
    }
}

/// A folder on a test disk that preallocates nothing, which keeps the files small.
fn recorded(folder: TempDir) -> (TestDisk, TempDir) {
    let disk = TestDisk::install(folder.path()).unwrap();
    disk.set_fault(Some(Fault {
        failure: Failure::Device,
        at: 0,
        lasting: true,
        kind: Some(Kind::SetLength),
    }));
    (disk, folder)
}

async fn open(folder: &TempDir) -> Result<RaftNode> {
    RaftNode::open(
        &NodeId("follower".into()),
        folder.path(),
        Peers::new("c"),
        1_000,
    )
    .await
}

/// Sends entries, commits them, and waits until they are applied.
async fn append(node: &RaftNode, term: u64, indices: RangeInclusive<u64>) {
    let vote = Vote::new_committed(term, LEADER);
    let last = *indices.end();
    let prev_log_id = indices.start().checked_sub(1).map(id);
    let entries = indices.map(entry).collect();
    let request = AppendEntriesRequest {
        vote,
        prev_log_id,
        entries,
        leader_commit: Some(id(last)),
    };
    assert!(
        node.raft
            .append_entries(request)
            .await
            .unwrap()
            .is_success()
    );
    node.raft
        .wait(LIMIT)
        .applied_index_at_least(Some(last), "applied")
        .await
        .unwrap();
}

async fn install(node: &RaftNode, term: u64, last: u64) {
    let (_disk, folder) = recorded(tempfile::tempdir().unwrap());
    let mut machine = StateMachine::open(
        folder.path(),
        watch::Sender::default(),
        watch::Sender::default(),
    )
    .unwrap();
    machine.apply([entry(0), entry(last)]).await.unwrap();
    let snapshot = machine
        .get_snapshot_builder()
        .await
        .build_snapshot()
        .await
        .unwrap();
    node.raft
        .install_full_snapshot(Vote::new_committed(term, LEADER), snapshot)
        .await
        .unwrap();
}

async fn term_of(node: &RaftNode) -> u64 {
    node.raft
        .with_raft_state(|state| state.vote_ref().leader_id.term)
        .await
        .unwrap()
}

/// Starts a node on each state that a crash can leave, and passes it to `check` with the latest
/// position of such a crash. Then the node must catch up, and start once more.
async fn after_each_crash(mut replay: Replay, check: impl AsyncFn(&RaftNode, usize, &str)) {
    let mut states = BTreeMap::new();
    for position in 0..=replay.len() {
        replay.advance(position);
        for variant in Variant::all(position as u64) {
            let state = replay.state(variant);
            states.insert(
                state.digest(),
                (
                    state,
                    position,
                    format!("{variant:?} after {}", replay.describe(position)),
                ),
            );
        }
    }
    for (state, position, what) in states.into_values() {
        let folder = tempfile::tempdir().unwrap();
        state.write_to(folder.path()).unwrap();
        let (_disk, folder) = recorded(folder);
        let node = open(&folder)
            .await
            .unwrap_or_else(|error| panic!("{what}: {error}"));
        check(&node, position, &what).await;
        install(&node, 9, LAST + 1).await;
        append(&node, 9, LAST + 2..=LAST + 2).await;
        node.stop().await;
        let node = open(&folder)
            .await
            .unwrap_or_else(|error| panic!("{what}, then caught up: {error}"));
        assert_eq!(
            (node.log_end_at_start(), node.lost_log_end()),
            (Some(id(LAST + 2).into()), None),
            "{what}"
        );
        node.stop().await;
    }
}

#[tokio::test]
async fn a_crash_at_any_file_operation_loses_nothing_that_was_acknowledged() {
    let (disk, folder) = recorded(tempfile::tempdir().unwrap());
    let node = open(&folder).await.unwrap();
    // From this position of the disk on, the node has acknowledged this term and this entry.
    let mut acknowledged = Vec::new();
    let mut note = |term: u64, index: u64| {
        acknowledged.push((disk.position(), term, LogPosition::from(id(index))))
    };
    append(&node, 1, 0..=3).await;
    note(1, 3);
    let stray = Entry {
        log_id: LogId::new(CommittedLeaderId::new(2, 8), 4),
        payload: EntryPayload::Blank,
    };
    let request = AppendEntriesRequest {
        vote: Vote::new_committed(2, 8),
        prev_log_id: Some(id(3)),
        entries: vec![stray],
        leader_commit: None,
    };
    node.raft.append_entries(request).await.unwrap();
    note(2, 3);
    append(&node, 3, 4..=5).await;
    note(3, 5);
    node.raft.trigger().snapshot().await.unwrap();
    node.raft
        .wait(LIMIT)
        .snapshot(id(5), "its own snapshot")
        .await
        .unwrap();
    node.raft.trigger().purge_log(4).await.unwrap();
    node.raft
        .wait(LIMIT)
        .purged(Some(id(4)), "purged")
        .await
        .unwrap();
    append(&node, 3, 6..=7).await;
    note(3, 7);
    install(&node, 4, 20).await;
    note(4, 20);
    append(&node, 4, 21..=24).await;
    note(4, 24);
    install(&node, 4, 40).await;
    note(4, 40);
    append(&node, 4, 41..=LAST).await;
    note(4, LAST);
    node.stop().await;
    assert_eq!(
        disk.calls_of(Kind::Rename),
        4,
        "three snapshots and a compaction"
    );

    after_each_crash(disk.replay(), async |node, position, what| {
        assert_eq!(node.lost_log_end(), None, "{what}");
        if let Some((_, term, last)) = acknowledged.iter().rfind(|(from, ..)| *from <= position) {
            assert!(
                term_of(node).await >= *term && node.log_end_at_start() >= Some(*last),
                "{what}"
            );
        }
    })
    .await;
}

/// Leaves a folder as releases up to 0.10.5 do when they are killed while they install a snapshot
/// of the entries up to 40.
async fn purged_without_snapshot(written: u64) -> TempDir {
    let (_disk, folder) = recorded(tempfile::tempdir().unwrap());
    let node = open(&folder).await.unwrap();
    install(&node, 3, 20).await;
    append(&node, 3, 21..=written).await;
    node.stop().await;
    let pretended = SnapshotFile::new(folder.path().join("none"), Some(id(40)));
    LogStore::open(folder.path(), pretended)
        .unwrap()
        .purge(id(40))
        .await
        .unwrap();
    folder
}

#[tokio::test]
async fn a_log_that_was_purged_without_its_snapshot_keeps_its_vote_and_knows_its_loss() {
    // The larger log was compacted, so its entries are gone.
    for (written, kept) in [(22, 22), (24, 20)] {
        let (disk, folder) = recorded(purged_without_snapshot(written).await);
        open(&folder).await.unwrap().stop().await;
        after_each_crash(disk.replay(), async |node, _, what| {
            assert_eq!(
                (
                    term_of(node).await,
                    node.log_end_at_start(),
                    node.lost_log_end()
                ),
                (3, Some(id(kept).into()), Some(id(40).into())),
                "{what}"
            );
        })
        .await;
    }
}

#[tokio::test]
async fn a_node_that_waits_for_a_snapshot_votes_only_once_it_has_it() {
    let folder = purged_without_snapshot(22).await;
    let node = open(&folder).await.unwrap();
    node.take_part(
        true,
        node.lost_log_end().map(MissingEntries::AwaitingSnapshot),
    )
    .await;
    let vote = serde_json::to_vec(&VoteRequest::new(Vote::new(5, 8), Some(id(LAST)))).unwrap();
    assert!(
        node.answer(RaftKind::Vote, &vote, Vec::new())
            .await
            .is_err()
            && node.participation.is_missing_entries()
    );
    install(&node, 4, 40).await;
    node.raft
        .wait(LIMIT)
        .applied_index_at_least(Some(40), "installed")
        .await
        .unwrap();
    let heartbeat = AppendEntriesRequest::<TypeConfig> {
        vote: Vote::new_committed(4, LEADER),
        prev_log_id: None,
        entries: Vec::new(),
        leader_commit: None,
    };
    node.answer(
        RaftKind::Append,
        &serde_json::to_vec(&heartbeat).unwrap(),
        Vec::new(),
    )
    .await
    .unwrap();
    assert!(
        node.answer(RaftKind::Vote, &vote, Vec::new()).await.is_ok()
            && !node.participation.is_missing_entries()
    );
    node.stop().await;
}
