//! Everything that two clusters lack for a group, at once. Putting the group stops at the first
//! refusal.

use super::define::{self, GroupRequest};
use crate::forwarding::consents::{lacking_consents, lacks_for};
use crate::group::standby;
use crate::peers::calls::{self, CALL_LIMIT, GetMissing, Wanted};
use crate::{election, peers};
use std::time::Duration;
use tandem_common::{Context, Result};
use tandem_following::{CcrServices, roles};
use tandem_indices::history::guard::Follower;
use tandem_state::groups::{Group, GroupOptions, Peer};

/// How long a connection may take to say which cluster it reaches.
pub(crate) const IDENTIFY_LIMIT: Duration = Duration::from_secs(4);

/// Returns a sentence for each thing that is missing for the group to work as it is defined.
/// Changes nothing.
///
/// # Errors
/// The request is invalid, or the caller may not follow its pattern.
#[tandem_common::boxed]
pub async fn missing(
    services: &CcrServices,
    context: &Context,
    request: GroupRequest,
) -> Result<Vec<String>> {
    let group = define::checked(request.clone())?;
    roles::require_start(services, context, None, &group.local_pattern())?;
    let refusals = [
        services.cluster.state().check_room_for(&group),
        standby::check_request(services, context, &group),
    ];
    let mut missing: Vec<String> = refusals
        .into_iter()
        .filter_map(Result::err)
        .map(|error| error.to_string())
        .collect();
    if services
        .source(&group.rule.leader_alias)
        .takes_part_in_groups()
    {
        missing.extend(between_clusters(services, &group).await);
    }
    // Its first refusal would repeat one of the above.
    if missing.is_empty() {
        missing.extend(
            define::try_out(services, context, request)
                .await
                .err()
                .map(|error| error.to_string()),
        );
    }
    Ok(missing)
}

#[tandem_common::boxed]
async fn between_clusters(services: &CcrServices, group: &Group) -> Vec<String> {
    let state = services.cluster.state();
    let alias = &group.rule.leader_alias;
    let mut missing = Vec::new();
    let mut wanted = Wanted {
        options: group.options.clone(),
        witness: None,
    };

    let witnesses = group
        .options
        .failover
        .as_ref()
        .map(|failover| failover.witnesses.as_slice())
        .unwrap_or_default();
    for alias in witnesses {
        match reach(services, alias).await {
            Ok(witness) => {
                missing.extend(lacks_witness(services, &witness).await);
                wanted.witness = Some(witness);
            }
            Err(error) => missing.push(format!(
                "[{}] does not reach the witness [{alias}]: {error}",
                state.cluster_name
            )),
        }
    }

    // Only with failover does the leader follow this cluster without anybody being asked.
    let way_back = match group.options.failover {
        Some(_) => group.options.clone(),
        None => GroupOptions {
            standby: group.options.standby,
            ..GroupOptions::default()
        },
    };

    match reach(services, alias).await {
        Ok(leader) => {
            if way_back != GroupOptions::default() {
                missing.extend(lacks_for(services, &leader, &way_back));
            }
            let there = calls::call(
                services,
                (alias, &leader),
                GetMissing(Box::new(wanted)),
                CALL_LIMIT * 2,
            )
            .await;
            missing.extend(there.unwrap_or_else(|error| {
                vec![format!(
                    "[{}] does not say what it lacks: {error}",
                    leader.name
                )]
            }));
        }
        Err(error) => {
            let here = &state.cluster_name;
            missing.push(format!("[{here}] does not reach the leader [{alias}], so what that lacks is not known: {error}"));
            let unset = lacking_consents(&state, &Peer::default(), &way_back)
                .into_iter()
                .filter(|consent| consent.granted.is_empty());
            missing.extend(
                unset.map(|consent| {
                    format!("[{}] of [{here}] does not name the leader", consent.key)
                }),
            );
        }
    }
    missing
}

/// Returns the cluster that a connection reaches.
async fn reach(services: &CcrServices, alias: &str) -> Result<Peer> {
    let remote = services.remotes.get(&services.cluster.state(), alias)?;
    peers::identify(services, &remote, IDENTIFY_LIMIT).await
}

/// Returns what this cluster lacks to lead a group that `caller` follows.
///
/// # Errors
/// The caller may not follow.
#[tandem_common::boxed]
pub(crate) async fn missing_on_leader(
    services: &CcrServices,
    context: &Context,
    caller: &Peer,
    wanted: &Wanted,
) -> Result<Vec<String>> {
    Follower::of(&services.access, context, "", &[])?.require_listing()?;
    let state = services.cluster.state();
    let here = &state.cluster_name;
    let mut missing = lacks_for(services, caller, &wanted.options);
    if wanted.options.failover.is_none() && !wanted.options.forward_requests {
        return Ok(missing);
    }

    let is_connected = reaches(services, caller).await;
    if !is_connected {
        missing.push(format!(
            "[{here}] has no connection that reaches [{}]",
            caller.name
        ));
    }
    let has_third = services.remotes.list(&state).len() > usize::from(is_connected);
    match &wanted.witness {
        Some(witness) => missing.extend(lacks_witness(services, witness).await),
        None if has_third || wanted.options.failover.is_none() => {}
        None => missing.push(format!("[{here}] has no connection to a witness")),
    }
    Ok(missing)
}

/// A connection that has once reached `peer` may be broken by now.
async fn reaches(services: &CcrServices, peer: &Peer) -> bool {
    let Ok(remote) = peers::connection_to(services, peer, IDENTIFY_LIMIT).await else {
        return false;
    };
    peers::identify(services, &remote, IDENTIFY_LIMIT)
        .await
        .is_ok_and(|found| found.uuid == peer.uuid)
}

async fn lacks_witness(services: &CcrServices, witness: &Peer) -> Option<String> {
    let error = election::check_witness(services, witness, IDENTIFY_LIMIT)
        .await
        .err()?;
    Some(format!(
        "[{}] cannot use the witness [{}]: {error}",
        services.cluster.state().cluster_name,
        witness.name
    ))
}
