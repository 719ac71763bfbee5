//! The old leader's half of a switchover: whether it agrees to one, and its steps.

use super::{ACTION, Attempt, api, follow, full_disk, plan, submit};
use crate::election::reclaim::{Reclaim, reclaim};
use crate::group::node_condition;
use crate::observe::readiness;
use crate::peers;
use crate::peers::calls::{self, CALL_LIMIT, GetStatus, Handover, Status, Stopped};
use std::sync::Arc;
use std::time::Duration;
use tandem_action::monitor::copy_stats::primary_stats;
use tandem_common::env::clock;
use tandem_common::security::{User, UserKind};
use tandem_common::settings::catalogue::{MAY_HOLD_WRITES, TRANSLOG_DURABILITY};
use tandem_common::wording::named_group;
use tandem_common::{Context, Error, ErrorKind, Result, SeqNo, Subject, log};
use tandem_following::{CcrServices, drain, names, write_aliases};
use tandem_indices::history::guard::{Follower, VALIDATE};
use tandem_protection::fitness;
use tandem_state::command::operations::OperationCommand;
use tandem_state::groups::Peer;
use tandem_state::operations::{Kind, Operation, Report, Scope, Step};
use tandem_state::synchronous::PartState;
use tandem_state::{ClusterState, IndexMetadata, IndexState, resolve};

/// How long a leader waits for its follower's status. It is short, because the wait delays lifting
/// the fence.
const STATUS_LIMIT: Duration = Duration::from_secs(2);
/// How long it waits for a connection to say which cluster it reaches.
const IDENTIFY_LIMIT: Duration = Duration::from_secs(4);

pub(super) fn given_up(reason: String) -> Error {
    ErrorKind::SwitchoverGivenUp.because(reason)
}

/// Checks a request for a handover, and stores it unless it is a dry run. Storing it is the fence.
#[tandem_common::boxed]
pub(super) async fn begin(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    caller: &Peer,
    asked: Handover,
) -> Result<()> {
    let follower = Follower::of(
        &services.access,
        context,
        &asked.credentials.role,
        asked.credentials.user.as_bytes(),
    )?;
    asked
        .scope
        .names()
        .iter()
        .try_for_each(|name| follower.require(VALIDATE, name))?;
    resolve::refuse_read_only(state)?;
    check_led(state, caller, &asked)?;
    full_disk::refuse_to_hand_over(state, &asked.scope)?;
    state.operations.refuse_overlap(&asked.scope)?;

    let alias = connection(services, state, caller, asked.alias.as_deref()).await?;
    check_witness(services, state, &asked.scope).await?;

    // With a full disk this cluster may be unable to catch up, so the handover does not wait for
    // that.
    let mut steps = vec![Step::StopWrites, Step::HandOver, Step::Follow];
    let full_disk = full_disk::handover_warning(services, state, &asked.scope, &caller.name).await;
    if full_disk.is_none() {
        steps.push(Step::CatchUp);
        if matches!(&asked.scope, Scope::Group(definition) if definition.group.options.synchronous)
        {
            steps.push(Step::Protect);
        }
    }
    let operation = Operation {
        subject: consenting(state, caller, &asked)?,
        id: asked.id,
        kind: Kind::Handover,
        scope: asked.scope,
        peer: caller.clone(),
        alias,
        peer_alias: None,
        drain_timeout: asked.drain_timeout,
        catch_up_timeout: asked.catch_up_timeout,
        steps,
        position: 0,
        detail: String::new(),
        report: Report {
            is_leader_full: full_disk.is_some(),
            ..Report::default()
        },
        warnings: Vec::from_iter(full_disk),
        outcome: None,
        started_millis: 0,
        ended_millis: None,
    };

    // Following must not turn out to be forbidden after the promotion, in either cluster.
    let own = Context::with_timeout(operation.subject.clone(), ACTION, CALL_LIMIT);
    api::require_steps(services, &own, &operation)?;
    readiness::list_leader(
        services,
        &own,
        (&operation.alias, caller),
        operation.scope.roles(),
    )
    .await?;

    if !operation.id.is_empty() {
        log::info!(
            id = operation.id,
            to = caller.name,
            "writes stop for a switchover"
        );
        submit(
            &services.cluster,
            OperationCommand::Begin(Arc::new(operation)),
        )
        .await?;
    }
    Ok(())
}

/// Checks that the witness answers, if this cluster cannot follow after the handover without it.
async fn check_witness(services: &CcrServices, state: &ClusterState, scope: &Scope) -> Result<()> {
    let Scope::Group(definition) = scope else {
        return Ok(());
    };
    let is_needed = definition.group.options.failover.is_some()
        && !follow::voters_keep_failover(state, definition);
    let Some(witness) = definition.witness.as_ref() else {
        return Ok(());
    };
    if !is_needed {
        return Ok(());
    }

    let refused = |error: Error| {
        Error::illegal_argument(format!(
            "cluster [{}] needs the witness [{}] to set up failover again after the switch; bring it back, or switch failover off \
             first: {error}",
            state.cluster_name, witness.name
        ))
    };
    let remote = peers::connection_to(services, witness, IDENTIFY_LIMIT)
        .await
        .map_err(refused)?;
    peers::identify(services, &remote, IDENTIFY_LIMIT)
        .await
        .map_err(refused)?;
    Ok(())
}

/// Checks that this cluster leads the indices, and leads them for the caller alone. Pure.
fn check_led(state: &ClusterState, caller: &Peer, asked: &Handover) -> Result<()> {
    let here = &state.cluster_name;
    let refuse = |problem: String| {
        Err(Error::illegal_argument(format!(
            "cluster [{here}] cannot hand over: {problem}"
        )))
    };
    if let Some(group) = asked.scope.group().and_then(|name| state.groups.get(name)) {
        // A plan may first put the caller in the place of a lost follower, which is checked by
        // itself.
        let may_replace = group.peer.name == caller.name
            || !state.may_hold_writes(&group.peer.uuid, &group.peer.name);
        if group.options.binds_leader()
            && group.peer.uuid != caller.uuid
            && !(asked.id.is_empty() && may_replace)
        {
            return refuse(format!(
                "it shares {} with cluster [{}]",
                named_group(&group.name),
                group.peer.name
            ));
        }
    }

    if let Scope::Indices(indices) = &asked.scope {
        for pair in &indices.pairs {
            state.index(&pair.here)?;
        }
    }

    for index in members(state, &asked.scope) {
        if !state.is_leader_index(index) {
            return refuse(format!("[{}] is a follower there", index.name));
        }
        if fitness::has_lost_primary(state, index)
            && !is_safe_in_follower(state, &asked.scope, index, caller)
        {
            let reason = format!(
                "cluster [{here}] cannot hand over: [{}] has a primary shard that is not active, and [{}] may lack its last writes. Bring the \
                 shard back, or accept that loss with a failover",
                index.name, caller.name
            );
            return Err(Error::UnavailableShards { reason });
        }
        if let Some(group) = state
            .group_of(index)
            .filter(|group| Some(group.name.as_str()) != asked.scope.group())
        {
            return refuse(format!(
                "[{}] belongs to {}",
                index.name,
                named_group(&group.name)
            ));
        }
    }
    Ok(())
}

/// Whether the follower of a group has every acknowledged write of an index, so that the leader's
/// shards need not tell.
fn is_safe_in_follower(
    state: &ClusterState,
    scope: &Scope,
    index: &IndexMetadata,
    follower: &Peer,
) -> bool {
    scope.group().is_some()
        && state
            .synchronous
            .part(&index.uuid, &follower.uuid)
            .is_some_and(|part| part.state == PartState::Complete)
}

fn members<'a>(state: &'a ClusterState, scope: &Scope) -> Vec<&'a Arc<IndexMetadata>> {
    state
        .indices
        .values()
        .filter(|index| scope.covers(state, &index.name))
        .collect()
}

/// Returns the alias of the connection to the caller.
async fn connection(
    services: &CcrServices,
    state: &ClusterState,
    caller: &Peer,
    given: Option<&str>,
) -> Result<String> {
    let found = match given {
        Some(alias) => (plan::identify(services, state, alias).await?.uuid == caller.uuid)
            .then(|| alias.to_owned()),
        None => peers::connection_to(services, caller, IDENTIFY_LIMIT)
            .await
            .ok()
            .map(|remote| remote.alias().to_owned()),
    };
    found.ok_or_else(|| missing_connection(state, caller))
}

pub(super) fn missing_connection(state: &ClusterState, caller: &Peer) -> Error {
    let here = &state.cluster_name;
    let there = &caller.name;
    ErrorKind::MissingConnection.because(format!(
        "cluster [{here}] has no connection that reaches cluster [{there}]; add one there"
    ))
}

/// Returns whose permissions a handover runs with. The permission to follow is not enough: a
/// handover stops this cluster's writes and lets the caller overwrite its indices. Pure but for the
/// time.
fn consenting(state: &ClusterState, caller: &Peer, asked: &Handover) -> Result<Subject> {
    if state.security.is_none() {
        return Ok(Subject::Everyone);
    }

    let wanted = asked.scope.names();
    if let Some(consent) = state.operations.consents.get(&caller.uuid)
        && consent.until_millis > clock::wall_millis()
        && wanted.iter().all(|name| {
            consent
                .patterns
                .iter()
                .any(|pattern| names::matches(pattern, name))
        })
    {
        return Ok(consent.subject.clone());
    }

    let is_allowed = state.may_hold_writes(&caller.uuid, &caller.name);
    let user = if is_allowed {
        serde_json::from_str::<User>(&asked.credentials.user).ok()
    } else {
        None
    };
    match user {
        // Tokens and addresses mean nothing in another cluster.
        Some(user) => {
            let kind = if user.kind == UserKind::Admin {
                UserKind::Admin
            } else {
                UserKind::Mapped
            };
            Ok(Subject::User(Arc::new(User {
                address: None,
                kind,
                ..user
            })))
        }
        None => {
            let here = &state.cluster_name;
            let there = &caller.name;
            let reason = format!(
                "Cluster [{here}] has to allow the switchover: send POST /_plugins/_replication/_allow_switchover there, or name \
                 [{there}] in its [{MAY_HOLD_WRITES}]."
            );
            Err(ErrorKind::SwitchoverNotAllowed.because(reason))
        }
    }
}

/// Waits until every primary knows of the fence, and has finished the writes that it admitted
/// before.
pub(super) async fn stop_writes(services: &CcrServices, operation: &Operation) -> Result<Attempt> {
    let state = services.cluster.state();
    let context = Context::with_timeout(Subject::Node, ACTION, CALL_LIMIT);
    let mut open = members(&state, &operation.scope);
    open.retain(|index| index.state == IndexState::Open);
    let finished = drain::finish_writes(services, &context, &state, &open).await;
    Ok(finished.map_or_else(
        |error| Attempt::Waiting(error.to_string()),
        |()| Attempt::Done(None),
    ))
}

/// Returns the indices of a handover whose writes have stopped.
pub(super) async fn stopped(
    services: &CcrServices,
    state: &ClusterState,
    operation: &Operation,
) -> Result<Vec<Stopped>> {
    if !operation.is_fence() || !operation.has_done(Step::StopWrites) {
        return Err(given_up(format!(
            "cluster [{}] takes writes again",
            state.cluster_name
        )));
    }

    let members = members(state, &operation.scope);
    let primaries = primary_stats(
        services,
        &Context::background(ACTION),
        state,
        members.iter().map(|index| index.uuid.clone()).collect(),
    )
    .await;
    let nodes = node_condition::of_cluster(services).await;

    let describe = |index: &&Arc<IndexMetadata>| {
        let is_safe = is_safe_in_follower(state, &operation.scope, index, &operation.peer);
        // Under `async` durability, acknowledged writes may be above the global checkpoint.
        let acknowledges_early = !is_safe
            && TRANSLOG_DURABILITY
                .get(&index.settings)
                .eq_ignore_ascii_case("async");
        let last = |shard| {
            let is_started = state.is_primary_started(&index.uuid, shard);
            let is_full = state
                .primary_node(&index.uuid, shard)
                .and_then(|node| nodes.get(node))
                .is_some_and(|node| node.is_full);
            let primary = if is_started {
                primaries.get(&(index.uuid.clone(), shard))
            } else {
                None
            };
            match primary {
                // The operations that wait for space cannot be sent, and their requests have
                // failed.
                Some(copy) if is_full && !acknowledges_early => Ok(copy.stats.global_checkpoint),
                Some(copy) => Ok(copy.stats.max_seq_no),
                None if is_safe && !is_started => Ok(SeqNo::NONE.0),
                None => Err(Error::UnavailableShards {
                    reason: format!(
                        "[{}][{shard}] has no active primary in the leader",
                        index.name
                    ),
                }),
            }
        };

        let is_open = state.is_replicable(index);
        Ok(Stopped {
            name: index.name.clone(),
            uuid: index.uuid.clone(),
            max_seq_nos: is_open
                .then(|| {
                    (0..index.number_of_shards())
                        .map(last)
                        .collect::<Result<_>>()
                })
                .transpose()?,
            versions: index.versions(),
            mapping_version: index.mapping.version,
            write_aliases: write_aliases::of(index),
        })
    };

    members.iter().map(describe).collect()
}

/// Asks the follower how far it is. Fails if it has given up.
async fn follower_status(services: &CcrServices, operation: &Operation) -> Result<Status> {
    let call = calls::call(
        services,
        (&operation.alias, &operation.peer),
        GetStatus(operation.id.clone()),
        STATUS_LIMIT,
    );
    let silent =
        || Error::unreachable(format!("cluster [{}] does not answer", operation.peer.name));
    let status = clock::timeout(STATUS_LIMIT, call)
        .await
        .ok_or_else(silent)??;
    if status.is_abandoned {
        return Err(given_up(format!(
            "cluster [{}] has given the switch up",
            operation.peer.name
        )));
    }
    Ok(status)
}

/// Takes the place of a step that stops writes, while the follower is silent and the voters can
/// rule out that it leads.
///
/// # Errors
/// This cluster has won a later epoch, so the handover is given up.
pub(super) async fn outlast_follower(
    services: &CcrServices,
    operation: &Operation,
    waited: Duration,
) -> Result<Option<Attempt>> {
    let state = services.cluster.state();
    let Some(group) = operation
        .scope
        .group()
        .filter(|group| operation.is_fence() && state.followed_group(group).is_err())
    else {
        return Ok(None);
    };

    let follower = &operation.peer.name;
    match reclaim(services, group, &operation.id, waited).await? {
        Reclaim::NotDue => Ok(None),
        Reclaim::Pending => Ok(Some(Attempt::Waiting(format!(
            "[{follower}] does not answer, so this cluster asks the witness to remain the leader"
        )))),
        Reclaim::Won => Err(given_up(format!(
            "cluster [{follower}] does not answer, and has not kept the leader lease"
        ))),
    }
}

/// Waits for [`calls::Release`], which ends this step.
pub(super) async fn wait_for_follower(
    services: &CcrServices,
    operation: &Operation,
) -> Result<Attempt> {
    // The follower may have taken over by a failover while this cluster was away.
    if follower_status(services, operation).await?.is_ready {
        return Ok(Attempt::Done(None));
    }
    Ok(Attempt::Waiting(format!(
        "[{}] does not have every write yet",
        operation.peer.name
    )))
}

/// Follows the other cluster once that is promoted. `waited` is how long this step has lasted.
pub(super) async fn follow(
    services: &CcrServices,
    context: &Context,
    operation: &Operation,
    waited: Duration,
) -> Result<Attempt> {
    let status = follower_status(services, operation).await;

    if let Scope::Group(definition) = &operation.scope {
        let state = services.cluster.state();
        let name = &definition.group.name;
        // With failover the votes decide who leads. They may have left the leader lease here, or
        // given it back.
        let holds_lead = state.candidacy(name).is_some_and(|candidacy| {
            candidacy.record().is_automatic() && services.cluster.lead_left(candidacy).is_ok()
        });
        let is_back = state.groups.get(name).is_some_and(|group| {
            !group.is_followed() && group.promotions > definition.group.promotions + 1
        });
        if is_back || (holds_lead && status.is_err() && waited >= operation.drain_timeout) {
            return Err(given_up(format!(
                "cluster [{}] has not kept the leader lease",
                operation.peer.name
            )));
        }
    }

    if !status?.is_ready {
        return Ok(Attempt::Waiting(format!(
            "[{}] is not promoted yet",
            operation.peer.name
        )));
    }
    follow::start(services, context, operation).await
}
