//! Splits: after a promotion, two clusters have a group or an index, and neither follows the other.
//! If both take writes, it has two leaders.
//!
//! Only the promoted cluster knows of a split at first. The two exchange a [`Report`] over
//! whichever connection there is, and each stores what follows from the other's report and its own
//! state.

use crate::groups::{Group, Peer};
use crate::{ClusterState, FollowRule, IndexMetadata, IndexState};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::IndexUuid;

/// How many of its own splits a cluster reports to another, so that a report fits into one call.
pub const REPORTED_MAX: usize = 2_000;

/// A split, as one of its two clusters stores it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Split {
    /// The other cluster. Until it has reported, its name may be the alias of the connection to it.
    pub peer: Peer,
    /// Whether this cluster is the promoted one, rather than the former leader.
    pub is_promoted_here: bool,
    /// What both have.
    pub shared: Shared,
    /// What the last comparison has found.
    pub standing: Standing,
}

/// What a promotion has left in two clusters.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Shared {
    /// A whole group, with the indices that either cluster has made since.
    Group {
        /// Its name.
        name: String,
        /// The pattern of its indices in the former leader, which may never have known the group.
        pattern: String,
        /// The exceptions from that pattern.
        excludes: Vec<String>,
    },
    /// One index.
    Index {
        /// The former follower.
        promoted: NamedIndex,
        /// The index that it has followed.
        former: NamedIndex,
    },
}

/// An index in one of the two clusters.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NamedIndex {
    /// Its name.
    pub name: String,
    /// Its UUID.
    pub uuid: IndexUuid,
}

/// What is known of a split.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Standing {
    /// The clusters are not known to take writes both.
    Open,
    /// Both take writes. That was found at this time, in epoch milliseconds.
    TwoLeaders(i64),
    /// The former leader has followed, has deleted its index, or was separated. It keeps this until
    /// the promoted cluster has heard of it.
    Ended,
}

/// What a cluster tells another about their splits, by id. It travels between clusters, so its form
/// must not change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Report {
    /// Those in which it is the promoted cluster.
    pub promoted: BTreeMap<String, Shared>,
    /// Those that it takes writes to, in either part.
    pub writable: BTreeSet<String>,
    /// Those that have ended, in which it is the former leader.
    pub ended: BTreeSet<String>,
}

impl Split {
    /// The name of the group, if it is one.
    pub fn group(&self) -> Option<&str> {
        match &self.shared {
            Shared::Group { name, .. } => Some(name.as_str()),
            Shared::Index { .. } => None,
        }
    }

    /// The index in this cluster and that in the other, if it is no group.
    pub fn indices(&self) -> Option<(&NamedIndex, &NamedIndex)> {
        let Shared::Index { promoted, former } = &self.shared else {
            return None;
        };
        Some(if self.is_promoted_here {
            (promoted, former)
        } else {
            (former, promoted)
        })
    }

    /// Since when it is known to have two leaders, in epoch milliseconds.
    pub fn two_leaders_since(&self) -> Option<i64> {
        if let Standing::TwoLeaders(since) = self.standing {
            Some(since)
        } else {
            None
        }
    }

    /// Returns the name or the pattern in this cluster, as permissions are checked on it.
    pub fn local_name(&self, state: &ClusterState) -> String {
        match &self.shared {
            Shared::Group { name, pattern, .. } => match state.groups.get(name) {
                Some(group) if self.is_promoted_here => group.local_pattern(),
                _ => pattern.clone(),
            },
            Shared::Index { promoted, former } => {
                let here = if self.is_promoted_here {
                    promoted
                } else {
                    former
                };
                state
                    .live_index(&here.uuid)
                    .map_or(&here.name, |index| &index.name)
                    .clone()
            }
        }
    }

    /// Whether it is over, as far as this cluster can tell by itself.
    pub fn has_ended(&self, state: &ClusterState) -> bool {
        // A former leader that follows a third cluster can still be promoted in its turn.
        let ends = |leader: &str| self.is_promoted_here || leader == self.peer.uuid;
        let follows = |index: &Arc<IndexMetadata>| {
            state
                .replications
                .get(&index.name)
                .is_some_and(|entry| entry.follows(index) && ends(&entry.leader_cluster))
        };
        let group = self.group().and_then(|name| state.groups.get(name));
        self.standing == Standing::Ended
            || match self.indices() {
                Some((here, _)) => state.live_index(&here.uuid).is_none_or(follows),
                None => group.map_or(self.is_promoted_here, |group| {
                    group.is_followed() && ends(&group.peer.uuid)
                }),
            }
    }

    /// Whether this cluster takes writes to its part. `without_lead` names the groups with failover
    /// whose lead it does not hold now.
    pub fn is_writable(&self, state: &ClusterState, without_lead: &BTreeSet<String>) -> bool {
        let takes_writes = |index: &Arc<IndexMetadata>| {
            index.state == IndexState::Open
                && state.is_leader_index(index)
                && state.write_blocks(index).is_empty()
                && state.global_blocks().is_empty()
                && state.refuse_fenced(&index.name).is_ok()
                // A replaced leader takes none, and a clone of its standby is no second leader of
                // its pair.
                && state.group_of_leader(index).is_none_or(|group| group.promoted_standby().is_none())
                && state.lead_over(&index.name).is_none_or(|candidacy| !without_lead.contains(&candidacy.record().group))
        };
        match self.indices() {
            Some((here, _)) => state.live_index(&here.uuid).is_some_and(takes_writes),
            None => self.group_here(state).is_some_and(|group| {
                state
                    .indices
                    .values()
                    .any(|index| group.covers(index) && takes_writes(index))
            }),
        }
    }

    /// Whether an index belongs to the part in this cluster.
    pub fn has(&self, state: &ClusterState, index: &IndexMetadata) -> bool {
        match self.indices() {
            Some((here, _)) => here.uuid == index.uuid,
            None => {
                state.is_leader_index(index)
                    && self
                        .group_here(state)
                        .is_some_and(|group| group.covers(index))
            }
        }
    }

    /// Returns a group that covers the part in this cluster, if that is no single index.
    fn group_here(&self, state: &ClusterState) -> Option<Arc<Group>> {
        let Shared::Group {
            name,
            pattern,
            excludes,
        } = &self.shared
        else {
            return None;
        };
        if self.is_promoted_here {
            return state.groups.get(name).cloned();
        }
        let rule = FollowRule {
            pattern: pattern.clone(),
            excludes: excludes.clone(),
            ..FollowRule::default()
        };
        Some(Arc::new(Group {
            rule: Arc::new(rule),
            ..Group::default()
        }))
    }
}

impl ClusterState {
    /// Returns what this cluster has to tell `peer`. `without_lead` is as for
    /// [`Split::is_writable`].
    pub fn report_splits(&self, peer: &Peer, without_lead: &BTreeSet<String>) -> Report {
        let mut report = Report::default();
        for (id, split) in self.promotions.splits_with(peer) {
            if split.has_ended(self) {
                if !split.is_promoted_here {
                    report.ended.insert(id.clone());
                }
            } else if !split.is_promoted_here || report.promoted.len() < REPORTED_MAX {
                if split.is_promoted_here {
                    report.promoted.insert(id.clone(), split.shared.clone());
                }
                if split.is_writable(self, without_lead) {
                    report.writable.insert(id.clone());
                }
            }
        }
        report
    }

    /// Returns the splits with `peer` once it has sent `report`.
    pub fn splits_after(
        &self,
        peer: &Peer,
        report: &Report,
        without_lead: &BTreeSet<String>,
        at_millis: i64,
    ) -> BTreeMap<String, Split> {
        let own = self
            .promotions
            .splits_with(peer)
            .filter(|(id, split)| split.is_promoted_here && !report.ended.contains(*id));
        let prefix = format!("{}/", peer.uuid);
        let theirs = report
            .promoted
            .iter()
            .filter(|(id, _)| id.starts_with(&prefix))
            .take(REPORTED_MAX);
        let all = own
            .map(|(id, split)| (id, &split.shared, true))
            .chain(theirs.map(|(id, shared)| (id, shared, false)));
        let mut after = BTreeMap::new();
        for (id, shared, is_promoted_here) in all {
            let standing = self
                .promotions
                .splits
                .get(id)
                .map_or(Standing::Open, |known| known.standing);
            let mut split = Split {
                peer: peer.clone(),
                is_promoted_here,
                shared: shared.clone(),
                standing,
            };
            split.standing = if split.has_ended(self) {
                Standing::Ended
            } else if report.writable.contains(id) && split.is_writable(self, without_lead) {
                Standing::TwoLeaders(split.two_leaders_since().unwrap_or(at_millis))
            } else {
                Standing::Open
            };
            if !is_promoted_here || split.standing != Standing::Ended {
                after.insert(id.clone(), split);
            }
        }
        after
    }
}
