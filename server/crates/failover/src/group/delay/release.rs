//! The loop on the cluster manager that releases the consistent points of delayed groups when they
//! are due.

use super::status::primaries;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Action, Context, Result, SeqNo, Subject, log};
use tandem_following::CcrServices;
use tandem_following::follower::listing;
use tandem_state::command::Command;
use tandem_state::command::delay::{DelayCommand, LevelCeilings, ReleasePoint};
use tandem_state::groups::{ConsistentPoint, Group};
use tandem_state::{ClusterState, ReplicationEntry};

const ACTION: Action = Action("cluster:admin/plugins/replication/group/release");
/// How often to check whether this node is the cluster manager, and the pause after a failure.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The timeout for a command.
const CALL_LIMIT: Duration = Duration::from_secs(10);

/// Starts the loop.
pub fn start(services: &CcrServices) {
    let owned = services.clone();
    services.tasks.spawn("release-moments", async move {
        let mut states = owned.cluster.watch();
        loop {
            let state = states.borrow_and_update().clone();
            if owned.cluster.is_manager() && !Box::pin(reconcile(&owned, &state)).await {
                clock::sleep(POLL_INTERVAL).await;
            }
            if clock::timeout(POLL_INTERVAL, states.changed())
                .await
                .is_some_and(|changed| changed.is_err())
            {
                return;
            }
        }
    });
}

/// Runs the due releases of all groups. Returns whether all succeeded.
async fn reconcile(services: &CcrServices, state: &ClusterState) -> bool {
    let context = Context::with_timeout(Subject::Node, ACTION, CALL_LIMIT);
    let groups = state.groups.values().filter(|group| group.is_followed());
    let mut outcomes = tandem_common::join_all(
        groups.map(|group| reconcile_group(services, &context, state, group)),
    )
    .await;

    let mut commands = single_commands(state);
    commands.extend(level_commands(services, &context, state).await);
    for command in commands {
        outcomes.push(
            services
                .cluster
                .submit(&context, Command::Delay(Box::new(command)))
                .await
                .map(drop),
        );
    }

    for error in outcomes.iter().filter_map(|outcome| outcome.as_ref().err()) {
        log::warn!(%error, "retrying the release of a delayed follower");
    }
    outcomes.iter().all(Result::is_ok)
}

/// Returns the commands that single indices need. Pure.
fn single_commands(state: &ClusterState) -> Vec<DelayCommand> {
    let command = |uuid| {
        let index = state.index_by_uuid(uuid)?;
        let entry = state.replications.get(&index.name)?;
        if entry.is_running()
            && state
                .groups
                .values()
                .all(|group| !group.has_follower(&index.name, entry))
        {
            return Some(DelayCommand::Lift(index.uuid.clone()));
        }
        (entry.taken_over.settings == 0).then(|| DelayCommand::TakeOverrides(index.uuid.clone()))
    };
    state.delays.journals.keys().filter_map(command).collect()
}

/// Returns the commands that raise the ceilings of new journals to the current global checkpoints.
/// An index is included only once all its primaries enforce a ceiling.
async fn level_commands(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
) -> Vec<DelayCommand> {
    let mut waiting = Vec::new();
    for (uuid, journal) in state
        .delays
        .journals
        .iter()
        .filter(|(_, journal)| !journal.is_levelled)
    {
        let Some(index) = state
            .index_by_uuid(uuid)
            .filter(|index| index.all_shards_have_started())
        else {
            continue;
        };
        if (0..index.number_of_shards()).all(|shard| state.ceiling(index, shard).is_some()) {
            waiting.push((index, journal.first_point));
        }
    }

    if waiting.is_empty() {
        return Vec::new();
    }

    let uuids = waiting
        .iter()
        .map(|(index, _)| index.uuid.clone())
        .collect();
    let primaries = primaries(services, context, state, uuids).await;
    let mut commands = Vec::new();
    for (index, first_point) in waiting {
        let stats =
            (0..index.number_of_shards()).map(|shard| primaries.get(&(index.uuid.clone(), shard)));
        let checkpoints: Option<Vec<SeqNo>> = stats
            .map(|stats| stats?.held.and(Some(SeqNo(stats?.global_checkpoint))))
            .collect();
        let follower = index.uuid.clone();
        commands.extend(checkpoints.map(|checkpoints| {
            DelayCommand::LevelCeilings(LevelCeilings {
                follower,
                first_point,
                checkpoints,
            })
        }));
    }
    commands
}

async fn reconcile_group(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    group: &Group,
) -> Result<()> {
    if group.is_delayed() {
        if group.is_paused() {
            return Ok(());
        }
        return match group.points.due(group.options.apply_delay) {
            Some(due) => release(services, context, state, group, Some(due)).await,
            None => Ok(()),
        };
    }
    let has_journal = |(_, entry): &(&String, &Arc<ReplicationEntry>)| {
        state.delays.journals.contains_key(&entry.follower_uuid)
    };
    if group.points.released.is_some()
        || (!state.delays.journals.is_empty() && state.followers_of(group).iter().any(has_journal))
    {
        log::info!(
            group = group.name,
            "the delay has ended, and all delayed operations are applied"
        );
        return release(services, context, state, group, None).await;
    }
    Ok(())
}

/// Releases a consistent point, or all held operations. A follower is deleted only if the leader
/// confirms now that its index is gone, because a consistent point also omits an index that has
/// become hidden.
async fn release(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    group: &Group,
    due: Option<&Arc<ConsistentPoint>>,
) -> Result<()> {
    let mut deleted = Vec::new();
    if let Some(point) = due.or(group.points.newest()) {
        for (name, entry) in missing_at(state, group, point) {
            match listing::of_leader(services, entry)
                .await
                .map(|there| listing::is_deleted(&there, entry))
            {
                Ok(true) => deleted.push((name, entry.follower_uuid.clone())),
                Ok(false) => {}
                // Ending the delay does not need the leader.
                Err(error) if due.is_none() => {
                    log::warn!(index = name, %error, "cannot tell whether the leader index is deleted; keeping its follower")
                }
                Err(error) => return Err(error),
            }
        }
    }

    let uuids: Vec<_> = deleted.iter().map(|(_, uuid)| uuid.clone()).collect();
    let command = ReleasePoint {
        group: group.name.clone(),
        epoch: group.epoch,
        point: due.map(|due| due.id),
        highest_op_terms: tandem_following::retired::highest_op_terms(
            services,
            context,
            uuids.clone(),
        )
        .await,
        deleted: uuids,
    };
    services
        .cluster
        .submit(
            context,
            Command::Delay(Box::new(DelayCommand::ReleasePoint(command))),
        )
        .await?;
    for (index, _) in deleted {
        log::warn!(
            group = group.name,
            index,
            "the deletion of the leader index is released, and its follower is deleted"
        );
    }
    Ok(())
}

/// Returns the members of a group whose leader index is in an earlier consistent point, but not in
/// `point` or any later one. Pure.
pub(super) fn missing_at<'a>(
    state: &'a ClusterState,
    group: &Group,
    point: &ConsistentPoint,
) -> Vec<(&'a String, &'a Arc<ReplicationEntry>)> {
    let mut members = state.followers_of(group);
    members.retain(|(_, entry)| {
        let last = group
            .points
            .kept
            .iter()
            .rev()
            .find(|kept| kept.indices.contains_key(&entry.leader_uuid));
        last.is_some_and(|last| last.id < point.id)
    });
    members
}
