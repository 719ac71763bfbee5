//! Starts and resumes the follower of a REST leader.

use super::describe::{self, Described};
use super::poller;
use super::progress::{ShardProgress, progress};
use crate::{Connection, backing};
use std::sync::Arc;
use std::time::Duration;
use tandem_action::admin::token_rule;
use tandem_action::admin::vector_format;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::{BLOCK_START, warnings};
use tandem_common::{Context, Error, PrimaryTerm, Result, poll_until};
use tandem_following::api::{self, StartRequest};
use tandem_following::drain::LOOK_INTERVAL;
use tandem_following::{CcrServices, analysis, mapping_trial, overrides, roles};
use tandem_proto::history as wire;
use tandem_state::command::{Command, ResumeReplication, StartReplication, WantedDeltas};
use tandem_state::pause_cause::PauseCause;
use tandem_state::{
    IndexMetadata, ReplicationEntry, RestLeader, resolve, settings as index_settings,
};

/// How long a start waits for the first copy, if it is asked to.
const COPY_LIMIT: Duration = Duration::from_secs(30);
/// The wait before a leader that has named no history is asked again.
const HISTORY_PAUSE: Duration = Duration::from_millis(500);

/// Creates a follower, and returns `false` if the wait for its first copy times out. An existing
/// index is refused: it shares no history with a REST leader.
///
/// # Errors
/// As [`start_command`]; the name is taken.
#[tandem_common::boxed]
pub(crate) async fn start(
    services: &CcrServices,
    context: &Context,
    request: &StartRequest,
) -> Result<bool> {
    let command = start_command(services, context, request).await?;
    context.warnings.extend(warnings(&request.settings));
    services
        .cluster
        .submit(context, Command::StartReplication(Box::new(command)))
        .await?;
    let is_copied = |shards: &Result<Vec<ShardProgress>>| {
        shards
            .as_ref()
            .is_ok_and(|shards| shards.iter().all(|shard| !shard.is_copying))
    };
    let observe = || progress(services, context, &request.follower_index);
    Ok(!request.wait_for_restore
        || is_copied(&poll_until(LOOK_INTERVAL, COPY_LIMIT, observe, is_copied).await))
}

/// Builds the command that creates the follower.
///
/// # Errors
/// The leader does not answer; its index is missing, closed or not active, or cannot be followed; a
/// permission is missing.
#[tandem_common::boxed]
pub(crate) async fn start_command(
    services: &CcrServices,
    context: &Context,
    request: &StartRequest,
) -> Result<StartReplication> {
    let (alias, leader) = request.leader()?;
    // The leader sees only the node's credentials, so the caller's right to read the index there is
    // checked here.
    roles::require_each(services, context, roles::START, &[leader.to_owned()])?;
    let connection = Connection::get(services, alias)?;
    let there = backing::name_there(&services.cluster.state(), &connection, leader).await?;
    let undated_name = (there != leader).then(|| leader.to_owned());
    let Described {
        mut index,
        cluster_uuid,
        ..
    } = describe::describe(&connection, &there, request.accepts_filtered_source).await?;
    roles::require_each(
        services,
        context,
        roles::START,
        std::slice::from_ref(undated_name.as_ref().unwrap_or(&index.name)),
    )?;
    describe::find_routing_shards(&connection, &mut index).await?;
    let highest_term = index
        .shards
        .iter()
        .map(|shard| shard.primary_term)
        .max()
        .unwrap_or(PrimaryTerm(0));
    let rest = RestLeader {
        histories: histories(&connection, &index).await?,
        highest_term,
        undated_name,
        accepts_filtered_source: request.accepts_filtered_source,
    };
    let state = services.cluster.state();
    resolve::refuse_read_only(&state)?;
    if BLOCK_START.get(&state) && !state.replications.contains_key(&request.follower_index) {
        return Err(Error::Forbidden {
            reason: "[FORBIDDEN] Replication START block is set".into(),
        });
    }
    overrides::refuse_files(&request.settings)?;
    overrides::refuse_other_shards(&request.settings, &index)?;
    overrides::check(&request.settings)?;
    index_settings::check_create(&index.replicated_settings())?;
    analysis::check_follower(services, context, &index, &request.settings).await?;
    mapping_trial::of_added(Arc::clone(&index.mapping), Arc::default()).await?;
    roles::drop_foreign_aliases(
        services,
        request.roles.as_ref(),
        &request.follower_index,
        &mut index,
    );
    let answer = wire::DescribeIndexResponse {
        cluster_uuid,
        ..Default::default()
    };
    let mut start = api::new_follower(
        &state,
        request,
        alias.to_owned(),
        index.name.clone(),
        answer,
        &index,
    );
    state.filter_synonyms_of(&mut start.index);
    token_rule::fit_followers(services, context, &mut start.index).await;
    vector_format::choose(&mut start.index);
    Ok(StartReplication {
        own_history: true,
        rest: Some(rest),
        ..start
    })
}

/// A copy that is closing names no history. Only a leader that names none twice is taken to have
/// none.
async fn histories(connection: &Connection, index: &IndexMetadata) -> Result<Vec<String>> {
    let histories = poll_histories(connection, index).await?;
    if !histories.iter().any(String::is_empty) {
        return Ok(histories);
    }
    clock::sleep(HISTORY_PAUSE).await;
    poll_histories(connection, index).await
}

async fn poll_histories(connection: &Connection, index: &IndexMetadata) -> Result<Vec<String>> {
    let stats = poller::poll_index(connection, &index.name).await?;
    let polls = (0..index.number_of_shards()).map(|number| {
        stats
            .shard(&index.name, &index.uuid, number)
            .map(|poll| poll.history)
    });
    let inactive = format!(
        "Primary shards in the Index[{}:{}] are not active",
        connection.alias(),
        index.name
    );
    polls.collect::<Result<_>>().map_err(|_| Error::Validation {
        reasons: vec![inactive],
    })
}

/// Plans the resume of a paused follower; `None` if it is to be copied again. The leader keeps no
/// history for it, so a pause of any length ends without a new copy, unless the leader index is
/// another one now or the follower has paused itself.
///
/// # Errors
/// The leader does not answer, or its index cannot be followed; without `force`, it was restored or
/// made anew.
#[tandem_common::boxed]
pub(crate) async fn plan_resume(
    services: &CcrServices,
    context: &Context,
    name: &str,
    entry: &ReplicationEntry,
    force: bool,
) -> Result<Option<ResumeReplication>> {
    let connection = Connection::get(services, &entry.leader_alias)?;
    let there =
        backing::name_there(&services.cluster.state(), &connection, entry.leader_name()).await?;
    let leader = describe::describe(&connection, &there, entry.accepts_filtered_source())
        .await?
        .index;
    analysis::check_follower(services, context, &leader, &entry.overrides).await?;
    let histories = histories(&connection, &leader).await?;
    let is_same = leader.uuid == entry.leader_uuid
        && entry
            .rest
            .as_ref()
            .is_some_and(|rest| rest.histories == histories);
    let has_paused_itself = entry
        .pause_cause()
        .is_some_and(|cause| cause != PauseCause::Requested);
    if force && (!is_same || has_paused_itself) {
        return Ok(None);
    }
    if !is_same {
        return Err(Error::ResourceNotFound {
            reason: format!(
                "The leader index of {name} was restored or made anew. Use force_resume=true to copy it again."
            ),
        });
    }
    Ok(Some(ResumeReplication {
        follower_index: name.to_owned(),
        deltas: WantedDeltas::default(),
        restored_leader: None,
    }))
}
