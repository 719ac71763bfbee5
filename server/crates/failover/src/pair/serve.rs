//! Serves the tasks of the other cluster of the pair.
//!
//! The two clusters share their users, so the caller is trusted to name who has signed in. That
//! user passes this cluster's own checks.

use super::{leader_change, maintenance, removal_steps};
use crate::group::standby;
use crate::peers::pair::{PairCall, PairTask, RunMode};
use crate::switchover;
use crate::switchover::operator::PROTECT;
use bytes::Bytes;
use std::sync::Arc;
use tandem_common::json::to_bytes;
use tandem_common::{Context, Error, Result, Subject};
use tandem_following::CcrServices;
use tandem_proto::region as wire;
use tandem_security::audit::AuditedChange;
use tandem_security::{access, forwarded};
use tandem_state::groups::Peer;

/// Serves `Region.Operate`.
///
/// # Errors
/// The call is meant for another cluster, the caller may not make it, or it fails.
pub async fn answer_operate(
    services: &CcrServices,
    context: &Context,
    request: wire::OperateRequest,
) -> Result<wire::OperateResponse> {
    switchover::answer_operate(
        services,
        context,
        request,
        |services, context, caller, call| Box::pin(answer(services, context, caller, call)),
    )
    .await
}

async fn answer(
    services: &CcrServices,
    context: &Context,
    caller: &Peer,
    call: PairCall,
) -> Result<Bytes> {
    let state = services.cluster.state();
    if removal_steps::paired_with(&state).is_none_or(|peer| peer.uuid != caller.uuid) {
        return Err(Error::ResourceNotFound {
            reason: format!(
                "cluster [{}] is in no pair with cluster [{}]",
                state.cluster_name, caller.name
            ),
        });
    }

    let is_secured = standby::check_cluster(services, &state, caller)?;
    let subject = match call.user {
        _ if !is_secured => Subject::Everyone,
        Some(user) => Subject::User(Arc::new(forwarded::admit(
            &services.access,
            context,
            &user,
        )?)),
        None => {
            return Err(Error::named(
                "security_exception",
                403,
                "an operation on a secured pair needs a user",
            ));
        }
    };
    let context = &Context {
        subject,
        action: PROTECT,
        ..context.clone()
    };
    access::require_cluster(&services.access, context, &[PROTECT.0])?;

    let change = AuditedChange::from_peer(&state, context, PROTECT);
    let (operation, mode) = match &call.task {
        PairTask::Failover(_, mode) => ("failover", *mode),
        PairTask::Switchover(_, mode) => ("switchover", *mode),
        PairTask::Maintenance(_, mode) => ("maintenance", *mode),
        PairTask::PlanRemoval { .. } => ("remove", RunMode::DryRun),
        PairTask::Remove(_) => ("remove", RunMode::Apply),
    };
    change.trail().add_subject("pair_operation", operation);
    if mode == RunMode::DryRun {
        change.trail().mark_dry_run();
    }

    let result = run(services, context, call.task).await;
    change.end_with(&result);
    result
}

#[tandem_common::boxed]
async fn run(services: &CcrServices, context: &Context, task: PairTask) -> Result<Bytes> {
    match task {
        PairTask::Failover(request, mode) => {
            to_bytes(&leader_change::failover_here(services, context, request, mode).await?)
        }
        PairTask::Switchover(request, mode) => {
            to_bytes(&leader_change::switchover_here(services, context, request, mode).await?)
        }
        PairTask::Maintenance(duration, mode) => {
            to_bytes(&maintenance::change_here(services, context, duration, mode).await?)
        }
        PairTask::PlanRemoval { keeps_link } => {
            to_bytes(&removal_steps::plan(services, context, keeps_link).await?)
        }
        PairTask::Remove(step) => to_bytes(&removal_steps::run(services, context, step).await?),
    }
}
