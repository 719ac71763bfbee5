//! Lets a group catch up with its leader before it is promoted.
//!
//! Equal checkpoints are not enough: an index that the leader has just created, or an alias that it
//! has just moved, must be here too.

use super::leader_calls::{self, LeaderPoint};
use super::leader_takes_part;
use futures::StreamExt as _;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::wording::named_group;
use tandem_common::{Context, Error, IndexUuid, Result, join_in_batches};
use tandem_following::drain::{Drain, has_versions, is_copied};
use tandem_following::promote::{Promoted, is_draining, observe};
use tandem_following::rule_progress::Attempt;
use tandem_following::{CcrServices, names};
use tandem_proto::history as wire;
use tandem_state::ClusterState;
use tandem_state::groups::{Group, IndexPosition};

/// The timeout for asking the leader which indices it has. A leader that is down must not hold up a
/// promotion.
const ASK_LIMIT: Duration = Duration::from_secs(1);
/// The same for the listing of a leader that does not support groups.
const LISTING_LIMIT: Duration = Duration::from_secs(2);
/// The maximum attempts of the request for a consistent point. Taking one may fail although the
/// leader is up.
const ATTEMPTS: usize = 5;
/// How many members are polled concurrently.
const AT_ONCE: usize = 64;

/// Waits until the group has caught up, the leader stops responding, or `limit` expires. Returns
/// the last observed state of each member, and the leader indices that have no usable follower.
/// `only` selects the members; empty for all.
pub(super) async fn drain(
    services: &CcrServices,
    context: &Context,
    name: &str,
    only: &[String],
    limit: Duration,
) -> (Vec<Promoted>, Vec<String>) {
    let drain = Drain::within(limit);
    let state = services.cluster.state();
    let mut leader = match state
        .groups
        .get(name)
        .filter(|group| !leader_takes_part(services, group))
    {
        Some(group) => Leader::Listed(Box::new(list(services, group, only, limit).await)),
        None => Leader::Asked(Asked::default()),
    };

    loop {
        let state = services.cluster.state();
        let Ok(group) = state.followed_group(name) else {
            return (Vec::new(), Vec::new());
        };
        let round = Round {
            services,
            context,
            state: &state,
            group,
            only,
            drain,
        };
        let observed = match &mut leader {
            Leader::Asked(asked) => against_point(round, asked).await,
            Leader::Listed(listed) => against_listing(round, listed).await,
        };
        let Some(Observed {
            members,
            unfollowed,
            is_behind,
        }) = observed
        else {
            continue;
        };
        if !drain.goes_on(is_behind).await {
            return (members, unfollowed);
        }
    }
}

/// What a drain knows of the indices that the group must have.
enum Leader {
    /// The leader supports groups, and is asked for a consistent point.
    Asked(Asked),
    /// The leader does not support groups, and only lists its indices.
    Listed(Box<Listed>),
}

#[derive(Default)]
struct Asked {
    point: Option<LeaderPoint>,
    attempts: usize,
    /// Whether the group has taken the leader's metadata during the drain.
    is_taken: bool,
}

struct Listed {
    there: wire::WatchIndicesResponse,
    /// The time that the group's rule has to start these indices, and its end in epoch
    /// milliseconds.
    starts: Drain,
    until_millis: i64,
}

/// What one observation of a group works with.
#[derive(Clone, Copy)]
struct Round<'a> {
    services: &'a CcrServices,
    context: &'a Context,
    state: &'a ClusterState,
    group: &'a Group,
    only: &'a [String],
    drain: Drain,
}

struct Observed {
    members: Vec<Promoted>,
    unfollowed: Vec<String>,
    /// Whether the group lacks something that it can still get.
    is_behind: bool,
}

/// Observes the members and their metadata. Returns `None` if it has tried to take the metadata,
/// because there may be new members then.
#[tandem_common::boxed]
async fn against_point(round: Round<'_>, asked: &mut Asked) -> Option<Observed> {
    let Round {
        services,
        context,
        state,
        group,
        only,
        drain,
    } = round;
    let follows_whole = only.is_empty() && !group.is_paused();
    let wants_point = asked.point.is_none() && asked.attempts < ATTEMPTS && follows_whole;
    let request = async {
        if wants_point {
            Some(leader_calls::take_moment(services, state, group, ASK_LIMIT).await)
        } else {
            None
        }
    };
    let (members, response) = tokio::join!(
        observe_members(services, context, state, group, only),
        request
    );
    asked.attempts += 1;

    let is_heard = members.iter().any(|seen| seen.leader_answered);
    let is_silent =
        matches!(&response, Some(Err(error)) if error.is_unreachable_or_timeout()) && !is_heard;
    if let Some(Ok(point)) = response {
        asked.point = Some(point);
    }

    let can_take = follows_whole && (asked.point.is_some() || is_heard);
    if can_take && !asked.is_taken && !drain.left().is_zero() {
        let taken = clock::timeout(
            drain.left(),
            super::metadata::take_now(services, &group.name),
        )
        .await;
        asked.is_taken = matches!(taken, Some(Ok(true)))
            || matches!(taken, Some(Err(error)) if !matches!(error, Error::IllegalState { .. }));
        return None;
    }

    let lacks_metadata = asked
        .point
        .as_ref()
        .map_or(wants_point && !is_silent, |point| {
            !has_metadata(state, group, point)
        });
    // Otherwise aliases would stay on an index that the leader has replaced.
    let is_replacing = can_take && !group.replacements.is_empty();
    let is_behind =
        lacks_metadata || is_replacing || members.iter().any(|seen| is_draining(state, seen));
    let unfollowed = asked
        .point
        .as_ref()
        .map(|point| unfollowed(state, group, point))
        .unwrap_or_default();
    Some(Observed {
        members,
        unfollowed,
        is_behind,
    })
}

/// Lists the indices of a leader that does not support groups. They get half of `limit` to start;
/// the other half is for the documents.
#[tandem_common::boxed]
async fn list(services: &CcrServices, group: &Group, only: &[String], limit: Duration) -> Listed {
    let alias = &group.rule.leader_alias;
    let listed = services
        .source(alias)
        .list(
            services,
            alias,
            wire::WatchIndicesRequest::default(),
            LISTING_LIMIT,
        )
        .await;
    let until_millis = clock::wall_millis().saturating_add((limit / 2).as_millis() as i64);
    let there = if only.is_empty() {
        listed.unwrap_or_default()
    } else {
        Default::default()
    };
    Listed {
        there,
        starts: Drain::within(limit / 2),
        until_millis,
    }
}

/// Lets the source drain each member, after which nothing more can be had. Returns `None`, after a
/// pause, while members are still to come.
#[tandem_common::boxed]
async fn against_listing(round: Round<'_>, listed: &Listed) -> Option<Observed> {
    let Round {
        services,
        context,
        state,
        group,
        only,
        drain,
    } = round;
    let unfollowed = not_started(state, group, &listed.there);
    let attempts = services.rules.of(&group.rule.key()).attempts;
    let is_hopeless = |attempt: &Attempt| {
        attempt.failure.is_some() && !(1..listed.until_millis).contains(&attempt.retry_millis)
    };
    let awaits_start = !group.is_paused()
        && !unfollowed
            .iter()
            .all(|leader| attempts.get(leader).is_some_and(is_hopeless));
    if listed.starts.goes_on(awaits_start).await {
        return None;
    }

    let source = services.source(&group.rule.leader_alias);
    let mut members: Vec<String> = state
        .followers_of(group)
        .into_iter()
        .map(|(name, _)| name.clone())
        .collect();
    members.retain(|name| only.is_empty() || only.contains(name));
    let drained = futures::stream::iter(members)
        .map(|name| async move { source.drain(services, context, &name, drain.left()).await });
    Some(Observed {
        members: drained.buffered(AT_ONCE).collect().await,
        unfollowed,
        is_behind: false,
    })
}

/// Returns the listed indices that the group's rule has yet to start. Pure.
fn not_started(
    state: &ClusterState,
    group: &Group,
    there: &wire::WatchIndicesResponse,
) -> Vec<String> {
    let members = state.followers_of(group);
    let is_done = |uuid: IndexUuid| {
        group.has_promoted(&uuid)
            || state.lifecycle.was_deleted(&uuid)
            || members.iter().any(|(_, entry)| entry.leader_uuid == uuid)
    };
    let wanted = there
        .indices
        .iter()
        .filter(|index| names::is_visible(index) && group.rule.follower_of(&index.name).is_some());
    wanted
        .filter(|index| !is_done(IndexUuid(index.uuid.clone())))
        .map(|index| index.name.clone())
        .collect()
}

/// Returns the indices that the leader of a paused group has, if it answers, and that no member
/// follows. They may replace members.
pub(super) async fn unknown_while_paused(services: &CcrServices, name: &str) -> Vec<String> {
    let state = services.cluster.state();
    let is_asked = |group: &&Arc<Group>| group.is_paused() && leader_takes_part(services, group);
    let Some(group) = state.groups.get(name).filter(is_asked) else {
        return Vec::new();
    };
    let Ok(point) = leader_calls::take_moment(services, &state, group, ASK_LIMIT).await else {
        return Vec::new();
    };
    without_member(&state, group, &point)
}

/// Waits for the unfinished copies of a group whose leader is up, and fails as [`refuse_fallback`]
/// after `limit`.
pub(super) async fn await_replacements(
    services: &CcrServices,
    context: &Context,
    name: &str,
    limit: Duration,
) -> Result<()> {
    if refuse_fallback(services, name).await.is_ok() {
        return Ok(());
    }
    let waiting = Context::with_timeout(context.subject.clone(), context.action, limit);
    let are_done = |state: &ClusterState| {
        state
            .groups
            .get(name)
            .is_none_or(|group| group.replacements.is_empty())
    };
    services.cluster.wait_until(&waiting, are_done).await;
    refuse_fallback(services, name).await
}

/// Refuses to open a source in the place of an unfinished copy while the leader is up: that would
/// drop the writes to the new index.
pub(super) async fn refuse_fallback(services: &CcrServices, name: &str) -> Result<()> {
    let state = services.cluster.state();
    let Ok(group) = state.followed_group(name) else {
        return Ok(());
    };
    let unfinished: Vec<String> = state
        .unfinished_replacements(group)
        .into_values()
        .map(|replacement| replacement.index)
        .collect();
    if unfinished.is_empty()
        || leader_calls::take_moment(services, &state, group, ASK_LIMIT)
            .await
            .is_err()
    {
        return Ok(());
    }

    let reason = format!(
        "{} was not promoted: its leader answers, and [{}] is not complete here yet. Let it finish, or promote with \
         [drain_timeout=0] to open the indices that it replaces and give up the writes to it",
        named_group(name),
        unfinished.join(", ")
    );
    Err(Error::named("illegal_state_exception", 409, reason))
}

async fn observe_members(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    group: &Group,
    only: &[String],
) -> Vec<Promoted> {
    let mut members = state.followers_of(group);
    members.retain(|(name, _)| only.is_empty() || only.contains(name));
    join_in_batches(
        AT_ONCE,
        members
            .iter()
            .map(|(name, _)| observe(services, context, name)),
    )
    .await
}

/// Whether the group has all indices, settings and aliases of a consistent point, ignoring indices
/// that cannot be followed.
fn has_metadata(state: &ClusterState, group: &Group, point: &LeaderPoint) -> bool {
    let members = state.followers_of(group);
    let has = |(leader, position): (&IndexUuid, &IndexPosition)| {
        let Some((name, entry)) = members
            .iter()
            .find(|(_, entry)| entry.leader_uuid == *leader)
        else {
            return true;
        };
        let is_whole = state
            .indices
            .get(*name)
            .is_some_and(|index| is_copied(entry, index));
        !entry.is_running()
            || (is_whole
                && (group.may_hold_back() || has_versions(entry.taken_over, position.versions)))
    };
    point.indices.iter().all(has)
}

/// Returns the leader indices of a consistent point that no member follows. Pure.
fn unfollowed(state: &ClusterState, group: &Group, point: &LeaderPoint) -> Vec<String> {
    let members = state.followers_of(group);
    if group.takes_metadata() {
        return group
            .follow_errors()
            .keys()
            .filter(|name| !members.iter().any(|(member, _)| member == name))
            .cloned()
            .collect();
    }
    // Nothing has been taken from this leader yet.
    without_member(state, group, point)
}

fn without_member(state: &ClusterState, group: &Group, point: &LeaderPoint) -> Vec<String> {
    let members = state.followers_of(group);
    let is_followed = |leader: &IndexUuid| {
        group.has_promoted(leader)
            || members
                .iter()
                .any(|(_, entry)| entry.leader_uuid == *leader)
    };
    point
        .indices
        .iter()
        .filter(|(leader, _)| !is_followed(leader))
        .map(|(_, position)| position.name.clone())
        .collect()
}
