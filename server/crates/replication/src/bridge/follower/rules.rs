//! What auto-follow rules and groups need of a REST leader: the list of its indices, and a drain of all members.

use super::progress::drain_for_promotion;
use crate::bridge::{Connection, Method, backing, is_rest};
use crate::drain::{Drain, LOOK_INTERVAL};
use crate::promote::Promoted;
use crate::rule_progress::Attempt;
use crate::{CcrServices, names, roles};
use futures::StreamExt as _;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Context, Error, IndexUuid, Result, wait_until};
use tandem_proto::history as wire;
use tandem_state::groups::{Group, GroupOptions};
use tandem_state::{ClusterState, FollowRule};

/// A rule lists the leader's indices once in this many poll intervals.
const POLLS_PER_LISTING: u32 = 5;
/// The timeout for the listing before a promotion. A leader that is down must not hold that up.
const LISTING_LIMIT: Duration = Duration::from_secs(2);
/// How many members drain at once.
const AT_ONCE: usize = 64;

/// Lists the indices of the leader `alias`, whatever the mode of its connection.
///
/// # Errors
/// The alias is unknown, or the leader does not answer within `limit`.
#[tandem_common::boxed]
pub(crate) async fn watch_indices(
    services: &CcrServices,
    alias: &str,
    request: wire::WatchIndicesRequest,
    limit: Duration,
) -> Result<wire::WatchIndicesResponse> {
    if !is_rest(&services.settings, alias) {
        return services.remotes.get(&services.cluster.state(), alias)?.watch_indices(request, limit).await;
    }
    let connection = Connection::get(services, alias)?;
    if !request.known.is_empty() {
        // The leader has no long poll.
        clock::sleep((connection.poll_interval() * POLLS_PER_LISTING).min(Duration::from_millis(request.wait_millis.into()))).await;
    }
    let listed = clock::timeout(limit, list(services, &connection, &request)).await;
    listed.unwrap_or_else(|| Err(Error::Timeout { reason: format!("[{alias}] does not list its indices") }))
}

/// Lists the open indices. A request for the `current` state gets the closed ones too, as if they were open, and the cluster's identity.
async fn list(services: &CcrServices, connection: &Connection, request: &wire::WatchIndicesRequest) -> Result<wire::WatchIndicesResponse> {
    let version = super::describe::supported(connection).await?;
    let which = match (request.current, version.has_hidden_indices()) {
        (true, _) => "all",
        (false, true) => "open,hidden",
        (false, false) => "open",
    };
    let target = format!("/_all/_settings/index.uuid,index.hidden?flat_settings=true&expand_wildcards={which}");
    let listed = connection.json(Method::GET, &target, None).await?;
    let state = services.cluster.state();
    let indices = listed.as_object().into_iter().flatten().map(|(name, index)| wire::WatchedIndex {
        name: backing::name_here(&state, connection.alias(), version, name),
        uuid: index["settings"]["index.uuid"].as_str().unwrap_or_default().to_owned(),
        is_open: true,
        is_hidden: index["settings"]["index.hidden"] == "true",
        // A start finds out, and is repeated.
        primaries_active: true,
        ..Default::default()
    });
    let mut response = wire::WatchIndicesResponse { known: "listed".into(), indices: indices.collect(), ..Default::default() };
    if request.current || request.known.is_empty() {
        let root = connection.json(Method::GET, "/", None).await?;
        response.cluster_uuid = root["cluster_uuid"].as_str().unwrap_or_default().to_owned();
        response.cluster_name = root["cluster_name"].as_str().unwrap_or_default().to_owned();
    }
    Ok(response)
}

/// Refuses a rule that needs the cooperation of a REST leader.
pub(crate) fn check_rule(services: &CcrServices, context: &Context, rule: &FollowRule) -> Result<()> {
    // As for a single index, and the rule's starts have no caller.
    roles::require_each(services, context, roles::START, std::slice::from_ref(&rule.pattern))?;
    refuse(&[("synchronous", rule.synchronous)])
}

/// Refuses the options of a group that need the leader's cooperation.
pub(crate) fn check_options(options: &GroupOptions) -> Result<()> {
    let GroupOptions { apply_delay, synchronous, alone_after, forward_writes, failover, standby } = options;
    refuse(&[
        ("apply_delay", !apply_delay.is_zero()),
        ("synchronous", *synchronous),
        ("alone_after", alone_after.limit.is_some()),
        ("forward_writes", *forward_writes),
        ("failover", failover.is_some()),
        ("standby", *standby),
    ])
}

fn refuse(options: &[(&str, bool)]) -> Result<()> {
    match options.iter().find(|(_, is_used)| *is_used) {
        Some((name, _)) => Err(Error::illegal_argument(format!("[{name}] cannot be used with a connection in rest mode"))),
        None => Ok(()),
    }
}

/// Waits until a group follows all its leader's indices and has drained them, or `limit` has passed. Returns the report on each member so
/// far, and the leader indices without a follower. `only` selects the members; empty for all.
#[tandem_common::boxed]
pub(crate) async fn drain_group(
    services: &CcrServices,
    context: &Context,
    group: &Group,
    only: &[String],
    limit: Duration,
) -> (Vec<Promoted>, Vec<String>) {
    let drain = Drain::within(limit);
    let listed = watch_indices(services, &group.rule.leader_alias, wire::WatchIndicesRequest::default(), LISTING_LIMIT).await;
    let there = listed.ok().filter(|_| only.is_empty()).unwrap_or_default();
    if !group.is_paused() {
        // The other half of the time is for the documents.
        let until_millis = clock::wall_millis().saturating_add((limit / 2).as_millis() as i64);
        let is_hopeless = |attempt: &Attempt| attempt.failure.is_some() && !(1..until_millis).contains(&attempt.retry_millis);
        let has_all = || {
            let attempts = services.rules.of(&group.rule.key()).attempts;
            unfollowed(&services.cluster.state(), group, &there).iter().all(|leader| attempts.get(leader).is_some_and(is_hopeless))
        };
        wait_until(LOOK_INTERVAL, limit / 2, has_all).await;
    }
    let state = services.cluster.state();
    let mut members: Vec<String> = state.followers_of(group).into_iter().map(|(name, _)| name.clone()).collect();
    members.retain(|name| only.is_empty() || only.contains(name));
    let drained =
        futures::stream::iter(members).map(|name| async move { drain_for_promotion(services, context, &name, drain.left()).await });
    (drained.buffered(AT_ONCE).collect().await, unfollowed(&state, group, &there))
}

/// Pure.
fn unfollowed(state: &ClusterState, group: &Group, there: &wire::WatchIndicesResponse) -> Vec<String> {
    let members = state.followers_of(group);
    let is_done = |uuid: IndexUuid| {
        group.promoted.contains(&uuid) || state.lifecycle.was_deleted(&uuid) || members.iter().any(|(_, entry)| entry.leader_uuid == uuid)
    };
    let wanted = there.indices.iter().filter(|index| names::is_visible(index) && group.rule.follower_of(&index.name).is_some());
    wanted.filter(|index| !is_done(IndexUuid(index.uuid.clone()))).map(|index| index.name.clone()).collect()
}
