//! The Raft state machine, sole owner of the cluster state. It applies committed entries and
//! publishes each new state.
//!
//! Only snapshots are persisted. Log entries are kept until a snapshot that covers them is on disk.
//! A restart loads the snapshot and replays the later entries.

use super::snapshot_file::SnapshotFile;
use super::{Batch, BatchOutcome, Confirmed, Identity, LogPosition, TypeConfig};
use openraft::storage::RaftStateMachine;
use openraft::{
    BasicNode, Entry, EntryPayload, ErrorSubject, ErrorVerb, LogId, Membership, OptionalSend,
    RaftSnapshotBuilder, Snapshot, SnapshotMeta, StorageError, StoredMembership,
};
use parking_lot::RwLock;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io::Cursor;
use std::path::Path;
use std::sync::Arc;
use tandem_common::blocking::{self, Lane};
use tandem_common::env::fs;
use tandem_common::json::to_bytes;
use tandem_common::{Error, Result};
use tandem_state::ClusterState;
use tandem_state::command::chunk::PartialCommands;
use tandem_state::command::{Command, Facts};
use tokio::sync::watch;

pub(super) const SNAPSHOT_FILE: &str = "snapshot.json";

/// The cluster state and its log position.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Applied {
    pub(super) last: Option<LogId<u64>>,
    membership: StoredMembership<u64, BasicNode>,
    #[serde(with = "tandem_state::encoding")]
    pub(super) state: ClusterState,
    /// The outcomes of recent submissions, which make retries idempotent.
    #[serde(default)]
    recent: RecentOutcomes,
    /// Each Raft member's acknowledged log position, as of the last entry. A node that restarts
    /// with a shorter log was rolled back.
    #[serde(default)]
    confirmed: Confirmed,
    #[serde(default)]
    partial: PartialCommands,
}

impl Applied {
    fn decode(snapshot: &[u8]) -> Result<Self> {
        serde_json::from_slice(snapshot).map_err(|error| Error::Corrupt {
            reason: format!("a snapshot of the cluster state cannot be read: {error}"),
        })
    }
}

/// The outcomes of the latest submissions by their ids, oldest first.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct RecentOutcomes {
    outcomes: VecDeque<(u64, Result<()>)>,
}

impl RecentOutcomes {
    fn get(&self, id: u64) -> Option<&Result<()>> {
        self.outcomes
            .iter()
            .rev()
            .find(|(known, _)| *known == id)
            .map(|(_, outcome)| outcome)
    }

    fn put(&mut self, id: u64, outcome: Result<()>) {
        if self.outcomes.len() >= RECENT_OUTCOMES_MAX {
            self.outcomes.pop_front();
        }
        self.outcomes.push_back((id, outcome));
    }
}

/// How many outcomes are kept. A retry arrives within seconds, not after thousands of other
/// submissions.
const RECENT_OUTCOMES_MAX: usize = 1_000;

/// Applies commands.
pub(super) struct StateMachine {
    file: SnapshotFile,
    applied: Applied,
    identity: Identity,
    publish: watch::Sender<Arc<ClusterState>>,
    /// The state in `publish`, under a leaf lock.
    pub(super) latest: Arc<RwLock<Arc<ClusterState>>>,
    publish_confirmed: watch::Sender<Confirmed>,
    /// What the trials of batches start from.
    pub(super) publish_applied: watch::Sender<Arc<Applied>>,
}

impl StateMachine {
    pub(super) fn open(
        folder: &Path,
        publish: watch::Sender<Arc<ClusterState>>,
        publish_confirmed: watch::Sender<Confirmed>,
    ) -> Result<Self> {
        fs::create_folders(folder)?;
        let path = folder.join(SNAPSHOT_FILE);
        let applied = SnapshotFile::read(&path)?
            .map(|bytes| Applied::decode(&bytes))
            .transpose()?
            .unwrap_or_default();
        let file = SnapshotFile::new(path, applied.last);

        let machine = Self {
            file,
            applied,
            identity: Identity::read(folder)?,
            publish,
            latest: Arc::default(),
            publish_confirmed,
            publish_applied: watch::Sender::default(),
        };

        machine.publish_all();
        Ok(machine)
    }

    /// Returns the position of the last applied entry.
    pub(super) fn end(&self) -> Option<LogPosition> {
        self.applied.last.map(LogPosition::from)
    }

    pub(super) fn into_applied(self) -> Applied {
        self.applied
    }

    pub(super) fn snapshot_file(&self) -> SnapshotFile {
        self.file.clone()
    }

    fn publish_all(&self) {
        self.publish_applied
            .send_replace(Arc::new(self.applied.clone()));
        self.publish_confirmed
            .send_replace(self.applied.confirmed.clone());
        self.publish_state();
    }

    fn publish_state(&self) {
        let state = Arc::new(self.identity.shown(&self.applied.state));

        // It is freed outside the locks.
        let _previous = Arc::clone(&self.latest.read());
        // Both change under the lock of the channel, so whoever has seen the state in one finds it
        // in the other.
        self.publish.send_modify(|published| {
            *self.latest.write() = Arc::clone(&state);
            *published = state;
        });
    }
}

impl Applied {
    /// Replaces the membership, as if by the entry `last`. The voter adds its address when it
    /// joins.
    pub(super) fn make_sole_voter(&mut self, voter: u64, last: LogId<u64>) {
        let membership = Membership::new(
            vec![BTreeSet::from([voter])],
            BTreeMap::from([(voter, BasicNode::default())]),
        );
        self.membership = StoredMembership::new(Some(last), membership);
        self.last = Some(last);
        self.confirmed.clear();
    }

    pub(super) fn apply(&mut self, entry: Entry<TypeConfig>) -> BatchOutcome {
        self.last = Some(entry.log_id);
        match entry.payload {
            EntryPayload::Blank => BatchOutcome::default(),
            EntryPayload::Membership(membership) => {
                // The acknowledgements of removed members no longer matter.
                self.confirmed
                    .retain(|id, _| membership.get_node(id).is_some());
                self.membership = StoredMembership::new(Some(entry.log_id), membership);
                BatchOutcome::default()
            }
            EntryPayload::Normal(batch) => self.apply_batch(batch),
        }
    }

    pub(super) fn apply_batch(&mut self, batch: Batch) -> BatchOutcome {
        self.note_confirmed(batch.confirmed);
        self.partial.drop_abandoned(batch.at_millis);
        let mut facts = Facts::new(batch.seed, batch.at_millis);
        let before = self.state.tracks_metadata().then(|| self.state.clone());

        let mut changed = false;
        let mut outcomes = Vec::with_capacity(batch.submissions.len());
        for submission in &batch.submissions {
            // A retry gets the outcome of its first attempt, and is not applied again.
            if let Some(outcome) = self.recent.get(submission.id) {
                outcomes.push(outcome.clone());
                continue;
            }

            let outcome = self
                .apply_command(&submission.command, &mut facts)
                .map(|applied| changed |= applied);
            self.recent.put(submission.id, outcome.clone());
            outcomes.push(outcome);
        }

        if let Some(before) = before {
            self.state.note_metadata_changes(&before);
        }
        self.state.version += u64::from(changed);
        if changed && let Some(proposer) = batch.proposer {
            self.state.note_proposer(proposer);
        }
        BatchOutcome {
            outcomes,
            version: self.state.version,
        }
    }

    /// Returns whether a command was applied; false for a chunk that does not complete its command.
    fn apply_command(&mut self, command: &Command, facts: &mut Facts) -> Result<bool> {
        match command {
            Command::Chunk(chunk) => match self.partial.add(chunk, facts.at_millis)? {
                Some(whole) => whole.apply(&mut self.state, facts)?,
                None => return Ok(false),
            },
            _ => command.apply(&mut self.state, facts)?,
        }
        Ok(true)
    }

    /// Records acknowledged positions. They precede a committed entry, so they are committed too
    /// and are never truncated.
    fn note_confirmed(&mut self, now: Confirmed) {
        let Applied {
            confirmed,
            membership,
            ..
        } = self;
        for (id, position) in now
            .into_iter()
            .filter(|(id, _)| membership.membership().get_node(id).is_some())
        {
            let known = confirmed.entry(id).or_insert(position);
            *known = position.max(*known);
        }
    }
}

fn completes_large_command(entry: &Entry<TypeConfig>) -> bool {
    let EntryPayload::Normal(batch) = &entry.payload else {
        return false;
    };
    batch
        .submissions
        .iter()
        .any(|submission| matches!(&submission.command, Command::Chunk(chunk) if chunk.is_last()))
}

fn machine_error(error: &Error) -> StorageError<u64> {
    StorageError::from_io_error(
        ErrorSubject::StateMachine,
        ErrorVerb::Write,
        std::io::Error::other(error.to_string()),
    )
}

impl RaftStateMachine<TypeConfig> for StateMachine {
    type SnapshotBuilder = SnapshotBuilder;

    async fn applied_state(
        &mut self,
    ) -> Result<(Option<LogId<u64>>, StoredMembership<u64, BasicNode>), StorageError<u64>> {
        Ok((self.applied.last, self.applied.membership.clone()))
    }

    async fn apply<I>(&mut self, entries: I) -> Result<Vec<BatchOutcome>, StorageError<u64>>
    where
        I: IntoIterator<Item = Entry<TypeConfig>> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let before = self.applied.state.version;
        let entries: Vec<_> = entries.into_iter().collect();
        let takes_long = entries.iter().any(completes_large_command);

        let mut applied = std::mem::take(&mut self.applied);
        let work = move || {
            Ok((
                entries
                    .into_iter()
                    .map(|entry| applied.apply(entry))
                    .collect(),
                applied,
            ))
        };
        let result = if takes_long {
            blocking::run_in(Lane::Express, work).await
        } else {
            blocking::here(work)
        };
        // A panic stops this node, as a failed disk does. Going on without the entry would leave it
        // with another state than its peers.
        let (outcomes, applied) = result.map_err(|error| machine_error(&error))?;
        self.applied = applied;

        self.publish_confirmed
            .send_replace(self.applied.confirmed.clone());
        self.publish_applied
            .send_replace(Arc::new(self.applied.clone()));
        if self.applied.state.version != before {
            self.publish_state();
        }
        Ok(outcomes)
    }

    async fn get_snapshot_builder(&mut self) -> SnapshotBuilder {
        SnapshotBuilder {
            file: self.file.clone(),
            applied: Arc::new(self.applied.clone()),
        }
    }

    async fn begin_receiving_snapshot(
        &mut self,
    ) -> Result<Box<Cursor<Vec<u8>>>, StorageError<u64>> {
        Ok(Box::default())
    }

    async fn install_snapshot(
        &mut self,
        _meta: &SnapshotMeta<u64, BasicNode>,
        snapshot: Box<Cursor<Vec<u8>>>,
    ) -> Result<(), StorageError<u64>> {
        let bytes = snapshot.into_inner();
        let decoded =
            blocking::run_in(Lane::Express, move || Ok((Applied::decode(&bytes)?, bytes))).await;
        let (applied, bytes) = decoded.map_err(|error| machine_error(&error))?;

        // Nobody may see the new state before it is durable.
        self.file
            .store(applied.last, &bytes)
            .await
            .map_err(|error| machine_error(&error))?;
        self.applied = applied;
        self.publish_all();
        Ok(())
    }

    async fn get_current_snapshot(
        &mut self,
    ) -> Result<Option<Snapshot<TypeConfig>>, StorageError<u64>> {
        let file = self.file.clone();
        let read = move || {
            SnapshotFile::read(file.path())?
                .map(|bytes| Ok(snapshot_of(&Applied::decode(&bytes)?, bytes)))
                .transpose()
        };
        blocking::run_in(Lane::Express, read)
            .await
            .map_err(|error| machine_error(&error))
    }
}

fn snapshot_of(applied: &Applied, bytes: Vec<u8>) -> Snapshot<TypeConfig> {
    let meta = SnapshotMeta {
        last_log_id: applied.last,
        last_membership: applied.membership.clone(),
        snapshot_id: applied.last.map_or_else(
            || "empty".to_owned(),
            |id| format!("{}-{}", id.leader_id, id.index),
        ),
    };
    Snapshot {
        meta,
        snapshot: Box::new(Cursor::new(bytes)),
    }
}

/// Writes a snapshot from an immutable copy of the state.
pub(super) struct SnapshotBuilder {
    file: SnapshotFile,
    applied: Arc<Applied>,
}

impl RaftSnapshotBuilder<TypeConfig> for SnapshotBuilder {
    async fn build_snapshot(&mut self) -> Result<Snapshot<TypeConfig>, StorageError<u64>> {
        let applied = Arc::clone(&self.applied);
        let bytes = blocking::run_in(Lane::Express, move || to_bytes(&applied))
            .await
            .map_err(|error| machine_error(&error))?;
        self.file
            .store(self.applied.last, &bytes)
            .await
            .map_err(|error| machine_error(&error))?;
        Ok(snapshot_of(&self.applied, bytes.into()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use openraft::CommittedLeaderId;

    fn open(folder: &Path) -> StateMachine {
        StateMachine::open(folder, watch::Sender::default(), watch::Sender::default()).unwrap()
    }

    fn entry(index: u64, payload: EntryPayload<TypeConfig>) -> Entry<TypeConfig> {
        Entry {
            log_id: LogId::new(CommittedLeaderId::new(1, 7), index),
            payload,
        }
    }

    #[tokio::test]
    async fn a_snapshot_that_was_begun_earlier_does_not_replace_an_installed_one() {
        let here = tempfile::tempdir().unwrap();
        let there = tempfile::tempdir().unwrap();
        let mut follower = open(here.path());
        let mut leader = open(there.path());
        follower
            .apply([entry(1, EntryPayload::Blank)])
            .await
            .unwrap();
        leader
            .apply((1..10).map(|index| entry(index, EntryPayload::Blank)))
            .await
            .unwrap();
        let mut older = follower.get_snapshot_builder().await;
        let newer = leader
            .get_snapshot_builder()
            .await
            .build_snapshot()
            .await
            .unwrap();
        follower
            .install_snapshot(&newer.meta, newer.snapshot)
            .await
            .unwrap();
        older.build_snapshot().await.unwrap();
        assert_eq!(open(here.path()).end(), leader.end());
    }
}
