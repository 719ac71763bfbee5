//! A drill as a workflow: choose a consistent point, wait for the shards of the branch, and watch
//! it until its time to live has passed.

use super::{ACTION, observe, point, submit};
use futures::future::BoxFuture;
use std::sync::Arc;
use std::time::Duration;
use tandem_action::Services;
use tandem_action::workflow::{
    AbortCause, Attempt, OnError, Position, Progress, Timeout, Workflow,
};
use tandem_common::env::clock;
use tandem_common::{Context, Error, Result, Subject};
use tandem_following::CcrServices;
use tandem_state::ClusterState;
use tandem_state::command::drills::DrillCommand;
use tandem_state::drills::{Drill, Ending, Phase};

/// The least time that an attempt to choose a consistent point gets.
const ATTEMPT_MIN: Duration = Duration::from_secs(2);
/// A branch with less time left is looked at often, so that it ends on time. It is above the
/// interval of a settled step.
const ENDING_MILLIS: i64 = 15_000;

/// The workflow of drills.
#[derive(Clone)]
pub(super) struct Drilling(pub(super) CcrServices);

impl Workflow for Drilling {
    type Record = Drill;
    type Step = Phase;
    type Output = ();

    const NAME: &'static str = "rehearsal";
    const PAUSES: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(1));
    const INTERRUPTS: bool = true;

    fn node(&self) -> &Services {
        &self.0
    }

    fn running(state: &ClusterState) -> Vec<(&String, &Arc<Drill>)> {
        state
            .drills
            .running()
            .map(|drill| (&drill.id, drill))
            .collect()
    }

    fn position(record: &Drill) -> Position<Phase> {
        let timeout = (record.phase != Phase::Open).then_some(Timeout {
            name: "timeout",
            limit: record.terms.timeout,
            margin: Duration::ZERO,
        });
        Position {
            step: record.phase,
            detail: record.detail.clone(),
            since_millis: Some(record.started_millis),
            timeout,
        }
    }

    fn attempt<'a>(
        &'a self,
        _id: &'a str,
        record: &'a mut Drill,
        waited: Duration,
    ) -> BoxFuture<'a, Result<Attempt<()>>> {
        Box::pin(async move {
            match record.phase {
                Phase::Choosing => self.create_branch(record, waited).await,
                Phase::Filling => Ok(filled(&self.0.cluster.state(), record)),
                Phase::Open | Phase::Ended(_) => {
                    record.observed = observe::observe(&self.0, record).await;
                    Ok(
                        match record
                            .expires_millis()
                            .map_or(0, |expires| expires.saturating_sub(clock::wall_millis()))
                        {
                            ..=0 => Attempt::Done(()),
                            1..ENDING_MILLIS => Attempt::Waiting(String::new()),
                            _ => Attempt::Settled,
                        },
                    )
                }
            }
        })
    }

    fn on_error(record: &Drill, error: &Error) -> OnError {
        let is_permanent = matches!(
            error,
            Error::IllegalArgument { .. }
                | Error::Validation { .. }
                | Error::ResourceNotFound { .. }
                | Error::InvalidIndexName { .. }
                | Error::InvalidAliasName { .. }
        );
        if is_permanent && record.phase != Phase::Open {
            OnError::Abort
        } else {
            OnError::Retry
        }
    }

    fn commit<'a>(
        &'a self,
        id: &'a str,
        record: Drill,
        progress: Progress<()>,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let id = id.to_owned();
            let Drill {
                phase, observed, ..
            } = record;
            let command = match (progress, phase) {
                // The attempt has committed the branch, because it has to know why that fails.
                (Progress::Advance(()), Phase::Choosing) => return Ok(()),
                (Progress::Advance(()), Phase::Filling) => DrillCommand::Open(id),
                (Progress::Advance(()), Phase::Open | Phase::Ended(_)) => DrillCommand::End {
                    id,
                    ending: Ending::Ttl,
                    detail: "its time to live has passed".to_owned(),
                    observed,
                },
                (Progress::Wait(detail), _) => DrillCommand::Note(id, phase, detail, observed),
                (Progress::Retreat(cause), _) => DrillCommand::End {
                    id,
                    ending: Ending::Failure,
                    detail: cause.to_string(),
                    observed,
                },
            };
            submit(&self.0, &Context::background(ACTION), command).await?;
            Ok(())
        })
    }

    fn has_news(id: &str, _before: &ClusterState, now: &ClusterState) -> bool {
        now.drills.get(id).is_ok_and(|one| {
            one.phase == Phase::Filling && matches!(filled(now, one), Attempt::Done(()))
        })
    }
}

impl Drilling {
    async fn create_branch(&self, drill: &Drill, waited: Duration) -> Result<Attempt<()>> {
        let limit = drill.terms.timeout.saturating_sub(waited).max(ATTEMPT_MIN);
        let context = Context::with_timeout(Subject::Node, ACTION, limit);
        let chosen = clock::timeout(limit, point::choose(&self.0, &context, drill, waited)).await;
        let branch = chosen.unwrap_or_else(|| {
            Err(Error::Timeout {
                reason: "the shards have not reached a consistent point".into(),
            })
        })?;
        submit(
            &self.0,
            &Context::background(ACTION),
            DrillCommand::Branch(branch),
        )
        .await
        .map(|_| Attempt::Done(()))
    }
}

/// Checks whether all shards of a branch have started. Only the node with the pinned commit can
/// fill one, so a failure is final. Pure.
fn filled(state: &ClusterState, drill: &Drill) -> Attempt<()> {
    let Some(index) = state
        .branch_of(drill)
        .find(|index| !index.all_shards_have_started())
    else {
        return Attempt::Done(());
    };
    let mut unassigned = state
        .shards(&index.uuid)
        .iter()
        .flatten()
        .filter_map(|copy| copy.unassigned.as_ref());
    match unassigned.find(|why| why.failed_attempts > 0) {
        Some(why) => Attempt::Abort(AbortCause::ShardFailed {
            index: index.name.clone(),
            details: why.details.clone(),
        }),
        None => Attempt::Waiting("the shards of the branch are starting".to_owned()),
    }
}
