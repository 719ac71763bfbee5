//! One cluster's part in the removal of its pair. Every step is idempotent.

use super::{follow_up, unlink};
use crate::election::dismissal;
use crate::group::leader_calls::{Purpose, tell};
use crate::pair::protect::links;
use crate::peers::pair::RemovalStep;
use crate::{election, group};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;
use tandem_action::admin::publish::await_applied;
use tandem_action::security::caller::require_full_admin;
use tandem_api::pair_operations::RemovalRequest;
use tandem_api::problem::Remedy;
use tandem_api::text::quoted;
use tandem_common::env::clock;
use tandem_common::{Context, Error, Result, join_in_batches, log};
use tandem_following::{CcrServices, api, retired};
use tandem_state::ClusterState;
use tandem_state::command::FenceRelease;
use tandem_state::command::groups::{GroupCommand, RemovePair};
use tandem_state::groups::Peer;
use tandem_state::lead::{Mode, Record};
use tandem_state::pair_removal::PairRemoval;

/// What needs a full administrator, for the refusal.
pub(super) const PRIVILEGE: &str = "removing a pair";
/// How long all nodes may take to apply a step, and the standby to learn that failover is off.
const APPLY_TIMEOUT: Duration = Duration::from_secs(10);
/// How long the standby spends on releasing its retention leases. Those that are left expire.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(30);
/// How many indices release their leases at once.
const RELEASED_AT_ONCE: usize = 64;

/// What one cluster has left to do. It is sent to the other.
#[derive(Serialize, Deserialize)]
pub(super) struct RemovalPlan {
    pub(super) record: PairRemoval,
    /// The changes to its links.
    pub(super) unlinking: Vec<String>,
    /// The name of the witness that it can dismiss.
    pub(super) witness: Option<String>,
    /// What an operator has to do at a witness that it cannot dismiss.
    pub(super) follow_up: Vec<Remedy>,
}

/// Returns the other cluster of the pair, also while that is half removed.
pub(super) fn paired_with(state: &ClusterState) -> Option<&Peer> {
    state
        .standby_group()
        .map(|group| &group.peer)
        .or_else(|| state.pair_removal.as_ref().map(|removal| &removal.peer))
}

/// Plans this cluster's part. With `keeps_link`, the other cluster has other replication with this
/// one.
#[tandem_common::boxed]
pub(super) async fn plan(
    services: &CcrServices,
    context: &Context,
    keeps_link: bool,
) -> Result<RemovalPlan> {
    require_full_admin(services, context, PRIVILEGE)?;
    let state = services.cluster.state();
    let mut record = new_record(services, &state).await?;
    record.keeps_link |= keeps_link;
    let (_, unlinking) = unlink::plan(&state, &record);
    let mut plan = RemovalPlan {
        record,
        unlinking,
        witness: None,
        follow_up: Vec::new(),
    };
    if let Some(lead) = lead_record(&state, &plan.record) {
        match dismissal::reach(services, &lead.terms.witness).await {
            Ok(_) => plan.witness = Some(lead.terms.witness.name.clone()),
            Err(error) => plan
                .follow_up
                .extend(dismissal_by_hand(&state, lead, &error)),
        }
    }
    Ok(plan)
}

async fn new_record(services: &CcrServices, state: &ClusterState) -> Result<PairRemoval> {
    let Some(group) = state.standby_group() else {
        return stored_record(state);
    };
    if let Some(operation) = state
        .operations
        .running()
        .find(|operation| operation.scope.group() == Some(&group.name))
    {
        return Err(Error::illegal_argument(format!(
            "a {} is running. Wait for it, or at {}: tandem replication operations {} --cancel",
            operation.kind.as_str(),
            state.cluster_name,
            quoted(&operation.id)
        )));
    }
    Ok(unlink::find_links(
        state,
        group,
        &links::survey(services, state).await,
    ))
}

fn stored_record(state: &ClusterState) -> Result<PairRemoval> {
    state.pair_removal.as_deref().cloned().ok_or_else(changed)
}

fn changed() -> Error {
    Error::named(
        "version_conflict_engine_exception",
        409,
        "the pair has changed meanwhile",
    )
}

fn lead_record<'a>(state: &'a ClusterState, removal: &PairRemoval) -> Option<&'a Arc<Record>> {
    Some(&state.leads.votes.get(removal.lead_id.as_ref()?)?.record)
}

/// A witness without security has no trust to remove.
fn dismissal_by_hand(state: &ClusterState, lead: &Record, why: &Error) -> Option<Remedy> {
    let witness = &lead.terms.witness.name;
    let command = |cluster: &Peer| {
        format!(
            "req DELETE {}",
            quoted(&format!(
                "/_plugins/_security/api/remote_clusters/{}",
                cluster.uuid
            ))
        )
    };
    let advice = format!(
        "{witness} may still trust the two clusters: {why}. Once both have left the pair, shut it down or remove that trust."
    );
    state.security.is_some().then(|| {
        follow_up(
            advice,
            witness,
            &lead.terms.witness.uuid,
            &lead.contenders.each_ref().map(command),
        )
    })
}

/// Takes a step, and returns what it leaves for the operator.
#[tandem_common::boxed]
pub(super) async fn run(
    services: &CcrServices,
    context: &Context,
    step: RemovalStep,
) -> Result<Vec<Remedy>> {
    require_full_admin(services, context, PRIVILEGE)?;
    let state = services.cluster.state();
    match step {
        RemovalStep::Begin {
            is_standby,
            keeps_link,
        } => {
            let mut record = PairRemoval {
                keeps_link,
                ..new_record(services, &state).await?
            };
            if record.is_standby != is_standby {
                return Err(changed());
            }
            // The leader dismisses the witness for both.
            if is_standby {
                record.lead_id = None;
            }
            store(services, context, record).await?;
        }
        RemovalStep::EndFailover => {
            if let Some(group) = state.standby_group() {
                election::switch_off(services, context, &group.name, false).await?;
            }
        }
        RemovalStep::Detach(accepted) => detach(services, context, accepted).await?,
        RemovalStep::Unlink => return remove_links(services, context, &state).await,
    }
    Ok(Vec::new())
}

/// Stores the record of the removal.
pub(super) async fn store(
    services: &CcrServices,
    context: &Context,
    record: PairRemoval,
) -> Result<()> {
    commit(
        services,
        context,
        RemovePair::Record(Some(Arc::new(record))),
    )
    .await?;
    Ok(())
}

/// Records that the other cluster has dropped the group too.
pub(super) async fn store_both_detached(services: &CcrServices, context: &Context) -> Result<()> {
    store(
        services,
        context,
        PairRemoval {
            are_both_detached: true,
            ..stored_record(&services.cluster.state())?
        },
    )
    .await
}

/// Unlike `publish`, it works in a cluster that is read-only.
async fn commit(
    services: &CcrServices,
    context: &Context,
    command: RemovePair,
) -> Result<Arc<ClusterState>> {
    let state = group::submit(
        services,
        &Context::background(context.action),
        GroupCommand::RemovePair(command),
    )
    .await?;
    await_applied(services, &context.within(APPLY_TIMEOUT), &state).await;
    Ok(state)
}

async fn detach(services: &CcrServices, context: &Context, accepted: RemovalRequest) -> Result<()> {
    let is_failover_off = |state: &ClusterState| {
        state
            .standby_group()
            .is_none_or(|group| state.candidacy(&group.name).is_none())
    };
    services
        .cluster
        .wait_until(&context.within(APPLY_TIMEOUT), is_failover_off)
        .await;

    let before = services.cluster.state();
    let Some(group) = before.standby_group() else {
        return Ok(());
    };
    let members = if group.is_followed() {
        before.members_of(group)
    } else {
        Vec::new()
    };
    let uuids = members.iter().map(|index| index.uuid.clone()).collect();
    let op_terms = retired::highest_op_terms(services, context, uuids).await;

    // Unless the loss is accepted, a leader takes this step only after its standby has.
    let release = if accepted.accept_data_loss {
        Some(FenceRelease::DataLossAccepted)
    } else {
        (!group.is_followed()).then_some(FenceRelease::PeerDecided)
    };

    let after = commit(services, context, RemovePair::Detach { op_terms, release }).await?;
    log::info!(peer = group.peer.name, "this cluster has left its pair");
    // The leader's writes wait for this cluster until it is told, so that comes before the leases.
    if group.is_followed()
        && matches!(
            clock::timeout(
                APPLY_TIMEOUT,
                tell(services, context, group, Purpose::Withdraw)
            )
            .await,
            Some(Ok(_))
        )
    {
        let releasing = context.within(APPLY_TIMEOUT);
        let mut releases = Vec::new();
        for index in members {
            releases.extend(before.replications.get(&index.name).map(|entry| {
                api::finish_stop(services, &releasing, (&before, &after), entry, index)
            }));
        }
        clock::timeout(RELEASE_TIMEOUT, join_in_batches(RELEASED_AT_ONCE, releases)).await;
    }
    Ok(())
}

async fn remove_links(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
) -> Result<Vec<Remedy>> {
    let removal = stored_record(state)?;
    if state.standby_group().is_some() {
        return Err(changed());
    }

    let mut left = Vec::new();
    if let Some(lead) = lead_record(state, &removal) {
        let ended = (lead.terms.mode == Mode::Off && !removal.is_forced).then(|| Arc::clone(lead));
        if let Err(error) = dismissal::dismiss(services, lead, ended).await {
            left.extend(dismissal_by_hand(state, lead, &error));
        }
    }

    let (command, _) = unlink::plan(&services.cluster.state(), &removal);
    commit(services, context, command).await?;
    Ok(left)
}
