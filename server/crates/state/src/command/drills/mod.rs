//! The commands of drills. A command about a phase names it, so a late one changes nothing.

mod begin;
mod branch;
mod isolation;
#[cfg(test)]
mod tests;

pub use branch::Branch;
pub(super) use branch::adopt;
pub(super) use isolation::dispatch_beside_branches;

use super::{DeleteIndex, Facts};
use crate::ClusterState;
use crate::drills::{Drill, Ending, Observed, Phase, Schedule, Terms};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_common::{Error, Result};

/// How many reports are kept.
const REPORTS_MAX: usize = 100;

/// Changes drills or their schedules.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum DrillCommand {
    /// Begins a drill with this id, of this group.
    Begin(String, String, Terms),
    /// Creates the indices of a branch.
    Branch(Branch),
    /// Records that all shards of a branch have started.
    Open(String),
    /// Records what a drill in this phase waits for, and what was seen.
    Note(String, Phase, String, Observed),
    /// Deletes the branch of a drill.
    End {
        /// The drill.
        id: String,
        /// Why.
        ending: Ending,
        /// A sentence about it, or nothing.
        detail: String,
        /// What was seen until now.
        observed: Observed,
    },
    /// Deletes a report.
    Forget(String),
    /// Puts or deletes the schedule of a group.
    Schedule(String, Option<Schedule>),
    /// Records the prefixes that the leader of a group has.
    NoteLeader(String, BTreeSet<String>),
    /// Runs a schedule.
    Due {
        /// The group.
        group: String,
        /// The id of the drill.
        id: String,
        /// The time that has come, in epoch milliseconds.
        due_millis: i64,
        /// The time after it.
        next_millis: i64,
    },
}

impl DrillCommand {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        let mut changed = state.clone();
        self.change(&mut changed, facts)?;
        *state = changed;
        Ok(())
    }

    fn change(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        match self {
            Self::Begin(id, group, terms) => begin::begin(state, facts, id, group, terms)?,
            Self::Branch(branch) => branch.apply(state, facts)?,
            Self::Open(id) => {
                let drill = in_phase(state, id, Phase::Filling)?;
                (drill.phase, drill.opened_millis, drill.detail) =
                    (Phase::Open, Some(facts.at_millis), String::new());
            }
            Self::Note(id, phase, detail, observed) => {
                let drill = in_phase(state, id, *phase)?;
                (drill.detail, drill.observed) = (detail.clone(), observed.clone());
            }
            Self::End {
                id,
                ending,
                detail,
                observed,
            } => {
                let seen = Arc::clone(state.drills.get(id)?);
                // A failure to open that is committed late must not end a branch that has opened
                // meanwhile.
                if seen.is_running() && (*ending != Ending::Failure || seen.phase != Phase::Open) {
                    in_phase(state, id, seen.phase)?.observed = observed.clone();
                    end(state, facts, id, *ending, detail)?;
                }
            }
            Self::Forget(id) if state.drills.get(id)?.is_running() => {
                return Err(Error::illegal_argument(format!(
                    "drill [{id}] has not ended; end it first"
                )));
            }
            Self::Forget(id) => Arc::make_mut(&mut state.drills)
                .all
                .retain(|one| one.id != *id),
            Self::Schedule(group, schedule) => {
                begin::put_schedule(state, group, schedule.as_ref())?
            }
            Self::NoteLeader(group, prefixes) => {
                let of_leaders = &mut Arc::make_mut(&mut state.drills).of_leaders;
                of_leaders.insert(group.clone(), prefixes.clone());
                of_leaders.retain(|group, prefixes| {
                    !prefixes.is_empty() && state.groups.contains_key(group)
                });
            }
            Self::Due {
                group,
                id,
                due_millis,
                next_millis,
            } => begin::run_schedule(state, facts, id, group, (*due_millis, *next_millis))?,
        }
        Ok(())
    }
}

/// Returns a drill for modification, if it is in this phase.
fn in_phase<'a>(state: &'a mut ClusterState, id: &str, phase: Phase) -> Result<&'a mut Drill> {
    let found = Arc::make_mut(&mut state.drills)
        .all
        .iter_mut()
        .find(|one| one.id == id && one.phase == phase);
    found.map(Arc::make_mut).ok_or_else(|| Error::IllegalState {
        reason: format!("drill [{id}] has changed meanwhile"),
    })
}

/// Deletes the branch of a running drill, and keeps its report.
fn end(
    state: &mut ClusterState,
    facts: &Facts,
    id: &str,
    ending: Ending,
    detail: &str,
) -> Result<()> {
    let seen = Arc::clone(state.drills.get(id)?);
    let uuids = state
        .branch_of(&seen)
        .map(|index| index.uuid.clone())
        .collect();
    DeleteIndex { uuids }.remove(state)?;
    let drill = in_phase(state, id, seen.phase)?;
    (drill.phase, drill.ended_millis, drill.detail) = (
        Phase::Ended(ending),
        Some(facts.at_millis),
        detail.to_owned(),
    );
    let all = &mut Arc::make_mut(&mut state.drills).all;
    let ended: Vec<usize> = (0..all.len())
        .filter(|at| !all[*at].is_running() && all[*at].id != id)
        .collect();
    if ended.len() >= REPORTS_MAX {
        // The last report with a prefix reserves it, so others go first.
        let has_successor = |at: &usize| {
            all[*at + 1..]
                .iter()
                .any(|later| later.terms.prefix == all[*at].terms.prefix)
        };
        let oldest = ended
            .iter()
            .copied()
            .find(has_successor)
            .unwrap_or(ended[0]);
        all.remove(oldest);
    }
    Ok(())
}
