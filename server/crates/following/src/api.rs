//! The replication API for one index: start, stop, pause, resume, update, status.

use super::calls::{leader_policy, lease_of, shard_ref};
pub use super::reports::{
    BootstrapDetails, Lag, LeaderContact, ReplicationStatus, ShardStatus, StatusDetails,
    SyncingDetails,
};
pub use super::services::StartRequest;
pub use super::status::status;
use super::{CcrServices, catch_up, inquiry, lineage, names, overrides, retired, roles, rules};
use std::time::Duration;
use tandem_action::admin::create_index;
use tandem_action::ask::ask;
use tandem_action::copies::AwaitActive;
use tandem_analysis::AnalyzerRegistry;
use tandem_api::retired::RestoreRetiredRequest;
use tandem_cluster::ClusterService;
use tandem_common::env::{clock, rng};
use tandem_common::settings::catalogue::{LEADER_INDEX, warnings};
use tandem_common::wording::named_group;
use tandem_common::{
    Backoff, Context, Error, HistoryId, IndexUuid, PrimaryTerm, Result, Settings, Subject, log,
    planted, retry,
};
use tandem_proto::history as wire;
use tandem_state::command::promotions::PromotionCommand;
use tandem_state::command::{
    ChangeOverrides, Command, CreateIndex, Facts, PauseReplication, ResumeReplication,
    StartReplication, StopReplication,
};
use tandem_state::groups::Group;
use tandem_state::pause_cause::PauseCause;
use tandem_state::promotions::{Cause, Occasion};
use tandem_state::{
    ClusterState, IndexMetadata, IndexOrigin, ReplicationEntry, ReplicationState, index_names,
    resolve, settings as index_settings,
};

/// The timeout for releasing a retention lease. An unreachable leader must not hold up a stop.
const RELEASE_LIMIT: Duration = Duration::from_secs(2);
/// The maximum attempts to release a lease. An idle connection may have broken, and a retry uses
/// another.
const RELEASE_ATTEMPTS: usize = 3;
/// The delay between those attempts.
const RELEASE_PAUSE: Duration = Duration::from_millis(50);
/// How long a pause waits for a bootstrap to complete.
const BOOTSTRAP_WAIT: Duration = Duration::from_secs(5);
/// How long to wait for a newer cluster state before looking up a moved primary again.
const MOVED_WAIT: Duration = Duration::from_millis(50);
/// How long a forced resume waits for a group to learn of a leader index that was just made anew.
const FOLLOW_WAIT: Duration = Duration::from_secs(3);

/// Starts replication. Creates the replication entry and the follower index atomically; the
/// bootstrap runs in the background. An existing index that shares history with the leader gets a
/// delta resync instead.
///
/// # Errors
/// In the order of the checks: missing parameters, names, roles, the alias, the leader index,
/// blocks, the follower index, overrides.
#[tandem_common::boxed]
pub async fn start(
    services: &CcrServices,
    context: &Context,
    mut request: StartRequest,
) -> Result<()> {
    check_names(&request)?;
    request.roles = roles::to_store(services, context, request.roles.take())?;
    roles::require_start(
        services,
        context,
        request.roles.as_ref(),
        &request.follower_index,
    )?;
    let restored = services
        .source(request.leader()?.0)
        .start(services, context, &request)
        .await?;
    if restored {
        Ok(())
    } else {
        Err(Error::IllegalState {
            reason: "Timed out when waiting for persistent task after 30s".into(),
        })
    }
}

/// Builds the command that creates the follower index.
pub fn new_follower(
    state: &ClusterState,
    request: &StartRequest,
    alias: String,
    leader: String,
    response: wire::DescribeIndexResponse,
    described: &IndexMetadata,
) -> StartReplication {
    let mut index = follower_index(request, &alias, &leader, described);
    // Drop aliases that collide with a local index name, as later metadata syncs do.
    index
        .aliases
        .retain(|alias, _| !state.indices.contains_key(alias));
    StartReplication {
        roles: request.roles.clone(),
        leader_policy: leader_policy(&response),
        leader_position: lineage::read(&response.position),
        filled_from: tandem_state::FilledFrom::of(described),
        aliases_due: None,
        aliases_withheld: Default::default(),
        own_history: false,
        rest: None,
        rank: None,
        follower_index: request.follower_index.clone(),
        leader_alias: alias,
        leader_index: leader,
        leader_uuid: described.uuid.clone(),
        leader_cluster: response.cluster_uuid,
        taken_over: described.versions(),
        overrides: request.settings.clone(),
        index,
        replaces: None,
        replaced_op_term: None,
        rule: request.rule.clone(),
    }
}

fn check_names(request: &StartRequest) -> Result<()> {
    let (_, leader) = request.leader()?;
    let reasons: Vec<String> = names::violations(leader)
        .into_iter()
        .chain(names::violations(&request.follower_index))
        .collect();
    if !reasons.is_empty() {
        return Err(Error::ActionRequestValidation { reasons });
    }
    if request.half_roles {
        return Err(Error::invalid_request(
            "Need roles for leader_cluster_role and follower_cluster_role",
        ));
    }
    // The checks above do not catch an empty name.
    index_names::validate(&request.follower_index)
}

/// Builds the follower index from the leader's settings plus the overrides, its mapping including
/// versions, and its aliases with `is_write_index` turned off.
fn follower_index(
    request: &StartRequest,
    alias: &str,
    leader: &str,
    leader_metadata: &IndexMetadata,
) -> CreateIndex {
    let uuid = IndexUuid::random();
    let mut settings = leader_metadata.replicated_settings();
    settings.apply(&request.settings);
    // Stored overrides may have stale shard counts if the leader index has been recreated.
    for key in overrides::ROUTING {
        match leader_metadata.settings.get(key) {
            Some(value) => settings.insert(*key, value.clone()),
            None => {
                settings.remove(key);
            }
        }
    }
    settings.set(LEADER_INDEX.key, format!("{alias}:{leader}"));
    // After a promotion it rolls over as its leader would have.
    let date_math = if request.follower_index == leader_metadata.name {
        leader_metadata.date_math_name()
    } else {
        None
    };
    create_index::complete(
        &mut settings,
        date_math.unwrap_or(&request.follower_index),
        &uuid,
    );
    let origin = IndexOrigin::Leader {
        alias: alias.to_owned(),
        index: leader.to_owned(),
        uuid: leader_metadata.uuid.clone(),
    };
    let mapping = tandem_mapping::Mapping::clone(&leader_metadata.mapping);
    create_index::new_index(
        request.follower_index.clone(),
        uuid,
        settings,
        mapping,
        leader_metadata.replicated_aliases(),
        origin,
    )
}

/// Returns the replication of an index, or the error for one that has none.
pub fn entry_of<'a>(state: &'a ClusterState, index: &str) -> Result<&'a ReplicationEntry> {
    let entry = state.replications.get(index).map(|entry| &**entry);
    entry.ok_or_else(|| {
        Error::illegal_argument(format!("No replication in progress for index:{index}"))
    })
}

/// Rejects a client's request for a single index that is a member of a group. `verb` is the group
/// endpoint to use instead, or empty for the group's definition. Lifecycle policies run as the node
/// and are exempt, so that they can delete old indices.
pub(crate) fn refuse_member(
    state: &ClusterState,
    context: &Context,
    index: &str,
    verb: &str,
) -> Result<()> {
    match state.group_of_follower(index) {
        Some(group) if !matches!(context.subject, Subject::Node) => {
            Err(member_refusal(index, group, verb))
        }
        _ => Ok(()),
    }
}

/// The error of [`refuse_member`].
pub(crate) fn member_refusal(index: &str, group: &Group, verb: &str) -> Error {
    let for_pair = if group.options.standby && verb == "_promote" {
        " to fail over, or `tandem dr remove` to end the pair"
    } else {
        ""
    };
    let group = &group.name;
    let path = format!("/_plugins/_replication/_group/{group}/{verb}");
    let path = path.trim_end_matches('/');
    Error::illegal_argument(format!(
        "index [{index}] is in {}, whose indices act as one; use [{path}]{for_pair}",
        named_group(group)
    ))
}

/// Stops replication, once the follower has what it can still get from its leader.
///
/// # Errors
/// It has not caught up in time, and goes on following; as [`stop_at_once`].
#[tandem_common::boxed]
pub async fn stop(services: &CcrServices, context: &Context, index: &str) -> Result<()> {
    catch_up::before_stop(services, context, &[index.to_owned()]).await?;
    stop_at_once(services, context, index).await
}

/// Stops replication. The follower keeps its data and becomes a regular index with its own history,
/// also if it was retired. Works without the leader.
///
/// # Errors
/// No replication is in progress; the index is in a group; its leader waits for it; it did not
/// become writable in time (it still will).
#[tandem_common::boxed]
pub async fn stop_at_once(services: &CcrServices, context: &Context, index: &str) -> Result<()> {
    let state = services.cluster.state();
    resolve::refuse_read_only(&state)?;
    if !state.indices.contains_key(index)
        && let Some((id, _)) = state.retired_follower(index)
    {
        let request = RestoreRetiredRequest {
            index: None,
            include_aliases: Some(false),
        };
        retired::restore(services, context, id, request).await?;
        return Ok(());
    }
    // Allow stopping a group member if its start failed or its copy was given up. Only a stop
    // clears these states, which block the group.
    if !entry_of(&state, index)?.has_failed()
        && services.failover.promotion.check(&state, index).is_ok()
    {
        refuse_member(&state, context, index, "_promote")?;
    }
    services
        .failover
        .in_sync_set
        .check_stop(services, context, index)
        .await?;
    // With a leader that answers, a stop is meant to leave two indices. Without one, it is a
    // failover.
    let entry = entry_of(&state, index)?;
    let is_failover = services.source_of(entry).shares_history()
        && !inquiry::does_leader_answer(services, &state, entry).await;
    open(
        services,
        context,
        index,
        is_failover.then_some(Occasion::from(Cause::Stop)),
    )
    .await
}

/// Turns a follower into a regular index, even if writes on its leader wait for it. With an
/// occasion, that is recorded as a promotion.
#[tandem_common::boxed]
pub async fn open(
    services: &CcrServices,
    context: &Context,
    index: &str,
    occasion: Option<Occasion>,
) -> Result<()> {
    let state = services.cluster.state();
    resolve::refuse_read_only(&state)?;
    let entry = entry_of(&state, index)?.clone();
    rules::end_with_stream(services, context, index).await?;
    let follower = state
        .indices
        .get(index)
        .filter(|found| entry.follows(found))
        .cloned();
    let shards = follower
        .as_ref()
        .map_or(0, |follower| follower.number_of_shards());
    let op_terms = retired::highest_op_terms(
        services,
        context,
        follower
            .iter()
            .map(|follower| follower.uuid.clone())
            .collect(),
    )
    .await;
    let command = StopReplication {
        follower_index: index.to_owned(),
        histories: (0..shards).map(|_| HistoryId::random()).collect(),
        highest_op_term: op_terms.into_values().next().unwrap_or(PrimaryTerm(0)),
        term_offset: rng::next_u64(),
    };
    let command = match occasion {
        Some(occasion) => Command::Promotion(Box::new(PromotionCommand::Open(command, occasion))),
        None => Command::StopReplication(command),
    };
    let after = services.cluster.submit(context, command).await?;
    let Some(follower) = follower else {
        return Ok(());
    };
    finish_stop(services, context, (&state, &after), &entry, &follower).await
}

/// Releases the retention leases of a former follower and waits until it accepts writes. The states
/// are those before and after the stop.
pub async fn finish_stop(
    services: &CcrServices,
    context: &Context,
    (before, after): (&ClusterState, &ClusterState),
    entry: &ReplicationEntry,
    follower: &IndexMetadata,
) -> Result<()> {
    planted!(
        LeaseLeftBehind,
        return wait_open(services, context, after, follower).await
    );
    let released = release_leases(
        services,
        before,
        entry,
        follower,
        (0..follower.number_of_shards()).collect(),
    )
    .await;
    let opened = wait_open(services, context, after, follower).await;
    // A primary that had not yet seen the stop may have reacquired its lease.
    release_leases(services, before, entry, follower, released).await;
    opened
}

/// Waits until every primary of the former follower accepts writes.
async fn wait_open(
    services: &CcrServices,
    context: &Context,
    after: &ClusterState,
    follower: &IndexMetadata,
) -> Result<()> {
    let Some(opened) = after.index_by_uuid(&follower.uuid) else {
        return Ok(());
    };
    for (number, shard) in (0u32..).zip(&opened.shards) {
        if !is_open(services, context, &opened.uuid, number, shard.primary_term).await {
            return Err(Error::Timeout {
                reason: format!(
                    "index [{}] is not yet open for writes; it will be",
                    follower.name
                ),
            });
        }
    }
    Ok(())
}

/// Waits until the shard's primary is active under at least `primary_term`. Returns `false` on
/// timeout. Each attempt looks the primary up again, because its node may die and rejoin without
/// it. Returns `true` at once if the primary is unassigned.
async fn is_open(
    services: &CcrServices,
    context: &Context,
    uuid: &IndexUuid,
    number: u32,
    primary_term: PrimaryTerm,
) -> bool {
    let primary = |state: &ClusterState| state.primary_node(uuid, number).cloned();
    while !context.remaining().is_zero() {
        let state = services.cluster.state();
        let Some(node) = primary(&state) else {
            return true;
        };
        let request = AwaitActive(uuid.clone(), number, primary_term);
        let asked = ask::<AwaitActive>(services, context, &node, request, context.remaining());
        let moved = || Error::ShardNotReady {
            reason: format!("[{uuid}][{number}] primary shard has moved"),
        };
        if services
            .cluster
            .while_holds(asked, |now| primary(now).as_ref() == Some(&node), moved)
            .await
            .is_ok()
        {
            return true;
        }
        let newer = services
            .cluster
            .wait_until(context, |now| now.version > state.version);
        clock::timeout(MOVED_WAIT, newer).await;
    }
    false
}

/// Tries to release the retention leases of these shards on the leader. Returns the shards whose
/// leases were released.
async fn release_leases(
    services: &CcrServices,
    state: &ClusterState,
    entry: &ReplicationEntry,
    follower: &IndexMetadata,
    shards: Vec<u32>,
) -> Vec<u32> {
    let Ok(remote) = services.remotes.get(state, &entry.leader_alias) else {
        return Vec::new();
    };
    let calls = shards.iter().copied().map(async |number| {
        let (lease_id, _) = lease_of(state, follower, number);
        let request = wire::RemoveLeaseRequest {
            shard: Some(shard_ref(entry, number)),
            lease_id,
        };
        let mut retries = 1..RELEASE_ATTEMPTS;
        let should_retry = |error: &Error| {
            matches!(error, Error::ConnectTransport { .. }) && retries.next().is_some()
        };
        let release = retry(
            Backoff::constant(RELEASE_PAUSE),
            || remote.remove_lease(request.clone(), RELEASE_LIMIT),
            should_retry,
        );
        // The timeout also covers connecting, which hangs if the host is down.
        let response = clock::timeout(RELEASE_LIMIT, release).await;
        response.unwrap_or_else(|| {
            Err(Error::Timeout {
                reason: format!("[{}] does not answer", entry.leader_alias),
            })
        })
    });
    let outcomes = tandem_common::join_all(calls).await;
    let mut released = Vec::new();
    for (number, outcome) in shards.into_iter().zip(outcomes) {
        match outcome {
            Ok(_) => released.push(number),
            Err(error) => {
                log::warn!(index = follower.name, %error, "a retention lease stays on the leader until it expires")
            }
        }
    }
    released
}

/// Pauses replication. `reason` is shown in the status. Works without the leader.
///
/// # Errors
/// Replication is not in progress, is already paused or has failed; the bootstrap does not complete
/// within [`BOOTSTRAP_WAIT`].
#[tandem_common::boxed]
pub async fn pause(
    cluster: &ClusterService,
    context: &Context,
    index: &str,
    reason: Option<String>,
) -> Result<()> {
    let state = cluster.state();
    resolve::refuse_read_only(&state)?;
    entry_of(&state, index)?;
    refuse_member(&state, context, index, "_pause")?;
    let bootstrapped = |state: &ClusterState| {
        state
            .indices
            .get(index)
            .is_none_or(|found| found.all_shards_have_started())
    };
    if !cluster
        .wait_until(&context.within(BOOTSTRAP_WAIT), bootstrapped)
        .await
    {
        return Err(Error::illegal_argument(format!(
            "Index is in restore phase currently for index: {index}. You can pause after restore completes."
        )));
    }
    let command = PauseReplication {
        follower_index: index.to_owned(),
        state: ReplicationState::Paused,
        reason: reason.unwrap_or_else(|| "User initiated".into()),
        cause: Some(PauseCause::Requested),
        epoch: None,
    };
    cluster
        .submit(context, Command::PauseReplication(command))
        .await
        .map(|_| ())
}

/// Resumes replication by replaying operations. An expired retention lease is reacquired if the
/// leader still has the operations. Otherwise `force` starts a delta resync, during which the
/// shards serve searches. If no history is shared with the leader, `force` bootstraps a new index
/// that replaces the old one under the same name. The old one can be restored.
///
/// # Errors
/// As [`plan_resume`].
#[tandem_common::boxed]
pub async fn resume(
    services: &CcrServices,
    context: &Context,
    index: &str,
    force: bool,
) -> Result<()> {
    let state = services.cluster.state();
    if let Some((_, retired)) = state.retired_follower(index) {
        // The group follows a new leader index of that name by itself.
        match (state.replications.get(index), &retired.leader) {
            (Some(entry), _) if entry.is_running() && entry.is_in_group() => return Ok(()),
            (None, Some((_, leader))) if !state.indices.contains_key(index) => {
                let waiting = Context::with_timeout(
                    Subject::Node,
                    context.action,
                    if force { FOLLOW_WAIT } else { Duration::ZERO },
                );
                if services
                    .cluster
                    .wait_until(&waiting, |now| now.replications.contains_key(index))
                    .await
                {
                    return Ok(());
                }
                return Err(Error::IndexNotFound {
                    index: leader.clone(),
                });
            }
            _ => {}
        }
    }
    refuse_member(&state, context, index, "_resume")?;
    let command = match plan_resume(services, context, &state, index, force).await? {
        Some(command) => Command::ResumeReplication(command),
        None => {
            let command =
                rebootstrap_command(services, context, entry_of(&state, index)?, index).await?;
            services
                .failover
                .in_sync_set
                .leave(services, context, index)
                .await?;
            Command::StartReplication(Box::new(command))
        }
    };
    let after = services.cluster.submit(context, command).await?;
    release_replaced(services, (&state, &after), index).await;
    Ok(())
}

/// Releases the retention leases of a follower that a new copy of the same leader index has
/// replaced between two states.
#[tandem_common::boxed]
pub async fn release_replaced(
    services: &CcrServices,
    (before, after): (&ClusterState, &ClusterState),
    index: &str,
) {
    let Some((old, new)) = before
        .replications
        .get(index)
        .zip(after.replications.get(index))
    else {
        return;
    };
    let is_replaced = old.follower_uuid != new.follower_uuid
        && old.leader_uuid == new.leader_uuid
        && !old.has_own_history();
    if is_replaced && let Some(follower) = before.index_by_uuid(&old.follower_uuid) {
        release_leases(
            services,
            before,
            old,
            follower,
            (0..follower.number_of_shards()).collect(),
        )
        .await;
    }
}

/// Plans the resume of a paused follower. Returns the command with the delta resyncs it needs, or
/// `None` if it needs a new bootstrap.
///
/// # Errors
/// Replication is not in progress or is already running; the alias, the leader index or its history
/// is gone.
pub async fn plan_resume(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    index: &str,
    force: bool,
) -> Result<Option<ResumeReplication>> {
    resolve::refuse_read_only(state)?;
    let entry = entry_of(state, index)?;
    if !entry.is_paused() {
        return Err(Error::AlreadyExists {
            reason: format!("Replication on Index {index} is already running"),
        });
    }
    roles::require_changes(services, entry.roles.as_ref(), index)?;
    services
        .source_of(entry)
        .plan_resume(services, context, state, index, force)
        .await
}

/// Returns the command that replaces the follower with a new bootstrap from the leader index,
/// keeping the stored overrides. The caller has to give the old copy up on the leader before it
/// submits the command.
///
/// # Errors
/// The leader index cannot be followed, or the command would be refused, as while a snapshot of the
/// follower runs.
pub async fn rebootstrap_command(
    services: &CcrServices,
    context: &Context,
    entry: &ReplicationEntry,
    index: &str,
) -> Result<StartReplication> {
    let request = StartRequest {
        follower_index: index.to_owned(),
        leader_alias: Some(entry.leader_alias.clone()),
        leader_index: Some(entry.leader_name().to_owned()),
        settings: entry.overrides.clone(),
        roles: entry.roles.clone(),
        accepts_filtered_source: entry.accepts_filtered_source(),
        ..StartRequest::default()
    };
    let command = services
        .source_of(entry)
        .bootstrap_command(services, &Context::background(context.action), &request)
        .await?;
    let replaced_op_term =
        retired::highest_op_terms(services, context, vec![entry.follower_uuid.clone()])
            .await
            .into_values()
            .next();
    let command = StartReplication {
        replaces: Some(entry.follower_uuid.clone()),
        replaced_op_term,
        ..command
    };
    let mut trial = ClusterState::clone(&services.cluster.state());
    Command::StartReplication(Box::new(command.clone())).apply(
        &mut trial,
        &mut Facts::new(rng::next_u64(), clock::wall_millis()),
    )?;
    Ok(command)
}

/// Replaces the settings that override the leader's. Dynamic ones take effect at once, and the
/// others while replication runs.
///
/// # Errors
/// A setting is unknown or invalid; replication is not in progress or has failed.
#[tandem_common::boxed]
pub async fn update(
    cluster: &ClusterService,
    context: &Context,
    index: &str,
    overrides: Settings,
) -> Result<()> {
    index_settings::check_overrides(&overrides)?;
    overrides::refuse_other_rules(&overrides)?;
    context.warnings.extend(warnings(&overrides));
    let state = cluster.state();
    resolve::refuse_read_only(&state)?;
    entry_of(&state, index)?;
    refuse_member(&state, context, index, "")?;
    if let Some(follower) = state.indices.get(index) {
        // Validate the analyzers now: with invalid ones, the index would fail to reopen.
        let mut changed = Settings::clone(&follower.settings);
        changed.apply(&overrides);
        AnalyzerRegistry::new(&changed)?;
    }
    let command = ChangeOverrides {
        follower_index: index.to_owned(),
        overrides,
    };
    cluster
        .submit(context, Command::ChangeOverrides(command))
        .await
        .map(|_| ())
}
