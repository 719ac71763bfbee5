//! The lineage of the cluster state, by which a follower tells its leader from an older copy of it.
//!
//! Versions alone cannot: a cluster that is started from an old copy of its disks uses them again
//! for other states. But it does so under another process. So a version names one state together
//! with the process of the cluster manager that proposed it.

use super::groups::Group;
use super::{ClusterState, FollowRule, ReplicationEntry};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::sync::Arc;
use tandem_common::feature_level;

/// How many tenures are kept. A position from before the oldest counts as part of the lineage.
const TENURES_MAX: usize = 1_024;

/// The tenures that have led to a cluster state, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StateLineage(VecDeque<Tenure>);

/// Consecutive versions that one process has proposed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Tenure {
    proposer: u64,
    first_version: u64,
}

/// Names one state of a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StatePosition {
    /// The UUID of the cluster.
    pub cluster: String,
    /// The version of the state.
    pub version: u64,
    /// The random id of the process that proposed it.
    pub proposer: u64,
    /// The id of the cluster's [incarnation](crate::incarnation).
    #[serde(default)]
    pub incarnation: u64,
}

/// The [incarnations](crate::incarnation) of both clusters when a follower index last caught up
/// with its leader; zero if unknown. Documents leave no trace in the cluster state, so a later
/// incarnation of either may run on an old copy that lacks some.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Contact {
    /// That of the leader's cluster.
    pub leader: u64,
    /// That of this cluster.
    pub own: u64,
}

impl StatePosition {
    fn is_behind(&self, other: &Self) -> bool {
        self.cluster != other.cluster || self.version < other.version
    }
}

impl Contact {
    /// Returns the contact of a replication that begins in `state`, with the leader at `position`.
    pub(crate) fn at(state: &ClusterState, position: Option<&StatePosition>) -> Self {
        Self {
            leader: position.map_or(0, |position| position.incarnation),
            own: state.incarnations.current().id,
        }
    }

    pub(crate) fn is_unknown(&self) -> bool {
        *self == Self::default()
    }
}

impl StateLineage {
    /// Whether no version has a known proposer.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl FollowRule {
    /// Returns its key in [`ClusterState::leader_positions`]. A group keeps its position when its
    /// connection is renamed.
    pub fn position_key(&self) -> String {
        if self.name.starts_with(&Group::rule_name("")) {
            self.name.clone()
        } else {
            self.key()
        }
    }
}

impl ClusterState {
    /// Records who has proposed the present version.
    pub fn note_proposer(&mut self, proposer: u64) {
        if self.feature_level < feature_level::STATE_LINEAGE
            || self
                .lineage
                .0
                .back()
                .is_some_and(|last| last.proposer == proposer)
        {
            return;
        }
        let tenures = &mut Arc::make_mut(&mut self.lineage).0;
        if tenures.len() >= TENURES_MAX {
            tenures.pop_front();
        }
        tenures.push_back(Tenure {
            proposer,
            first_version: self.version,
        });
    }

    /// Returns the position of this state; `None` below feature level 11.
    pub fn position(&self) -> Option<StatePosition> {
        let proposer = self.lineage.0.back()?.proposer;
        Some(StatePosition {
            cluster: self.cluster_uuid.clone(),
            version: self.version,
            proposer,
            incarnation: self.incarnations.current().id,
        })
    }

    /// Whether this is the state at `position`, or was made from it.
    pub fn descends_from(&self, position: &StatePosition) -> bool {
        let tenures = &self.lineage.0;
        let tenure = tenures
            .iter()
            .rev()
            .find(|tenure| tenure.first_version <= position.version);
        position.version <= self.version
            && tenure.map_or(tenures.len() >= TENURES_MAX, |tenure| {
                tenure.proposer == position.proposer
            })
    }

    /// Returns the newest state of its leader that a rule or a group has taken anything from.
    pub fn position_of_rule(&self, rule: &FollowRule) -> Option<&StatePosition> {
        self.leader_positions.get(&rule.position_key())
    }

    /// Returns a state of its leader in which the leader index of a follower existed.
    pub fn position_of_follower<'a>(
        &'a self,
        entry: &'a ReplicationEntry,
    ) -> Option<&'a StatePosition> {
        let group = self
            .index_by_uuid(&entry.follower_uuid)
            .and_then(|index| self.group_of_follower(&index.name));
        group
            .and_then(|group| self.position_of_rule(&group.rule))
            .or(entry.leader_position.as_ref())
    }

    /// Whether the leader of a follower has started anew since their histories were last compared.
    /// It may lack what the follower has.
    pub(crate) fn is_uncompared(&self, entry: &ReplicationEntry) -> bool {
        let now = self
            .position_of_follower(entry)
            .map_or(0, |position| position.incarnation);
        now != 0 && entry.contact.leader != 0 && now != entry.contact.leader
    }

    /// Records that a rule or a group has taken something from a state of its leader.
    pub(crate) fn advance_position(&mut self, key: String, position: &StatePosition) {
        if self
            .leader_positions
            .get(&key)
            .is_none_or(|known| known.is_behind(position))
        {
            self.leader_positions.insert(key, position.clone());
        }
    }

    /// Records that a follower index has taken metadata from a state of its leader, if that is
    /// known.
    pub(crate) fn advance_follower(&mut self, index: &str, position: Option<&StatePosition>) {
        if let (Some(entry), Some(position)) = (self.replications.get_mut(index), position)
            && entry
                .leader_position
                .as_ref()
                .is_none_or(|known| known.is_behind(position))
        {
            Arc::make_mut(entry).leader_position = Some(position.clone());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after(state: &ClusterState, proposers: &[u64]) -> ClusterState {
        let mut state = ClusterState {
            feature_level: crate::FEATURE_LEVEL,
            ..state.clone()
        };
        for proposer in proposers {
            state.version += 1;
            state.note_proposer(*proposer);
        }
        state
    }

    #[test]
    fn an_old_copy_does_not_descend_from_later_states_however_far_it_goes_on() {
        let copy = after(&ClusterState::default(), &[1, 1, 2]);
        let shared = copy.position().unwrap();
        let original = after(&copy, &[2, 2]);
        let lost = original.position().unwrap();
        let restarted = after(&original, &[3, 2, 2]);
        let revived = after(&copy, &[4, 4, 4, 4]);
        assert!(
            [&copy, &original, &restarted, &revived]
                .iter()
                .all(|state| state.descends_from(&shared))
        );
        assert_eq!(
            [&copy, &original, &restarted, &revived].map(|state| state.descends_from(&lost)),
            [false, true, true, false]
        );
    }

    #[test]
    fn a_copy_from_before_the_lineage_began_descends_from_no_position() {
        let old = ClusterState {
            version: 7,
            ..ClusterState::default()
        };
        let position = after(&old, &[1]).position().unwrap();
        assert!(!after(&ClusterState { version: 20, ..old }, &[2]).descends_from(&position));
    }

    #[test]
    fn a_position_from_before_the_oldest_tenure_is_believed() {
        let first = after(&ClusterState::default(), &[0]);
        let later = after(&first, &Vec::from_iter(1..2 * TENURES_MAX as u64));
        assert!(
            later.lineage.0.len() == TENURES_MAX && later.descends_from(&first.position().unwrap())
        );
    }
}
