//! The commands of replication groups. Each changes all indices of a group atomically, so a crash cannot leave a group half changed.

mod checks;
mod definition;
mod note_moment;
mod pause;
mod promote;

pub use definition::{AdoptGroup, DeleteGroup, PutGroup, WithdrawGroup};
pub use note_moment::{NewMoment, NoteMoment};
pub use pause::{PauseGroup, ResumeGroup};
pub use promote::{OpenedIndex, PromoteGroup};

use super::Facts;
use crate::state::ClusterState;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::{Error, Result};

/// Changes replication groups or their moments.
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
    /// Pauses a group.
    Pause(PauseGroup),
    /// Resumes a group.
    Resume(ResumeGroup),
    /// Promotes a group.
    Promote(PromoteGroup),
    /// Stores a moment, or advances the common checkpoint.
    NoteMoment(NoteMoment),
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
            GroupCommand::Pause(command) => command.apply(&mut changed, facts),
            GroupCommand::Resume(command) => command.apply(&mut changed, facts),
            GroupCommand::Promote(command) => command.apply(&mut changed, facts),
            GroupCommand::NoteMoment(command) => command.apply(&mut changed),
        }?;
        *state = changed;
        Ok(())
    }
}

/// The error for a command that was planned under an older epoch of its group.
pub(super) fn stale(group: &str) -> Error {
    Error::IllegalState { reason: format!("replication group [{group}] was changed meanwhile") }
}

/// Returns the names of the members of a followed group.
fn member_names(state: &ClusterState, group: &str) -> Result<Vec<String>> {
    Ok(state.followers_of(state.followed_group(group)?).into_iter().map(|(name, _)| name.clone()).collect())
}

/// Raises the epochs of replications, which restarts their tasks.
fn raise_epochs(state: &mut ClusterState, names: &[String]) {
    for name in names {
        if let Some(entry) = state.replications.get_mut(name) {
            Arc::make_mut(entry).epoch += 1;
        }
    }
}

#[cfg(test)]
mod tests;
