//! Pauses and resumes all members of a group, and its rule.

use super::super::{Facts, ResumeReplication, StartReplication};
use super::{Removal, member_names, set_positions, stale};
use crate::groups::Group;
use crate::pause_cause::PauseCause;
use crate::{ClusterState, ReplicationState};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::wording::named_group;
use tandem_common::{Error, Result};

/// Pauses a group. Members that are paused already keep their reason.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PauseGroup {
    /// The group.
    pub group: String,
    /// The human-readable reason.
    pub reason: String,
    /// The cause. A command of release 0.13 has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<PauseCause>,
}

/// Resumes a group, or the members of a running group that have paused themselves.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ResumeGroup {
    /// The group.
    pub group: String,
    /// The group's epoch as the submitter saw it.
    pub epoch: u64,
    /// The members that continue from their checkpoints or with a delta resync.
    pub resumed: Vec<ResumeReplication>,
    /// The members that share no history with their leader any more, and are replaced by a new
    /// bootstrap.
    pub replaced: Vec<StartReplication>,
    /// Present if the group follows a leader that was restored from a backup: the members that
    /// cannot follow it, which are retired.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rewound: Option<Vec<Removal>>,
}

impl PauseGroup {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &Facts) -> Result<()> {
        if state.followed_group(&self.group)?.is_paused() {
            return Err(Error::AlreadyExists {
                reason: format!("{} is already paused", named_group(&self.group)),
            });
        }
        for name in member_names(state, &self.group)? {
            pause_entry(state, facts, &name, self.cause, &self.reason);
        }

        let cause = self
            .cause
            .and_then(|cause| cause.stored_at(state.feature_level));
        let group = state.group_mut(&self.group)?;
        Arc::make_mut(&mut group.rule).paused = true;
        group.reason.clone_from(&self.reason);
        group.pause_cause = cause;
        group.epoch += 1;
        Ok(())
    }
}

/// Pauses a follower index if it is running.
pub(super) fn pause_entry(
    state: &mut ClusterState,
    facts: &Facts,
    name: &str,
    cause: Option<PauseCause>,
    reason: &str,
) {
    let cause = cause.and_then(|cause| cause.stored_at(state.feature_level));
    if let Some(entry) = state
        .replications
        .get_mut(name)
        .filter(|entry| entry.state == ReplicationState::Running)
    {
        let entry = Arc::make_mut(entry);
        entry.state = ReplicationState::Paused;
        entry.reason = reason.to_owned();
        entry.pause_cause = cause;
        entry.still_since_millis = Some(facts.at_millis);
        entry.epoch += 1;
    }
}

impl ResumeGroup {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        if state.followed_group(&self.group)?.epoch != self.epoch {
            return Err(stale(&self.group));
        }
        let group = state.group_mut(&self.group)?;
        Arc::make_mut(&mut group.rule).paused = false;
        group.reason.clear();
        group.pause_cause = None;
        group.epoch += 1;
        if let Some(lacking) = &self.rewound {
            lacking
                .iter()
                .try_for_each(|removal| removal.apply(state, facts, &self.group))?;
            self.forget_leader(state)?;
        }
        self.resumed
            .iter()
            .try_for_each(|resume| resume.apply(state))?;
        self.replaced
            .iter()
            .try_for_each(|start| start.apply(state, facts))
    }

    /// Makes the members take all metadata anew. In another history, the same versions stand for
    /// other metadata.
    fn forget_leader(&self, state: &mut ClusterState) -> Result<()> {
        state
            .leader_positions
            .remove(&Group::rule_name(&self.group));
        state.group_mut(&self.group)?.points.clear();
        let members = member_names(state, &self.group)?;
        set_positions(state, &members, None);
        for name in members {
            let Some(entry) = state.replications.get_mut(&name).map(Arc::make_mut) else {
                continue;
            };
            entry.taken_over = Default::default();
            entry.taken.iter_mut().for_each(|taken| taken.digest = 0);
        }
        Ok(())
    }
}
