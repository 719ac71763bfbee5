//! Gathers the evidence for a change of index settings or group options that lifts a write fence.
//!
//! A strict index cannot acknowledge writes once its follower is promoted, so the two clusters
//! never both acknowledge writes. Removing the follower or setting `alone_after` ends that
//! guarantee. The state refuses such a change without a [`FenceRelease`]: proof that the follower
//! still follows, or `accept_data_loss`.

use super::command;
use super::manager::case;
use super::requests::{Goal, reports};
use std::time::Duration;
use tandem_action::admin::publish::publish;
use tandem_action::admin::{Acknowledged, put_settings};
use tandem_common::env::clock;
use tandem_common::settings::catalogue::{ALONE_AFTER, SYNCHRONOUS_FOLLOWERS};
use tandem_common::wording::named_group;
use tandem_common::{Context, Error, IndexUuid, Result, log};
use tandem_following::CcrServices;
use tandem_state::command::synchronous::{SetFollowerPart, SynchronousCommand};
use tandem_state::command::{Command, FenceRelease, UpdateIndexSettings};
use tandem_state::groups::Group;
use tandem_state::synchronous::PartState;
use tandem_state::view::{FenceKind, WriteFence};
use tandem_state::{ClusterState, IndexMetadata};

/// How long a follower has to confirm that it follows a restored or resized index.
const FOLLOW_TIMEOUT: Duration = Duration::from_secs(3);

/// Commits a checked update of index settings.
///
/// # Errors
/// It weakens a strict index whose follower does not answer, and `accept_data_loss` is not set.
#[tandem_common::boxed]
pub async fn update(
    services: &CcrServices,
    context: &Context,
    mut update: UpdateIndexSettings,
    accept_data_loss: bool,
) -> Result<Acknowledged> {
    if !changes(&update, SYNCHRONOUS_FOLLOWERS.key) && !changes(&update, ALONE_AFTER.key) {
        return put_settings::commit(services, context, update).await;
    }

    let state = services.cluster.read_index(context).await?;
    let lifted = lifted_by_update(&state, &update)?;
    update.release = Some(release(services, context, &state, &lifted, accept_data_loss).await?);
    let acknowledged = put_settings::commit(services, context, update.clone()).await?;

    let removals = removals(&state, &services.cluster.state(), &update);
    if removals.is_empty() {
        Ok(acknowledged)
    } else {
        publish(
            services,
            context,
            command(SynchronousCommand::SetFollowerParts(removals)),
        )
        .await
    }
}

/// Returns the fences that an update lifts, together with the removal of the followers that it no
/// longer names. Pure.
pub(crate) fn lifted_by_update(
    state: &ClusterState,
    update: &UpdateIndexSettings,
) -> Result<Vec<WriteFence>> {
    let updated = Command::UpdateIndexSettings(update.clone()).preview(state)?;
    let after = command(SynchronousCommand::SetFollowerParts(removals(
        state, &updated, update,
    )))
    .preview(&updated)?;
    Ok(state.fences_lifted_in(&after))
}

/// Returns the cause with which the leader of a strict group may give it a time limit by `change`.
///
/// # Errors
/// Nothing shows that its follower still follows, and `accept_data_loss` is not set.
pub(crate) async fn release_group(
    services: &CcrServices,
    context: &Context,
    group: &Group,
    change: &Command,
    accept_data_loss: bool,
) -> Result<FenceRelease> {
    let state = services.cluster.state();
    let mut fences = state.fences_lifted_in(&change.preview(&state)?);

    // The limit also holds for changes of metadata. An index with a setting of its own shows as
    // well as any whether the follower follows.
    if fences.is_empty() {
        for index in state.members_of(group) {
            for (key, part) in state.synchronous.parts_of(&index.uuid) {
                if part.state == PartState::Complete
                    && part.follower.cluster_uuid == group.peer.uuid
                {
                    fences.push(WriteFence {
                        index: index.uuid.clone(),
                        cluster: key.clone(),
                        kind: FenceKind::InSyncFollower,
                    });
                }
            }
        }
    }

    if fences.is_empty()
        && group
            .awaited_metadata()
            .is_some_and(|part| part.is_awaited())
        && !accept_data_loss
    {
        return Err(Error::illegal_argument(format!(
            "{} has no index that shows whether [{}] was promoted; send the request there, or repeat it with \
             [accept_data_loss=true]",
            named_group(&group.name),
            group.peer.name
        )));
    }

    release(services, context, &state, &fences, accept_data_loss).await
}

/// Requires that the follower behind each fence shows that it still follows, unless
/// `accept_data_loss` is set.
async fn release(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    fences: &[WriteFence],
    accept_data_loss: bool,
) -> Result<FenceRelease> {
    let fences: Vec<_> = fences
        .iter()
        .filter_map(|fence| Some((fence, state.index_by_uuid(&fence.index)?)))
        .collect();
    if accept_data_loss {
        for (fence, index) in fences {
            log::warn!(
                index = index.name,
                follower = follower_name(state, fence),
                "a synchronous index is weakened with accept_data_loss"
            );
        }
        return Ok(FenceRelease::DataLossAccepted);
    }

    let in_sync = fences
        .iter()
        .filter(|(fence, _)| fence.kind == FenceKind::InSyncFollower);
    let mut goals: Vec<(IndexUuid, Goal)> = in_sync
        .map(|(fence, _)| (fence.index.clone(), Goal::Answer))
        .collect();
    goals.dedup();
    let reports = reports(services, context, state, &goals).await;

    for (fence, index) in fences {
        let case = case(state, index, &fence.cluster, None);
        let reports = reports
            .get(&index.uuid)
            .map(Vec::as_slice)
            .unwrap_or_default();
        let failure = match fence.kind {
            FenceKind::InSyncFollower
                if !case
                    .part
                    .is_some_and(|part| case.has_answered(part, reports)) =>
            {
                format!("of index [{}] does not answer", index.name)
            }
            FenceKind::NewIndex
                if !is_followed_soon(services, context, index, state.version).await =>
            {
                format!(
                    "has not caught up with the restored or resized index [{}]",
                    index.name
                )
            }
            // No release lifts the fence of the lease.
            FenceKind::InSyncFollower | FenceKind::NewIndex | FenceKind::Lease => continue,
        };
        return Err(Error::illegal_argument(format!(
            "the synchronous follower [{}] {failure}, and may have been promoted; to acknowledge writes without it, repeat the request \
             with [accept_data_loss=true]",
            follower_name(state, fence)
        )));
    }
    Ok(FenceRelease::FollowerAnswered)
}

async fn is_followed_soon(
    services: &CcrServices,
    context: &Context,
    index: &IndexMetadata,
    version: u64,
) -> bool {
    let is_followed = |now: &ClusterState| now.first_write_blocker(index, version).is_none();
    clock::timeout(
        FOLLOW_TIMEOUT,
        services.cluster.wait_until(context, is_followed),
    )
    .await
        == Some(true)
}

fn follower_name<'a>(state: &'a ClusterState, fence: &'a WriteFence) -> &'a str {
    match state
        .groups
        .values()
        .find(|group| group.peer.uuid == fence.cluster)
    {
        Some(group) => &group.peer.name,
        None => state
            .synchronous
            .part(&fence.index, &fence.cluster)
            .map_or(&fence.cluster, |part| part.shown(&fence.cluster)),
    }
}

/// Whether an update sets or removes a setting.
fn changes(update: &UpdateIndexSettings, key: &str) -> bool {
    update.changes.iter().any(|(changed, _)| changed == key)
}

/// Returns a removal for each follower that is no longer configured `after` the update. If its sync
/// state has changed since `before`, when the follower was asked, the command skips it and leaves
/// it to the cluster manager.
fn removals(
    before: &ClusterState,
    after: &ClusterState,
    update: &UpdateIndexSettings,
) -> Vec<SetFollowerPart> {
    let mut removals = Vec::new();
    if !changes(update, SYNCHRONOUS_FOLLOWERS.key) {
        return removals;
    }
    for index in update
        .uuids
        .iter()
        .filter_map(|uuid| after.index_by_uuid(uuid))
    {
        let wanted = after.synchronous_followers(index);
        for (key, part) in before
            .synchronous
            .parts_of(&index.uuid)
            .filter(|(key, _)| !wanted.contains_key(*key))
        {
            let epoch = Some(part.epoch);
            removals.push(SetFollowerPart {
                index: index.uuid.clone(),
                cluster: key.clone(),
                epoch,
                next: None,
                release: update.release,
            });
        }
    }
    removals
}
