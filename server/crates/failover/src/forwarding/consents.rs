//! The allowlist entries and roles that a cluster must give another for the options of a group.

use crate::peers::calls::{self, GetMissing, Wanted};
use crate::{election, forwarding};
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::{
    ALLOWED_FOLLOWERS, ALLOWED_FORWARDERS, ALLOWED_REQUEST_FORWARDERS, MAY_HOLD_WRITES,
    STANDBY_ALLOWED_CLUSTERS,
};
use tandem_common::{Context, Error};
use tandem_following::CcrServices;
use tandem_security::access::Caller;
use tandem_state::ClusterState;
use tandem_state::groups::{Group, GroupOptions, Peer};
use tandem_state::trust::{default_remote_roles, remote_roles};

/// The built-in role of a connection that forwards writes and requests.
pub(crate) const FORWARDER_ROLE: &str = "cross_cluster_replication_forwarder";

/// A setting that lists the clusters which may do something here.
pub(crate) struct Consent {
    pub(crate) key: &'static str,
    /// The names and patterns that it has now.
    pub(crate) granted: Vec<String>,
}

/// Returns the consents that `peer` lacks to follow a group of this cluster with these options.
/// Pure.
pub(crate) fn lacking_consents(
    state: &ClusterState,
    peer: &Peer,
    options: &GroupOptions,
) -> Vec<Consent> {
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
        false => election::is_among(peer, &consent.granted),
    };
    let needed = settings.into_iter().filter(|(_, is_needed)| *is_needed);
    needed
        .map(|(setting, _)| Consent {
            key: setting.key,
            granted: setting.get(state),
        })
        .filter(|consent| !is_given(consent))
        .collect()
}

/// Returns what either cluster lacks for a followed group with `forward_requests` to forward, now
/// and once the two have swapped roles.
#[tandem_common::boxed]
pub(crate) async fn missing_for_forwarding(
    services: &CcrServices,
    group: &Group,
    limit: Duration,
) -> Vec<String> {
    if !group.options.forward_requests {
        return Vec::new();
    }
    let options = GroupOptions {
        forward_writes: true,
        forward_requests: true,
        ..GroupOptions::default()
    };
    // With failover, the check of the rejoin names the other consents.
    let mut missing = lacks_for(
        services,
        &group.peer,
        if group.options.failover.is_some() {
            &options
        } else {
            &group.options
        },
    );
    let request = GetMissing(Box::new(Wanted {
        options,
        witness: None,
    }));
    let there = clock::timeout(
        limit,
        calls::call(
            services,
            (&group.rule.leader_alias, &group.peer),
            request,
            limit,
        ),
    )
    .await;
    let there = there.unwrap_or_else(|| {
        Err(Error::unreachable(
            "it has not confirmed its connection to this cluster in time",
        ))
    });
    missing.extend(there.unwrap_or_else(|error| {
        vec![format!(
            "[{}] does not say what it lacks: {error}",
            group.peer.name
        )]
    }));
    missing
}

/// Returns a sentence for each consent and role that `peer` lacks here.
pub(crate) fn lacks_for(
    services: &CcrServices,
    peer: &Peer,
    options: &GroupOptions,
) -> Vec<String> {
    let state = services.cluster.state();
    let here = &state.cluster_name;
    let there = &peer.name;
    let consents = lacking_consents(&state, peer, options);
    let mut missing: Vec<String> = consents
        .iter()
        .map(|consent| format!("[{}] of [{here}] does not name [{there}]", consent.key))
        .collect();
    if state.security.is_none() {
        return missing;
    }

    let roles = remote_roles(&state, &peer.uuid);
    let context = Context::background(forwarding::ACTION);
    // A role of the operator's own may allow the writes.
    if roles.is_subset(&default_remote_roles())
        && (options.forward_writes || options.forward_requests)
    {
        missing.push(format!(
            "[{here}] gives [{there}] no role that may write, such as [{FORWARDER_ROLE}]"
        ));
    } else if options.forward_requests
        && !Caller::with_roles(&services.access, &context, there, roles)
            .grants
            .allows_cluster(forwarding::ACTION.0)
    {
        missing.push(format!(
            "[{here}] gives [{there}] no role that may forward requests, such as [{FORWARDER_ROLE}]"
        ));
    }
    missing
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_option_needs_its_consent_and_a_pattern_allows_no_standby() {
        let west = Peer {
            uuid: "1".into(),
            name: "west".into(),
        };
        let options = GroupOptions {
            synchronous: true,
            standby: true,
            forward_writes: true,
            ..GroupOptions::default()
        };
        let lacking = |state: &ClusterState| {
            lacking_consents(state, &west, &options)
                .iter()
                .map(|one| one.key)
                .collect::<Vec<_>>()
        };
        let mut state = ClusterState::default();
        assert_eq!(
            lacking(&state),
            [
                MAY_HOLD_WRITES.key,
                STANDBY_ALLOWED_CLUSTERS.key,
                ALLOWED_FORWARDERS.key
            ]
        );
        for key in lacking(&state) {
            state.persistent.set(key, "w*");
        }
        state.persistent.set(ALLOWED_FOLLOWERS.key, "south");
        assert_eq!(
            lacking(&state),
            [ALLOWED_FOLLOWERS.key, STANDBY_ALLOWED_CLUSTERS.key]
        );
    }
}
