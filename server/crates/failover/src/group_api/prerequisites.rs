//! Everything that two clusters lack for a group, at once. Putting the group stops at the first refusal.

use super::define::{self, GroupRequest};
use crate::peers::calls::{self, CALL_LIMIT, GetMissing, Wanted};
use crate::{lead, peers, relay, standby};
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::{
    ALLOWED_FOLLOWERS, ALLOWED_FORWARDERS, ALLOWED_REQUEST_FORWARDERS, MAY_HOLD_WRITES, STANDBY_ALLOWED_CLUSTERS,
};
use tandem_common::{Context, Error, Result, feature_level};
use tandem_following::{CcrServices, roles};
use tandem_indices::history::guard::Follower;
use tandem_security::access::Caller;
use tandem_state::ClusterState;
use tandem_state::groups::{Group, GroupOptions, Peer};
use tandem_state::trust::{default_remote_roles, remote_roles};

/// The built-in role of a connection that forwards writes and requests.
pub(crate) const FORWARDER_ROLE: &str = "cross_cluster_replication_forwarder";
/// How long a connection may take to say which cluster it reaches.
pub(crate) const IDENTIFY_LIMIT: Duration = Duration::from_secs(4);

/// A setting that lists the clusters which may do something here.
pub(crate) struct Consent {
    pub(crate) key: &'static str,
    /// The names and patterns that it has now.
    pub(crate) granted: Vec<String>,
}

/// Returns the consents that `peer` lacks to follow a group of this cluster with these options. Pure.
pub(crate) fn lacking_consents(state: &ClusterState, peer: &Peer, options: &GroupOptions) -> Vec<Consent> {
    let settings = [
        // While it is empty, it allows every cluster.
        (&ALLOWED_FOLLOWERS, !ALLOWED_FOLLOWERS.get(state).is_empty()),
        (&MAY_HOLD_WRITES, options.binds_leader()),
        (&STANDBY_ALLOWED_CLUSTERS, options.standby),
        (&ALLOWED_FORWARDERS, options.forward_writes),
        (&ALLOWED_REQUEST_FORWARDERS, options.forward_requests),
    ];
    let is_given = |consent: &Consent| match consent.key == STANDBY_ALLOWED_CLUSTERS.key {
        true => state.check_standby_consent(peer).is_ok(),
        false => lead::is_among(peer, &consent.granted),
    };
    let needed = settings.into_iter().filter(|(_, is_needed)| *is_needed);
    needed.map(|(setting, _)| Consent { key: setting.key, granted: setting.get(state) }).filter(|consent| !is_given(consent)).collect()
}

/// Returns a sentence for each thing that is missing for the group to work as it is defined. Changes nothing.
///
/// # Errors
/// The request is invalid, or the caller may not follow its pattern.
#[tandem_common::boxed]
pub async fn missing(services: &CcrServices, context: &Context, request: GroupRequest) -> Result<Vec<String>> {
    let group = define::checked(request.clone())?;
    roles::require_start(services, context, None, &group.local_pattern())?;
    let refusals = [services.cluster.state().check_room_for(&group), standby::check_request(services, context, &group)];
    let mut missing: Vec<String> = refusals.into_iter().filter_map(Result::err).map(|error| error.to_string()).collect();
    if services.source(&group.rule.leader_alias).takes_part_in_groups() {
        missing.extend(between_clusters(services, &group).await);
    }
    // Its first refusal would repeat one of the above.
    if missing.is_empty() {
        missing.extend(define::try_out(services, context, request).await.err().map(|error| error.to_string()));
    }
    Ok(missing)
}

#[tandem_common::boxed]
async fn between_clusters(services: &CcrServices, group: &Group) -> Vec<String> {
    let (state, alias, mut missing) = (services.cluster.state(), &group.rule.leader_alias, Vec::new());
    let mut wanted = Wanted { options: group.options.clone(), witness: None };
    let witnesses = group.options.failover.as_ref().map(|failover| failover.witnesses.as_slice()).unwrap_or_default();
    for alias in witnesses {
        match reach(services, alias).await {
            Ok((witness, _)) => {
                missing.extend(lacks_witness(services, &witness).await);
                wanted.witness = Some(witness);
            }
            Err(error) => missing.push(format!("[{}] does not reach the witness [{alias}]: {error}", state.cluster_name)),
        }
    }
    // Only with failover does the leader follow this cluster without anybody being asked.
    let way_back = match group.options.failover {
        Some(_) => group.options.clone(),
        None => GroupOptions { standby: group.options.standby, ..GroupOptions::default() },
    };
    match reach(services, alias).await {
        Ok((leader, level)) => {
            if way_back != GroupOptions::default() {
                missing.extend(lacks_for(services, &leader, &way_back));
            }
            if level >= feature_level::PROTECTION {
                let there = calls::call(services, (alias, &leader), GetMissing(Box::new(wanted)), CALL_LIMIT * 2).await;
                missing.extend(there.unwrap_or_else(|error| vec![format!("[{}] does not say what it lacks: {error}", leader.name)]));
            }
        }
        Err(error) => {
            let here = &state.cluster_name;
            missing.push(format!("[{here}] does not reach the leader [{alias}], so what that lacks is not known: {error}"));
            let unset = lacking_consents(&state, &Peer::default(), &way_back).into_iter().filter(|consent| consent.granted.is_empty());
            missing.extend(unset.map(|consent| format!("[{}] of [{here}] does not name the leader", consent.key)));
        }
    }
    missing
}

/// Returns the cluster that a connection reaches, and its feature level.
async fn reach(services: &CcrServices, alias: &str) -> Result<(Peer, u32)> {
    let remote = services.remotes.get(&services.cluster.state(), alias)?;
    let peer = peers::identify(services, &remote, IDENTIFY_LIMIT).await?;
    Ok((peer, remote.calls().await?.describe_cluster(IDENTIFY_LIMIT).await?.feature_level))
}

/// Returns what this cluster lacks to lead a group that `caller` follows.
///
/// # Errors
/// The caller may not follow.
#[tandem_common::boxed]
pub(crate) async fn missing_on_leader(services: &CcrServices, context: &Context, caller: &Peer, wanted: &Wanted) -> Result<Vec<String>> {
    Follower::of(&services.access, context, "", &[])?.require_listing()?;
    let state = services.cluster.state();
    let (here, mut missing) = (&state.cluster_name, lacks_for(services, caller, &wanted.options));
    if wanted.options.failover.is_none() && !wanted.options.forward_requests {
        return Ok(missing);
    }
    let is_connected = reaches(services, caller).await;
    if !is_connected {
        missing.push(format!("[{here}] has no connection that reaches [{}]", caller.name));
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
    let Ok(remote) = peers::connection_to(services, peer, IDENTIFY_LIMIT).await else { return false };
    peers::identify(services, &remote, IDENTIFY_LIMIT).await.is_ok_and(|found| found.uuid == peer.uuid)
}

/// Returns what either cluster lacks for a followed group with `forward_requests` to forward, now and once the two have changed places.
#[tandem_common::boxed]
pub(crate) async fn missing_for_forwarding(services: &CcrServices, group: &Group, limit: Duration) -> Vec<String> {
    if !group.options.forward_requests {
        return Vec::new();
    }
    let options = GroupOptions { forward_writes: true, forward_requests: true, ..GroupOptions::default() };
    // With failover, the check of the rejoin names the other consents.
    let mut missing = lacks_for(services, &group.peer, if group.options.failover.is_some() { &options } else { &group.options });
    let request = GetMissing(Box::new(Wanted { options, witness: None }));
    let there = clock::timeout(limit, calls::call(services, (&group.rule.leader_alias, &group.peer), request, limit)).await;
    let there = there.unwrap_or_else(|| Err(Error::unreachable("it has not confirmed its connection to this cluster in time")));
    missing.extend(there.unwrap_or_else(|error| vec![format!("[{}] does not say what it lacks: {error}", group.peer.name)]));
    missing
}

async fn lacks_witness(services: &CcrServices, witness: &Peer) -> Option<String> {
    let error = lead::check_witness(services, witness, IDENTIFY_LIMIT).await.err()?;
    Some(format!("[{}] cannot use the witness [{}]: {error}", services.cluster.state().cluster_name, witness.name))
}

/// Returns a sentence for each consent and role that `peer` lacks here.
fn lacks_for(services: &CcrServices, peer: &Peer, options: &GroupOptions) -> Vec<String> {
    let state = services.cluster.state();
    let (here, there) = (&state.cluster_name, &peer.name);
    let consents = lacking_consents(&state, peer, options);
    let mut missing: Vec<String> =
        consents.iter().map(|consent| format!("[{}] of [{here}] does not name [{there}]", consent.key)).collect();
    if state.security.is_none() {
        return missing;
    }
    let (roles, context) = (remote_roles(&state, &peer.uuid), Context::background(relay::ACTION));
    // A role of the operator's own may allow the writes.
    if roles.is_subset(&default_remote_roles()) && (options.forward_writes || options.forward_requests) {
        missing.push(format!("[{here}] gives [{there}] no role that may write, such as [{FORWARDER_ROLE}]"));
    } else if options.forward_requests
        && !Caller::with_roles(&services.access, &context, there, roles).grants.allows_cluster(relay::ACTION.0)
    {
        missing.push(format!("[{here}] gives [{there}] no role that may forward requests, such as [{FORWARDER_ROLE}]"));
    }
    missing
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_option_needs_its_consent_and_a_pattern_allows_no_standby() {
        let west = Peer { uuid: "1".into(), name: "west".into() };
        let options = GroupOptions { synchronous: true, standby: true, forward_writes: true, ..GroupOptions::default() };
        let lacking = |state: &ClusterState| lacking_consents(state, &west, &options).iter().map(|one| one.key).collect::<Vec<_>>();
        let mut state = ClusterState::default();
        assert_eq!(lacking(&state), [MAY_HOLD_WRITES.key, STANDBY_ALLOWED_CLUSTERS.key, ALLOWED_FORWARDERS.key]);
        for key in lacking(&state) {
            state.persistent.set(key, "w*");
        }
        state.persistent.set(ALLOWED_FOLLOWERS.key, "south");
        assert_eq!(lacking(&state), [ALLOWED_FOLLOWERS.key, STANDBY_ALLOWED_CLUSTERS.key]);
    }
}
