//! The task of one operation on the cluster manager. It attempts the current step until that is done, has failed or has waited too long.

use super::calls::{self, Call};
use super::{ACTION, Attempt, change, follow, handover, rebuilt, switch};
use crate::CcrServices;
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_common::backoff::Backoff;
use tandem_common::env::clock::{self, Instant};
use tandem_common::units::format_time;
use tandem_common::{Context, Error, ErrorKind, Result, log};
use tandem_state::ClusterState;
use tandem_state::command::operations::Progress;
use tandem_state::operations::{Kind, Operation, Outcome, Step};

/// The shortest and the longest pause between two attempts.
const PAUSES: (Duration, Duration) = (Duration::from_millis(20), Duration::from_millis(500));
/// The deadline that one attempt passes on to what it calls.
const ATTEMPT_LIMIT: Duration = Duration::from_secs(120);
/// How often what a step waits for is committed.
const DETAIL_INTERVAL: Duration = Duration::from_secs(1);
/// How long a node may take to confirm that it is the cluster manager.
const CONFIRM_LIMIT: Duration = Duration::from_secs(3);
/// How much longer than its follower a leader waits, so that the follower gives up first and can say why.
const HANDOVER_MARGIN: Duration = Duration::from_secs(5);

/// Starts a task for each operation that has none.
pub(super) fn start_missing(services: &CcrServices, state: &ClusterState) {
    for operation in state.operations.running() {
        if services.operations.running.lock().insert(operation.id.clone()) {
            let (services, id) = (services.clone(), operation.id.clone());
            services.tasks.clone().spawn("operation", async move {
                while run_step(&services, &id).await.is_some() {}
                services.operations.running.lock().remove(&id);
            });
        }
    }
}

/// Returns the operation as it is committed, if it has not ended and this node is the cluster manager.
async fn current(cluster: &ClusterService, id: &str) -> Option<Arc<Operation>> {
    clock::timeout(CONFIRM_LIMIT, cluster.confirm_manager()).await?.ok()?;
    cluster.state().operations.running().find(|operation| operation.id == id).cloned()
}

/// Runs until the operation has left its current step. Returns `None` if there is nothing more to do on this node.
#[tandem_common::boxed]
async fn run_step(services: &CcrServices, id: &str) -> Option<()> {
    let first = current(&services.cluster, id).await?;
    let Some(step) = first.step() else { return end(services, &first).await };
    log::info!(id, kind = first.kind.as_str(), ?step, peer = first.peer.name, "a replication operation takes a step");
    let is_current = |state: &ClusterState| state.operations.get(id).is_ok_and(|now| now.step() == Some(step));
    let (began, mut noted, mut backoff) = (clock::now(), None::<Instant>, Backoff::new(PAUSES.0, PAUSES.1, Duration::ZERO));
    loop {
        let operation = current(&services.cluster, id).await?;
        if operation.step() != Some(step) {
            return Some(());
        }
        let moved = || Error::IllegalState { reason: "the operation has gone on".into() };
        let attempted = services.cluster.while_holds(attempt(services, &operation, step, began.elapsed()), is_current, moved).await;
        let progress = decide(&operation, step, attempted, began.elapsed());
        if let Progress::Wait(detail) = &progress {
            if *detail != operation.detail && noted.is_none_or(|noted| noted.elapsed() >= DETAIL_INTERVAL) {
                noted = Some(clock::now());
                // The next attempt brings a newer one.
                let _ = change(services, &operation, progress).await;
            }
        } else if change(services, &operation, progress).await.is_ok() {
            return Some(());
        }
        let waiting = Context::with_timeout(operation.subject.clone(), ACTION, backoff.step());
        services.cluster.wait_for(&waiting, |state| (!is_current(state)).then_some(())).await;
    }
}

#[tandem_common::boxed]
async fn attempt(services: &CcrServices, operation: &Operation, step: Step, waited: Duration) -> Result<Attempt> {
    let context = &Context::with_timeout(operation.subject.clone(), ACTION, ATTEMPT_LIMIT);
    match (step, operation.kind) {
        (Step::StopWrites, Kind::Handover) => handover::stop_writes(services, operation).await,
        (Step::Follow, Kind::Handover) => handover::follow(services, context, operation, waited).await,
        (Step::HandOver, _) => handover::wait_for_follower(services, operation).await,
        (Step::ReplacePeer, _) => rebuilt::ask_to_replace(services, context, operation).await.map(|()| Attempt::Done(None)),
        (Step::Follow, _) => follow::start(services, context, operation).await,
        (Step::CatchUp, _) => follow::catch_up(services, context, operation).await,
        (Step::Protect, _) => follow::protect(&services.cluster, operation),
        (Step::StopWrites, _) => switch::stop_writes(services, context, operation).await,
        (Step::Drain, _) => switch::drain(services, operation).await,
        (Step::Promote, _) => switch::promote(services, context, operation).await,
        (Step::Reverse, _) => switch::reverse(services, operation).await,
    }
}

/// Returns what to commit after an attempt. Pure.
fn decide(operation: &Operation, step: Step, attempted: Result<Attempt>, waited: Duration) -> Progress {
    let is_transient = |error: &Error| error.is_retryable() || matches!(error, Error::IllegalState { .. }) || error.status() == 503;
    let detail = match attempted {
        Ok(Attempt::Done(report)) => return Progress::Advance(report),
        Ok(Attempt::Waiting(detail)) => detail,
        Err(error) if error.is(ErrorKind::SwitchoverGivenUp) => return Progress::Stop(Outcome::Failed(error)),
        Err(error) if operation.is_committed() || is_transient(&error) => error.to_string(),
        Err(error) => return Progress::Stop(Outcome::Failed(error)),
    };
    let (name, limit) = match step {
        Step::StopWrites | Step::Drain | Step::HandOver => ("drain_timeout", operation.drain_timeout),
        _ => ("catch_up_timeout", operation.catch_up_timeout),
    };
    let margin = if operation.kind == Kind::Handover { HANDOVER_MARGIN } else { Duration::ZERO };
    if operation.is_committed() || waited < limit.saturating_add(margin) {
        return Progress::Wait(detail);
    }
    Progress::Stop(Outcome::Failed(Error::Timeout { reason: format!("[{name}] of [{}] has passed: {detail}", format_time(limit)) }))
}

/// Ends an operation that has failed or was cancelled. The leader is told first, so that it takes writes when a client sees the end.
async fn end(services: &CcrServices, operation: &Operation) -> Option<()> {
    let may_have_fenced = operation.has_done(Step::StopWrites) || operation.steps.get(operation.position) == Some(&Step::StopWrites);
    if operation.kind != Kind::Handover
        && may_have_fenced
        && switch::is_abandoned(&services.cluster.state(), operation)
        && let Err(error) = calls::call_peer::<()>(services, operation, &Call::Abandon(operation.id.clone())).await
    {
        log::warn!(id = operation.id, %error, "the leader was not told that a switch has ended; it asks by itself");
    }
    if let Some(Outcome::Failed(error)) = &operation.outcome {
        log::warn!(id = operation.id, kind = operation.kind.as_str(), %error, "a replication operation has failed");
    }
    change(services, operation, Progress::End).await.ok().map(drop)
}
