//! The reconcile loop that runs one task for each snapshot job that the cluster state assigns to
//! this node.
//!
//! A job is idempotent, and ends by committing a command that removes it from the cluster state. A
//! job that fails is restarted.

use super::{copy_shard, finish, policies, submit};
use crate::Services;
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_common::env::clock;
use tandem_common::{Action, AllocationId, Context, Reconciler, Result, log};
use tandem_state::ClusterState;
use tandem_state::command::snapshots::{SnapshotCommand, restore_failures};
use tandem_state::snapshot_policies::Workflow;

/// The polling interval of the loop. A node can become cluster manager without a cluster state
/// change.
const LOOK_INTERVAL: Duration = Duration::from_secs(1);
/// The pause before a job that failed is started again.
const RESTART_PAUSE: Duration = Duration::from_millis(500);
const ACTION: Action = Action("internal:cluster/snapshot/update_snapshot_status");

/// One shard of one snapshot.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct SnapshotShard {
    /// The UUID of the snapshot.
    pub(super) snapshot: String,
    pub(super) index: String,
    pub(super) shard: u32,
}

/// A snapshot job. All except `CopyShard` run on the cluster manager.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Job {
    /// Copies a shard from this primary.
    CopyShard(SnapshotShard, Option<AllocationId>),
    /// Monitors the snapshot with this UUID, and writes its manifest.
    Complete(String),
    /// Removes the stopped snapshot with this UUID.
    Discard(String),
    /// Carries out the deletion with this id.
    Delete(String),
    /// Ends the restore with this id.
    EndRestore(String),
    /// Runs a workflow of the policy with this name and sequence number when it is due.
    Policy(String, u64, Workflow),
}

/// Starts the loop.
pub(super) fn start(services: &Services) {
    let services = services.clone();
    services.tasks.clone().spawn("snapshot-jobs", async move {
        let mut states = services.cluster.watch();
        let mut running = Reconciler::restarting(&services.tasks, "snapshot-job");
        loop {
            let state = states.borrow_and_update().clone();
            running.reconcile(
                wanted(&services.cluster, &state)
                    .into_iter()
                    .map(|job| (job, ())),
                |job, ()| run(services.clone(), job.clone()),
            );
            drop(state);
            if let Some(Err(_)) = clock::timeout(LOOK_INTERVAL, states.changed()).await {
                return;
            }
        }
    });
}

fn wanted(cluster: &ClusterService, state: &ClusterState) -> BTreeSet<Job> {
    let all = &state.snapshots;
    let me = &cluster.local_node().id;
    let mut jobs = BTreeSet::new();
    for (uuid, snapshot) in all
        .running
        .iter()
        .filter(|(_, snapshot)| snapshot.stopped.is_none())
    {
        for (index, shard, _) in snapshot
            .shards()
            .filter(|(_, _, outcome)| outcome.is_none())
        {
            let primary = snapshot
                .indices
                .get(index)
                .and_then(|running| state.primary(&running.uuid, shard));
            if let Some(primary) =
                primary.filter(|primary| primary.is_started() && primary.node.as_ref() == Some(me))
            {
                let shard = SnapshotShard {
                    snapshot: uuid.clone(),
                    index: index.to_owned(),
                    shard,
                };
                jobs.insert(Job::CopyShard(shard, primary.allocation_id.clone()));
            }
        }
    }
    if cluster.is_manager() {
        for (uuid, snapshot) in &all.running {
            jobs.insert(if snapshot.stopped.is_none() {
                Job::Complete(uuid.clone())
            } else {
                Job::Discard(uuid.clone())
            });
        }
        let ready = all.deletions.iter().filter(|(_, deletion)| {
            !deletion
                .snapshots
                .iter()
                .any(|uuid| all.running.contains_key(uuid))
        });
        jobs.extend(ready.map(|(id, _)| Job::Delete(id.clone())));
        let ended = all
            .restores
            .iter()
            .filter(|(_, restore)| restore_failures(state, restore).is_some());
        jobs.extend(ended.map(|(id, _)| Job::EndRestore(id.clone())));
        jobs.extend(
            policies::active(state)
                .into_iter()
                .map(|(name, seq_no, workflow)| Job::Policy(name, seq_no, workflow)),
        );
    }
    jobs
}

async fn run(services: Services, job: Job) {
    if let Err(error) = attempt(&services, &job).await {
        log::info!(?job, %error, "snapshot work was interrupted");
    }
    clock::sleep(RESTART_PAUSE).await;
}

async fn attempt(services: &Services, job: &Job) -> Result<()> {
    match job {
        Job::CopyShard(shard, _) => Box::pin(copy_shard::run(services, shard)).await,
        Job::Complete(uuid) => Box::pin(finish::complete(services, uuid)).await,
        Job::Discard(uuid) => Box::pin(finish::discard(services, uuid)).await,
        Job::Delete(id) => Box::pin(finish::delete(services, id)).await,
        Job::EndRestore(id) => end_restore(services, id).await,
        Job::Policy(name, _, workflow) => Box::pin(policies::run(services, name, *workflow)).await,
    }
}

/// Logs why closed indices have come back. Their shards no longer show it, and no request may be
/// waiting.
async fn end_restore(services: &Services, id: &str) -> Result<()> {
    commit(services, SnapshotCommand::EndRestore(id.to_owned())).await?;
    if let Some(reason) = services
        .cluster
        .state()
        .snapshots
        .outcome(id)
        .and_then(|outcome| outcome.error.as_ref())
    {
        log::warn!(reason, "a restore has failed");
    }
    Ok(())
}

/// The context of a job's calls.
pub(super) fn context() -> Context {
    Context::background(ACTION)
}

/// Commits a command of a job.
pub(super) async fn commit(services: &Services, command: SnapshotCommand) -> Result<()> {
    submit(services, &context(), command).await?;
    Ok(())
}
