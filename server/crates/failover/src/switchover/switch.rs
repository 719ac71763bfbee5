//! The steps by which a follower takes over from a leader that answers.

use super::{ACTION, Attempt, follow, full_disk, handover};
use crate::admin;
use crate::election::reclaim::is_peer_silent;
use crate::group::GroupPromotion;
use crate::peers::calls::{
    self, BeginHandover, Credentials, GetStatus, GetStopped, Handover, Release, Status, Stopped,
};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_action::monitor::copy_stats::primary_stats;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Context, Error, IndexUuid, Result};
use tandem_following::drain::{has_versions, is_copied};
use tandem_following::promote::PromoteRequest;
use tandem_following::{CcrServices, promote as single, withheld, write_aliases};
use tandem_state::operations::{Kind, Operation, Outcome, Pair, Pairs, Report, Scope, Start, Step};
use tandem_state::{ClusterState, IndexMetadata, ReplicationEntry};

/// How long a switchover waits for an old leader that has fallen silent, if that follows by itself
/// when it is back.
const REVERSE_TIMEOUT: Duration = Duration::from_secs(10);

/// For each group: its last switchover on this cluster manager, and when that began to stop the
/// writes.
#[derive(Default)]
struct WriteStops(Mutex<BTreeMap<String, (String, Instant)>>);

impl WriteStops {
    fn get(&self, operation: &Operation) -> Option<Instant> {
        self.0
            .lock()
            .get(operation.scope.group()?)
            .filter(|(id, _)| *id == operation.id)
            .map(|(_, at)| *at)
    }

    fn record(&self, operation: &Operation) {
        if let Some(group) = operation.scope.group()
            && self.get(operation).is_none()
        {
            self.0
                .lock()
                .insert(group.to_owned(), (operation.id.clone(), clock::now()));
        }
    }
}

/// Asks the leader to begin its handover. For a plan, which has no id, it only checks.
pub(super) async fn ask_to_hand_over(
    services: &CcrServices,
    context: &Context,
    operation: &Operation,
) -> Result<Option<Status>> {
    let scope = match &operation.scope {
        Scope::Group(definition) => {
            // The overrides are this cluster's, so the leader does not get them.
            let mut definition = Arc::clone(definition);
            Arc::make_mut(&mut Arc::make_mut(&mut definition).group.rule).settings =
                tandem_common::Settings::new();
            Scope::Group(definition)
        }
        Scope::Indices(indices) => {
            let reversed = |pair: &Pair| Pair {
                here: pair.there.clone(),
                there: pair.here.clone(),
                start: Start::DeltaResync,
            };
            Scope::Indices(Arc::new(Pairs {
                pairs: indices.pairs.iter().map(reversed).collect(),
                ..Pairs::clone(indices)
            }))
        }
    };

    let handover = Handover {
        id: operation.id.clone(),
        credentials: Credentials::of(context, scope.roles())?,
        scope,
        alias: operation.peer_alias.clone(),
        drain_timeout: operation.drain_timeout,
        catch_up_timeout: operation.catch_up_timeout,
    };
    calls::call_peer(services, operation, BeginHandover(Box::new(handover))).await
}

/// Makes the leader stop its writes.
pub(super) async fn stop_writes(
    services: &CcrServices,
    context: &Context,
    operation: &Operation,
) -> Result<Attempt> {
    services.memory::<WriteStops>().record(operation);
    let status = ask_to_hand_over(services, context, operation)
        .await?
        .ok_or_else(|| Error::internal("a switchover has not begun"))?;
    refuse_ended(operation, &status)?;
    Ok(if status.is_ready {
        Attempt::Done(Some(Report {
            is_leader_full: status.is_leader_full,
            ..operation.report.clone()
        }))
    } else {
        Attempt::Waiting(format!(
            "[{}] finishes the writes in flight",
            operation.peer.name
        ))
    })
}

fn refuse_ended(operation: &Operation, status: &Status) -> Result<()> {
    let why = match &status.outcome {
        None | Some(Outcome::Done) => return Ok(()),
        Some(Outcome::Cancelled) => "it was cancelled there".to_owned(),
        Some(Outcome::Failed(error)) => error.to_string(),
    };
    Err(handover::given_up(format!(
        "cluster [{}] has ended its side of the switchover: {why}",
        operation.peer.name
    )))
}

/// Returns the followers of an operation by their leader indices.
fn followers<'a>(
    state: &'a ClusterState,
    scope: &Scope,
) -> BTreeMap<&'a IndexUuid, (&'a String, &'a Arc<ReplicationEntry>)> {
    let all = match scope {
        Scope::Group(definition) => state
            .groups
            .get(&definition.group.name)
            .map(|group| state.followers_of(group))
            .unwrap_or_default(),
        Scope::Indices(indices) => indices
            .pairs
            .iter()
            .filter_map(|pair| state.replications.get_key_value(&pair.here))
            .collect(),
    };
    all.into_iter()
        .map(|(name, entry)| (&entry.leader_uuid, (name, entry)))
        .collect()
}

/// Names an alias that a follower of the scope would lack as the leader, with the remedy. A copy
/// that gets its aliases by itself is left out. Pure.
pub(super) fn withheld_alias(state: &ClusterState, scope: &Scope) -> Option<String> {
    followers(state, scope).into_values().find_map(|(name, entry)| {
        let withheld = withheld::describe(state, entry)?;
        if state.copy_awaiting_aliases(name).is_some() {
            return None;
        }
        Some(format!(
            "[{name}] cannot lead while {withheld}; delete that index, after a _stop if it is a follower, or remove the alias if it has it"
        ))
    })
}

/// Whether nothing of the operation follows any more.
pub(super) fn is_promoted(state: &ClusterState, operation: &Operation) -> bool {
    match operation.scope.group() {
        Some(name) => state
            .groups
            .get(name)
            .is_some_and(|group| !group.is_followed()),
        None => followers(state, &operation.scope).is_empty(),
    }
}

/// Whether the operation has ended without promoting any index.
pub(super) fn is_abandoned(state: &ClusterState, operation: &Operation) -> bool {
    let is_untouched = || match &operation.scope {
        Scope::Group(_) => !is_promoted(state, operation),
        Scope::Indices(indices) => indices
            .pairs
            .iter()
            .all(|pair| state.replications.contains_key(&pair.here)),
    };
    let was_promoting = operation.has_done(Step::Drain);
    operation.outcome.is_some()
        && !operation.has_done(Step::Promote)
        && (!was_promoting || is_untouched())
}

/// Waits until this cluster has every index of the leader, with its last operation and its
/// metadata.
pub(super) async fn drain(services: &CcrServices, operation: &Operation) -> Result<Attempt> {
    let stopped = calls::call_peer(services, operation, GetStopped(operation.id.clone())).await?;
    let state = services.cluster.state();
    full_disk::refuse_to_lead(&state, &operation.scope)?;
    let group = operation
        .scope
        .group()
        .map(|name| state.followed_group(name))
        .transpose()?;

    // Under a delay the metadata wait in a journal, which the promotion applies.
    let is_delayed = group.is_some_and(|group| group.may_hold_back());
    let mut followers = followers(&state, &operation.scope);
    let uuids = followers
        .values()
        .map(|(_, entry)| entry.follower_uuid.clone())
        .collect();
    let primaries = primary_stats(services, &Context::background(ACTION), &state, uuids).await;
    let confirmed = |index: &IndexMetadata, shard| {
        let copy = primaries.get(&(index.uuid.clone(), shard))?;
        state
            .is_primary_started(&index.uuid, shard)
            .then(|| copy.stats.confirmed())
    };

    let mut write_indices = operation.report.write_indices.clone();
    for leader in &stopped {
        let follower = followers
            .remove(&leader.uuid)
            .and_then(|(_, entry)| Some((entry, state.index_by_uuid(&entry.follower_uuid)?)));
        let Some((entry, index)) = follower else {
            return Ok(Attempt::Waiting(format!(
                "[{}] has no follower",
                leader.name
            )));
        };
        if let Some(lack) = lack(leader, entry, index, is_delayed, &|shard| {
            confirmed(index, shard)
        }) {
            return Ok(Attempt::Waiting(format!("[{}] {lack}", index.name)));
        }
        if let Some(copy) = state.copy_awaiting_aliases(&index.name) {
            return Ok(Attempt::Waiting(format!(
                "[{copy}] does not have its aliases yet"
            )));
        }
        if group.is_none() {
            write_indices.extend(
                leader
                    .write_aliases
                    .iter()
                    .map(|alias| (alias.clone(), index.name.clone())),
            );
        }
    }

    if let Some(withheld) = withheld_alias(&state, &operation.scope) {
        return Ok(Attempt::Waiting(withheld));
    }
    if let Some(replacement) = group.and_then(|group| group.replacements.values().next()) {
        return Ok(Attempt::Waiting(format!(
            "[{}] does not have its aliases yet",
            replacement.index
        )));
    }
    if !is_delayed && let Some((name, _)) = followers.values().next() {
        return Ok(Attempt::Waiting(format!(
            "[{name}] follows an index that the leader no longer has"
        )));
    }

    Ok(Attempt::Done(Some(Report {
        write_indices,
        ..operation.report.clone()
    })))
}

/// Returns what a follower lacks of its leader index. `confirmed` returns the checkpoint of a
/// shard. Pure.
fn lack(
    leader: &Stopped,
    entry: &ReplicationEntry,
    index: &IndexMetadata,
    is_delayed: bool,
    confirmed: &dyn Fn(u32) -> Option<i64>,
) -> Option<String> {
    if !is_copied(entry, index) {
        return Some("is being copied".into());
    }
    let has_metadata = has_versions(entry.taken_over, leader.versions)
        && index.mapping.version >= leader.mapping_version;
    if !has_metadata && !is_delayed {
        return Some("lacks a change of its settings, aliases or mapping".into());
    }
    let Some(max_seq_nos) = &leader.max_seq_nos else {
        return Some("is closed on the leader, and may lack its last writes; open it there".into());
    };
    (0..)
        .zip(max_seq_nos)
        .find_map(|(shard, last)| match confirmed(shard) {
            Some(confirmed) => (confirmed < *last).then(|| {
                format!(
                    "is {} operations behind on shard [{shard}]",
                    last - confirmed
                )
            }),
            None => Some(format!("has no active primary of shard [{shard}]")),
        })
}

/// Promotes this cluster, once the leader has agreed not to take writes again.
pub(super) async fn promote(
    services: &CcrServices,
    context: &Context,
    operation: &Operation,
) -> Result<Attempt> {
    let state = services.cluster.state();
    if !is_promoted(&state, operation) {
        let status = calls::call_peer(services, operation, Release(operation.id.clone())).await?;
        refuse_ended(operation, &status)?;
    }

    let indices = match &operation.scope {
        Scope::Group(_) if is_promoted(&state, operation) => return Ok(Attempt::Done(None)),
        Scope::Group(definition) => {
            let request = GroupPromotion {
                drain_timeout: operation.drain_timeout,
                takes_up_claim: true,
                writes_stopped_at: services.memory::<WriteStops>().get(operation),
                ..GroupPromotion::default()
            };
            return admin::promote(services, context, &definition.group.name, request)
                .await
                .map(|_| Attempt::Done(None));
        }
        Scope::Indices(indices) => indices,
    };

    if indices.with_rules {
        follow::pause_rules(services, context, &operation.alias).await?;
    }

    // A repeated step finds some indices promoted already.
    let left: Vec<String> = followers(&state, &operation.scope)
        .values()
        .map(|(name, _)| (*name).clone())
        .collect();
    let mut promoted = Vec::new();
    if !left.is_empty() {
        promoted = single::promote(
            services,
            context,
            PromoteRequest {
                indices: left,
                ..PromoteRequest::default()
            },
        )
        .await?;
    }
    if let Some(failure) = promoted.iter().find_map(|index| index.failure.clone()) {
        return Err(failure);
    }

    write_aliases::hand_over(&services.cluster, context, &operation.report.write_indices).await?;
    Ok(Attempt::Done(Some(Report {
        promotion: serde_json::to_value(&promoted).ok(),
        ..operation.report.clone()
    })))
}

/// Ends a switchover whose leader was lost, once this cluster leads by the votes. The old leader
/// needs no operation to follow it.
///
/// # Errors
/// The operation has no more to do.
pub(super) fn end_without_leader(
    services: &CcrServices,
    operation: &Operation,
    waited: Duration,
) -> Result<()> {
    let state = services.cluster.state();
    let Some(candidacy) = operation
        .scope
        .group()
        .and_then(|group| state.candidacy(group))
    else {
        return Ok(());
    };
    let has_followed = operation.kind == Kind::Switchover || operation.has_done(Step::Follow);
    if !has_followed
        || !is_promoted(&state, operation)
        || !candidacy.record().is_automatic()
        || !candidacy.is_holder()
    {
        return Ok(());
    }

    let former = &operation.peer.name;
    match operation.step() {
        Some(Step::CatchUp | Step::Protect | Step::StopWrites | Step::Drain) => {
            Err(handover::given_up(format!(
                "this cluster leads, but has taken over from [{former}] by a failover"
            )))
        }
        Some(Step::Reverse)
            if candidacy.record().terms.rejoin
                && waited >= REVERSE_TIMEOUT
                && is_peer_silent(services, candidacy, waited) =>
        {
            Err(handover::given_up(format!(
                "this cluster leads, but [{former}] does not answer. It follows by itself when it is back"
            )))
        }
        _ => Ok(()),
    }
}

/// Waits until the old leader follows.
pub(super) async fn reverse(services: &CcrServices, operation: &Operation) -> Result<Attempt> {
    let status = calls::call_peer(services, operation, GetStatus(operation.id.clone())).await?;
    refuse_ended(operation, &status).map_err(|error| {
        handover::given_up(format!("{error}. This cluster leads; send _rejoin there"))
    })?;
    Ok(if status.outcome.is_some() {
        Attempt::Done(None)
    } else {
        Attempt::Waiting(status.detail)
    })
}
