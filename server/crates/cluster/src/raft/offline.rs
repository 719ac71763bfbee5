//! Rewrites the Raft folder of a stopped node whose cluster has lost its majority for good.
//! Blocking.
//!
//! Each change takes effect with one durable rename, and can be repeated after a crash.

use super::Identity;
use super::log_store::LogStore;
use super::state_machine::{Applied, SNAPSHOT_FILE, StateMachine};
use openraft::{CommittedLeaderId, LogId, LogIdOptionExt as _, Vote};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use tandem_common::env::{clock, fs, rng};
use tandem_common::{Error, NodeId, Result, checked_file};
use tandem_state::ClusterState;
use tandem_state::command::{Facts, unsafe_bootstrap};
use tokio::sync::watch;

/// The file with all that a detached node knew. It lasts until the node has joined again, so that
/// detaching loses nothing.
const DETACHED_FILE: &str = "detached";

/// The metadata of a stopped node. The caller holds the lock of its data folder.
pub struct StoredMetadata {
    folder: PathBuf,
    log: LogStore,
    applied: Applied,
    /// Whether each node had the data role when it was last a member, as far back as the snapshot.
    data_roles: BTreeMap<NodeId, bool>,
}

impl StoredMetadata {
    /// Reads a Raft folder, with every entry of its log: the node cannot know which of the last
    /// ones were committed.
    ///
    /// # Errors
    /// The files are damaged, or the node has never joined a cluster.
    pub fn read(folder: &Path) -> Result<Self> {
        let machine =
            StateMachine::open(folder, watch::Sender::default(), watch::Sender::default())?;
        let log = LogStore::open(folder, machine.snapshot_file())?;
        let mut applied = machine.into_applied();

        let mut data_roles = BTreeMap::new();
        let mut note_roles = |state: &ClusterState| {
            data_roles.extend(
                state
                    .nodes
                    .values()
                    .map(|node| (node.id.clone(), node.is_data())),
            )
        };
        note_roles(&applied.state);
        for entry in log.entries_from(applied.last.next_index()) {
            applied.apply(entry);
            note_roles(&applied.state);
        }

        // A detached node has an empty log, and keeps what it knew in a separate file.
        if let Some(before) = checked_file::read::<Applied>(&folder.join(DETACHED_FILE))?
            && (applied.state.cluster_uuid.is_empty()
                || applied.state.membership_id() == before.state.membership_id())
        {
            applied = before;
            note_roles(&applied.state);
        }

        applied.state = Identity::read(folder)?.shown(&applied.state);
        if applied.state.cluster_uuid.is_empty() {
            return Err(Error::IllegalState {
                reason: format!(
                    "[{}] has no cluster state: its node never joined a cluster",
                    folder.display()
                ),
            });
        }

        Ok(Self {
            folder: folder.to_owned(),
            log,
            applied,
            data_roles,
        })
    }

    /// Whether a node is known to have had the data role when it was last a member.
    pub fn had_data_role(&self, node: &NodeId) -> bool {
        self.data_roles.get(node).is_some_and(|had| *had)
    }

    /// The last cluster state that the node knows.
    pub fn state(&self) -> &ClusterState {
        &self.applied.state
    }

    /// The Raft term of that state. Among several nodes, that with the highest term and then the
    /// highest version knows most.
    pub fn raft_term(&self) -> u64 {
        self.applied.last.map_or(0, |last| last.leader_id.term)
    }

    /// Makes the node the only voter of a cluster that refuses its former nodes.
    ///
    /// # Errors
    /// The folder cannot be written.
    pub fn unsafe_bootstrap(mut self, node: &NodeId) -> Result<()> {
        let me = node.raft_id();
        let term = self.raft_term().max(self.log.voted_term()) + 1;
        self.log.store_vote(Vote::new(term, me))?;

        // The snapshot reaches beyond the log, which is therefore purged when it is opened.
        let last = LogId::new(
            CommittedLeaderId::new(term, me),
            self.applied.last.next_index(),
        );
        self.applied.make_sole_voter(me, last);
        unsafe_bootstrap::apply(
            &mut self.applied.state,
            &mut Facts::new(rng::next_u64(), clock::wall_millis()),
        );

        checked_file::write(&self.folder.join(SNAPSHOT_FILE), &self.applied)?;
        self.remove(&["lost", "lost-log", DETACHED_FILE])
    }

    /// Makes the node forget its votes and its log, so that it can join the result of an unsafe
    /// bootstrap with its shards.
    ///
    /// # Errors
    /// The folder cannot be written.
    pub fn detach(self) -> Result<()> {
        checked_file::write(&self.folder.join(DETACHED_FILE), &self.applied)?;
        fs::write_durably(&self.folder.join("log"), b"")?;
        self.remove(&["vote", "lost", "lost-log", SNAPSHOT_FILE])
    }

    fn remove(&self, files: &[&str]) -> Result<()> {
        files
            .iter()
            .try_for_each(|file| fs::remove_file_if_exists(&self.folder.join(file)))?;
        Ok(fs::sync_folder(&self.folder)?)
    }
}

/// Returns the membership id of the cluster from which a node was detached, unless it has joined
/// again since.
pub(crate) fn detached_from(folder: &Path) -> Result<Option<String>> {
    Ok(checked_file::read::<Applied>(&folder.join(DETACHED_FILE))?
        .map(|before| before.state.membership_id().into_owned()))
}

/// Records that a detached node has joined again.
///
/// # Errors
/// The folder cannot be written.
pub fn end_detachment(folder: &Path) -> Result<()> {
    fs::remove_file_if_exists(&folder.join(DETACHED_FILE))?;
    Ok(fs::sync_folder(folder)?)
}
