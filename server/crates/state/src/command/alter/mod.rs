//! The commands of an online reindex.

mod queue;
mod switch;
#[cfg(test)]
mod tests;

pub use queue::{QueueCommand, Turn};
pub(super) use switch::{follow_switch, take_final_name};

use super::retired::retire;
use super::shards::random_term_in_next_block;
use super::{CreateIndex, DeleteIndex, Facts};
use crate::alter::{Alter, AlterOptions, AlterProgress, AlterStep, final_name};
use crate::retired::RetiredReason;
use crate::{ClusterState, IndexState};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::settings::catalogue::{DEFAULT_PIPELINE, FINAL_PIPELINE};
use tandem_common::{Error, HistoryId, IndexUuid, PrimaryTerm, Result, feature_level};

const RUNNING_MAX: usize = 8;
const ENDED_MAX: usize = 50;
const REFUSALS_KEPT_MAX: usize = 100;
/// How far the primary terms of the new index begin above those of the old one, which skips some
/// with every restart.
const PRIMARY_TERM_MARGIN: u64 = 1 << 22;

/// A change of an online reindex.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum AlterCommand {
    /// Creates the record and the new index.
    Start(Box<StartAlter>),
    /// Changes a run that has not ended.
    Change {
        /// The UUID of its new index.
        target: IndexUuid,
        /// The revision that the driver saw; `None` for the request of a client.
        revision: Option<u64>,
        /// What changes.
        change: AlterChange,
    },
    /// Removes a staged index that no run fills, as after a failover. It is kept as a deleted
    /// index.
    DropAbandoned(IndexUuid),
    /// Closes the stores of an old index, which were kept open for its readers.
    CloseOld(IndexUuid),
    /// Changes the alter of the indices that this expression names.
    Queue(String, QueueCommand),
}

/// Starts an online reindex.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct StartAlter {
    /// The old index.
    pub source: IndexUuid,
    /// The version of its settings from which the new index was planned.
    pub settings_version: u64,
    /// The new index, under its staged name.
    pub target: CreateIndex,
    /// What was asked for.
    pub options: AlterOptions,
    /// Where the driver begins.
    pub progress: AlterProgress,
}

/// A change of a running online reindex.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum AlterChange {
    /// Begins an attempt, which fences all earlier ones. Changed settings are carried over.
    Claim,
    /// Ends an attempt with its progress, the next step, and what that waits for.
    Record(AlterProgress, AlterStep, String),
    /// Sets the documents per second, and the longest hold if one is given.
    Throttle(Option<u32>, Option<Duration>),
    /// Makes the writes of the old index wait.
    Hold,
    /// Lets them go on. A switch that comes later is refused.
    Release,
    /// Swaps the indices.
    Switch(AlterProgress),
    /// Gives the run up for a reason.
    Fail(AlterProgress, String),
    /// Gives it up at the request of a client.
    Cancel,
    /// Ends a retreat.
    End,
}

impl AlterCommand {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        let mut changed = state.clone();
        match self {
            Self::Start(start) => start.apply(&mut changed, facts)?,
            Self::Change {
                target,
                revision,
                change,
            } => {
                let found = state
                    .alters
                    .iter()
                    .find(|(_, alter)| alter.target == *target && alter.is_running());
                let (name, alter) =
                    found.ok_or_else(|| Error::illegal_argument("the alter has ended"))?;
                if revision.is_some_and(|revision| revision != alter.revision) {
                    return Err(Error::IllegalState {
                        reason: format!("the alter of [{name}] has gone on"),
                    });
                }
                let mut alter = Alter::clone(alter);
                change.apply(&mut changed, facts, &mut alter)?;
                if !alter.is_running() {
                    queue::note_end(&mut changed, facts, &alter);
                }
                changed.alters.insert(name.clone(), Arc::new(alter));
            }
            Self::Queue(name, command) => command.apply(&mut changed, facts, name)?,
            Self::DropAbandoned(uuid) if state.abandoned_copies().contains(&uuid) => {
                retire(
                    &mut changed,
                    facts,
                    (uuid, PrimaryTerm(0)),
                    "",
                    RetiredReason::Deleted,
                )?;
            }
            Self::CloseOld(uuid) if state.is_altered(uuid) => _ = changed.kept_open.remove(uuid),
            Self::DropAbandoned(_) | Self::CloseOld(_) => {}
        }
        *state = changed;
        Ok(())
    }

    /// Returns the indices whose change needs the leader lease, and waits for a synchronous
    /// standby.
    pub(super) fn changed_indices(&self, state: &ClusterState) -> Vec<String> {
        let name = match self {
            Self::Start(start) => Some(&start.target.name),
            Self::Queue(_, command) => command.new_index(),
            Self::Change {
                target,
                change: AlterChange::Switch(_),
                ..
            } => state.index_by_uuid(target).map(|index| &index.name),
            _ => None,
        };
        name.map(|name| final_name(name).to_owned())
            .into_iter()
            .collect()
    }
}

impl StartAlter {
    fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        let name = final_name(&self.target.name);
        let source = Arc::clone(state.index(name)?);
        if source.uuid != self.source
            || source.settings_version != self.settings_version
            || !state.is_leader_index(&source)
        {
            return Err(Error::illegal_argument(format!(
                "[{name}] has changed while the alter was planned; try again"
            )));
        }
        if state
            .alters
            .get(name)
            .is_some_and(|alter| alter.is_running())
        {
            return Err(Error::illegal_argument(format!(
                "[{name}] is being altered already"
            )));
        }
        if state
            .alters
            .values()
            .filter(|alter| alter.is_running())
            .count()
            >= RUNNING_MAX
        {
            return Err(Error::illegal_argument(format!(
                "at most [{RUNNING_MAX}] indices are altered at once"
            )));
        }
        self.target.apply(state, facts)?;
        // Under other primary terms, no `if_seq_no` from the old index can match.
        let highest = source
            .shards
            .iter()
            .map(|shard| shard.primary_term.0)
            .max()
            .unwrap_or(0);
        let first_primary_term =
            random_term_in_next_block(PrimaryTerm(highest + PRIMARY_TERM_MARGIN), 0);
        if let Some(target) = state.indices.get_mut(&self.target.name).map(Arc::make_mut) {
            target
                .shards
                .iter_mut()
                .for_each(|shard| shard.primary_term = first_primary_term);
            target.stays_replicated = source.stays_replicated;
            target.inherit_overrides(&source);
        }
        let alter = Alter {
            source: self.source.clone(),
            target: self.target.uuid.clone(),
            options: self.options.clone(),
            revision: 0,
            step: AlterStep::Prepare,
            progress: self.progress.clone(),
            detail: String::new(),
            waiting_since_millis: None,
            holds_writes: false,
            switch_attempts: 0,
            failure: None,
            started_millis: facts.at_millis,
            ended_millis: None,
            source_settings: Arc::clone(&source.settings),
            histories: histories(state, [&self.source, &self.target.uuid])
                .cloned()
                .collect(),
            first_primary_term,
        };
        state.alters.insert(name.to_owned(), Arc::new(alter));
        let mut ended: Vec<_> = state
            .alters
            .iter()
            .filter_map(|(name, alter)| Some((alter.ended_millis?, name.clone())))
            .collect();
        ended.sort();
        for (_, name) in ended.iter().rev().skip(ENDED_MAX) {
            state.alters.remove(name);
        }
        Ok(())
    }
}

impl AlterChange {
    fn apply(&self, state: &mut ClusterState, facts: &mut Facts, alter: &mut Alter) -> Result<()> {
        match self {
            Self::Claim => {
                switch::carry_settings(state, facts, alter)?;
                next_revision(alter);
            }
            Self::Record(progress, step, detail) => {
                let since = match alter.waiting_since_millis {
                    Some(since) if alter.step == *step => since,
                    _ => facts.at_millis,
                };
                alter.waiting_since_millis = (!detail.is_empty()
                    && state.feature_level >= feature_level::ALTER_QUEUES)
                    .then_some(since);
                alter.progress = progress.clone();
                alter.step = *step;
                alter.detail.clone_from(detail);
                next_revision(alter);
            }
            Self::Throttle(rate, max_hold) => {
                alter.options.documents_per_second = *rate;
                alter.options.max_hold = max_hold.unwrap_or(alter.options.max_hold);
            }
            Self::Hold => {
                alter.holds_writes = true;
                alter.switch_attempts += 1;
            }
            Self::Release => alter.holds_writes = false,
            Self::Switch(progress) => {
                alter.progress = progress.clone();
                switch::switch(state, facts, alter)?;
                end(alter, facts);
            }
            Self::Fail(progress, reason) => {
                alter.progress = progress.clone();
                retreat(alter, Some(reason.clone()));
            }
            Self::Cancel => retreat(alter, None),
            Self::End => {
                if state
                    .live_index(&alter.target)
                    .is_some_and(|target| state.is_leader_index(target))
                {
                    DeleteIndex {
                        uuids: vec![alter.target.clone()],
                    }
                    .remove(state)?;
                }
                end(alter, facts);
            }
        }
        Ok(())
    }
}

fn next_revision(alter: &mut Alter) {
    alter.revision += 1;
    alter.holds_writes = false;
}

fn retreat(alter: &mut Alter, failure: Option<String>) {
    if alter.step != AlterStep::Retreat {
        alter.step = AlterStep::Retreat;
        alter.failure = failure;
        alter.detail.clear();
        alter.waiting_since_millis = None;
        next_revision(alter);
    }
}

/// Keeps only what the status shows.
fn end(alter: &mut Alter, facts: &Facts) {
    next_revision(alter);
    alter.ended_millis = Some(facts.at_millis);
    alter.detail.clear();
    alter.waiting_since_millis = None;
    alter.options.mappings.clear();
    alter.source_settings = Arc::default();
    alter.histories.clear();
    alter.progress.positions.clear();
    alter.progress.refused.truncate(REFUSALS_KEPT_MAX);
}

fn histories<'a>(
    state: &'a ClusterState,
    indices: [&'a IndexUuid; 2],
) -> impl Iterator<Item = &'a HistoryId> {
    indices
        .into_iter()
        .filter_map(|uuid| state.live_index(uuid))
        .flat_map(|index| &index.shards)
        .map(|shard| &shard.history)
}

/// Gives up the runs that a command has taken an index from. This follows every command, because a
/// driver could miss a brief change.
pub(super) fn retreat_if_disturbed(state: &mut ClusterState) {
    // Refusals quote documents, so they go with their index.
    for alter in state.alters.values_mut() {
        if !alter.progress.refused.is_empty() && !state.routing.contains_key(&alter.source) {
            Arc::make_mut(alter).progress.refused.clear();
        }
    }
    let active = state
        .alters
        .iter()
        .filter(|(_, alter)| alter.is_running() && alter.step != AlterStep::Retreat);
    let disturbed: Vec<_> = active
        .filter_map(|(name, alter)| Some((name.clone(), disturbance(state, alter)?)))
        .collect();
    for (name, reason) in disturbed {
        if let Some(alter) = state.alters.get_mut(&name) {
            retreat(Arc::make_mut(alter), Some(reason.to_owned()));
        }
    }
}

fn disturbance(state: &ClusterState, alter: &Alter) -> Option<&'static str> {
    let Some(source) = state.live_index(&alter.source) else {
        return Some("the index was deleted or replaced");
    };
    let own_pipelines = [
        DEFAULT_PIPELINE.text(&source.settings),
        FINAL_PIPELINE.text(&source.settings),
    ];
    if !state.is_leader_index(source) {
        Some("another cluster leads the index now; start the alter again there")
    } else if source.state == IndexState::Close {
        Some("the index was closed")
    } else if alter
        .options
        .pipeline
        .as_deref()
        .is_some_and(|pipeline| own_pipelines.contains(&pipeline))
    {
        Some(
            "the old index was given the pipeline of the alter, which would run twice on a document",
        )
    } else if state.pushes.contains_key(&alter.source) {
        Some("a push of the index was started")
    } else if !histories(state, [&alter.source, &alter.target]).eq(&alter.histories) {
        Some("a shard of the old or the new index was restored or lost")
    } else if source
        .shards
        .iter()
        .any(|shard| shard.primary_term >= alter.first_primary_term)
    {
        Some("the primaries of the index have restarted too often")
    } else {
        None
    }
}

impl ClusterState {
    /// Returns the staged indices that neither a run nor a leader fills.
    pub fn abandoned_copies(&self) -> Vec<&IndexUuid> {
        let staged = self
            .indices
            .values()
            .filter(|index| index.is_staged() && self.is_leader_index(index))
            .map(|index| &index.uuid);
        staged
            .filter(|uuid| {
                !self
                    .alters
                    .values()
                    .any(|alter| alter.is_running() && alter.target == **uuid)
            })
            .collect()
    }
}
