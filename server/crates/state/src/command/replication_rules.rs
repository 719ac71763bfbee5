//! The commands of auto-follow rules, which follow matching indices of a remote cluster as soon as
//! they exist.

use super::{Facts, standby};
use crate::lineage::StatePosition;
use crate::{ClusterState, FollowRule};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::{Error, Result};

/// Adds an auto-follow rule.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PutFollowRule {
    /// The rule.
    pub rule: FollowRule,
}

/// Deletes an auto-follow rule. The replications that it started continue.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct DeleteFollowRule {
    /// The remote cluster alias.
    pub leader_alias: String,
    /// The rule's name.
    pub name: String,
}

/// Pauses or resumes an auto-follow rule.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PauseFollowRule {
    /// The remote cluster alias.
    pub leader_alias: String,
    /// The rule's name.
    pub name: String,
    /// Whether to pause the rule.
    pub paused: bool,
    /// Whether the rule forgets which state of its leader it has taken from.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub forgets_position: bool,
}

/// Records that a rule, which may be a group's, is about to take definitions or indices from a
/// state of its leader.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NoteLeaderPosition {
    /// The rule's [`FollowRule::position_key`].
    pub rule: String,
    /// The state.
    pub position: StatePosition,
    /// The definitions of this cluster that it will replace and that the leader may never have had,
    /// by the name of their kind.
    pub replaced: Vec<(String, String)>,
}

impl NoteLeaderPosition {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        if !state
            .all_follow_rules()
            .any(|(_, rule)| rule.position_key() == self.rule)
        {
            return Err(Error::IllegalState {
                reason: format!("the rule [{}] was deleted meanwhile", self.rule),
            });
        }
        standby::keep_replaced(state, facts, &self.replaced);
        state.advance_position(self.rule.clone(), &self.position);
        Ok(())
    }
}

impl PauseFollowRule {
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        let key = FollowRule::key_of(&self.leader_alias, &self.name);
        let missing = || Error::ResourceNotFound {
            reason: format!("Autofollow replication rule {key} does not exist"),
        };
        Arc::make_mut(state.follow_rules.get_mut(&key).ok_or_else(missing)?).paused = self.paused;
        if self.forgets_position {
            state.leader_positions.remove(&key);
        }
        Ok(())
    }
}

impl PutFollowRule {
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        let key = self.rule.key();
        if state.follow_rules.contains_key(&key) {
            return Err(Error::AlreadyExists {
                reason: format!("task with id {{autofollow:{key}}} already exist"),
            });
        }
        state.follow_rules.insert(key, Arc::new(self.rule.clone()));
        Ok(())
    }
}

impl DeleteFollowRule {
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        let key = FollowRule::key_of(&self.leader_alias, &self.name);
        state.follow_rules.remove(&key);
        state.leader_positions.remove(&key);
        Ok(())
    }
}
