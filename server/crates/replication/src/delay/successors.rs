//! Follows a leader index that was deleted and recreated, while the delayed follower of the old index still has its name here.
//!
//! The new follower is called `.held-<uuid>` until the deletion is released. A group that takes its metadata as a whole creates it with
//! that, so this runs only while one of the clusters is below feature level 6.

use crate::api::{self, StartRequest};
use crate::{CcrServices, roles};
use tandem_common::settings::catalogue::BLOCK_START;
use tandem_common::{Context, IndexUuid, Result, log};
use tandem_state::command::Command;
use tandem_state::delay::held_name;
use tandem_state::groups::Group;
use tandem_state::{ClusterState, ReplicationState};

/// A leader index without a follower.
struct Successor {
    uuid: IndexUuid,
    leader_index: String,
    /// The name that its follower gets once that name is free.
    follower_index: String,
}

/// Starts the followers that are missing.
pub(super) async fn follow(services: &CcrServices, context: &Context, group: &Group) -> Result<()> {
    for successor in unfollowed(&services.cluster.state(), group) {
        Box::pin(start(services, context, group, successor)).await?;
    }
    Ok(())
}

/// Returns the indices of the newest moment whose follower name is still used by the follower of a deleted index. Pure.
fn unfollowed(state: &ClusterState, group: &Group) -> Vec<Successor> {
    let Some(newest) = group.moments.newest().filter(|_| !group.is_paused() && !group.takes_metadata() && !BLOCK_START.get(state)) else {
        return Vec::new();
    };
    let mut found = Vec::new();
    for (uuid, position) in newest.indices.iter().filter(|(_, position)| !position.checkpoints.is_empty()) {
        let Some(follower_index) = group.rule.follower_of(&position.name) else { continue };
        let before = state.replications.get(&follower_index).filter(|entry| group.has_follower(&follower_index, entry));
        let is_taken = before.is_some_and(|before| before.leader_uuid != *uuid && state.indices.contains_key(&follower_index));
        let is_followed = || state.replications.get(&held_name(uuid)).is_some_and(|entry| entry.state != ReplicationState::Failed);
        if is_taken && !is_followed() && !group.promoted.contains(uuid) {
            found.push(Successor { uuid: uuid.clone(), leader_index: position.name.clone(), follower_index });
        }
    }
    found
}

async fn start(services: &CcrServices, context: &Context, group: &Group, successor: Successor) -> Result<()> {
    let Successor { uuid, leader_index, follower_index } = successor;
    let rule = &group.rule;
    let request = StartRequest {
        follower_index,
        settings: rule.settings.clone(),
        rule: Some(rule.key()),
        roles: rule.roles.clone(),
        ..StartRequest::default()
    };
    roles::require_start(services, context, request.roles.as_ref(), &request.follower_index)?;
    let (response, described) = api::ask_leader(services, context, &request, &rule.leader_alias, &leader_index).await?;
    if described.uuid != uuid {
        // The index was recreated again. The next moment will list the new one.
        return Ok(());
    }
    // Build it with the final name, so that this becomes its `index.provided_name`.
    let mut command = api::new_follower(&services.cluster.state(), &request, rule.leader_alias.clone(), leader_index, response, &described);
    command.follower_index = held_name(&uuid);
    command.index.name = held_name(&uuid);
    services.cluster.submit(context, Command::StartReplication(Box::new(command))).await?;
    log::info!(index = request.follower_index, held = held_name(&uuid), "a recreated index is followed under another name");
    Ok(())
}
