//! Lets a group catch up with its leader before it is promoted.
//!
//! Equal checkpoints are not enough: an index that the leader has just created, or an alias that it has just moved, must be here too.

use super::leader_calls::{self, LeaderMoment};
use super::leader_takes_part;
use futures::StreamExt as _;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Context, Error, IndexUuid, Result, join_in_batches, wait_until};
use tandem_following::drain::{Drain, LOOK_INTERVAL, has_versions, is_copied};
use tandem_following::promote::{Promoted, is_draining, observe};
use tandem_following::rule_progress::Attempt;
use tandem_following::{CcrServices, names};
use tandem_proto::history as wire;
use tandem_state::groups::{Group, IndexPosition};
use tandem_state::{ClusterState, ReplicationState};

/// The timeout for asking the leader which indices it has. A leader that is down must not hold up a promotion.
const ASK_LIMIT: Duration = Duration::from_secs(1);
/// The same for the listing of a leader that takes no part in groups.
const LISTING_LIMIT: Duration = Duration::from_secs(2);
/// The maximum attempts of the request for a moment. Taking a moment may fail although the leader is up.
const ATTEMPTS: usize = 5;
/// How many members are polled concurrently.
const AT_ONCE: usize = 64;

/// Waits until the group has caught up, the leader stops responding, or `limit` expires. Returns the last observed state of each member,
/// and the leader indices that have no usable follower. `only` selects the members; empty for all.
pub(super) async fn drain(
    services: &CcrServices,
    context: &Context,
    name: &str,
    only: &[String],
    limit: Duration,
) -> (Vec<Promoted>, Vec<String>) {
    let state = services.cluster.state();
    if let Some(group) = state.groups.get(name).filter(|group| !leader_takes_part(services, group)) {
        return drain_by_listing(services, context, group, only, limit).await;
    }
    let drain = Drain::within(limit);
    let (mut moment, mut attempts, mut is_taken) = (None, 0, false);
    loop {
        let state = services.cluster.state();
        let Ok(group) = state.followed_group(name) else { return (Vec::new(), Vec::new()) };
        let wants_moment = moment.is_none() && attempts < ATTEMPTS && only.is_empty() && !group.is_paused();
        let asked = async { if wants_moment { Some(leader_calls::take_moment(services, &state, group, ASK_LIMIT).await) } else { None } };
        let (seen, response) = tokio::join!(observe_members(services, context, &state, group, only), asked);
        attempts += 1;
        let is_silent =
            matches!(&response, Some(Err(error)) if error.is_unreachable_or_timeout()) && !seen.iter().any(|seen| seen.leader_answered);
        moment = moment.or_else(|| response?.ok());
        let is_behind = seen.iter().any(|seen| is_draining(&state, seen));
        let lacks_metadata = moment.as_ref().map_or(wants_moment && !is_silent, |moment| !has_metadata(&state, group, moment));
        // The members are observed again afterwards, because there may be new ones.
        let answers = moment.is_some() || seen.iter().any(|seen| seen.leader_answered);
        if answers && !is_taken && only.is_empty() && !group.is_paused() && !drain.left().is_zero() {
            let taken = clock::timeout(drain.left(), super::metadata::take_now(services, name)).await;
            is_taken = matches!(taken, Some(Ok(true))) || matches!(taken, Some(Err(error)) if !matches!(error, Error::IllegalState { .. }));
            continue;
        }
        // Otherwise aliases would stay on an index that the leader has replaced.
        let is_replacing = answers && only.is_empty() && !group.is_paused() && !group.replacements.is_empty();
        if !drain.goes_on(is_behind || lacks_metadata || is_replacing).await {
            return (seen, moment.map(|moment| unfollowed(&state, group, &moment)).unwrap_or_default());
        }
    }
}

/// As [`drain`], for a leader that takes no part in groups: waits until the rule has started all that it lists, then drains each member.
#[tandem_common::boxed]
async fn drain_by_listing(
    services: &CcrServices,
    context: &Context,
    group: &Group,
    only: &[String],
    limit: Duration,
) -> (Vec<Promoted>, Vec<String>) {
    let (drain, source) = (Drain::within(limit), services.source(&group.rule.leader_alias));
    let listed = source.list(services, &group.rule.leader_alias, wire::WatchIndicesRequest::default(), LISTING_LIMIT).await;
    let there = listed.ok().filter(|_| only.is_empty()).unwrap_or_default();
    if !group.is_paused() {
        // The other half of the time is for the documents.
        let until_millis = clock::wall_millis().saturating_add((limit / 2).as_millis() as i64);
        let is_hopeless = |attempt: &Attempt| attempt.failure.is_some() && !(1..until_millis).contains(&attempt.retry_millis);
        let has_all = || {
            let attempts = services.rules.of(&group.rule.key()).attempts;
            not_started(&services.cluster.state(), group, &there).iter().all(|leader| attempts.get(leader).is_some_and(is_hopeless))
        };
        wait_until(LOOK_INTERVAL, limit / 2, has_all).await;
    }
    let state = services.cluster.state();
    let mut members: Vec<String> = state.followers_of(group).into_iter().map(|(name, _)| name.clone()).collect();
    members.retain(|name| only.is_empty() || only.contains(name));
    let drained = futures::stream::iter(members).map(|name| async move { source.drain(services, context, &name, drain.left()).await });
    (drained.buffered(AT_ONCE).collect().await, not_started(&state, group, &there))
}

/// Returns the listed indices that the group's rule has yet to start. Pure.
fn not_started(state: &ClusterState, group: &Group, there: &wire::WatchIndicesResponse) -> Vec<String> {
    let members = state.followers_of(group);
    let is_done = |uuid: IndexUuid| {
        group.promoted.contains(&uuid) || state.lifecycle.was_deleted(&uuid) || members.iter().any(|(_, entry)| entry.leader_uuid == uuid)
    };
    let wanted = there.indices.iter().filter(|index| names::is_visible(index) && group.rule.follower_of(&index.name).is_some());
    wanted.filter(|index| !is_done(IndexUuid(index.uuid.clone()))).map(|index| index.name.clone()).collect()
}

/// Returns the indices that the leader of a paused group has, if it answers, and that no member follows. They may replace members.
pub(super) async fn unknown_while_paused(services: &CcrServices, name: &str) -> Vec<String> {
    let state = services.cluster.state();
    let is_asked = |group: &&Arc<Group>| group.is_paused() && leader_takes_part(services, group);
    let Some(group) = state.groups.get(name).filter(is_asked) else { return Vec::new() };
    let Ok(moment) = leader_calls::take_moment(services, &state, group, ASK_LIMIT).await else { return Vec::new() };
    without_member(&state, group, &moment)
}

/// Waits for the unfinished copies of a group whose leader is up, and fails as [`refuse_fallback`] after `limit`.
pub(super) async fn await_replacements(services: &CcrServices, context: &Context, name: &str, limit: Duration) -> Result<()> {
    if refuse_fallback(services, name).await.is_ok() {
        return Ok(());
    }
    let waiting = Context::with_timeout(context.subject.clone(), context.action, limit);
    let are_done = |state: &ClusterState| state.groups.get(name).is_none_or(|group| group.replacements.is_empty()).then_some(());
    services.cluster.wait_for(&waiting, are_done).await;
    refuse_fallback(services, name).await
}

/// Refuses to open a source in the place of an unfinished copy while the leader is up: that would drop the writes to the new index.
pub(super) async fn refuse_fallback(services: &CcrServices, name: &str) -> Result<()> {
    let state = services.cluster.state();
    let Ok(group) = state.followed_group(name) else { return Ok(()) };
    let unfinished: Vec<String> = state.unfinished_replacements(group).into_values().map(|replacement| replacement.index).collect();
    if unfinished.is_empty() || leader_calls::take_moment(services, &state, group, ASK_LIMIT).await.is_err() {
        return Ok(());
    }
    let reason = format!(
        "replication group [{name}] was not promoted: its leader answers, and [{}] is not complete here yet. Let it finish, or promote with \
         [drain_timeout=0] to open the indices that it replaces and give up the writes to it",
        unfinished.join(", ")
    );
    Err(Error::named("illegal_state_exception", 409, reason))
}

async fn observe_members(services: &CcrServices, context: &Context, state: &ClusterState, group: &Group, only: &[String]) -> Vec<Promoted> {
    let mut members = state.followers_of(group);
    members.retain(|(name, _)| only.is_empty() || only.contains(name));
    join_in_batches(AT_ONCE, members.iter().map(|(name, _)| observe(services, context, name))).await
}

/// Whether the group has all indices, settings and aliases of a moment, ignoring indices that cannot be followed.
fn has_metadata(state: &ClusterState, group: &Group, moment: &LeaderMoment) -> bool {
    let members = state.followers_of(group);
    let has = |(leader, position): (&IndexUuid, &IndexPosition)| {
        let Some((name, entry)) = members.iter().find(|(_, entry)| entry.leader_uuid == *leader) else { return true };
        let is_whole = state.indices.get(*name).is_some_and(|index| is_copied(entry, index));
        entry.state != ReplicationState::Running
            || (is_whole && (group.may_hold_back() || has_versions(entry.taken_over, position.versions)))
    };
    moment.indices.iter().all(has)
}

/// Returns the leader indices of a moment that no member follows. Pure.
fn unfollowed(state: &ClusterState, group: &Group, moment: &LeaderMoment) -> Vec<String> {
    let members = state.followers_of(group);
    if group.takes_metadata() {
        return group.unfollowed.keys().filter(|name| !members.iter().any(|(member, _)| member == name)).cloned().collect();
    }
    // Nothing has been taken from this leader yet.
    without_member(state, group, moment)
}

fn without_member(state: &ClusterState, group: &Group, moment: &LeaderMoment) -> Vec<String> {
    let members = state.followers_of(group);
    let is_followed = |leader: &IndexUuid| group.promoted.contains(leader) || members.iter().any(|(_, entry)| entry.leader_uuid == *leader);
    moment.indices.iter().filter(|(leader, _)| !is_followed(leader)).map(|(_, position)| position.name.clone()).collect()
}
