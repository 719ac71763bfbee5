//! The follower side: one task for each follower shard whose primary is active here, and one in the cluster for each index.
//!
//! A reconcile loop derives the required tasks from the cluster state and the active shards, starts missing tasks and cancels obsolete
//! ones. Each task belongs to one epoch of its replication. Pause, resume and stop raise the epoch, which ends all older tasks.

pub(crate) mod auto_pause;
pub mod autofollow;
mod contact;
mod delta;
mod fork;
mod index_task;
pub(crate) mod listing;
pub(crate) mod metadata;
pub(crate) mod replacements;
mod shard_task;
mod sources;

use crate::CcrServices;
use crate::bridge::follower::Memory;
use futures::FutureExt as _;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{IndexUuid, Reconciler, Tasks};
use tandem_indices::Role;
use tandem_state::{ClusterState, ReplicationEntry, ReplicationState};

/// The pause after a pass, for each hundred followers. A pass visits all, and while many start, each of them wakes the loop several times.
const PAUSE_PER_HUNDRED: Duration = Duration::from_millis(10);

/// Identifies a follower task.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct TaskKey {
    index: IndexUuid,
    /// `None` for the index as a whole.
    shard: Option<u32>,
    epoch: u64,
}

/// Starts the reconcile loop.
pub fn start(services: &CcrServices, tasks: &Tasks) {
    sources::start(services);
    let services = services.clone();
    tasks.spawn("follow", async move {
        let mut running = Reconciler::new(&services.tasks, "follower-task");
        let mut states = services.cluster.watch();
        let mut changes = services.indices.changes();
        loop {
            let state = states.borrow_and_update().clone();
            changes.borrow_and_update();
            reconcile(&services, &state, &mut running);
            services.prune_progress();
            services.memory::<Memory>().prune(&state);
            metadata::reopen(&services, &state);
            if let hundreds @ 1.. = u32::try_from(state.replications.len() / 100).unwrap_or(u32::MAX) {
                clock::sleep(PAUSE_PER_HUNDRED * hundreds).await;
            }
            tokio::select! {
                changed = states.changed() => if changed.is_err() { return },
                changed = changes.changed() => if changed.is_err() { return },
            }
        }
    });
}

fn reconcile(services: &CcrServices, state: &ClusterState, running: &mut Reconciler<TaskKey>) {
    let wanted = wanted(services, state);
    services.following.store(wanted.keys().filter(|task| task.shard.is_some()).count(), Ordering::Relaxed);
    running.reconcile(wanted, |task, (name, entry)| match task.shard {
        Some(shard) if entry.rest.is_some() => {
            crate::bridge::follower::follow(services.clone(), name.to_owned(), shard, task.epoch).boxed()
        }
        Some(shard) => shard_task::ShardTask::new(services.clone(), name.to_owned(), shard, task.epoch).run().boxed(),
        None => index_task::begin(services.clone(), name.to_owned(), entry).boxed(),
    });
}

/// The tasks that should run here, each with the name of its follower index and its replication.
fn wanted<'a>(services: &CcrServices, state: &'a ClusterState) -> BTreeMap<TaskKey, (&'a str, &'a ReplicationEntry)> {
    let mut wanted = BTreeMap::new();
    for (name, entry) in state.replications.iter().filter(|(_, entry)| entry.state == ReplicationState::Running) {
        let Some(index) = state.indices.get(name).filter(|index| entry.follows(index)) else { continue };
        let mut want = |shard| wanted.insert(TaskKey { index: index.uuid.clone(), shard, epoch: entry.epoch }, (name.as_str(), &**entry));
        if index_task::executor(state, entry) == Some(&services.cluster.local_node().id) {
            want(None);
        }
        // Check the index state: a closed index also has active copies during a recovery.
        let has_leader = entry.taken.as_ref().is_none_or(|taken| !taken.is_deleted);
        for shard in (0..index.number_of_shards()).filter(|_| has_leader && state.is_replicable(index)) {
            if services.indices.active(&(index.uuid.clone(), shard)).is_some_and(|(_, role, _)| role == Role::Follower) {
                want(Some(shard));
            }
        }
    }
    wanted
}

/// Returns the replication entry of an index, if it is still running under `epoch`.
fn running_entry(services: &CcrServices, index: &str, epoch: u64) -> Option<Arc<ReplicationEntry>> {
    let state = services.cluster.state();
    state.replications.get(index).filter(|entry| entry.epoch == epoch && entry.state == ReplicationState::Running).cloned()
}
