//! Guards the changes of index settings and group options that weaken a strict synchronous index.
//!
//! An index is strict if neither it nor its group has an `alone_after`. It cannot acknowledge writes once its follower is promoted, so the
//! two clusters never both acknowledge writes. Removing the follower or setting `alone_after` ends that guarantee. Such a change therefore
//! needs proof that the follower is still following, or `accept_data_loss`.

use super::command;
use super::manager::case;
use super::requests::{Goal, reports};
use std::sync::Arc;
use std::time::Duration;
use tandem_action::admin::publish::publish;
use tandem_action::admin::{Acknowledged, put_settings};
use tandem_common::env::clock;
use tandem_common::settings::catalogue::{ALONE_AFTER, SYNCHRONOUS_FOLLOWERS};
use tandem_common::{Context, Error, IndexUuid, Result, log};
use tandem_following::CcrServices;
use tandem_state::command::UpdateIndexSettings;
use tandem_state::command::synchronous::{SetFollowerPart, SynchronousCommand};
use tandem_state::groups::Group;
use tandem_state::synchronous::{FollowerPart, PartState};
use tandem_state::{ClusterState, IndexMetadata};

/// How long a follower has to confirm that it follows a fenced index.
const FOLLOW_WAIT: Duration = Duration::from_secs(3);

/// Commits a checked update of index settings.
///
/// # Errors
/// It weakens a strict index whose follower does not answer, and `accept_data_loss` is not set.
#[tandem_common::boxed]
pub async fn update(
    services: &CcrServices,
    context: &Context,
    update: UpdateIndexSettings,
    accept_data_loss: bool,
) -> Result<Acknowledged> {
    let names_followers = changes(&update, SYNCHRONOUS_FOLLOWERS.key);
    if !names_followers && !changes(&update, ALONE_AFTER.key) {
        return put_settings::commit(services, context, update).await;
    }
    let state = services.cluster.read_index(context).await?;
    require_answers(services, context, &state, weakened(&state, &update), accept_data_loss).await?;
    let goes_alone = |index: &&Arc<IndexMetadata>| {
        state.group_of_leader(index).is_some_and(|group| state.alone_after(&updated(index, &update), &group.peer.uuid).is_some())
    };
    let indices = update.uuids.iter().filter_map(|uuid| state.index_by_uuid(uuid)).filter(goes_alone).collect();
    require_followed(services, context, &state, indices, accept_data_loss).await?;
    let uuids = update.uuids.clone();
    let acknowledged = put_settings::commit(services, context, update).await?;
    let removals = if names_followers { removals(&state, &services.cluster.state(), &uuids) } else { Vec::new() };
    if removals.is_empty() {
        Ok(acknowledged)
    } else {
        publish(services, context, command(SynchronousCommand::SetFollowerParts(removals))).await
    }
}

/// Checks that the leader of a strict group may give it an `alone_after`.
///
/// # Errors
/// Nothing shows that its follower still follows, and `accept_data_loss` is not set.
pub(crate) async fn check_weaker_group(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    group: &Group,
    accept_data_loss: bool,
) -> Result<()> {
    // An index with its own setting keeps that, but shows as well as any other whether the follower still follows.
    let (peer, mut asked) = (&group.peer, Vec::new());
    for index in state.members_of(group) {
        let parts = state.synchronous.parts_of(&index.uuid).filter(|(key, _)| **key == peer.uuid || **key == peer.name);
        asked.extend(parts.filter(|(_, part)| part.state == PartState::Complete).map(|(key, part)| (&**index, key.as_str(), part)));
    }
    if asked.is_empty() && group.awaited_metadata().is_some_and(|part| part.is_awaited) && !accept_data_loss {
        return Err(Error::illegal_argument(format!(
            "replication group [{}] has no index that shows whether [{}] was promoted; send the request there, or repeat it with \
             [accept_data_loss=true]",
            group.name, peer.name
        )));
    }
    require_answers(services, context, state, asked, accept_data_loss).await?;
    require_followed(services, context, state, state.members_of(group), accept_data_loss).await
}

/// Requires that the follower of its group follows each of `indices` that is fenced, unless `accept_data_loss` is set. No complete part
/// speaks for such an index.
async fn require_followed(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    indices: Vec<&Arc<IndexMetadata>>,
    accept_data_loss: bool,
) -> Result<()> {
    for index in indices {
        let Some(group) = state.group_of_leader(index).filter(|group| state.is_fenced(group, index)) else { continue };
        let (name, follower) = (&index.name, &group.peer.name);
        if accept_data_loss {
            log::warn!(index = name, follower, "a synchronous index is weakened with accept_data_loss");
            continue;
        }
        let follows = |now: &ClusterState| {
            let metadata = now.groups.get(&group.name).and_then(|group| group.awaited_metadata());
            metadata.is_none_or(|metadata| metadata.follows(name, state.version)).then_some(())
        };
        if clock::timeout(FOLLOW_WAIT, services.cluster.wait_for(context, follows)).await.flatten().is_none() {
            return Err(Error::illegal_argument(format!(
                "the synchronous follower [{follower}] has not caught up with the restored or resized index [{name}], and may have been \
                 promoted; to acknowledge writes without it, repeat the request with [accept_data_loss=true]"
            )));
        }
    }
    Ok(())
}

/// Requires that each of these followers shows that it still follows, unless `accept_data_loss` is set.
async fn require_answers(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    weakened: Vec<(&IndexMetadata, &str, &FollowerPart)>,
    accept_data_loss: bool,
) -> Result<()> {
    let mut goals: Vec<(IndexUuid, Goal)> = weakened.iter().map(|(index, ..)| (index.uuid.clone(), Goal::Answer)).collect();
    goals.dedup();
    goals.retain(|_| !accept_data_loss);
    let reports = reports(services, context, state, &goals).await;
    for (index, key, part) in weakened {
        let (name, follower) = (&index.name, part.shown(key));
        if accept_data_loss {
            log::warn!(index = name, follower, "a synchronous index is weakened with accept_data_loss");
        } else if !case(state, index, key, None).has_answered(part, reports.get(&index.uuid).map(Vec::as_slice).unwrap_or_default()) {
            return Err(Error::illegal_argument(format!(
                "the synchronous follower [{follower}] of index [{name}] does not answer, and may have been promoted; \
                 to acknowledge writes without it, repeat the request with [accept_data_loss=true]"
            )));
        }
    }
    Ok(())
}

/// Whether an update sets or removes a setting.
fn changes(update: &UpdateIndexSettings, key: &str) -> bool {
    update.changes.iter().any(|(changed, _)| changed == key)
}

/// Returns an index as it would be after an update.
fn updated(index: &IndexMetadata, update: &UpdateIndexSettings) -> IndexMetadata {
    let mut after = index.clone();
    let applied = update.changes.iter().filter(|(key, _)| !update.preserve_existing || index.settings.get(key).is_none());
    Arc::make_mut(&mut after.settings).apply(&applied.map(|(key, value)| (key.to_owned(), value.clone())).collect());
    after
}

/// Returns the complete followers of strict indices that an update would remove, or allow the leader to continue without. Pure.
fn weakened<'a>(state: &'a ClusterState, update: &UpdateIndexSettings) -> Vec<(&'a IndexMetadata, &'a str, &'a FollowerPart)> {
    let mut weakened = Vec::new();
    for index in update.uuids.iter().filter_map(|uuid| state.index_by_uuid(uuid)) {
        let after = updated(index, update);
        let wanted = state.synchronous_followers(&after);
        let is_removed = |key: &str| changes(update, SYNCHRONOUS_FOLLOWERS.key) && !wanted.contains_key(key);
        for (key, part) in state.synchronous.parts_of(&index.uuid) {
            let was_strict = part.state == PartState::Complete && state.alone_after(index, key).is_none();
            if was_strict && (state.alone_after(&after, key).is_some() || is_removed(key)) {
                weakened.push((&**index, key.as_str(), part));
            }
        }
    }
    weakened
}

/// Returns a removal for each follower that is no longer configured `after` the update. If its part has changed since `before`, when the
/// follower was asked, the command skips it and leaves it to the cluster manager.
fn removals(before: &ClusterState, after: &ClusterState, uuids: &[IndexUuid]) -> Vec<SetFollowerPart> {
    let mut removals = Vec::new();
    for index in uuids.iter().filter_map(|uuid| after.index_by_uuid(uuid)) {
        let wanted = after.synchronous_followers(index);
        for (key, part) in before.synchronous.parts_of(&index.uuid).filter(|(key, _)| !wanted.contains_key(*key)) {
            removals.push(SetFollowerPart { index: index.uuid.clone(), cluster: key.clone(), epoch: Some(part.epoch), next: None });
        }
    }
    removals
}
