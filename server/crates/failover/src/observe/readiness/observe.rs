//! Gathers the observations for the assessment of a group.

use super::{ACTION, ASK_LIMIT, members, preflights, survey};
use crate::election;
use crate::group::synchronous;
use crate::observe::{silence, stream};
use std::collections::BTreeMap;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Context, join_in_batches};
use tandem_following::stats::FollowerStats;
use tandem_following::{CcrServices, status};
use tandem_protection::observations::{Observations, Observed, Stream, Survey};
use tandem_state::groups::Group;

/// How many followers are asked at once. Each batch waits a second for a silent leader.
const AT_ONCE: usize = 1_024;

/// Where the progress of followers comes from.
#[derive(Clone, Copy)]
pub(crate) enum Source<'a> {
    /// Each shard asks its leader, for a request that arrived at this time.
    Leader(Instant),
    /// The leader is asked once, at this time. The shards report what they have last heard, by
    /// index.
    Poll(Instant, &'a BTreeMap<String, FollowerStats>),
    /// What the shards have last heard from their leaders, by index.
    LastHeard(&'a BTreeMap<String, FollowerStats>),
}

/// Asks everybody who knows something about a group, on either side.
#[tandem_common::boxed]
pub(crate) async fn observe_now(
    services: &CcrServices,
    context: &Context,
    group: &Group,
) -> Observations<'static> {
    let source = Source::Leader(clock::now());
    if group.is_followed() {
        let leader = survey(
            services,
            context,
            &group.rule.leader_alias,
            group.rule.roles.as_ref(),
        )
        .await;
        return follower(services, context, group, Observed::just_now(leader), source).await;
    }
    observe_peer(services, context, group).await
}

/// As [`observe_now`], without a call to the leader for every shard.
#[tandem_common::boxed]
pub(crate) async fn observe_for_poll(
    services: &CcrServices,
    context: &Context,
    group: &Group,
) -> Observations<'static> {
    if !group.is_followed() {
        return observe_peer(services, context, group).await;
    }
    let began = clock::now();
    let leader = survey(
        services,
        context,
        &group.rule.leader_alias,
        group.rule.roles.as_ref(),
    )
    .await;
    let stats = super::stats::stats_by_follower(services, context).await;
    follower(
        services,
        context,
        group,
        Observed::just_now(leader),
        Source::Poll(began, &stats),
    )
    .await
}

/// Finds out whether the other cluster and the voters answer. That is enough to assess replication,
/// but not readiness.
#[tandem_common::boxed]
pub(crate) async fn observe_peer(
    services: &CcrServices,
    context: &Context,
    group: &Group,
) -> Observations<'static> {
    if group.is_followed() {
        let arrived = clock::now();
        let listed = members::list(
            services,
            &Context::background(ACTION),
            &group.rule.leader_alias,
            None,
            ASK_LIMIT,
        )
        .await;
        let is_reachable = listed
            .as_ref()
            .is_ok_and(|(peer, _)| peer.uuid == group.peer.uuid);
        let election =
            election::report(services, &group.name, (!is_reachable).then_some(arrived)).await;
        let leader = Observed::just_now(
            listed.map(|(peer, listed)| Survey::from_listing(peer, listed.indices)),
        );
        return Observations {
            leader,
            election,
            ..local(services, group)
        };
    }
    let (links, election) = tokio::join!(
        synchronous::links(services, context, group),
        election::report(services, &group.name, None)
    );
    Observations {
        links,
        election,
        ..local(services, group)
    }
}

/// Returns what this node knows without asking anybody.
fn local(services: &CcrServices, group: &Group) -> Observations<'static> {
    let lease = election::lease(services, &group.name);
    Observations {
        peer_silence: silence::duration(services, &group.peer),
        ..Observations::new(clock::wall_millis(), lease)
    }
}

/// Adds to the answer of a group's leader what the nodes of this cluster report.
#[tandem_common::boxed]
pub(super) async fn follower(
    services: &CcrServices,
    context: &Context,
    group: &Group,
    leader: Observed<Survey>,
    source: Source<'_>,
) -> Observations<'static> {
    let is_reachable = leader
        .evidence()
        .is_ok_and(|survey| survey.peer.uuid == group.peer.uuid);
    let preflight = preflights::last_result(
        services,
        context,
        &group.rule.leader_alias,
        Some(group),
        source,
        is_reachable,
    )
    .await;
    let names: Vec<String> = services
        .cluster
        .state()
        .followers_of(group)
        .into_iter()
        .map(|(name, _)| name.clone())
        .collect();
    let streams = streams(services, &names, source).await;
    let since = match source {
        Source::Leader(arrived) | Source::Poll(arrived, _) if !is_reachable => Some(arrived),
        Source::Leader(_) | Source::Poll(..) | Source::LastHeard(_) => None,
    };
    let election = election::report(services, &group.name, since).await;
    Observations {
        leader,
        preflight,
        streams,
        election,
        ..local(services, group)
    }
}

/// Returns what the primaries of these followers report.
#[tandem_common::boxed]
pub(crate) async fn streams(
    services: &CcrServices,
    names: &[String],
    source: Source<'_>,
) -> BTreeMap<String, Stream> {
    if let Source::LastHeard(stats) | Source::Poll(_, stats) = source {
        return names
            .iter()
            .filter_map(|name| Some((name.clone(), stream::from_stats(stats.get(name)?))))
            .collect();
    }
    let context = Context::background(ACTION);
    let statuses = join_in_batches(
        AT_ONCE,
        names
            .iter()
            .map(|name| status::progress(services, &context, name)),
    )
    .await;
    names
        .iter()
        .cloned()
        .zip(statuses.iter().map(stream::from_status))
        .collect()
}
