//! The task that `_tasks` lists for a follower index as a whole, starting with its bootstrap.
//! Cancelling it pauses the replication.

use super::auto_pause::{self, Cause};
use crate::CcrServices;
use tandem_common::{Action, Context, NodeId};
use tandem_state::{ClusterState, PersistentTask, ReplicationEntry};

const TASK: Action = Action("cluster:indices/admin/replication[c]");

/// Returns the node that runs the task: the node of shard 0's primary or, while that is unassigned,
/// the cluster's first node. Pure.
pub(super) fn executor<'a>(
    state: &'a ClusterState,
    entry: &ReplicationEntry,
) -> Option<&'a NodeId> {
    state
        .primary_node(&entry.follower_uuid, 0)
        .or_else(|| state.nodes.keys().next())
}

/// Registers the task immediately. It stays registered as long as the returned future lives.
pub(super) fn begin(
    services: CcrServices,
    index: String,
    entry: &ReplicationEntry,
) -> impl Future<Output = ()> + use<> {
    let context = Context::background(TASK);
    let listed = services
        .task_manager
        .begin_for_cluster(&context, PersistentTask::Index(&index));
    let ReplicationEntry {
        leader_alias,
        leader_index,
        leader_uuid,
        ..
    } = entry;
    services.task_manager.describe(context.task, || {
        format!("replication:{leader_alias}:[{leader_index}/{leader_uuid}] -> {index}")
    });
    let epoch = entry.epoch;
    async move {
        listed.cancelled().await;
        // A bootstrap cannot be paused, so wait for it to complete first.
        let mut states = services.cluster.watch();
        let bootstrapped = states
            .wait_for(|state| {
                state
                    .indices
                    .get(&index)
                    .is_some_and(|index| index.all_shards_have_started())
            })
            .await
            .is_ok();
        if bootstrapped {
            auto_pause::commit(&services, &index, epoch, Cause::Cancelled).await;
        }
    }
}
