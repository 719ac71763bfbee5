//! The commands of delayed followers, and the steps that a delay adds to the commands of groups.
//!
//! A delayed follower stores what its leader sends, but applies it only when a consistent point
//! that includes it is released. Each shard has a ceiling, the highest sequence number that it may
//! apply. Metadata waits in the follower's [`crate::delay::Journal`]. One command releases both
//! operations and metadata.

mod fork;
mod journal;
mod names;
mod promotion;
mod release;
#[cfg(test)]
mod tests;

use super::leader_metadata as metadata;
pub use fork::CrossFork;
pub use journal::{LevelCeilings, NoteMetadata};
pub(in crate::command) use journal::{
    begin_holding, note_following_again, note_point, note_resync, settle_aliases,
};
pub use promotion::PromotionTarget;
pub(in crate::command) use promotion::{begin_promotion, promote_held, stop_holding};
pub use release::ReleasePoint;

use super::Facts;
use crate::ClusterState;
use serde::{Deserialize, Serialize};
use tandem_common::{IndexUuid, Result};

/// Changes what a delayed follower holds back.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum DelayCommand {
    /// Adds the leader's metadata to a journal.
    NoteMetadata(NoteMetadata),
    /// Raises the ceilings of a new journal to cover the operations that are already applied.
    LevelCeilings(LevelCeilings),
    /// Applies a group's operations, metadata and deletions up to a consistent point.
    #[serde(rename = "ReleaseMoment")]
    ReleasePoint(ReleasePoint),
    /// Applies the changed overrides of this follower index, which are not delayed.
    TakeOverrides(IndexUuid),
    /// Releases everything that this follower index holds back, because it is not in a delayed
    /// group.
    Lift(IndexUuid),
    /// Takes a follower shard across a fork of its leader's history.
    CrossFork(CrossFork),
}

impl DelayCommand {
    /// Applies the command. On error, the state is unchanged.
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        match self {
            DelayCommand::NoteMetadata(command) => command.apply(state),
            DelayCommand::CrossFork(command) => command.apply(state),
            DelayCommand::LevelCeilings(command) => {
                command.apply(state);
                Ok(())
            }
            DelayCommand::ReleasePoint(command) => {
                let mut changed = state.clone();
                command.apply(&mut changed, facts)?;
                *state = changed;
                Ok(())
            }
            DelayCommand::TakeOverrides(follower) => {
                release::take_overrides(state, facts, follower);
                Ok(())
            }
            DelayCommand::Lift(follower) => {
                release::lift(state, facts, follower);
                Ok(())
            }
        }
    }
}
