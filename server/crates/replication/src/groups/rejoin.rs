//! Makes the regular indices of a former leader follow the new one, by delta resync and in one command.

use super::leader_calls::{Purpose, tell};
use super::{metadata, submit};
use crate::api::{self, StartRequest};
use crate::resync::{self, Leader, Obstacle};
use crate::{CcrServices, names, overrides, roles, rules, standby};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::security::{User, UserKind};
use tandem_common::settings::catalogue::BLOCK_START;
use tandem_common::{Context, Error, Result, log};
use tandem_proto::history as wire;
use tandem_security::access::REPLICATION_USER;
use tandem_state::command::FollowAgain;
use tandem_state::command::groups::{GroupCommand, PutGroup};
use tandem_state::groups::{Group, Peer, Side};
use tandem_state::{ClusterState, FollowRule, IndexMetadata, UseRoles};

/// The timeout for listing the leader's indices.
const ASK_LIMIT: Duration = Duration::from_secs(10);
/// How many indices are compared with the leader's at once.
const AT_ONCE: usize = 16;

/// After an automatic failover, makes a group that this cluster used to lead follow the cluster behind `leader_alias`. Does nothing if the group is already following.
///
/// # Errors
/// The new leader is unreachable or not promoted yet, or a shard cannot be compared now. Then nothing is changed.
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
            reason: format!("cluster [{}] has not promoted replication group [{name}] yet", leader.cluster_name),
        });
    }
    // The definition is that of the last follower. The first leader of a group has never been told what the follower keeps.
    if let Ok(last) = serde_json::from_slice::<FollowRule>(&leader.kept) {
        let rule = Arc::make_mut(&mut group.rule);
        (rule.templates, rule.kept) = (last.templates, last.kept);
        // Nobody has put the group here, so its policies run under the follower role.
        let as_role = |roles: &UseRoles| {
            let roles = [roles.follower.clone()].into();
            User { name: REPLICATION_USER.to_owned(), roles, kind: UserKind::Injected, ..User::default() }
        };
        rule.user = rule.user.take().or_else(|| rule.roles.as_ref().map(as_role)).filter(|_| !rule.kept.policies.is_empty());
    }
    group.promotions = group.promotions.max(leader.promotions);
    group.peer = Peer { uuid: leader.cluster_uuid, name: leader.cluster_name };
    let mut put = PutGroup { group: group.clone(), replaces: Some(before.epoch), resyncs: Vec::new(), metadata: None };
    if let Some(plan) = metadata::first_plan(services, context, &state, &group).await? {
        put.metadata = Some(Box::new(plan.command));
        return submit(services, context, GroupCommand::Put(put)).await.map(|_| standby::log_replaced(&group, &plan.standby.replaced));
    }
    let listing = wire::WatchIndicesRequest { current: true, ..rules::watch_request(&state, &group.rule) };
    let there = services.remotes.get(&state, leader_alias)?.watch_indices(listing, ASK_LIMIT).await?;
    for resync in resyncs(services, context, &state, &group, &there).await? {
        match resync {
            Ok(resync) => put.resyncs.push(resync),
            Err(error) => log::warn!(group = name, %error, "an index does not follow with its group"),
        }
    }
    submit(services, context, GroupCommand::Put(put)).await.map(drop)
}

/// Checks that the connection and the roles would let [`follow_again`] pass in both clusters. Changes nothing.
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
    roles::require_start(services, context, group.rule.roles.as_ref(), &group.rule.pattern)?;
    // Only a call reveals that an idle connection is broken.
    match tell(services, context, &group, Purpose::Check).await {
        Err(Error::ConnectTransport { .. }) => tell(services, context, &group, Purpose::Check).await.map(drop),
        outcome => outcome.map(drop),
    }
}

/// Returns a group that this cluster leads as it would follow `leader_alias`. `roles` are for a group that has none of its own.
fn turned_around(led: &Group, leader_alias: &str, roles: Option<UseRoles>) -> Group {
    let roles = led.rule.roles.clone().or(roles);
    let rule = FollowRule { leader_alias: leader_alias.to_owned(), roles, ..FollowRule::clone(&led.rule) };
    Group { side: Side::Follower, rule: Arc::new(rule), ..Group::clone(led) }
}

/// For clusters below feature level 6: plans delta resyncs for the local indices that have a follower name of the group but are not members yet. An entry is an error if that
/// index cannot follow in its current state.
///
/// # Errors
/// It cannot be determined whether an index can follow, or a permission is missing.
#[tandem_common::boxed]
pub(super) async fn resyncs(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    group: &Group,
    there: &wire::WatchIndicesResponse,
) -> Result<Vec<Result<FollowAgain>>> {
    let mut taken = Vec::new();
    for leader in there.indices.iter().filter(|index| names::is_visible(index) && index.leader_cluster != state.cluster_uuid) {
        let Some(here) = group.rule.follower_of(&leader.name).and_then(|name| state.indices.get(&name)) else { continue };
        if !state.replications.get(&here.name).is_some_and(|entry| group.has_follower(&here.name, entry)) {
            taken.push((leader.name.as_str(), &**here));
        }
    }
    if !taken.is_empty() && BLOCK_START.get(state) {
        return Err(Error::Forbidden { reason: "[FORBIDDEN] Replication START block is set".into() });
    }
    let mut planned = Vec::new();
    for some in taken.chunks(AT_ONCE) {
        let each = some.iter().map(|(leader, here)| plan(services, context, state, &group.rule, leader, here));
        planned.extend(futures::future::try_join_all(each).await?);
    }
    Ok(planned)
}

async fn plan(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    rule: &FollowRule,
    leader_index: &str,
    here: &IndexMetadata,
) -> Result<Result<FollowAgain>> {
    let (name, alias) = (&here.name, &rule.leader_alias);
    roles::require_start(services, context, rule.roles.as_ref(), name)?;
    let request = StartRequest {
        follower_index: name.clone(),
        roles: rule.roles.clone(),
        settings: rule.settings.clone(),
        ..StartRequest::default()
    };
    let (response, index) = api::ask_leader(services, context, &request, alias, leader_index).await?;
    let leader = Leader { alias, answer: &response, index: &index, roles: rule.roles.as_ref() };
    let why = match resync::obstacle(services, context, state, here, &leader).await? {
        None => {
            return Ok(
                overrides::refuse_other_shards(&rule.settings, &index).and_then(|()| resync::command(state, here, &request, &leader))
            );
        }
        Some(Obstacle::NameTaken) => "follows another index, or shares no history with it",
        Some(Obstacle::Closed) => "is closed",
    };
    Ok(Err(Error::illegal_argument(format!(
        "index [{name}] cannot follow [{alias}:{leader_index}]: it {why}. Exclude it from the group, or make way for it"
    ))))
}
