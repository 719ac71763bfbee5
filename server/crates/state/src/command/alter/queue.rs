//! The commands of an alter of several indices.
//!
//! A run starts and ends in the same command that moves its queue on, so no index is altered twice
//! or left out after an election.

use super::{StartAlter, retreat};
use crate::ClusterState;
use crate::alter::{Alter, AlterStep, final_name};
use crate::alter_queue::{AlterQueue, QueueStop};
use crate::command::Facts;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::{Error, Result};

const RUNNING_MAX: usize = 8;
const ENDED_MAX: usize = 10;

/// A change of one queue.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum QueueCommand {
    /// Creates the record.
    Start(Box<AlterQueue>),
    /// What the driver has decided about the next index of the queue with this id, which has this
    /// name.
    Turn {
        /// The id of the queue.
        id: String,
        /// The name of its next index.
        index: String,
        /// The decision.
        turn: Turn,
    },
    /// Sets the documents per second, and the longest hold if one is given, for the current run and
    /// all later ones.
    Throttle(Option<u32>, Option<Duration>),
    /// Gives up the current run, and starts no other.
    Cancel,
}

/// What happens to the next index of a queue.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Turn {
    /// Its alter starts.
    Start(Box<StartAlter>),
    /// It is left as it is, for this reason.
    Skip(String),
    /// It cannot start yet, for this reason.
    Wait(String),
    /// It cannot start at all, for this reason.
    Fail(String),
}

impl QueueCommand {
    pub(super) fn apply(
        &self,
        state: &mut ClusterState,
        facts: &mut Facts,
        name: &str,
    ) -> Result<()> {
        let running = state
            .alter_queues
            .get(name)
            .filter(|queue| queue.is_running());
        let mut queue = match (self, running) {
            (Self::Start(_), Some(_)) => {
                return Err(Error::illegal_argument(format!(
                    "[{name}] is being altered already"
                )));
            }
            (Self::Start(queue), None) => AlterQueue {
                started_millis: facts.at_millis,
                ..AlterQueue::clone(queue)
            },
            (_, Some(queue)) => AlterQueue::clone(queue),
            (_, None) => return Err(Error::illegal_argument("the alter has ended")),
        };

        match self {
            Self::Start(_) => make_room(state)?,
            Self::Turn { id, index, turn } => {
                let is_next = queue.id == *id
                    && queue.current.is_none()
                    && queue
                        .pending
                        .front()
                        .is_some_and(|next| next.name == *index);
                if !is_next {
                    return Err(Error::IllegalState {
                        reason: format!("the alter of [{name}] has gone on"),
                    });
                }
                turn.apply(state, facts, &mut queue, index)?;
            }
            Self::Throttle(rate, max_hold) => {
                queue.documents_per_second = *rate;
                queue.max_hold = max_hold.or(queue.max_hold);
                if let Some(alter) = current_run(state, &queue) {
                    alter.options.documents_per_second = *rate;
                    alter.options.max_hold = max_hold.unwrap_or(alter.options.max_hold);
                }
            }
            Self::Cancel => {
                queue.stop.get_or_insert(QueueStop::Cancelled);
                if let Some(alter) = current_run(state, &queue) {
                    retreat(alter, None);
                }
            }
        }

        end_if_over(&mut queue, facts);
        state.alter_queues.insert(name.to_owned(), Arc::new(queue));
        Ok(())
    }

    /// Returns the staged name of the index that it creates.
    pub(super) fn new_index(&self) -> Option<&String> {
        if let Self::Turn {
            turn: Turn::Start(start),
            ..
        } = self
        {
            Some(&start.target.name)
        } else {
            None
        }
    }
}

impl Turn {
    fn apply(
        &self,
        state: &mut ClusterState,
        facts: &mut Facts,
        queue: &mut AlterQueue,
        index: &str,
    ) -> Result<()> {
        match self {
            Self::Wait(detail) => {
                queue.detail.clone_from(detail);
                queue.waiting_since_millis.get_or_insert(facts.at_millis);
                return Ok(());
            }
            Self::Fail(reason) => {
                queue.stop = Some(QueueStop::Failed {
                    index: index.to_owned(),
                    reason: reason.clone(),
                });
                return Ok(());
            }
            Self::Skip(reason) => queue.skipped.push((index.to_owned(), reason.clone())),
            Self::Start(start) => {
                // The throttle may have changed since the run was planned.
                let mut start = StartAlter::clone(start);
                start.options.documents_per_second = queue.documents_per_second;
                start.options.max_hold = queue.max_hold.unwrap_or(start.options.max_hold);
                start.apply(state, facts)?;
                queue.current =
                    Some((final_name(&start.target.name).to_owned(), start.target.uuid));
            }
        }
        queue.pending.pop_front();
        queue.detail.clear();
        queue.waiting_since_millis = None;
        Ok(())
    }
}

/// Refuses a further queue if too many run, and forgets the oldest ones that have ended.
fn make_room(state: &mut ClusterState) -> Result<()> {
    if state
        .alter_queues
        .values()
        .filter(|queue| queue.is_running())
        .count()
        >= RUNNING_MAX
    {
        return Err(Error::illegal_argument(format!(
            "at most [{RUNNING_MAX}] patterns, aliases or data streams are altered at once"
        )));
    }
    let mut ended: Vec<_> = state
        .alter_queues
        .iter()
        .filter_map(|(name, queue)| Some((queue.ended_millis?, name.clone())))
        .collect();
    ended.sort();
    for (_, name) in ended.iter().rev().skip(ENDED_MAX) {
        state.alter_queues.remove(name);
    }
    Ok(())
}

fn current_run<'s>(state: &'s mut ClusterState, queue: &AlterQueue) -> Option<&'s mut Alter> {
    let (index, target) = queue.current.as_ref()?;
    state
        .alters
        .get_mut(index)
        .filter(|alter| alter.target == *target)
        .map(Arc::make_mut)
}

fn end_if_over(queue: &mut AlterQueue, facts: &Facts) {
    if queue.current.is_none() && (queue.pending.is_empty() || queue.stop.is_some()) {
        queue.ended_millis = Some(facts.at_millis);
        queue.detail.clear();
        queue.waiting_since_millis = None;
    }
}

/// Moves the queue on whose current run has just ended, if there is one.
pub(super) fn note_end(state: &mut ClusterState, facts: &Facts, alter: &Alter) {
    let was_deleted = state.live_index(&alter.source).is_none();
    let is_waiting = |queue: &&mut Arc<AlterQueue>| {
        queue
            .current
            .as_ref()
            .is_some_and(|(_, target)| *target == alter.target)
    };
    let Some(queue) = state
        .alter_queues
        .values_mut()
        .find(is_waiting)
        .map(Arc::make_mut)
    else {
        return;
    };
    let Some((index, _)) = queue.current.take() else {
        return;
    };

    match (alter.step, &alter.failure) {
        // Retention deletes old indices all the time.
        (AlterStep::Retreat, _) if was_deleted => {
            queue.skipped.push((index, "it was deleted".to_owned()))
        }
        (AlterStep::Retreat, None) => queue
            .skipped
            .push((index, "its alter was cancelled".to_owned())),
        (AlterStep::Retreat, Some(reason)) => {
            queue.stop = Some(QueueStop::Failed {
                index,
                reason: reason.clone(),
            })
        }
        _ => queue.altered.push(index),
    }
    end_if_over(queue, facts);
}
