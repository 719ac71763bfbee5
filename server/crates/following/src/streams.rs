//! The calls for one index, when their name is that of a data stream.
//!
//! A data stream is followed by a follower for each backing index, and by an auto-follow rule for
//! those that later rollovers make.

use crate::api::{self, StartRequest};
use crate::calls::CALL_LIMIT;
use crate::rules::{self, RuleRequest};
use crate::{CcrServices, catch_up, roles};
use tandem_common::{Context, Error, Result, join_in_batches};
use tandem_proto::history::WatchIndicesRequest;
use tandem_state::command::{Command, PauseFollowRule, PutFollowRule};
use tandem_state::streams::split_backing_name;
use tandem_state::{ClusterState, FollowRule, ReplicationState};

/// How many backing indices are started at a time.
const STARTED_AT_ONCE: usize = 8;

/// Returns the followers that a name stands for, newest first: the backing indices of a data
/// stream, or else the name itself.
fn followers(state: &ClusterState, name: &str) -> Vec<String> {
    let backing = state
        .data_streams
        .get(name)
        .into_iter()
        .flat_map(|stream| stream.indices.iter().rev());
    let found: Vec<String> = backing
        .filter(|index| state.replications.contains_key(*index))
        .cloned()
        .collect();
    if found.is_empty() {
        vec![name.to_owned()]
    } else {
        found
    }
}

/// Like [`followers`], for those in one state. If none is, it returns the newest, so that the call
/// fails as it does for one index.
fn followers_in(
    state: &ClusterState,
    name: &str,
    is_wanted: impl Fn(ReplicationState) -> bool,
) -> Vec<String> {
    let (wanted, others): (Vec<String>, Vec<String>) =
        followers(state, name).into_iter().partition(|index| {
            state
                .replications
                .get(index)
                .is_some_and(|entry| is_wanted(entry.plugin_state()))
        });
    if wanted.is_empty() {
        others.into_iter().take(1).collect()
    } else {
        wanted
    }
}

/// Starts to follow an index or a data stream.
///
/// # Errors
/// As [`api::start`]. If only some backing indices were started, the same request starts the rest.
#[tandem_common::boxed]
pub async fn start(services: &CcrServices, context: &Context, request: StartRequest) -> Result<()> {
    let missing = match api::start(services, context, request.clone()).await {
        Err(missing @ Error::IndexNotFound { .. }) => missing,
        outcome => return outcome,
    };
    let backing = backing_indices(services, context, &request)
        .await
        .unwrap_or_default();
    if backing.is_empty() {
        return Err(missing);
    }
    let (rule, _) = rules::authorized(services, context, rule_for(&request)?).await?;
    let state = services.cluster.state();
    tandem_state::resolve::refuse_read_only(&state)?;
    let unfollowed = backing.into_iter().filter_map(|leader| {
        let follower_index = rule
            .follower_of(&leader)
            .filter(|follower| !rules::is_followed(&state, &rule, &leader, follower))?;
        Some(StartRequest {
            follower_index,
            leader_index: Some(leader),
            ..request.clone()
        })
    });
    let starts: Vec<_> = unfollowed
        .map(|request| api::start(services, context, request))
        .collect();
    join_in_batches(STARTED_AT_ONCE, starts)
        .await
        .into_iter()
        .collect::<Result<()>>()?;
    services
        .cluster
        .submit(context, Command::PutFollowRule(PutFollowRule { rule }))
        .await?;
    Ok(())
}

/// Lists the open backing indices of the leader's data stream; none if it has no such stream.
async fn backing_indices(
    services: &CcrServices,
    context: &Context,
    request: &StartRequest,
) -> Result<Vec<String>> {
    let (alias, stream) = request.leader()?;
    let asked = WatchIndicesRequest {
        role: roles::leader_role(request.roles.as_ref()),
        user: roles::user_of(context)?,
        feature_level: services.cluster.state().feature_level,
        ..WatchIndicesRequest::default()
    };
    let there = services
        .source(alias)
        .list(services, alias, asked, CALL_LIMIT)
        .await?;
    let open = there
        .indices
        .into_iter()
        .filter(|index| index.is_open)
        .map(|index| index.name);
    Ok(open
        .filter(|index| split_backing_name(index).is_some_and(|(name, _)| name == stream))
        .collect())
}

fn rule_for(request: &StartRequest) -> Result<FollowRule> {
    let rule = rules::checked(RuleRequest {
        leader_alias: request.leader_alias.clone(),
        name: Some(rules::stream_rule_name(&request.follower_index)),
        pattern: request.leader_index.clone(),
        settings: request.settings.clone(),
        roles: request.roles.clone(),
        accepts_filtered_source: request.accepts_filtered_source,
        ..RuleRequest::default()
    })?;
    // The rule matches one name, so its new name needs no placeholder.
    Ok(FollowRule {
        follower_pattern: Some(request.follower_index.clone()).filter(|name| *name != rule.pattern),
        ..rule
    })
}

async fn set_paused(
    services: &CcrServices,
    context: &Context,
    stream: &str,
    paused: bool,
) -> Result<()> {
    let state = services.cluster.state();
    let Some(rule) = rules::of_stream(&state, stream).filter(|rule| rule.paused != paused) else {
        return Ok(());
    };
    let command = PauseFollowRule {
        leader_alias: rule.leader_alias.clone(),
        name: rule.name.clone(),
        paused,
        forgets_position: false,
    };
    services
        .cluster
        .submit(context, Command::PauseFollowRule(command))
        .await?;
    Ok(())
}

/// Stops following an index or a data stream.
///
/// # Errors
/// As [`api::stop`].
#[tandem_common::boxed]
pub async fn stop(services: &CcrServices, context: &Context, name: &str) -> Result<()> {
    let indices = followers(&services.cluster.state(), name);
    // If one backing index is behind, all go on following.
    catch_up::before_stop(services, context, &indices).await?;

    // A rollover may have come meanwhile.
    let mut added = followers(&services.cluster.state(), name);
    added.retain(|index| !indices.contains(index));
    catch_up::before_stop(services, context, &added).await?;

    for index in indices.into_iter().chain(added) {
        api::stop_at_once(services, context, &index).await?;
    }
    Ok(())
}

/// Pauses an index or a data stream.
///
/// # Errors
/// As [`api::pause`].
#[tandem_common::boxed]
pub async fn pause(
    services: &CcrServices,
    context: &Context,
    name: &str,
    reason: Option<String>,
) -> Result<()> {
    let indices = followers_in(&services.cluster.state(), name, |state| {
        state == ReplicationState::Running
    });
    for index in indices {
        api::pause(&services.cluster, context, &index, reason.clone()).await?;
    }
    set_paused(services, context, name, true).await
}

/// Resumes an index or a data stream.
///
/// # Errors
/// As [`api::resume`].
#[tandem_common::boxed]
pub async fn resume(
    services: &CcrServices,
    context: &Context,
    name: &str,
    force: bool,
) -> Result<()> {
    set_paused(services, context, name, false).await?;
    let indices = followers_in(&services.cluster.state(), name, |state| {
        state == ReplicationState::Paused
    });
    for index in indices {
        api::resume(services, context, &index, force).await?;
    }
    Ok(())
}

/// Returns the index whose status stands for a name. For a data stream that is the newest backing
/// index that has halted, or else the newest.
pub fn shown(state: &ClusterState, name: &str) -> String {
    followers_in(state, name, |state| state != ReplicationState::Running)
        .into_iter()
        .next()
        .unwrap_or_default()
}
