//! Operations as a workflow: what each step does, how long it may wait, and which errors end it.

use super::{ACTION, Attempt, change, follow, handover, rebuilt, switch};
use crate::election;
use crate::peers::calls::{self, Abandon};
use futures::future::BoxFuture;
use std::sync::Arc;
use std::time::Duration;
use tandem_action::Services;
use tandem_action::workflow::{ATTEMPT_LIMIT, OnError, Position, Progress, Timeout, Workflow};
use tandem_common::{Context, Error, ErrorClass, ErrorKind, Result, log};
use tandem_following::CcrServices;
use tandem_state::ClusterState;
use tandem_state::command::operations::Progress as Change;
use tandem_state::operations::{Kind, Operation, Outcome, Report, Step};

/// How much longer than its follower a leader waits, so that the follower gives up first and can
/// say why.
const HANDOVER_MARGIN: Duration = Duration::from_secs(5);

#[derive(Clone)]
pub(super) struct Operations(pub(super) CcrServices);

impl Workflow for Operations {
    type Record = Operation;
    /// `None` is the retreat of an operation that has failed or was cancelled.
    type Step = Option<Step>;
    type Output = Option<Report>;

    const NAME: &'static str = "operation";
    const PAUSES: (Duration, Duration) = (Duration::from_millis(20), Duration::from_millis(500));
    const INTERRUPTS: bool = true;

    fn node(&self) -> &Services {
        &self.0
    }

    fn running(state: &ClusterState) -> Vec<(&String, &Arc<Operation>)> {
        state
            .operations
            .running()
            .map(|operation| (&operation.id, operation))
            .collect()
    }

    fn position(operation: &Operation) -> Position<Option<Step>> {
        let step = operation.step();
        let (name, limit) = match step {
            Some(Step::StopWrites | Step::Drain | Step::HandOver) => {
                ("drain_timeout", operation.drain_timeout)
            }
            _ => ("catch_up_timeout", operation.catch_up_timeout),
        };
        let margin = if operation.kind == Kind::Handover {
            HANDOVER_MARGIN
        } else {
            Duration::ZERO
        };
        let timeout = (!operation.is_committed()).then_some(Timeout {
            name,
            limit,
            margin,
        });
        Position {
            step,
            detail: operation.detail.clone(),
            since_millis: None,
            timeout,
        }
    }

    fn attempt<'a>(
        &'a self,
        _id: &'a str,
        operation: &'a mut Operation,
        waited: Duration,
    ) -> BoxFuture<'a, Result<Attempt>> {
        attempt_step(&self.0, operation, waited)
    }

    fn on_error(operation: &Operation, error: &Error) -> OnError {
        decide_on_error(error, operation.is_committed())
    }

    fn commit<'a>(
        &'a self,
        _id: &'a str,
        operation: Operation,
        progress: Progress<Option<Report>>,
    ) -> BoxFuture<'a, Result<()>> {
        let next = match progress {
            Progress::Advance(_) if operation.step().is_none() => Change::End,
            Progress::Advance(report) => Change::Advance(report),
            Progress::Wait(detail) => Change::Wait(detail),
            Progress::Retreat(cause) => Change::Stop(Outcome::Failed(cause.into_error())),
        };
        Box::pin(async move { change(&self.0, &operation, next).await })
    }
}

/// Writes may be stopped, so only an error that is known to be transient is retried. Once the
/// promotion has begun there is no retreat, unless the other cluster has given up. Pure.
fn decide_on_error(error: &Error, is_committed: bool) -> OnError {
    if error.is(ErrorKind::SwitchoverGivenUp) {
        return OnError::Abort;
    }
    let is_transient = error.is_retryable()
        || matches!(error, Error::IllegalState { .. })
        || error.class() == ErrorClass::Unavailable;
    if is_committed || is_transient {
        OnError::Retry
    } else {
        OnError::Abort
    }
}

#[tandem_common::boxed]
async fn attempt_step(
    services: &CcrServices,
    operation: &Operation,
    waited: Duration,
) -> Result<Attempt> {
    let Some(step) = operation.step() else {
        return Ok(retreat(services, operation).await);
    };
    let context = &Context::with_timeout(operation.subject.clone(), ACTION, ATTEMPT_LIMIT);
    let cut_short = match operation.kind {
        Kind::Handover => handover::outlast_follower(services, operation, waited).await?,
        Kind::Switchover | Kind::Failback => {
            switch::end_without_leader(services, operation, waited).map(|()| None)?
        }
        Kind::Rejoin => None,
    };
    if let Some(attempt) = cut_short {
        return Ok(attempt);
    }

    match (step, operation.kind) {
        (Step::StopWrites, Kind::Handover) => handover::stop_writes(services, operation).await,
        (Step::Follow, Kind::Handover) => {
            handover::follow(services, context, operation, waited).await
        }
        (Step::HandOver, _) => handover::wait_for_follower(services, operation).await,
        (Step::ReplacePeer, _) => rebuilt::ask_to_replace(services, context, operation)
            .await
            .map(|()| Attempt::Done(None)),
        (Step::Follow, _) => follow::start(services, context, operation).await,
        (Step::CatchUp, _) => follow::catch_up(services, context, operation).await,
        (Step::Protect, _) => follow::protect(&services.cluster, operation),
        (Step::StopWrites, _) => switch::stop_writes(services, context, operation).await,
        (Step::Drain, _) => switch::drain(services, operation).await,
        (Step::Promote, _) => switch::promote(services, context, operation).await,
        (Step::Reverse, _) => switch::reverse(services, operation).await,
    }
}

/// Tells the leader that an operation has failed or was cancelled, so that it takes writes when a
/// client sees the end.
async fn retreat(services: &CcrServices, operation: &Operation) -> Attempt {
    if let Some(group) = operation.scope.group()
        && operation.has_done(Step::Drain)
        && let Err(error) = election::reclaim::drop_claim(services, group).await
    {
        log::warn!(id = operation.id, %error, "the claim of a switchover that has ended stays until it expires");
    }

    let may_have_fenced = operation.has_done(Step::StopWrites)
        || operation.steps.get(operation.position) == Some(&Step::StopWrites);
    if operation.kind != Kind::Handover
        && may_have_fenced
        && switch::is_abandoned(&services.cluster.state(), operation)
        && let Err(error) =
            calls::call_peer(services, operation, Abandon(operation.id.clone())).await
    {
        log::warn!(id = operation.id, %error, "the leader was not told that a switch has ended; it asks by itself");
    }
    if let Some(Outcome::Failed(error)) = &operation.outcome {
        log::warn!(id = operation.id, kind = operation.kind.as_str(), %error, "a replication operation has failed");
    }
    Attempt::Done(None)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_other_cluster_aborts_a_switchover_whose_promotion_has_begun() {
        for (error, before, after) in [
            (Error::unreachable(""), OnError::Retry, OnError::Retry),
            (
                ErrorKind::NotAMember.because(""),
                OnError::Retry,
                OnError::Retry,
            ),
            (
                Error::IllegalState {
                    reason: String::new(),
                },
                OnError::Retry,
                OnError::Retry,
            ),
            (Error::internal(""), OnError::Abort, OnError::Retry),
            (
                ErrorKind::SwitchoverNotAllowed.because(""),
                OnError::Abort,
                OnError::Retry,
            ),
            (
                ErrorKind::SwitchoverGivenUp.because(""),
                OnError::Abort,
                OnError::Abort,
            ),
        ] {
            assert_eq!(
                [false, true].map(|is_committed| decide_on_error(&error, is_committed)),
                [before, after],
                "{error:?}"
            );
        }
    }
}
