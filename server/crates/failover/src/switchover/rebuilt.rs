//! A cluster that was rebuilt from empty disks: it has a new UUID, and knows nothing of its groups.
//!
//! Followers leave their definitions with the leader, which gives them back. If the leader's writes
//! depend on the lost cluster, it puts the new one in its place, but only on evidence of its own
//! that the old one is gone, or once it has revoked that. The caller's claim is not evidence.

use super::{ACTION, handover, submit};
use crate::group::synchronous;
use crate::peers::calls::{
    self, CALL_LIMIT, Credentials, GroupView, Remember, Replace, Replacement,
};
use crate::peers::revocation;
use crate::{election, peers};
use std::sync::Arc;
use std::time::Duration;
use tandem_action::certificates::trusted;
use tandem_common::json::to_bytes;
use tandem_common::settings::catalogue::{MAY_HOLD_WRITES, STANDBY_ALLOWED_CLUSTERS};
use tandem_common::wording::named_group;
use tandem_common::{
    Backoff, Context, Error, Reconciler, Result, Settings, feature_level, log, retry,
};
use tandem_following::{CcrServices, names, roles};
use tandem_indices::history::guard::{Follower, VALIDATE};
use tandem_state::ClusterState;
use tandem_state::command::operations::OperationCommand;
use tandem_state::groups::{Group, Peer};
use tandem_state::operations::{Definition, Operation};

/// The delay before a definition that the leader has not accepted is sent again.
const TELL_AGAIN: Duration = Duration::from_secs(30);
/// The largest definition that a leader keeps.
const DEFINITION_BYTES_MAX: usize = 64 * 1024;
/// How long a connection may take to say which cluster it reaches.
const IDENTIFY_LIMIT: Duration = Duration::from_secs(4);
/// The timeout of a replacement, which waits for the voters.
const REPLACE_LIMIT: Duration = Duration::from_secs(40);

/// Starts the loop by which a follower's cluster manager sends each epoch of a group's definition
/// to its leader.
pub(super) fn start(services: &CcrServices) {
    let services = services.clone();
    let mut telling = Reconciler::new(&services.tasks, "group-definition");
    services
        .tasks
        .clone()
        .spawn("group-definitions", async move {
            let reconcile = |state: &ClusterState| {
                // A failback follows without its delay for a while, and a rejoin without its
                // failover.
                let is_settled = |group: &Group| {
                    state
                        .operations
                        .running()
                        .all(|operation| operation.scope.group() != Some(&group.name))
                };
                let groups = state.groups.values().filter(|group| {
                    services.cluster.is_manager() && group.is_followed() && is_settled(group)
                });
                let wanted =
                    groups.map(|group| ((group.name.clone(), group.epoch), Arc::clone(group)));
                telling.reconcile(wanted, |_, group| {
                    leave_definition(services.clone(), Definition::of(state, &group), group)
                });
                TELL_AGAIN
            };
            services.cluster.for_each_state(reconcile).await;
        });
}

/// Sends a definition until the leader has accepted it.
async fn leave_definition(services: CcrServices, mut definition: Definition, group: Arc<Group>) {
    // Failover can be changed on the leader, so what the leader has stored counts.
    definition.group.options.failover = None;
    definition.witness = None;
    let definition = Arc::new(definition);
    let tell = || {
        calls::call(
            &services,
            (&group.rule.leader_alias, &group.peer),
            Remember(Arc::clone(&definition)),
            CALL_LIMIT,
        )
    };
    let again = |error: &Error| {
        log::debug!(group = group.name, %error, "the leader has not taken the definition of a group");
        true
    };
    let _ = retry(Backoff::constant(TELL_AGAIN), tell, again).await;
}

/// Keeps the caller's definition of a group.
pub(super) async fn remember(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    caller: &Peer,
    definition: Arc<Definition>,
) -> Result<()> {
    let group = &definition.group;
    Follower::of(
        &services.access,
        context,
        &roles::leader_role(group.rule.roles.as_ref()),
        &[],
    )?
    .require_listing()?;
    if to_bytes(&definition)?.len() > DEFINITION_BYTES_MAX
        || !names::violations(&group.name).is_empty()
    {
        return Err(Error::illegal_argument(
            "the definition of the group is too large, or its name is invalid",
        ));
    }
    let known = state.operations.definition(&caller.name, &group.name);
    // Until a rejoin has switched the failover on again, only the known definition has it.
    let is_rejoining = known.is_some_and(|known| known.witness.is_some())
        && state.candidacy(&group.name).is_none();
    if known != Some(&definition) && !is_rejoining {
        submit(
            &services.cluster,
            OperationCommand::Remember(caller.name.clone(), definition),
        )
        .await?;
    }
    Ok(())
}

/// Returns what this cluster knows of a group.
pub(super) fn describe(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    caller: &Peer,
    name: &str,
) -> Result<GroupView> {
    let follower = Follower::of(&services.access, context, "", &[])?;
    let own = state.groups.get(name);
    follower.require_listing()?;
    if let Some(own) = own.filter(|own| own.peer.uuid != caller.uuid) {
        follower.require(VALIDATE, &own.local_pattern())?;
    }
    Ok(view(state, caller, name))
}

/// Returns what a caller that may ask is told of a group. Pure.
pub(crate) fn view(state: &ClusterState, caller: &Peer, name: &str) -> GroupView {
    let own = state.groups.get(name);
    let is_bound = |own: &&Arc<Group>| !own.is_followed() && state.is_bound_to_follower(own);
    GroupView {
        leader: own
            .filter(|own| own.is_followed())
            .map(|own| own.peer.clone()),
        bound_to: own.filter(is_bound).map(|own| own.peer.clone()),
        promotions: own.map_or(0, |own| own.promotions),
        definition: definition_for(state, caller, name),
    }
}

/// Returns the definition that the caller had, or else the one that this cluster has. Pure.
fn definition_for(state: &ClusterState, caller: &Peer, name: &str) -> Option<Definition> {
    let left = state
        .operations
        .definition(&caller.name, name)
        .map(|left| Definition::clone(left));
    let Some(group) = state.groups.get(name) else {
        return left;
    };
    let mut own = Definition::of(state, group);
    // A leader that was never promoted knows the roles only from the lead record.
    let rule = Arc::make_mut(&mut own.group.rule);
    rule.roles = rule
        .roles
        .take()
        .or_else(|| state.leads.record(name)?.terms.roles.clone());
    // Overrides stay with their cluster, however often the leader has changed since.
    rule.settings = left
        .as_ref()
        .map_or_else(Settings::new, |left| left.group.rule.settings.clone());
    let Some(mut left) = left.filter(|left| left.group.promotions == group.promotions) else {
        return Some(own);
    };
    if own.witness.is_some() && group.peer.name == caller.name {
        left.group.options.failover = own.group.options.failover;
        left.witness = own.witness;
    }
    Some(left)
}

/// Asks the leader to put this cluster in the place of its lost follower. For a plan, which has no
/// id, it only checks.
pub(super) async fn ask_to_replace(
    services: &CcrServices,
    context: &Context,
    operation: &Operation,
) -> Result<()> {
    let asked = Replacement {
        group: operation.scope.group().unwrap_or_default().to_owned(),
        credentials: Credentials::of(context, operation.scope.roles())?,
        is_dry_run: operation.id.is_empty(),
    };
    calls::call(
        services,
        (&operation.alias, &operation.peer),
        Replace(asked),
        REPLACE_LIMIT,
    )
    .await
}

/// Checks that the caller may take the place of a group's follower. Returns `false` if it has that
/// place already.
#[tandem_common::boxed]
pub(super) async fn check_replace(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    caller: &Peer,
    name: &str,
    credentials: &Credentials,
) -> Result<bool> {
    let follower = Follower::of(
        &services.access,
        context,
        &credentials.role,
        credentials.user.as_bytes(),
    )?;
    follower.require_listing()?;
    let group = state.group(name)?;
    follower.require(VALIDATE, &group.local_pattern())?;

    if group.peer.uuid == caller.uuid {
        return Ok(false);
    }

    let here = &state.cluster_name;
    let lost = &group.peer;
    if is_unbound_standby(group) {
        state.check_standby_consent(caller)?;
    } else if !state.may_hold_writes(&caller.uuid, &caller.name) {
        let reason = format!(
            "[FORBIDDEN] cluster [{}] is not among [{MAY_HOLD_WRITES}] of cluster [{here}]",
            caller.name
        );
        return Err(Error::Forbidden { reason });
    }

    let remotes = services.remotes.list(state);
    let reached = tandem_common::join_all(
        remotes
            .iter()
            .map(|remote| peers::identify(services, remote, IDENTIFY_LIMIT)),
    )
    .await;
    let reached: Vec<(&str, Option<Peer>)> = remotes
        .iter()
        .map(|remote| remote.alias())
        .zip(reached.into_iter().map(Result::ok))
        .collect();
    let doubt = replacement_blocker(services, state, group)
        .await
        .or_else(|| doubt(state, group, caller, &reached));
    if let Some(doubt) = doubt {
        let old = &lost.name;
        let uuid = &lost.uuid;
        return Err(Error::illegal_argument(format!(
            "cluster [{here}] keeps [{old}/{uuid}] in {}: {doubt}",
            named_group(name)
        )));
    }

    let needs_connection = !is_unbound_standby(group) || group.options.forward_requests;
    if needs_connection
        && !reached
            .iter()
            .any(|(_, peer)| peer.as_ref().is_some_and(|peer| peer.uuid == caller.uuid))
    {
        return Err(handover::missing_connection(state, caller));
    }
    Ok(true)
}

/// Whether a group has a standby on which the leader's writes do not depend.
fn is_unbound_standby(group: &Group) -> bool {
    group.options.standby && !group.options.binds_leader()
}

/// Returns why the peer of a group is alive or may lead, whatever an operator says.
#[tandem_common::boxed]
pub(crate) async fn replacement_blocker(
    services: &CcrServices,
    state: &ClusterState,
    group: &Group,
) -> Option<String> {
    let name = &group.name;
    let is_lead_lost = state.candidacy(name).is_some_and(|candidacy| {
        !candidacy.is_holder() || services.cluster.lead_left(candidacy).is_err()
    });
    if group.is_followed() {
        Some("it follows that cluster; promote the group first".into())
    } else if is_lead_lost
        && state
            .candidacy(name)
            .is_some_and(|candidacy| state.enforces_lead(candidacy))
    {
        let advice = advice_without_voters(state, name);
        Some(format!(
            "it does not hold the leader lease, so that cluster may have taken over{advice}"
        ))
    } else if synchronous::is_peer_connected(services, &Context::background(ACTION), group).await {
        Some("that cluster is following it".to_owned())
    } else {
        let handover = state
            .operations
            .running()
            .find(|operation| operation.is_fence() && operation.scope.group() == Some(&group.name));
        handover.map(|handover| {
            format!(
                "that cluster may have been promoted by operation [{}]; cancel that first",
                handover.id
            )
        })
    }
}

/// Returns why the peer of a group may still exist. `reached` has each connection with the cluster
/// that answers on it. Pure.
fn doubt(
    state: &ClusterState,
    group: &Group,
    caller: &Peer,
    reached: &[(&str, Option<Peer>)],
) -> Option<String> {
    let lost = &group.peer;
    let leads_elsewhere = |alias: &str| {
        let mut entries = state
            .replications
            .values()
            .filter(|entry| entry.leader_alias == alias);
        entries.any(|entry| !entry.leader_cluster.is_empty() && entry.leader_cluster != lost.uuid)
    };
    // An operator has revoked it.
    if state.revoked_clusters.contains(&lost.uuid) {
        None
    } else if let Some((alias, _)) = reached
        .iter()
        .find(|(_, peer)| peer.as_ref().is_some_and(|peer| peer.uuid == lost.uuid))
    {
        Some(format!("that cluster answers on [{alias}]"))
    } else if let Some((alias, _)) = reached
        .iter()
        .find(|(alias, peer)| peer.is_none() && !leads_elsewhere(alias))
    {
        Some(format!(
            "nobody answers on its connection [{alias}], so that cluster may only be cut off. If it is gone, remove the connection; in a pair, run `tandem protect` instead"
        ))
    } else if caller.name != lost.name
        && is_unbound_standby(group)
        && state.check_standby_consent(lost).is_ok()
    {
        Some(format!(
            "the new cluster has another name. If the old one is gone, take it out of [{STANDBY_ALLOWED_CLUSTERS}]"
        ))
    } else if caller.name != lost.name && state.may_hold_writes(&lost.uuid, &lost.name) {
        Some(format!(
            "the new cluster has another name. If the old one is gone, take it out of [{MAY_HOLD_WRITES}]"
        ))
    } else {
        None
    }
}

/// Puts the caller in the place of a group's follower, after [`check_replace`].
#[tandem_common::boxed]
pub(super) async fn replace(
    services: &CcrServices,
    state: &ClusterState,
    caller: &Peer,
    name: &str,
) -> Result<()> {
    let lost = state.group(name)?.peer.clone();

    if state.candidacy(name).is_some() {
        // The record names its candidates, so it ends here, and the caller begins a new one. That
        // needs the witness, which refuses if it has voted for the lost cluster. The definition
        // keeps the failover meanwhile, in case the rejoin has to be repeated.
        if let Some(definition) =
            definition_for(state, caller, name).filter(|definition| definition.witness.is_some())
        {
            submit(
                &services.cluster,
                OperationCommand::Remember(caller.name.clone(), Arc::new(definition)),
            )
            .await?;
        }
        let ended = election::configure(services, &Context::background(ACTION), name, None).await;
        if let Err(Error::Timeout { reason }) = ended {
            let reason = reason + &advice_without_voters(state, name);
            return Err(Error::Timeout { reason });
        }
        ended?;
    }

    // A cluster that has just started on old data applies `ReplacePeer` without revoking, which
    // would leave the lost cluster trusted.
    if state.feature_level < feature_level::REVOKED_CLUSTERS {
        trusted::remove(&services.cluster, &Context::background(ACTION), &lost.uuid).await?;
    }
    submit(
        &services.cluster,
        OperationCommand::ReplacePeer {
            group: name.to_owned(),
            lost: lost.uuid.clone(),
            peer: caller.clone(),
        },
    )
    .await?;

    log::warn!(
        group = name,
        lost = lost.uuid,
        by = caller.uuid,
        name = caller.name,
        "a rebuilt cluster replaces the follower of a group"
    );
    if state.group(name)?.options.standby {
        log::warn!(
            advice = revocation::rotation_advice(state, &lost.name),
            "the former standby is revoked"
        );
    }

    if let Some(record) = state.leads.record(name)
        && let Err(error) = election::dismissal::revoke_replaced(services, record).await
    {
        log::warn!(witness = record.terms.witness.name, lost = lost.uuid, %error, "the witness may still trust the replaced cluster");
    }
    Ok(())
}

/// Returns a sentence to append for a pair's leader whose standby and witness are both gone.
fn advice_without_voters(state: &ClusterState, group: &str) -> String {
    if group != tandem_api::protection::PAIR_GROUP {
        return String::new();
    }
    format!(
        ". If the former standby and witness are both lost for good, run `tandem dr lead-alone \
         --accept-two-leaders` at {} first",
        state.cluster_name
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_follower_is_replaced_only_if_no_connection_may_lead_to_it() {
        let peer = |uuid: &str, name: &str| Peer {
            uuid: uuid.into(),
            name: name.into(),
        };
        let old = peer("1", "west");
        let new = peer("2", "west");
        let renamed = peer("3", "south");
        let group = Group::default().for_leader(old.clone());
        let mut state = ClusterState::default();
        state.persistent.set(MAY_HOLD_WRITES.key, "west,south");
        let doubts = |caller: &Peer, other: Option<Peer>| {
            doubt(
                &state,
                &group,
                caller,
                &[("a", Some(caller.clone())), ("b", other)],
            )
            .is_some()
        };
        assert!(!doubts(&new, Some(peer("4", "witness"))));
        assert!(doubts(&new, Some(old)) && doubts(&new, None));
        assert!(doubts(&renamed, Some(peer("4", "witness"))));
    }
}
