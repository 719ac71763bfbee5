//! The commands of replication groups. Each changes all indices of a group atomically, so a crash
//! cannot leave a group half changed.

mod checks;
mod confirm;
mod definition;
mod losses;
mod note_point;
mod note_standby;
mod pause;
mod promote;
mod remove_pair;
mod replacements;
mod set_alone_after;
mod take_metadata;
mod write_aliases;

pub use confirm::ConfirmMetadata;
pub use definition::{AdoptGroup, DeleteGroup, PutGroup, WithdrawGroup};
pub use losses::LossCommand;
pub use note_point::{NewPoint, NotePoint};
pub use note_standby::NoteStandby;
pub use pause::{PauseGroup, ResumeGroup};
pub use promote::{OpenedIndex, PromoteGroup};
pub use remove_pair::RemovePair;
pub(super) use replacements::{keep_aliases, set_free_aliases};
pub use set_alone_after::SetAloneAfter;
pub use take_metadata::{Removal, TakeMetadata, TakeStep, TakenIndex};
pub(super) use write_aliases::resume as resume_write_aliases;

use super::Facts;
use crate::lineage::StatePosition;
use crate::{ClusterState, IndexState};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::wording::named_group;
use tandem_common::{Error, IndexUuid, Result};

/// Changes replication groups or their consistent points.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum GroupCommand {
    /// Creates or changes a group that this cluster follows.
    Put(PutGroup),
    /// Deletes a group.
    Delete(DeleteGroup),
    /// Stores a group that a follower has announced.
    Adopt(AdoptGroup),
    /// Drops a group that a follower had announced.
    Withdraw(WithdrawGroup),
    /// Sets when the leader falls back to asynchronous replication.
    SetAloneAfter(SetAloneAfter),
    /// Pauses a group.
    Pause(PauseGroup),
    /// Resumes a group.
    Resume(ResumeGroup),
    /// Promotes a group.
    Promote(PromoteGroup),
    /// Stores a consistent point, or advances the common checkpoint.
    #[serde(rename = "NoteMoment")]
    NotePoint(NotePoint),
    /// Takes the leader's metadata.
    TakeMetadata(TakeMetadata),
    /// Records what the follower has taken.
    ConfirmMetadata(ConfirmMetadata),
    /// Stops counting on the follower of this group to have every acknowledged change of metadata.
    MetadataAlone(String),
    /// Has the standby of this group confirm the analysis files anew. Needs feature level 14.
    FilesChanged(String),
    /// Opens the stores of these closed indices, so that they can be compared and replicated.
    KeepOpen(Vec<IndexUuid>),
    /// Keeps these hidden indices in the group whose follower has them. Needs feature level 11.
    KeepReplicated(Vec<IndexUuid>),
    /// A step of the removal of a pair.
    RemovePair(RemovePair),
    /// Stores whether the standby was promoted.
    NoteStandby(NoteStandby),
    /// Deals with what a failover has lost.
    Loss(LossCommand),
}

impl GroupCommand {
    /// Applies the command. On error, the state is unchanged.
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        let mut changed = state.clone();
        match self {
            GroupCommand::Put(command) => command.apply(&mut changed, facts),
            GroupCommand::Delete(command) => command.apply(&mut changed),
            GroupCommand::Adopt(command) => command.apply(&mut changed),
            GroupCommand::Withdraw(command) => command.apply(&mut changed),
            GroupCommand::SetAloneAfter(command) => command.apply(&mut changed),
            GroupCommand::Pause(command) => command.apply(&mut changed, facts),
            GroupCommand::Resume(command) => command.apply(&mut changed, facts),
            GroupCommand::Promote(command) => command
                .apply(&mut changed, facts)
                .map(|()| super::promotions::record_group(state, &mut changed, facts, command)),
            GroupCommand::RemovePair(command) => command.apply(&mut changed, facts),
            GroupCommand::NoteStandby(command) => command.apply(&mut changed),
            GroupCommand::NotePoint(command) => command.apply(&mut changed),
            GroupCommand::TakeMetadata(command) => command.apply(&mut changed, facts),
            GroupCommand::ConfirmMetadata(command) => command.apply(&mut changed),
            GroupCommand::MetadataAlone(group) => confirm::go_alone(&mut changed, group),
            GroupCommand::Loss(command) => {
                command.apply(&mut changed);
                Ok(())
            }
            GroupCommand::FilesChanged(group) => confirm::note_changed_files(&mut changed, group),
            GroupCommand::KeepReplicated(indices) => {
                changed.keep_replicated(indices);
                Ok(())
            }
            GroupCommand::KeepOpen(indices) => {
                let is_closed = |uuid: &&IndexUuid| {
                    state
                        .live_index(uuid)
                        .is_some_and(|index| index.state == IndexState::Close)
                };
                changed
                    .kept_open
                    .extend(indices.iter().filter(is_closed).cloned());
                Ok(())
            }
        }?;
        *state = changed;
        Ok(())
    }
}

/// The error for a command that was planned under an older epoch of its group.
pub(super) fn stale(group: &str) -> Error {
    Error::IllegalState {
        reason: format!("{} was changed meanwhile", named_group(group)),
    }
}

/// Returns the names of the members of a followed group.
fn member_names(state: &ClusterState, group: &str) -> Result<Vec<String>> {
    Ok(state
        .followers_of(state.followed_group(group)?)
        .into_iter()
        .map(|(name, _)| name.clone())
        .collect())
}

/// Raises the epochs of replications, which restarts their tasks.
fn raise_epochs(state: &mut ClusterState, names: &[String]) {
    for name in names {
        if let Some(entry) = state.replications.get_mut(name) {
            Arc::make_mut(entry).epoch += 1;
        }
    }
}

/// Sets the positions that followers have of their own.
fn set_positions(state: &mut ClusterState, names: &[String], position: Option<&StatePosition>) {
    for name in names {
        if let Some(entry) = state.replications.get_mut(name) {
            Arc::make_mut(entry).leader_position = position.cloned();
        }
    }
}

#[cfg(test)]
mod tests;
