//! The steps that make this cluster a follower, and wait until it can be relied on as one.

use super::Attempt;
use crate::admin::{self, GroupRequest};
use crate::observe::readiness;
use crate::peers::calls::CALL_LIMIT;
use crate::peers::split_brain;
use crate::{election, peers};
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_api::protection::ReplicaState;
use tandem_cluster::ClusterService;
use tandem_common::{Context, Error, Result, Settings, join_in_batches, log};
use tandem_following::CcrServices;
use tandem_following::api::{self, StartRequest};
use tandem_following::rules::{self, RuleRequest};
use tandem_protection::replica;
use tandem_state::lead::Record;
use tandem_state::operations::{
    Definition, Kind, Operation, Pair, Pairs, Report, Scope, Start, Step,
};
use tandem_state::view::SyncState;
use tandem_state::{ClusterState, DeltaOutcome, FollowRule, ShardDelta};

/// A follower that is at most this many seconds behind is close enough to stop the writes for the
/// rest.
const CLOSE_SECONDS: f64 = 2.0;
/// How many indices are started at once.
const AT_ONCE: usize = 16;

/// Makes the indices follow the other cluster.
pub(super) async fn start(
    services: &CcrServices,
    context: &Context,
    operation: &Operation,
) -> Result<Attempt> {
    // The connection may reach another cluster by now, which must not be followed.
    let listed = readiness::list_leader(
        services,
        context,
        (&operation.alias, &operation.peer),
        operation.scope.roles(),
    )
    .await?;
    match &operation.scope {
        Scope::Group(definition) => put_group(services, context, operation, definition).await,
        Scope::Indices(indices) => {
            // A start refuses an index whose primary is being created or is failing over, which
            // would fail the operation.
            let mut inactive = listed
                .iter()
                .filter(|index| index.is_open && !index.primaries_active);
            if let Some(index) =
                inactive.find(|index| indices.pairs.iter().any(|pair| pair.there == index.name))
            {
                return Ok(Attempt::Waiting(format!(
                    "the primary shards of [{}:{}] are not active",
                    operation.alias, index.name
                )));
            }
            start_indices(services, context, operation, indices)
                .await
                .map(|()| Attempt::Done(None))
        }
    }
}

async fn put_group(
    services: &CcrServices,
    context: &Context,
    operation: &Operation,
    definition: &Definition,
) -> Result<Attempt> {
    let state = services.cluster.state();
    let name = &definition.group.name;
    let is_followed = state.followed_group(name).is_ok();
    if let Some(candidacy) = state.candidacy(name) {
        if candidacy.is_holder() {
            return Ok(Attempt::Waiting(
                "this cluster has not heard yet that it has lost the leader lease".into(),
            ));
        }
        if candidacy.record().terms.rejoin && candidacy.record().is_automatic() && !is_followed {
            let failure = election::status(services, context, name)
                .await
                .and_then(|status| status.report.failure);
            return Ok(Attempt::Waiting(
                failure.unwrap_or_else(|| "this cluster follows by itself".into()),
            ));
        }
    }

    let own = state.groups.get(name);
    let rule = FollowRule::clone(&definition.group.rule);
    let mut options = definition.group.options.clone();
    let keeps_alone_after = options.synchronous;
    options.alone_after.limit = None;
    let keeps_failover =
        operation.kind == Kind::Handover && voters_keep_failover(&state, definition);
    if !keeps_failover
        && let Some((failover, witness)) =
            options.failover.as_mut().zip(definition.witness.as_ref())
    {
        failover.witnesses = vec![
            peers::connection_to(services, witness, CALL_LIMIT)
                .await?
                .alias()
                .to_owned(),
        ];
    }
    if operation.kind == Kind::Failback {
        // A delay is for the cluster that stays the follower.
        options.apply_delay = Duration::ZERO;
    }

    let settings = match own {
        // Overrides stay with the cluster that they were set for.
        Some(own) => own.rule.settings.clone(),
        None if operation.kind == Kind::Handover => Settings::new(),
        // A rebuilt cluster gets back the overrides that it had, and none of the leader's.
        None => rule.settings,
    };

    let rule = RuleRequest {
        leader_alias: Some(operation.alias.clone()),
        name: Some(name.clone()),
        pattern: Some(rule.pattern),
        excludes: rule.excludes,
        follower_pattern: rule.follower_pattern,
        settings,
        templates: rule.templates,
        roles: rule.roles,
        kept: rule.kept,
        ..RuleRequest::default()
    };
    admin::put(
        services,
        context,
        GroupRequest {
            rule,
            options,
            keeps_failover,
            keeps_alone_after,
            lifts_read_only: false,
            turns_to: Some(operation.peer.clone()),
        },
    )
    .await?;
    Ok(Attempt::Done(None))
}

/// Whether the votes move the leader lease in a handover, so that the voters have the failover
/// already. Otherwise the promotion switches it off, and the old leader needs the witness to switch
/// it on again. Pure.
pub(super) fn voters_keep_failover(state: &ClusterState, definition: &Definition) -> bool {
    let roles = &definition.group.rule.roles;
    let is_current = |record: &Record| {
        record.is_automatic() && (roles.is_none() || *roles == record.terms.roles)
    };
    state
        .candidacy(&definition.group.name)
        .is_some_and(|candidacy| is_current(candidacy.record()))
}

async fn start_indices(
    services: &CcrServices,
    context: &Context,
    operation: &Operation,
    indices: &Pairs,
) -> Result<()> {
    let state = services.cluster.state();
    let follows = |pair: &Pair| {
        state.replications.get(&pair.here).is_some_and(|entry| {
            entry.leader_alias == operation.alias && entry.leader_index == pair.there
        })
    };
    let requests = indices
        .pairs
        .iter()
        .filter(|pair| !follows(pair))
        .map(|pair| StartRequest {
            follower_index: pair.here.clone(),
            leader_alias: Some(operation.alias.clone()),
            leader_index: Some(pair.there.clone()),
            roles: indices.roles.clone(),
            ..StartRequest::default()
        });
    let requests: Vec<StartRequest> = requests.collect();
    let started = join_in_batches(
        AT_ONCE,
        requests
            .into_iter()
            .map(|request| api::start(services, context, request)),
    )
    .await;
    started
        .into_iter()
        .find_map(Result::err)
        .map_or(Ok(()), Err)?;

    if indices.with_rules && operation.kind != Kind::Failback {
        for rule in rules::list(services)
            .into_iter()
            .filter(|rule| rule.leader_alias == operation.alias)
        {
            rules::resume_afresh(&services.cluster, context, &rule).await?;
        }
    }
    Ok(())
}

/// Pauses the auto-follow rules for a connection.
pub(super) async fn pause_rules(
    services: &CcrServices,
    context: &Context,
    alias: &str,
) -> Result<()> {
    for rule in rules::list(services)
        .into_iter()
        .filter(|rule| rule.leader_alias == alias && !rule.paused)
    {
        let request = RuleRequest {
            leader_alias: Some(rule.leader_alias),
            name: Some(rule.name),
            ..RuleRequest::default()
        };
        rules::pause(&services.cluster, context, request, true).await?;
    }
    Ok(())
}

/// Waits until every index of the leader has a follower that is close behind it.
pub(super) async fn catch_up(
    services: &CcrServices,
    context: &Context,
    operation: &Operation,
) -> Result<Attempt> {
    let listed = readiness::list_leader(
        services,
        context,
        (&operation.alias, &operation.peer),
        operation.scope.roles(),
    )
    .await?;

    let state = services.cluster.state();
    let source = readiness::Source::Leader(tandem_common::env::clock::now());
    let mut replicas = match &operation.scope {
        Scope::Group(definition) => {
            let group = state.followed_group(&definition.group.name)?;
            readiness::refuse_halted(&state, group)?;
            let names: Vec<String> = state
                .followers_of(group)
                .into_iter()
                .map(|(name, _)| name.clone())
                .collect();
            replica::assess_members(
                &state,
                group,
                &listed,
                &readiness::streams(services, &names, source).await,
                readiness::LAG_MAX,
            )
        }
        Scope::Indices(_) => {
            let names = operation.scope.names();
            names.iter().try_for_each(|name| {
                readiness::refuse_halted_index(name, api::entry_of(&state, name)?)
            })?;
            replica::assess_each(
                &state,
                &names,
                &readiness::streams(services, &names, source).await,
                readiness::LAG_MAX,
            )
        }
    };

    // The leader may have lost a shard of which this cluster has every acknowledged write. The
    // drain makes sure.
    if operation.kind == Kind::Switchover && operation.scope.group().is_some() {
        replicas.0.retain(|name, replica| {
            replica.state != ReplicaState::Disconnected
                || state.sync_state(name) != Some(SyncState::InSync)
        });
    }

    if let Some((index, why)) = replicas.blockers().first_key_value() {
        return Ok(Attempt::Waiting(format!("[{index}] {why}")));
    }
    let mut lags = replicas
        .0
        .iter()
        .filter_map(|(index, replica)| Some((index, replica.lag?)));
    if let Some((index, lag)) =
        lags.find(|(_, lag)| lag.operations > 0 && lag.seconds > CLOSE_SECONDS)
    {
        return Ok(Attempt::Waiting(format!(
            "[{index}] is {} operations behind",
            lag.operations
        )));
    }

    // The leader would show a split brain that has ended until its next comparison, which may come
    // after a client has seen this end.
    if matches!(operation.kind, Kind::Rejoin | Kind::Failback)
        && state
            .promotions
            .splits_with(&operation.peer)
            .next()
            .is_some()
        && let Err(error) = split_brain::compare(services, &operation.alias).await
    {
        log::debug!(id = operation.id, %error, "the end of a split was not reported");
    }

    Ok(Attempt::Done(Some(Report {
        resynced: resynced(&services.cluster.state(), operation),
        ..operation.report.clone()
    })))
}

/// Returns the delta resyncs of this operation. Of a group, which may be large, only those that
/// discarded writes. Pure.
fn resynced(
    state: &ClusterState,
    operation: &Operation,
) -> BTreeMap<String, Vec<(u32, DeltaOutcome)>> {
    let mut found: BTreeMap<String, Vec<(u32, DeltaOutcome)>> = BTreeMap::new();
    if !operation.has_done(Step::Follow) {
        return found;
    }

    let is_listed = |name: &str, outcome: &DeltaOutcome| match &operation.scope {
        Scope::Group(definition) => {
            outcome.saved.is_some()
                && state
                    .group_of_follower(name)
                    .is_some_and(|group| group.name == definition.group.name)
        }
        Scope::Indices(indices) => indices
            .pairs
            .iter()
            .any(|pair| pair.here == name && pair.start == Start::DeltaResync),
    };

    for (name, entry) in &state.replications {
        for (shard, delta) in &entry.deltas {
            if let ShardDelta::Done(outcome) = delta
                && is_listed(name, outcome)
            {
                found
                    .entry(name.clone())
                    .or_default()
                    .push((*shard, DeltaOutcome::clone(outcome)));
            }
        }
    }
    found
}

/// Waits until the leader of a synchronous group acknowledges nothing without this cluster, and the
/// voters know it.
pub(super) fn protect(cluster: &ClusterService, operation: &Operation) -> Result<Attempt> {
    let state = cluster.state();
    let group = state.followed_group(
        operation
            .scope
            .group()
            .ok_or_else(|| Error::internal("only groups are synchronous"))?,
    )?;
    if group.options.synchronous
        && let Some(index) = state.members_out_of_sync(group).first()
    {
        return Ok(Attempt::Waiting(format!(
            "the leader's writes do not wait for [{index}] yet"
        )));
    }

    if group.options.synchronous
        && state
            .candidacy(&group.name)
            .is_some_and(|candidacy| !candidacy.record().in_sync.contains(candidacy.me))
    {
        return Ok(Attempt::Waiting(
            "this cluster is not an in-sync standby yet".into(),
        ));
    }
    Ok(Attempt::Done(None))
}
