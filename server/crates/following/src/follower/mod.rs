//! The follower side: one task for each follower shard whose primary is active here, and one in the
//! cluster for each index.
//!
//! A reconcile loop derives the required tasks from the cluster state and the active shards, starts
//! missing tasks and cancels obsolete ones. Each task belongs to one epoch of its replication.
//! Pause, resume and stop raise the epoch, which ends all older tasks.

pub mod auto_pause;
mod auto_resync;
mod contact;
mod delta;
mod fork;
mod index_task;
pub mod listing;
mod metadata;
pub mod replacements;
mod room;
pub mod shard_task;
mod sources;

pub(crate) use shard_task::ShardTask;

use crate::{CcrServices, shard_loop};
use auto_pause::Cause;
use futures::FutureExt as _;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tandem_common::{Action, Context, Error, IndexUuid, Reconciler};
use tandem_indices::Role;
use tandem_state::{ClusterState, PersistentTask, ReplicationEntry};

/// The action name of a shard task in `_tasks`.
const SHARD_TASK: Action = Action("cluster:indices/shards/replication[c]");
/// The pause after a pass, for each hundred followers. A pass visits all, and while many start,
/// each of them wakes the loop several times.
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
pub(crate) fn start(services: &CcrServices) {
    sources::start(services);
    let services = services.clone();
    services.tasks.clone().spawn("follow", async move {
        let mut running = Reconciler::new(&services.tasks, "follower-task");
        let pass = |state: &ClusterState| {
            reconcile(&services, state, &mut running);
            services.prune_progress();
            services
                .sources
                .iter()
                .for_each(|source| source.prune(&services, state));
            metadata::reopen(&services, state);
            PAUSE_PER_HUNDRED * u32::try_from(state.replications.len() / 100).unwrap_or(u32::MAX)
        };
        services.for_each_change(pass).await;
    });
}

fn reconcile(services: &CcrServices, state: &ClusterState, running: &mut Reconciler<TaskKey>) {
    let wanted = wanted(services, state);
    services.following.store(
        wanted.keys().filter(|task| task.shard.is_some()).count(),
        Ordering::Relaxed,
    );
    running.reconcile(wanted, |task, (name, entry)| match task.shard {
        Some(shard) => {
            follow_shard(services.clone(), name.to_owned(), Arc::clone(entry), shard).boxed()
        }
        None => index_task::begin(services.clone(), name.to_owned(), entry).boxed(),
    });
}

/// Runs the work of the source on a shard, and lists it in `_tasks`, until it is dropped or has
/// paused the index.
async fn follow_shard(
    services: CcrServices,
    index: String,
    entry: Arc<ReplicationEntry>,
    number: u32,
) {
    let services = &services;
    let index = index.as_str();
    let epoch = entry.epoch;
    let key = (entry.follower_uuid.clone(), number);

    // A failure of an earlier task says nothing about this one.
    if let Some(progress) = services.follow_progress(&key) {
        progress.forget_failure();
    }

    let note = |error: &Error| {
        if let Some(progress) = services.follow_progress(&key) {
            progress.note_failure(error);
        }
    };
    let pause = |error: Error| async move {
        auto_pause::commit(services, index, epoch, Cause::Failed(number, &error)).await;
        true
    };

    loop {
        let context = Context::background(SHARD_TASK);
        let listed = services
            .task_manager
            .begin_for_cluster(&context, PersistentTask::Shard(index, number));
        let description = || {
            format!(
                "replication:{}:[{}][{number}] -> [{index}][{number}]",
                entry.leader_alias, entry.leader_index
            )
        };
        services.task_manager.describe(context.task, description);

        let mut work = services
            .source_of(&entry)
            .follow(services, index, number, epoch);
        tokio::select! {
            biased;
            // Cancelling a shard task through `_tasks` only restarts it.
            _ = listed.cancelled() => {}
            () = shard_loop::run(&mut *work, note, pause) => return,
        }
    }
}

/// The tasks that should run here, each with the name of its follower index and its replication.
fn wanted<'a>(
    services: &CcrServices,
    state: &'a ClusterState,
) -> BTreeMap<TaskKey, (&'a str, &'a Arc<ReplicationEntry>)> {
    let mut wanted = BTreeMap::new();
    for (name, entry) in state
        .replications
        .iter()
        .filter(|(_, entry)| entry.is_running())
    {
        let Some(index) = state.indices.get(name).filter(|index| entry.follows(index)) else {
            continue;
        };
        let mut want = |shard| {
            wanted.insert(
                TaskKey {
                    index: index.uuid.clone(),
                    shard,
                    epoch: entry.epoch,
                },
                (name.as_str(), entry),
            )
        };
        if index_task::executor(state, entry) == Some(&services.cluster.local_node().id) {
            want(None);
        }

        // Check the index state: a closed index also has active copies during a recovery.
        if entry.is_marked_deleted() || !state.is_replicable(index) {
            continue;
        }
        for shard in 0..index.number_of_shards() {
            if services
                .indices
                .active(&(index.uuid.clone(), shard))
                .is_some_and(|(_, role, _)| role == Role::Follower)
            {
                want(Some(shard));
            }
        }
    }
    wanted
}

/// Returns the replication entry of an index, if it is still running under `epoch`.
fn running_entry(services: &CcrServices, index: &str, epoch: u64) -> Option<Arc<ReplicationEntry>> {
    let state = services.cluster.state();
    state
        .replications
        .get(index)
        .filter(|entry| entry.epoch == epoch && entry.is_running())
        .cloned()
}
