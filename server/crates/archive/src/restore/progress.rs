//! How far a restore has come. It follows from the routing table, so every node knows it, also after an election.

use tandem_common::{Error, Result};
use tandem_state::archive_restores::ArchiveRestore;
use tandem_state::{ClusterState, ShardRouting};

/// How a restore stands.
#[derive(Clone, Debug)]
pub struct Progress {
    /// What it restores.
    pub restore: ArchiveRestore,
    /// In one word.
    pub stage: Stage,
    /// How many primaries have started.
    pub shards_done: u32,
    /// Why the others have not, once it has failed.
    pub failures: Vec<Failure>,
}

/// The state of a restore.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    /// Some shards are being rebuilt.
    Running,
    /// Every shard is at the mark, and serves.
    Done,
    /// Some shards were given up. Their indices cannot be read.
    Failed,
}

/// An index or a shard that was not restored.
#[derive(Clone, Debug)]
pub struct Failure {
    /// The name of the index, or its UUID if it was deleted.
    pub index: String,
    /// The shard.
    pub shard: Option<u32>,
    /// Why.
    pub reason: String,
}

impl Stage {
    /// Returns its name in the API.
    pub fn name(self) -> &'static str {
        match self {
            Stage::Running => "running",
            Stage::Done => "done",
            Stage::Failed => "failed",
        }
    }
}

impl Progress {
    /// Returns that of the latest restores, oldest first.
    pub fn all(state: &ClusterState) -> Vec<Progress> {
        state.snapshots.archive_restores.latest.iter().map(|restore| Self::new(state, restore)).collect()
    }

    /// Returns that of one restore.
    ///
    /// # Errors
    /// It is not among the latest.
    pub fn of(state: &ClusterState, id: &str) -> Result<Progress> {
        let found = state.snapshots.archive_restores.latest.iter().find(|restore| restore.id == id);
        found
            .map(|restore| Self::new(state, restore))
            .ok_or_else(|| Error::ResourceNotFound { reason: format!("restore [{id}] is missing") })
    }

    fn new(state: &ClusterState, restore: &ArchiveRestore) -> Progress {
        let (mut failures, mut open, mut runs) = (Vec::new(), 0, state.snapshots.restores.contains_key(&restore.id));
        for (uuid, shards) in &restore.indices {
            let Some(index) = state.index_by_uuid(uuid) else {
                open += shards;
                failures.push(Failure { index: uuid.to_string(), shard: None, reason: "the index was deleted".to_owned() });
                continue;
            };
            for (shard, _) in (0u32..).zip(&index.shards).filter(|(_, metadata)| metadata.in_sync.is_empty()) {
                let primary = state.primary(uuid, shard);
                open += 1;
                // A shard that was given up may have been told to try again.
                runs |= primary.is_some_and(ShardRouting::is_assigned);
                let details = primary.and_then(|primary| primary.unassigned.as_ref()).map(|why| why.details.as_str());
                let reason = details.filter(|details| !details.is_empty()).unwrap_or("no node accepts it; see _cluster/allocation/explain");
                failures.push(Failure { index: index.name.clone(), shard: Some(shard), reason: reason.to_owned() });
            }
        }
        let stage = match (runs, open) {
            (true, _) => Stage::Running,
            (false, 0) => Stage::Done,
            (false, _) => Stage::Failed,
        };
        failures.retain(|_| stage == Stage::Failed);
        Progress { restore: restore.clone(), stage, shards_done: restore.shards.saturating_sub(open), failures }
    }
}
