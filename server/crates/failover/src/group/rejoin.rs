//! Makes the regular indices of a former leader follow the new one, by delta resync and in one
//! command.

use super::leader_calls::{Purpose, tell};
use super::{metadata, submit};
use crate::group::standby;
use crate::peers::{self, losses};
use std::sync::Arc;
use tandem_common::security::{User, UserKind};
use tandem_common::wording::named_group;
use tandem_common::{Context, Error, Result};
use tandem_following::{CcrServices, roles};
use tandem_security::access::REPLICATION_USER;
use tandem_state::command::groups::{GroupCommand, PutGroup};
use tandem_state::groups::{Group, Peer, Side};
use tandem_state::{FollowRule, UseRoles};

/// After an automatic failover, makes a group that this cluster used to lead follow the cluster
/// behind `leader_alias`. Does nothing if the group is already following.
///
/// # Errors
/// The new leader is unreachable or not promoted yet, or a shard cannot be compared now. Then
/// nothing is changed.
#[tandem_common::boxed]
pub(crate) async fn follow_again(
    services: &CcrServices,
    context: &Context,
    name: &str,
    leader_alias: &str,
    roles: Option<UseRoles>,
) -> Result<()> {
    let state = services.cluster.state();
    let before = state.group(name)?;
    if before.is_followed() {
        return Ok(());
    }

    let mut group = turned_around(before, leader_alias, roles);
    let leader = tell(services, context, &group, Purpose::Check).await?;
    if leader.follows_caller {
        return Err(Error::ShardNotReady {
            reason: format!(
                "cluster [{}] has not promoted {} yet",
                leader.cluster_name,
                named_group(name)
            ),
        });
    }

    // The definition is that of the last follower. The first leader of a group has never been told
    // what the follower keeps.
    if let Ok(last) = serde_json::from_slice::<FollowRule>(&leader.kept) {
        let rule = Arc::make_mut(&mut group.rule);
        (rule.templates, rule.kept) = (last.templates, last.kept);
        // Nobody has put the group here, so its policies run under the follower role.
        let as_role = |roles: &UseRoles| {
            let roles = [roles.follower.clone()].into();
            User {
                name: REPLICATION_USER.to_owned(),
                roles,
                kind: UserKind::Injected,
                ..User::default()
            }
        };
        if rule.kept.policies.is_empty() {
            rule.user = None;
        } else if rule.user.is_none() {
            rule.user = rule.roles.as_ref().map(as_role);
        }
    }

    group.promotions = group.promotions.max(leader.promotions);
    group.peer = Peer {
        uuid: leader.cluster_uuid,
        name: leader.cluster_name,
    };

    let loss = losses::settle_with_leader(services, &state, &group, leader.leader_level).await?;
    let plan = metadata::first_plan(services, context, &state, &group).await?;
    metadata::prepare(services, &state, &group, &plan).await?;
    let put = PutGroup {
        group: group.clone(),
        replaces: Some(before.epoch),
        metadata: Some(Box::new(plan.command)),
        loss,
        ..PutGroup::default()
    };
    submit(services, context, GroupCommand::Put(put))
        .await
        .map(|_| standby::log_replaced(&group, &plan.standby.replaced))
}

/// Checks that the connection and the roles would let [`follow_again`] pass in both clusters.
/// Changes nothing.
///
/// # Errors
/// The other cluster is unreachable, or a permission is missing.
#[tandem_common::boxed]
pub(crate) async fn try_following(
    services: &CcrServices,
    context: &Context,
    name: &str,
    leader_alias: &str,
    roles: Option<UseRoles>,
) -> Result<()> {
    let state = services.cluster.state();
    let group = turned_around(state.group(name)?, leader_alias, roles);
    roles::require_start(
        services,
        context,
        group.rule.roles.as_ref(),
        &group.rule.pattern,
    )?;
    peers::retry_once(|| tell(services, context, &group, Purpose::Check)).await?;
    Ok(())
}

/// Returns a group that this cluster leads as it would follow `leader_alias`. `roles` are for a
/// group that has none of its own.
fn turned_around(led: &Group, leader_alias: &str, roles: Option<UseRoles>) -> Group {
    let roles = led.rule.roles.clone().or(roles);
    let rule = FollowRule {
        leader_alias: leader_alias.to_owned(),
        roles,
        ..FollowRule::clone(&led.rule)
    };
    let mut group = led.on_side(Side::Follower);
    group.rule = Arc::new(rule);
    group
}
