//! The driver of durable workflows, such as a switchover or a migration.
//!
//! A workflow keeps a record of each run in the cluster state, so a run outlives its client, a
//! restart and an election. A request plans the run and stores the record. The cluster manager then
//! attempts the current step until it is done or aborted, and an aborted run retreats. A step
//! aborts by returning an [`AbortCause`]. For an error, [`Workflow::on_error`] decides, and the
//! driver aborts a step that passes its timeout. A request cancels a run by committing its retreat.
//!
//! Every step must bear being repeated, and being dropped at any await.

mod abort_cause;

pub use abort_cause::AbortCause;

use crate::Services;
use futures::future::BoxFuture;
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Action, Backoff, Context, Error, Reconciler, Result, Subject, log, retry};
use tandem_state::ClusterState;

const ACTION: Action = Action("internal:replication/workflow");
/// The deadline that one attempt passes on to what it calls.
pub const ATTEMPT_LIMIT: Duration = Duration::from_secs(120);
/// How long a node may take to confirm that it is the cluster manager.
const CONFIRM_LIMIT: Duration = Duration::from_secs(3);
/// How often a node checks whether it has become the cluster manager, while a run has not ended.
const MANAGER_INTERVAL: Duration = Duration::from_millis(500);
/// How often a settled step is attempted.
const SETTLED_INTERVAL: Duration = Duration::from_secs(10);
/// How often what a step waits for is committed.
const DETAIL_INTERVAL: Duration = Duration::from_secs(1);
/// The shortest and the longest pause before a request decides again.
const CONFLICT_PAUSES: (Duration, Duration) =
    (Duration::from_millis(5), Duration::from_millis(500));

/// A kind of workflow. The implementing type holds the services that its steps need.
pub trait Workflow: Clone + Send + Sync + 'static {
    /// What the cluster state keeps of one run.
    type Record: Clone + PartialEq + Send + Sync;
    /// Tells the steps of a run apart.
    type Step: Copy + Debug + PartialEq + Send + Sync;
    /// What a step that is done passes to [`Self::commit`].
    type Output: Send;

    /// The name of its tasks.
    const NAME: &'static str;
    /// The shortest and the longest pause between two attempts.
    const PAUSES: (Duration, Duration);
    /// Whether an attempt is dropped as soon as its run leaves the step. Otherwise the next step
    /// waits for its end.
    const INTERRUPTS: bool;

    /// The services of this node.
    fn node(&self) -> &Services;

    /// Returns the runs that have not ended, each with its id.
    fn running(state: &ClusterState) -> Vec<(&String, &Arc<Self::Record>)>;

    /// Returns where a run stands.
    fn position(record: &Self::Record) -> Position<Self::Step>;

    /// Attempts the current step, which has lasted for `waited`. What it changes in `record` is
    /// committed, whatever the outcome.
    fn attempt<'a>(
        &'a self,
        id: &'a str,
        record: &'a mut Self::Record,
        waited: Duration,
    ) -> BoxFuture<'a, Result<Attempt<Self::Output>>>;

    /// Decides what follows an error of an attempt, by its variant, kind or class.
    fn on_error(record: &Self::Record, error: &Error) -> OnError;

    /// Commits the progress of a run. It must fail if the run has left the step of `record`.
    fn commit<'a>(
        &'a self,
        id: &'a str,
        record: Self::Record,
        progress: Progress<Self::Output>,
    ) -> BoxFuture<'a, Result<()>>;

    /// Whether a change of the cluster state ends the pause between two attempts. A change of the
    /// step always does.
    fn has_news(_id: &str, _before: &ClusterState, _now: &ClusterState) -> bool {
        false
    }
}

/// Where a run stands.
pub struct Position<Step> {
    /// The step to attempt.
    pub step: Step,
    /// What the step waits for, as last committed.
    pub detail: String,
    /// When the step began, in epoch milliseconds. If the record does not say, each cluster manager
    /// counts from its first attempt.
    pub since_millis: Option<i64>,
    /// `None` for a step that waits as long as it takes.
    pub timeout: Option<Timeout>,
}

/// How long a step may wait before its run retreats.
#[derive(Clone, Copy)]
pub struct Timeout {
    /// The parameter of the request that has set `limit`.
    pub name: &'static str,
    /// As the request has set it.
    pub limit: Duration,
    /// How much longer it waits in fact.
    pub margin: Duration,
}

/// The result of one attempt at a step.
pub enum Attempt<Output> {
    /// The run goes on to its next step.
    Done(Output),
    /// With what it waits for, which may be empty.
    Waiting(String),
    /// With why this node can take no step of the run. It could not retreat either, so the timeout
    /// does not apply.
    Impossible(String),
    /// The run stays in this step until a request moves it.
    Settled,
    /// The step cannot succeed, so the run retreats.
    Abort(AbortCause),
}

/// What follows an error of an attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnError {
    /// The step is attempted again, until its timeout.
    Retry,
    /// The run retreats at once.
    Abort,
}

/// What is committed after an attempt.
#[derive(Debug, PartialEq)]
pub enum Progress<Output> {
    /// The step is done.
    Advance(Output),
    /// With what the step waits for, which may be empty.
    Wait(String),
    /// The step is aborted.
    Retreat(AbortCause),
}

/// Drives the runs of a workflow whenever this node is the cluster manager.
pub fn start<W: Workflow>(workflow: W) {
    let tasks = workflow.node().tasks.clone();
    let cluster = workflow.node().cluster.clone();
    let mut drivers = Reconciler::restarting(&tasks, W::NAME);
    tasks.spawn("workflows", async move {
        let reconcile = |state: &ClusterState| {
            let running = W::running(state);
            let driven = if cluster.is_manager() {
                running.as_slice()
            } else {
                &[]
            };
            let wanted = driven.iter().map(|&(id, _)| (id.clone(), ()));
            drivers.reconcile(wanted, |id, ()| drive(workflow.clone(), id.clone()));
            if running.is_empty() {
                SETTLED_INTERVAL
            } else {
                MANAGER_INTERVAL
            }
        };
        cluster.for_each_state(reconcile).await;
    });
}

/// Runs the part of a request that reads a record and commits a change of it. The driver may commit
/// at any time, so a request that has lost against it decides again.
pub async fn retry_on_conflict<F: Future<Output = Result<()>>>(
    context: &Context,
    change: impl FnMut() -> F,
) -> Result<()> {
    let backoff = Backoff::new(CONFLICT_PAUSES.0, CONFLICT_PAUSES.1, CONFLICT_PAUSES.0);
    let is_conflict =
        |error: &Error| error.is_version_conflict() || matches!(error, Error::IllegalState { .. });
    retry(backoff, change, |error| {
        is_conflict(error) && !context.remaining().is_zero()
    })
    .await
}

async fn drive<W: Workflow>(workflow: W, id: String) {
    let mut next = confirmed_state(&workflow.node().cluster).await;
    while let Some(state) = next {
        next = run_step(&workflow, &id, state).await;
    }
}

/// Returns the committed state if this node is the cluster manager. A deposed one must not stop or
/// allow writes anywhere.
async fn confirmed_state(cluster: &ClusterService) -> Option<Arc<ClusterState>> {
    clock::timeout(CONFIRM_LIMIT, cluster.confirm_manager())
        .await?
        .ok()?;
    Some(cluster.state())
}

fn find<W: Workflow>(state: &ClusterState, id: &str) -> Option<Arc<W::Record>> {
    W::running(state)
        .into_iter()
        .find(|(other, _)| other.as_str() == id)
        .map(|(_, record)| Arc::clone(record))
}

fn step_of<W: Workflow>(state: &ClusterState, id: &str) -> Option<W::Step> {
    find::<W>(state, id).map(|record| W::position(&record).step)
}

/// Repeats the step that a run has in `state`. Returns a state in which it has another, or `None`
/// if this node has nothing more to do.
async fn run_step<W: Workflow>(
    workflow: &W,
    id: &str,
    mut state: Arc<ClusterState>,
) -> Option<Arc<ClusterState>> {
    let cluster = &workflow.node().cluster;
    let step = step_of::<W>(&state, id)?;
    log::info!(workflow = W::NAME, id, ?step, "a workflow takes a step");

    let is_current = |now: &ClusterState| step_of::<W>(now, id) == Some(step);
    let began = clock::now();
    let mut committed: Option<Instant> = None;
    let mut backoff = Backoff::new(W::PAUSES.0, W::PAUSES.1, Duration::ZERO);

    while is_current(&state) {
        let seen = find::<W>(&state, id)?;
        let mut record = (*seen).clone();
        let Position {
            detail,
            since_millis,
            timeout,
            ..
        } = W::position(&seen);
        let waited = || since_millis.map_or_else(|| began.elapsed(), clock::wall_since);

        let moved = || Error::IllegalState {
            reason: format!("the {} has gone on", W::NAME),
        };
        let attempt = workflow.attempt(id, &mut record, waited());
        let attempted = cluster
            .while_holds(attempt, |now| !W::INTERRUPTS || is_current(now), moved)
            .await;

        let pause = if matches!(attempted, Ok(Attempt::Settled)) && detail.is_empty() {
            SETTLED_INTERVAL
        } else {
            backoff.step()
        };
        let progress = decide(attempted, timeout, waited(), |error| {
            W::on_error(&seen, error)
        });

        // A changed record is committed at once. A changed detail is only for display, so it is
        // committed at intervals.
        let is_due = match &progress {
            Progress::Wait(now) => {
                record != *seen
                    || (*now != detail
                        && committed.is_none_or(|at| at.elapsed() >= DETAIL_INTERVAL))
            }
            Progress::Advance(_) | Progress::Retreat(_) => true,
        };
        if is_due {
            committed = Some(clock::now());
            // If it fails, the step is attempted again, or has been left.
            let _ = workflow.commit(id, record, progress).await;
        }

        // The next attempt again needs a quorum to confirm this cluster manager.
        let pausing = Context::with_timeout(Subject::Node, ACTION, pause);
        cluster
            .wait_until(&pausing, |now| {
                !is_current(now) || W::has_news(id, &state, now)
            })
            .await;
        state = confirmed_state(cluster).await?;
    }
    Some(state)
}

/// Returns what to commit after an attempt. Pure.
fn decide<Output>(
    attempted: Result<Attempt<Output>>,
    timeout: Option<Timeout>,
    waited: Duration,
    on_error: impl FnOnce(&Error) -> OnError,
) -> Progress<Output> {
    let detail = match attempted {
        Ok(Attempt::Done(output)) => return Progress::Advance(output),
        Ok(Attempt::Impossible(detail)) => return Progress::Wait(detail),
        Ok(Attempt::Settled) => return Progress::Wait(String::new()),
        Ok(Attempt::Abort(cause)) => return Progress::Retreat(cause),
        Ok(Attempt::Waiting(detail)) => detail,
        Err(error) => match on_error(&error) {
            OnError::Abort => return Progress::Retreat(AbortCause::Failed(error)),
            OnError::Retry => error.to_string(),
        },
    };

    match timeout.filter(|timeout| waited >= timeout.limit.saturating_add(timeout.margin)) {
        Some(Timeout { name, limit, .. }) => Progress::Retreat(AbortCause::TimedOut {
            parameter: name,
            limit,
            detail,
        }),
        None => Progress::Wait(detail),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_retreats_only_if_it_is_aborted_or_after_its_timeout() {
        let limit = Duration::from_secs(5);
        let timeout = Some(Timeout {
            name: "drain_timeout",
            limit,
            margin: Duration::from_secs(1),
        });
        let permanent = || Error::illegal_argument("refused");
        let transient = || Error::Timeout {
            reason: "lag".into(),
        };
        let on_error = |error: &Error| {
            if error.is_permanent() {
                OnError::Abort
            } else {
                OnError::Retry
            }
        };
        let wait = || Progress::Wait("lag".into());
        let late = || {
            Progress::Retreat(AbortCause::TimedOut {
                parameter: "drain_timeout",
                limit,
                detail: "lag".into(),
            })
        };
        for (attempted, timeout, seconds, progress) in [
            (Ok(Attempt::Done(7)), timeout, 9, Progress::Advance(7)),
            (Ok(Attempt::Waiting("lag".into())), timeout, 5, wait()),
            (Ok(Attempt::Waiting("lag".into())), timeout, 6, late()),
            (Ok(Attempt::Waiting("lag".into())), None, 9, wait()),
            (Ok(Attempt::Impossible("lag".into())), timeout, 9, wait()),
            (
                Ok(Attempt::Abort(AbortCause::DiskFull)),
                None,
                0,
                Progress::Retreat(AbortCause::DiskFull),
            ),
            (Err(transient()), timeout, 0, wait()),
            (Err(transient()), timeout, 9, late()),
            (
                Err(permanent()),
                None,
                0,
                Progress::Retreat(AbortCause::Failed(permanent())),
            ),
        ] {
            assert_eq!(
                decide(attempted, timeout, Duration::from_secs(seconds), on_error),
                progress
            );
        }
    }
}
