//! How far a restore has come. It follows from the routing table, so every node knows it, also
//! after an election.

use super::estimate::{Costs, time_left};
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_action::monitor::recovery;
use tandem_common::env::clock;
use tandem_common::{Context, Error, IndexUuid, Result};
use tandem_following::CcrServices;
use tandem_state::archive_restores::{ArchiveRestore, RestoreWork};
use tandem_state::{ClusterState, CopyState, IndexState, ShardRouting};

/// How long the nodes get to say how far their shards are. Without them the estimate is only
/// coarser.
const COUNTERS_TIMEOUT: Duration = Duration::from_secs(1);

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
    /// Until it is done: the indices that take searches and writes.
    pub usable: Vec<String>,
    /// The indices that are not whole yet.
    pub pending: Vec<String>,
    /// Set by [`Self::with_time_left`].
    pub time_left: Option<Duration>,
    /// Whether this cluster writes an archive.
    pub is_archive_on: bool,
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
        state
            .snapshots
            .archive_restores
            .latest
            .iter()
            .map(|restore| Self::new(state, restore))
            .collect()
    }

    /// Returns that of one restore.
    ///
    /// # Errors
    /// It is not among the latest.
    pub fn of(state: &ClusterState, id: &str) -> Result<Progress> {
        let found = state
            .snapshots
            .archive_restores
            .latest
            .iter()
            .find(|restore| restore.id == id);
        found
            .map(|restore| Self::new(state, restore))
            .ok_or_else(|| Error::ResourceNotFound {
                reason: format!("restore [{id}] is missing"),
            })
    }

    fn new(state: &ClusterState, restore: &ArchiveRestore) -> Progress {
        let mut failures = Vec::new();
        let mut open = 0;
        let mut runs = state.snapshots.restores.contains_key(&restore.id);
        for (uuid, shards) in &restore.indices {
            let Some(index) = state.index_by_uuid(uuid) else {
                open += shards;
                failures.push(Failure {
                    index: uuid.to_string(),
                    shard: None,
                    reason: "the index was deleted".to_owned(),
                });
                continue;
            };
            for (shard, _) in (0u32..)
                .zip(&index.shards)
                .filter(|(_, metadata)| metadata.in_sync.is_empty())
            {
                let primary = state.primary(uuid, shard);
                open += 1;
                // A shard that was given up may have been told to try again.
                runs |= primary.is_some_and(ShardRouting::is_assigned);
                let details = primary
                    .and_then(|primary| primary.unassigned.as_ref())
                    .map(|why| why.details.as_str());
                let reason = details
                    .filter(|details| !details.is_empty())
                    .unwrap_or("no node accepts it; see _cluster/allocation/explain");
                failures.push(Failure {
                    index: index.name.clone(),
                    shard: Some(shard),
                    reason: reason.to_owned(),
                });
            }
        }
        let stage = match (runs, open) {
            (true, _) => Stage::Running,
            (false, 0) => Stage::Done,
            (false, _) => Stage::Failed,
        };
        failures.retain(|_| stage == Stage::Failed);

        let (usable, pending) = usable_and_pending(state, restore);
        Progress {
            restore: restore.clone(),
            stage,
            shards_done: restore.shards.saturating_sub(open),
            failures,
            usable,
            pending,
            time_left: None,
            is_archive_on: state.written_archive().is_some(),
        }
    }

    /// Estimates the time left, if the restore runs and has recorded its work.
    #[tandem_common::boxed]
    pub async fn with_time_left(self, services: &CcrServices, context: &Context) -> Progress {
        if self.stage != Stage::Running || self.restore.work.is_empty() {
            return self;
        }

        // A shard may take many minutes, so the part that has arrived counts too.
        let state = services.cluster.state();
        let is_under_way = |uuid: &&IndexUuid| {
            state
                .shards(uuid)
                .iter()
                .flatten()
                .any(|copy| copy.state == CopyState::Initializing)
        };
        let under_way = self
            .restore
            .indices
            .keys()
            .filter(is_under_way)
            .cloned()
            .collect();
        let mut arrived = BTreeMap::<IndexUuid, Costs>::new();
        for ((node, (uuid, shard)), counters) in
            recovery::numbers(services, &context.within(COUNTERS_TIMEOUT), under_way).await
        {
            if state
                .primary(&uuid, shard)
                .is_some_and(|primary| !primary.is_started() && primary.node == Some(node))
            {
                let work = RestoreWork {
                    shards: 0,
                    bytes: counters.bytes_recovered,
                    operations: counters.operations,
                };
                arrived.entry(uuid).or_default().add(Costs::of(work));
            }
        }

        let mut done = Costs::default();
        let mut left = Costs::default();
        for (uuid, work) in &self.restore.work {
            let all = Costs::of(*work);
            if !self.restore.indices.contains_key(uuid) {
                done.add(all);
            } else if let Some(index) = state.index_by_uuid(uuid) {
                let started = index
                    .shards
                    .iter()
                    .filter(|shard| !shard.in_sync.is_empty())
                    .count() as f64
                    / index.shards.len() as f64;
                let arrived = arrived.get(uuid).copied().unwrap_or_default();
                let copying = (all.copying * started + arrived.copying).min(all.copying);
                let other = (all.other * started + arrived.other).min(all.other);
                done.add(Costs { copying, other });
                left.add(Costs {
                    copying: all.copying - copying,
                    other: all.other - other,
                });
            }
        }

        let elapsed = u64::try_from(clock::wall_millis().saturating_sub(self.restore.start_millis))
            .unwrap_or(0);
        let nodes = state.nodes.values().filter(|node| node.is_data()).count();
        Progress {
            time_left: Some(time_left(done, left, Duration::from_millis(elapsed), nodes)),
            ..self
        }
    }
}

/// Returns the names of the open indices that are whole, and of those that are not yet. Both are in
/// the order of the plan.
fn usable_and_pending(
    state: &ClusterState,
    restore: &ArchiveRestore,
) -> (Vec<String>, Vec<String>) {
    let uuids: Vec<&IndexUuid> = if restore.work.is_empty() {
        restore.indices.keys().collect()
    } else {
        restore.work.iter().map(|(uuid, _)| uuid).collect()
    };
    let mut usable = Vec::new();
    let mut pending = Vec::new();
    for index in uuids
        .into_iter()
        .filter_map(|uuid| state.index_by_uuid(uuid))
    {
        if index.awaits_archive() {
            pending.push(index.name.clone());
        } else if index.state == IndexState::Open && !restore.closed.contains(&index.uuid) {
            usable.push(index.name.clone());
        }
    }
    (usable, pending)
}
