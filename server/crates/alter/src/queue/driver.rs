//! Starts the alter of the next index of a queue, whenever the one before has ended.

use super::{has_definitions, reason_to_skip};
use crate::plan::{self, SAMPLE_DOCUMENTS};
use crate::repeats::{self, EarlierRun, PIPELINE_HAS_RUN};
use crate::{ACTION, submit};
use futures::future::BoxFuture;
use std::sync::Arc;
use std::time::Duration;
use tandem_action::Services;
use tandem_action::workflow::{
    ATTEMPT_LIMIT, AbortCause, Attempt, OnError, Position, Progress, Workflow,
};
use tandem_api::alter::AlterRequest;
use tandem_common::env::clock;
use tandem_common::{Context, Error, Result, Subject};
use tandem_following::CcrServices;
use tandem_state::ClusterState;
use tandem_state::alter_queue::{AlterQueue, QueuedIndex};
use tandem_state::command::alter::{AlterCommand, QueueCommand, Turn};

/// How long the next index may be unable to start. Waiting holds nothing, and the disks may lack
/// room until the old indices of the earlier turns expire, after a day.
const WAIT_TIMEOUT: Duration = Duration::from_secs(2 * 24 * 60 * 60);

#[derive(Clone)]
pub(crate) struct QueueWorkflow(pub(crate) CcrServices);

impl Workflow for QueueWorkflow {
    type Record = AlterQueue;
    /// The number of pending indices, and whether one is being altered.
    type Step = (usize, bool);
    type Output = Turn;

    const NAME: &'static str = "alter-queue";
    const PAUSES: (Duration, Duration) = (Duration::from_millis(500), Duration::from_secs(30));
    const INTERRUPTS: bool = true;

    fn node(&self) -> &Services {
        &self.0
    }

    fn running(state: &ClusterState) -> Vec<(&String, &Arc<AlterQueue>)> {
        state
            .alter_queues
            .iter()
            .filter(|(_, queue)| queue.is_running())
            .collect()
    }

    fn position(queue: &AlterQueue) -> Position<Self::Step> {
        Position {
            step: (queue.pending.len(), queue.current.is_some()),
            detail: queue.detail.clone(),
            since_millis: None,
            timeout: None,
        }
    }

    fn attempt<'a>(
        &'a self,
        _name: &'a str,
        queue: &'a mut AlterQueue,
        _waited: Duration,
    ) -> BoxFuture<'a, Result<Attempt<Turn>>> {
        Box::pin(async move {
            let (None, Some(next)) = (&queue.current, queue.pending.front()) else {
                return Ok(Attempt::Settled);
            };
            let context = Context::with_timeout(Subject::Node, ACTION, ATTEMPT_LIMIT);
            let attempt = decide(&self.0, &context, next, &queue.request)
                .await
                .unwrap_or_else(|error| Attempt::Waiting(error.to_string()));

            let is_overdue = queue
                .waiting_since_millis
                .is_some_and(|since| clock::wall_since(since) >= WAIT_TIMEOUT);
            Ok(match attempt {
                Attempt::Waiting(blocker) if is_overdue => {
                    Attempt::Abort(AbortCause::NeverStarted(WAIT_TIMEOUT, blocker))
                }
                attempt => attempt,
            })
        })
    }

    fn on_error(_queue: &AlterQueue, _error: &Error) -> OnError {
        OnError::Retry
    }

    fn commit<'a>(
        &'a self,
        name: &'a str,
        queue: AlterQueue,
        progress: Progress<Turn>,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let Some(next) = queue.pending.front() else {
                return Ok(());
            };
            let turn = match progress {
                Progress::Advance(turn) => turn,
                Progress::Wait(cause) => Turn::Wait(cause),
                Progress::Retreat(cause) => Turn::Fail(cause.to_string()),
            };
            let command = QueueCommand::Turn {
                id: queue.id.clone(),
                index: next.name.clone(),
                turn,
            };
            submit(
                &self.0,
                &Context::background(ACTION),
                AlterCommand::Queue(name.to_owned(), command),
            )
            .await?;
            Ok(())
        })
    }
}

#[tandem_common::boxed]
async fn decide(
    services: &CcrServices,
    context: &Context,
    next: &QueuedIndex,
    request: &str,
) -> Result<Attempt<Turn>> {
    let state = services.cluster.state();
    let Some(index) = state
        .indices
        .get(&next.name)
        .filter(|index| index.creation_date == next.creation_date)
    else {
        return Ok(Attempt::Done(Turn::Skip("it was deleted".to_owned())));
    };
    if !state.is_leader_index(index) {
        return Ok(Attempt::Abort(AbortCause::LeaderChanged));
    }

    let request: AlterRequest =
        serde_json::from_str(request).map_err(|error| Error::internal(error.to_string()))?;

    // Another alter may have run the pipeline since the plan.
    if let Some(run) = repeats::listed_run(&state, index, &request) {
        if run == EarlierRun::Same && has_definitions(&state, index, &request) {
            return Ok(Attempt::Done(Turn::Skip(PIPELINE_HAS_RUN.to_owned())));
        }
        return Ok(Attempt::Abort(AbortCause::Failed(Error::illegal_argument(
            run.blocker(&request),
        ))));
    }

    match reason_to_skip(services, index, &request) {
        Ok(None) => {}
        Ok(Some(reason)) => return Ok(Attempt::Done(Turn::Skip(reason))),
        // The index has changed since the plan, and the request no longer fits it.
        Err(error) => return Ok(Attempt::Abort(AbortCause::Failed(error))),
    }

    let (plan, start) =
        plan::make(services, context, &next.name, &request, SAMPLE_DOCUMENTS).await?;
    Ok(if plan.blockers.is_empty() {
        Attempt::Done(Turn::Start(start))
    } else {
        Attempt::Waiting(plan.blockers.join("; "))
    })
}
