//! The failover and the switchover of a pair. Both run in the cluster that is to lead.

use super::peer::ReachedPeer;
use super::{RunMode, current_state, follow_up, permitted_group};
use crate::group::{GroupPromotion, PromotedGroup};
use crate::observe::pair_status;
use crate::peers::calls::{self, CALL_LIMIT, Describe};
use crate::peers::pair::PairTask;
use crate::switchover::{self, OperationRequest, Selection};
use crate::{admin, election, peers};
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_api::pair_operations::PairOperationState::{self, Done, Planned, Running};
use tandem_api::pair_operations::{FailoverRequest, PairOperation, SwitchoverRequest};
use tandem_api::problem::{Problem, Remedy, Severity, Subject};
use tandem_api::text::counted;
use tandem_common::units::format_time;
use tandem_common::{Action, Context, Error, Result, wait_until};
use tandem_following::CcrServices;
use tandem_following::promote::PROMOTE;
use tandem_protection::election::advice_without_successor;
use tandem_protection::labels::ClusterLabels;
use tandem_protection::problems::rejoin_command;
use tandem_state::ClusterState;
use tandem_state::groups::Group;
use tandem_state::lead::Candidacy;
use tandem_state::operations::{Kind, Outcome};

/// How long a failover takes writes from a leader that answers.
const FAILOVER_DRAIN_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a switchover may stop writes.
const SWITCHOVER_DRAIN_TIMEOUT: Duration = Duration::from_secs(60);
/// How long any other step of a switchover may wait. It is short, so that the leader does not
/// change hours after the request.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(600);
/// How long one request waits for a switchover.
const POLL_TIMEOUT: Duration = Duration::from_secs(10);
const FIRST_LEASE_TIMEOUT: Duration = Duration::from_secs(5);
const LEASE_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Promotes the standby.
#[tandem_common::boxed]
pub(super) async fn failover(
    services: &CcrServices,
    context: &Context,
    request: FailoverRequest,
    mode: RunMode,
) -> Result<PairOperation> {
    let state = current_state(services, context).await?;
    match remote_target(services, context, &state, request.to.as_deref()).await? {
        Some(peer) => peer.run(context, PairTask::Failover(request, mode)).await,
        None => failover_here(services, context, request, mode).await,
    }
}

/// Lets leader and standby change places.
#[tandem_common::boxed]
pub(super) async fn switchover(
    services: &CcrServices,
    context: &Context,
    request: SwitchoverRequest,
    mode: RunMode,
) -> Result<PairOperation> {
    if request.operation.is_some() && request.to.is_none() {
        return Err(Error::invalid_request("operation needs [to]"));
    }
    let state = current_state(services, context).await?;
    match remote_target(services, context, &state, request.to.as_deref()).await? {
        Some(peer) => peer.run(context, PairTask::Switchover(request, mode)).await,
        None => switchover_here(services, context, request, mode).await,
    }
}

/// Returns the other cluster, if that is the one which is to lead.
async fn remote_target<'a>(
    services: &'a CcrServices,
    context: &Context,
    state: &'a ClusterState,
    to: Option<&str>,
) -> Result<Option<ReachedPeer<'a>>> {
    let group = permitted_group(services, context, state)?;
    let peer = &group.peer;
    let ClusterLabels { here, peer: other } = &ClusterLabels::new(state, peer);
    let is_here = to.map_or(group.is_followed(), |to| {
        to == state.cluster_uuid || to == here
    });
    if let Some(to) = to
        && is_here == (to == peer.uuid || to == other)
    {
        return Err(Error::illegal_argument(format!(
            "[{to}] does not name exactly one of the clusters [{here}] and [{other}]"
        )));
    }
    if is_here {
        return Ok(None);
    }
    let role = if group.is_followed() {
        "the standby"
    } else {
        "the leader"
    };
    let unreachable = |error| {
        Error::unreachable(format!(
            "cluster [{here}] is {role}, and does not reach [{other}], which would take over: {error}"
        ))
    };
    ReachedPeer::connect(services, peer)
        .await
        .map(Some)
        .map_err(unreachable)
}

fn response(state: &ClusterState, progress: PairOperationState, summary: String) -> PairOperation {
    PairOperation {
        to: Some(state.cluster_uuid.clone()),
        ..PairOperation::new(progress, summary)
    }
}

/// Answers for a cluster that does not follow: it leads already, or is a former leader that has yet
/// to rejoin.
async fn without_following(
    services: &CcrServices,
    state: &ClusterState,
    group: &Group,
) -> Result<PairOperation> {
    let here = ClusterLabels::new(state, &group.peer).here;
    let not_following = || {
        let other = &group.peer.name;
        let rejoin = rejoin_command(&group.name);
        let way_out = advice_without_successor(&here, other);
        Err(Error::illegal_argument(format!(
            "cluster [{here}] does not follow [{other}] yet. At {here}: tandem {rejoin}\n{way_out}"
        )))
    };

    if group.is_replaced() {
        return not_following();
    } else if let Some(candidacy) = state
        .candidacy(&group.name)
        .filter(|candidacy| candidacy.record().is_automatic())
    {
        if let Err(blocked) = services.cluster.lead_left(candidacy) {
            let mut reason = candidacy.explain(blocked);
            if !candidacy.is_holder() {
                reason = format!(
                    "{reason}. {}",
                    advice_without_successor(&here, &group.peer.name)
                );
            }
            return Err(Error::UnavailableShards { reason });
        }
    } else if let Ok(remote) = peers::connection_to(services, &group.peer, CALL_LIMIT).await
        && let Ok(theirs) = calls::call(
            services,
            (remote.alias(), &group.peer),
            Describe(group.name.clone()),
            CALL_LIMIT,
        )
        .await
        && theirs.promotions > group.promotions
    {
        return not_following();
    }
    Ok(response(state, Done, format!("{here} leads already.")))
}

/// Promotes this cluster.
#[tandem_common::boxed]
pub(super) async fn failover_here(
    services: &CcrServices,
    context: &Context,
    request: FailoverRequest,
    mode: RunMode,
) -> Result<PairOperation> {
    let state = services.cluster.state();
    let group = permitted_group(services, context, &state)?;
    if !group.is_followed() {
        return without_following(services, &state, group).await;
    }
    let here = &ClusterLabels::new(&state, &group.peer).here;
    let promotion = GroupPromotion {
        drain_timeout: FAILOVER_DRAIN_TIMEOUT,
        dry_run: mode == RunMode::DryRun,
        accept_two_leaders: request.accept_two_leaders,
        ..GroupPromotion::default()
    };

    let promoted = admin::promote(services, context, &group.name, promotion).await?;
    let mut outcome = match mode {
        RunMode::DryRun => {
            plan_failover(services, context, &state, group, &request, &promoted).await
        }
        RunMode::Apply => {
            if let Some(error) = promoted
                .indices
                .iter()
                .find_map(|index| index.failure.as_ref())
            {
                return Err(Error::UnavailableShards {
                    reason: format!(
                        "cluster [{here}] has taken over, but not every index takes writes yet: {error}"
                    ),
                });
            }
            let event = pair_status::get(services, context)
                .await
                .events
                .into_iter()
                .find(|event| event.leader == *here);
            response(
                &state,
                Done,
                event.map_or_else(|| format!("{here} took over."), |event| event.description),
            )
        }
    };

    outcome.warnings.extend(
        promoted
            .indices
            .iter()
            .filter_map(|index| Some(index.warning.as_ref()?.replace("this cluster", here)))
            .collect::<BTreeSet<_>>(),
    );
    outcome.warnings.extend(
        promoted
            .not_promoted
            .iter()
            .map(|(index, why)| format!("{here} goes on without {index}: {why}.")),
    );
    outcome.follow_up.extend(rejoin_advice(&state, group));
    Ok(outcome)
}

async fn plan_failover(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    group: &Group,
    request: &FailoverRequest,
    promoted: &PromotedGroup,
) -> PairOperation {
    let ClusterLabels { here, peer: former } = &ClusterLabels::new(state, &group.peer);
    let status = pair_status::get(services, context).await;
    let mut plan = response(state, Planned, format!("{here} takes over from {former}."));
    if status.failover.automatic && !request.accept_two_leaders {
        plan.steps.push(format!("{here} wins the vote of {former} or of the witness, so that {former} takes no more writes."));
        if status.leader.reachable == Some(false)
            && status
                .witness
                .as_ref()
                .is_some_and(|witness| witness.reachable == Some(false))
        {
            plan.warnings.push(format!("Neither {former} nor the witness is reachable, so the vote will fail. See --accept-two-leaders."));
        }
    } else if state.refuses_writes_if_replaced(group) && !status.failover.automatic {
        plan.warnings.push(format!(
            "{former} refuses writes once it has asked {here} and heard that {here} leads. While it cannot reach {here}, both clusters may \
             take writes. When it starts, it holds writes for up to 5 s to ask."
        ));
        plan.warnings.push(format!(
            "{former} never rejoins or drops anything by itself. Its status then says whether it has writes that {here} lacks. To let it \
             take writes again as a separate cluster, run `tandem dr remove` there."
        ));
    } else {
        plan.warnings.push(format!("Nothing stops {former}. If it runs or returns, both clusters may take writes until it has rejoined."));
    }

    if status.leader.reachable == Some(true) {
        plan.steps.push(format!(
            "{here} catches up with {former} for at most {}.",
            format_time(FAILOVER_DRAIN_TIMEOUT)
        ));
        plan.warnings.push(format!(
            "{former} answers. `tandem dr switchover` changes the leader without any loss."
        ));
    }
    plan.steps.push(format!(
        "{here} opens {} for writes.",
        counted(promoted.indices.len() as u64, "index")
    ));

    // The standby will still have these as the leader.
    let outlasts = |problem: &Problem| {
        matches!(
            problem.kind.traits().subject,
            Subject::Cluster | Subject::Contents
        )
    };
    let lasting = status.problems.iter().filter(|problem| {
        problem.cluster == *here && problem.severity > Severity::Note && outlasts(problem)
    });
    plan.warnings
        .extend(lasting.map(|problem| problem.message.clone()));
    PairOperation {
        data_loss: Some(status.data_loss),
        ..plan
    }
}

/// Starts the switchover to this cluster, or waits further for it.
#[tandem_common::boxed]
pub(super) async fn switchover_here(
    services: &CcrServices,
    context: &Context,
    request: SwitchoverRequest,
    mode: RunMode,
) -> Result<PairOperation> {
    let state = services.cluster.state();
    let group = permitted_group(services, context, &state)?;
    if let Some(id) = request.operation {
        return await_switchover(services, context, group, id).await;
    }
    if !group.is_followed() {
        return without_following(services, &state, group).await;
    }

    let switchover = OperationRequest {
        kind: Kind::Switchover,
        selection: Selection::Group(group.name.clone()),
        leader_alias: None,
        follower_alias: None,
        roles: None,
        drain_timeout: SWITCHOVER_DRAIN_TIMEOUT,
        catch_up_timeout: CATCH_UP_TIMEOUT,
        dry_run: mode == RunMode::DryRun,
    };
    let operation = switchover::submit_request(services, context, switchover)
        .await?
        .operation;
    if mode == RunMode::Apply {
        return await_switchover(services, context, group, operation.id.clone()).await;
    }
    let ClusterLabels { here, peer: former } = &ClusterLabels::new(&state, &group.peer);
    let steps = vec![
        format!("{here} catches up with {former}."),
        format!(
            "{former} stops writes until {here} has them all, for at most {}.",
            format_time(SWITCHOVER_DRAIN_TIMEOUT)
        ),
        format!("{here} takes the writes, and {former} becomes its standby."),
    ];
    let summary = format!("{here} and {former} change places. No acknowledged write is lost.");
    Ok(PairOperation {
        steps,
        warnings: operation.warnings.clone(),
        ..response(&state, Planned, summary)
    })
}

async fn await_switchover(
    services: &CcrServices,
    context: &Context,
    group: &Group,
    id: String,
) -> Result<PairOperation> {
    let waiting = Context {
        action: Action(PROMOTE),
        ..context.within(POLL_TIMEOUT)
    };
    let operation = switchover::get(services, &waiting, &id, true).await?;
    if !matches!(operation.kind, Kind::Switchover | Kind::Failback)
        || operation.scope.group() != Some(&group.name)
    {
        return Err(Error::illegal_argument(format!(
            "operation [{id}] is no switchover of the pair"
        )));
    }
    let state = services.cluster.state();
    let ClusterLabels { here, peer: former } = &ClusterLabels::new(&state, &group.peer);
    let has_lease = || {
        election::leader(services, context, &group.name, None)
            .refusal
            .is_none()
    };
    // A takeover ends the operation before the voters have granted the first lease.
    let has_taken_over = state.followed_group(&group.name).is_err()
        && state
            .candidacy(&group.name)
            .is_some_and(Candidacy::is_holder);
    let is_ended_by_takeover =
        has_taken_over && matches!(operation.outcome, Some(Outcome::Failed(_)));
    let leads = has_lease()
        || (is_ended_by_takeover
            && wait_until(LEASE_POLL_INTERVAL, FIRST_LEASE_TIMEOUT, has_lease).await);

    let outcome = match &operation.outcome {
        Some(Outcome::Done) => response(
            &state,
            Done,
            format!("{here} leads, and {former} is its standby."),
        ),
        // The former leader was lost on the way, which does not undo what the operator has asked
        // for.
        Some(Outcome::Failed(_)) if leads => {
            leading_without_standby(services, context, &state, group).await
        }
        None if leads
            && peers::reach(services, &group.peer, CALL_LIMIT)
                .await
                .is_err() =>
        {
            leading_without_standby(services, context, &state, group).await
        }
        Some(Outcome::Failed(error)) => {
            return Err(Error::illegal_argument(format!(
                "the switchover has failed: {error}"
            )));
        }
        Some(Outcome::Cancelled) => {
            return Err(Error::illegal_argument("the switchover was cancelled"));
        }
        None if operation.detail.is_empty() => {
            response(&state, Running, format!("{here} is taking over."))
        }
        None => response(&state, Running, operation.detail.clone()),
    };
    Ok(PairOperation {
        operation: Some(id),
        ..outcome
    })
}

/// Answers a switchover after which this cluster leads, although the former leader has not done its
/// part.
async fn leading_without_standby(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    group: &Group,
) -> PairOperation {
    let ClusterLabels { here, peer: former } = &ClusterLabels::new(state, &group.peer);
    let status = pair_status::get(services, context).await;
    let event = status
        .events
        .into_iter()
        .find(|event| event.leader == *here);
    let mut outcome = response(
        state,
        Done,
        event.map_or_else(|| format!("{here} leads."), |event| event.description),
    );
    if status
        .standby
        .is_some_and(|standby| standby.reachable != Some(true))
    {
        outcome.warnings.push(format!(
            "{former} does not answer, so {here} has no standby until it is back."
        ));
    }
    outcome.follow_up.extend(rejoin_advice(state, group));
    outcome
}

/// Returns what an operator has to do at a former leader that does not follow by itself.
fn rejoin_advice(state: &ClusterState, group: &Group) -> Option<Remedy> {
    if state
        .leads
        .record(&group.name)
        .is_some_and(|record| record.is_automatic() && record.terms.rejoin)
    {
        return None;
    }
    let former = ClusterLabels::new(state, &group.peer).peer;
    let advice =
        format!("Keep clients away from {former}, and make it the standby as soon as it runs.");
    Some(follow_up(
        advice,
        &former,
        &group.peer.uuid,
        &[rejoin_command(&group.name)],
    ))
}
