//! Refuses a command that would lift a [`WriteFence`] without a cause.
//!
//! Many commands can end the wait that fences a leader: a setting, a restore, a change of the
//! group. So the guard does not look at what a command is meant to do. It compares the fences
//! before and after it.

use super::groups::{GroupCommand, RemovePair};
use super::operations::OperationCommand;
use super::synchronous::SynchronousCommand;
use super::{Command, Facts};
use crate::ClusterState;
use crate::synchronous::PartState;
use crate::view::{FenceKind, WriteFence};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::wording::named_group;
use tandem_common::{Error, Result, feature_level, planted};

/// Why a command may lift a write fence. Its submitter has the evidence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FenceRelease {
    /// The follower has just shown that it still follows.
    FollowerAnswered,
    /// The other cluster has asked for it, after its own guard has agreed.
    PeerDecided,
    /// An operator has accepted the loss of data.
    DataLossAccepted,
}

/// Runs `apply` for a command, and undoes it if it has lifted a fence without a cause.
pub(super) fn guarded(
    command: &Command,
    state: &mut ClusterState,
    apply: impl FnOnce(&mut ClusterState) -> Result<()>,
) -> Result<()> {
    if state.feature_level < feature_level::FENCE_GUARD
        || !may_have_fences(state)
        || command.reports_a_fact()
    {
        return apply(state);
    }
    let before = state.clone();
    apply(state)?;
    command
        .check_transition(&before, state)
        .inspect_err(|_| *state = before)
}

fn may_have_fences(state: &ClusterState) -> bool {
    !state.synchronous.parts.is_empty()
        || state
            .groups
            .values()
            .any(|group| !group.is_followed() || !group.promoted.is_empty())
}

impl ClusterState {
    /// Returns the fences of this state that `after` lacks, for the indices that still take writes
    /// there.
    pub fn fences_lifted_in(&self, after: &ClusterState) -> Vec<WriteFence> {
        let is_local = Arc::ptr_eq(&self.synchronous, &after.synchronous)
            && Arc::ptr_eq(&self.leads, &after.leads)
            && self.groups == after.groups;
        let names: Vec<&String> = if is_local {
            self.indices.differing_keys(&after.indices)
        } else {
            self.indices.keys().collect()
        };
        let mut lifted = Vec::new();
        for index in names.into_iter().filter_map(|name| self.indices.get(name)) {
            let mut fences = self.write_fences(index);
            // On a follower, the lease only keeps stray indices from taking the leader's names.
            fences.retain(|fence| {
                fence.kind != FenceKind::Lease || self.group_of_leader(index).is_some()
            });
            if !fences.is_empty()
                && let Some(now) = after
                    .live_index(&index.uuid)
                    .filter(|now| after.is_leader_index(now))
            {
                let remaining = after.write_fences(now);
                lifted.extend(
                    fences.into_iter().filter(|fence| {
                        !remaining.iter().any(|other| takes_place_of(other, fence))
                    }),
                );
            }
        }
        lifted
    }
}

/// The two kinds of wait for a follower hand over to each other. The lease is independent of both.
fn takes_place_of(new: &WriteFence, old: &WriteFence) -> bool {
    new.cluster == old.cluster && (new.kind == FenceKind::Lease) == (old.kind == FenceKind::Lease)
}

impl Command {
    /// Returns the state that the command would give if nothing guarded it.
    ///
    /// # Errors
    /// The command fails.
    pub fn preview(&self, state: &ClusterState) -> Result<ClusterState> {
        let mut after = state.clone();
        self.dispatch(&mut after, &mut Facts::new(0, 0))?;
        Ok(after)
    }

    /// Asks the guard in advance, at any feature level. A handler does so before it tells another
    /// cluster of the change.
    ///
    /// # Errors
    /// The command fails, or would lift a fence without a cause.
    pub fn check_fences(&self, state: &ClusterState) -> Result<()> {
        self.check_transition(state, &self.preview(state)?)
    }

    fn check_transition(&self, before: &ClusterState, after: &ClusterState) -> Result<()> {
        if let Some(fence) = before
            .fences_lifted_in(after)
            .into_iter()
            .find(|fence| !self.may_lift(fence))
        {
            let index = before
                .index_by_uuid(&fence.index)
                .map_or("", |index| index.name.as_str());
            return Err(Error::illegal_argument(format!(
                "this change would let index [{index}] acknowledge writes although another cluster may have taken it over"
            )));
        }
        if self.stated_release().is_some() {
            Ok(())
        } else {
            check_promoted_members(before, after)
        }
    }

    /// What has happened to a node or a shard cannot be refused. These are also the commands that
    /// come in thousands.
    fn reports_a_fact(&self) -> bool {
        matches!(
            self,
            Command::NodeJoined(_)
                | Command::NodeLeft(_)
                | Command::ShardStarted(_)
                | Command::ShardFailed(_)
                | Command::ShardRefused(_)
                | Command::UpdateDiskUsage(_)
                | Command::UpdateFaultyDisks(_)
        )
    }

    fn stated_release(&self) -> Option<FenceRelease> {
        match self {
            Command::UpdateIndexSettings(update) => update.release,
            Command::Group(command) => match &**command {
                GroupCommand::SetAloneAfter(command) => command.release,
                GroupCommand::Delete(command) => command.release,
                GroupCommand::RemovePair(RemovePair::Detach { release, .. }) => *release,
                GroupCommand::Adopt(_)
                | GroupCommand::Withdraw(_)
                | GroupCommand::KeepReplicated(_) => Some(FenceRelease::PeerDecided),
                _ => None,
            },
            // An operator has declared the follower lost.
            Command::Operation(command)
                if matches!(**command, OperationCommand::ReplacePeer { .. }) =>
            {
                Some(FenceRelease::DataLossAccepted)
            }
            _ => None,
        }
    }

    fn may_lift(&self, fence: &WriteFence) -> bool {
        match self {
            // Only the voting protocol moves the lease, and it lifts nothing else.
            _ if fence.kind == FenceKind::Lease => matches!(self, Command::Lead(_)),
            // Nothing may hold back a failover, or keep a former leader from following.
            Command::Group(command)
                if matches!(**command, GroupCommand::Promote(_) | GroupCommand::Put(_)) =>
            {
                true
            }
            Command::Synchronous(command) => match &**command {
                SynchronousCommand::FirstWrite(index) => {
                    *index == fence.index && fence.kind == FenceKind::NewIndex
                }
                SynchronousCommand::SetFollowerParts(changes) => changes.iter().any(|change| {
                    change.index == fence.index
                        && (change.release.is_some()
                            || matches!(change.next, Some((PartState::Complete, _))))
                }),
                _ => false,
            },
            _ => self.stated_release().is_some(),
        }
    }
}

/// On a follower: a member that was promoted alone relies on the fence in its leader. The leader
/// lifts that when the group is deleted or gets a time limit here.
fn check_promoted_members(before: &ClusterState, after: &ClusterState) -> Result<()> {
    for group in before
        .groups
        .values()
        .filter(|group| before.has_promoted_member(group))
    {
        let remedy = match after.groups.get(&group.name) {
            None if group.options.synchronous => {
                planted!(GroupDeletedAfterPromotion, return Ok(()));
                "set [accept_data_loss=true]"
            }
            Some(now)
                if group.options.alone_after.limit.is_none()
                    && now.options.alone_after.limit.is_some() =>
            {
                planted!(FallbackAfterPromotion, return Ok(()));
                "send _alone_after with [accept_data_loss=true]"
            }
            None | Some(_) => continue,
        };
        return Err(Error::illegal_argument(format!(
            "a member of {} was promoted, and cluster [{}] would take writes for it again; bring it back with _start, \
             delete it, or {remedy}",
            named_group(&group.name),
            group.peer.name
        )));
    }
    Ok(())
}
