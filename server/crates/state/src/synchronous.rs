//! The persistent state of synchronous followers.
//!
//! Settings and rules say which follower clusters the writes of an index *should* wait for. Only a
//! [`FollowerPart`] (a *part*) decides whether a write does wait, so removing a setting or a rule
//! never weakens a guarantee by itself.

use super::groups::Group;
use super::streams::split_backing_name;
use super::{ClusterState, FollowRule, IndexMetadata};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::settings::catalogue::{MAY_HOLD_WRITES, SYNCHRONOUS_FOLLOWERS};
use tandem_common::{IndexUuid, pattern};

/// The synchronous followers of the indices that this cluster leads, and this cluster's own state
/// as a synchronous follower.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Synchronous {
    /// By leader index, then by the name or UUID of the follower cluster.
    pub(crate) parts: BTreeMap<IndexUuid, BTreeMap<String, FollowerPart>>,
    /// The epoch of the last change of a part.
    pub(crate) epoch: u64,
    /// The synchronous auto-follow rules of follower clusters, by `cluster uuid:name`.
    pub rules: BTreeMap<String, SynchronousRule>,
    /// The state that the leaders last reported for the follower indices of this cluster.
    pub(crate) noted: BTreeMap<IndexUuid, NotedPart>,
    /// The resized and restored indices of synchronous groups that the follower has yet to copy,
    /// and that have taken no write. The follower has all acknowledged writes without them, so it
    /// stays an in-sync standby.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) unwritten: BTreeSet<IndexUuid>,
    /// As `unwritten`, whether or not the follower is an in-sync standby. Such an index waits for no copy, so
    /// if it is strict, it takes its first write only when the follower follows it.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) fenced: BTreeSet<IndexUuid>,
}

/// Records whether the writes of one index wait for one follower cluster.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct FollowerPart {
    /// Whether writes wait for it.
    pub state: PartState,
    /// Changes with every command, and fences commands that are based on an earlier state.
    pub epoch: u64,
    /// When `state` began, in epoch milliseconds.
    pub since_millis: i64,
    /// The follower index whose confirmations the writes wait for. For a new index, its UUID is
    /// empty until the follower has created it.
    pub follower: FollowerIndex,
    /// How often the leader has stopped waiting for the follower and continued alone.
    pub times_alone: u64,
}

/// An index in a follower cluster. Unknown fields are empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct FollowerIndex {
    /// The UUID of the cluster.
    pub cluster_uuid: String,
    /// The name of the cluster.
    pub cluster_name: String,
    /// The name of the index.
    pub index: String,
    /// The UUID of the index.
    pub index_uuid: String,
}

/// The state of a [`FollowerPart`].
///
/// ```text
/// Joining, Alone ◄──► Awaited ──► Complete ──► Alone (after `alone_after`), Joining (the copy is given up)
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum PartState {
    /// Writes do not wait for the follower yet.
    #[default]
    Joining,
    /// New writes wait, but earlier ones may still be unconfirmed.
    Awaited,
    /// The follower has every acknowledged write.
    Complete,
    /// The follower did not confirm in time, and writes do not wait for it.
    Alone,
}

/// An auto-follow rule of a follower cluster whose indices are synchronous.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct SynchronousRule {
    /// The UUID of the follower cluster.
    pub cluster_uuid: String,
    /// Its name.
    pub cluster_name: String,
    /// The name of the rule, the indices that it matches, and the names of their followers.
    pub rule: FollowRule,
}

/// The follower's record of whether the leader's writes wait for a follower index, as of the last
/// contact.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NotedPart {
    /// The state on the leader.
    pub(crate) state: PartState,
    /// When it began, by the leader's clock, in epoch milliseconds.
    pub since_millis: i64,
    /// Whether this cluster has begun to abandon its copy, so that the leader may have stopped
    /// waiting for it.
    pub(crate) is_given_up: bool,
}

impl Synchronous {
    /// Removes the marks of a resized or restored index.
    pub(crate) fn unmark(&mut self, index: &IndexUuid) {
        self.unwritten.remove(index);
        self.fenced.remove(index);
    }
}

impl NotedPart {
    /// Returns what a leader has reported.
    pub fn new(state: PartState, since_millis: i64) -> Self {
        Self {
            state,
            since_millis,
            is_given_up: false,
        }
    }

    /// Returns the same for a copy that this cluster is about to abandon.
    #[must_use]
    pub fn abandoned(self) -> Self {
        Self {
            is_given_up: true,
            ..self
        }
    }

    /// Whether the leader's writes wait for the follower.
    pub fn is_awaited(self) -> bool {
        self.state.holds_writes() && !self.is_given_up
    }
}

impl PartState {
    /// Whether writes wait for the follower.
    pub fn holds_writes(self) -> bool {
        !matches!(self, PartState::Joining | PartState::Alone)
    }

    /// Returns the name in the status API.
    pub fn as_str(self) -> &'static str {
        match self {
            PartState::Joining | PartState::Awaited => "joining",
            PartState::Complete => "complete",
            PartState::Alone => "alone",
        }
    }
}

impl FollowerIndex {
    /// Whether `cluster` is the name or the UUID of its cluster.
    pub fn is_in(&self, cluster: &str) -> bool {
        self.cluster_name == cluster || self.cluster_uuid == cluster
    }

    /// Whether both are the same index. Names may change.
    pub fn is(&self, other: &FollowerIndex) -> bool {
        self.cluster_uuid == other.cluster_uuid && self.index_uuid == other.index_uuid
    }
}

impl FollowerPart {
    /// Returns the display name of the cluster. `key` is the key of this part.
    pub fn shown<'a>(&'a self, key: &'a str) -> &'a str {
        if self.follower.cluster_name.is_empty() {
            key
        } else {
            &self.follower.cluster_name
        }
    }
}

impl SynchronousRule {
    /// Returns the key of a rule in [`Synchronous::rules`].
    pub fn key_of(cluster_uuid: &str, name: &str) -> String {
        format!("{cluster_uuid}:{name}")
    }
}

impl Synchronous {
    /// Returns the parts of an index with their keys.
    pub fn parts_of<'a>(
        &'a self,
        index: &IndexUuid,
    ) -> impl Iterator<Item = (&'a String, &'a FollowerPart)> + use<'a> {
        self.parts.get(index).into_iter().flatten()
    }

    /// Returns the part of an index with this key.
    pub fn part(&self, index: &IndexUuid, key: &str) -> Option<&FollowerPart> {
        self.parts.get(index)?.get(key)
    }

    /// Whether an index has a synchronous follower, in any state.
    pub fn has_parts(&self, index: &IndexUuid) -> bool {
        self.parts.contains_key(index)
    }

    /// Returns the part that a follower index has, or is about to get.
    pub fn part_of(&self, index: &IndexUuid, follower: &FollowerIndex) -> Option<&FollowerPart> {
        let counts =
            |part: &FollowerPart| part.state.holds_writes() && !part.follower.index_uuid.is_empty();
        let exact = self
            .parts_of(index)
            .find(|(_, part)| counts(part) && part.follower.is(follower));
        exact
            .or_else(|| {
                self.parts_of(index)
                    .find(|(key, part)| !counts(part) && follower.is_in(key))
            })
            .map(|(_, part)| part)
    }
}

impl ClusterState {
    /// Whether the cluster has every acknowledged write of the index, and every further write waits
    /// for it.
    pub fn is_follower_complete(&self, index: &IndexMetadata, cluster_uuid: &str) -> bool {
        let mut parts = self.synchronous.parts_of(&index.uuid);
        parts.any(|(_, part)| {
            part.state == PartState::Complete && part.follower.cluster_uuid == cluster_uuid
        })
    }

    /// Whether the index accepts client writes in this cluster, rather than following another
    /// index.
    pub fn is_leader_index(&self, index: &IndexMetadata) -> bool {
        !self
            .replications
            .get(&index.name)
            .is_some_and(|entry| entry.follows(index))
    }

    /// Returns the clusters whose rules or groups make an index synchronous, each with the name of
    /// its follower index if that is known.
    pub fn asking_followers(&self, index: &IndexMetadata) -> Vec<FollowerIndex> {
        let follower = |uuid: &str, name: &str, index: String| FollowerIndex {
            cluster_uuid: uuid.to_owned(),
            cluster_name: name.to_owned(),
            index,
            index_uuid: String::new(),
        };
        let group = self
            .group_of_leader(index)
            .filter(|group| group.options.synchronous);
        // After a promotion, the former leader needs no permission to block writes: it used to
        // control them entirely.
        let group = group.filter(|group| {
            group.promotions > 0 || self.may_hold_writes(&group.peer.uuid, &group.peer.name)
        });
        // The leader does not know how a group renames its indices, but a group with failover
        // cannot rename them.
        let name_in = |group: &Group| {
            if group.options.failover.is_some() {
                index.name.clone()
            } else {
                String::new()
            }
        };
        let mut asking = Vec::from_iter(
            group.map(|group| follower(&group.peer.uuid, &group.peer.name, name_in(group))),
        );
        for asked in self.synchronous.rules.values() {
            let Some(name) = asked.rule.follower_of(&index.name) else {
                continue;
            };
            // As auto-follow does, a rule leaves hidden and system indices alone, except the
            // backing indices of data streams.
            let is_followed = match split_backing_name(&index.name) {
                Some((stream, _)) => !stream.starts_with('.'),
                None => !index.is_hidden_from_replication() && !index.name.starts_with('.'),
            };
            if is_followed
                && !index.is_branch()
                && self.is_leader_index(index)
                && self.may_hold_writes(&asked.cluster_uuid, &asked.cluster_name)
            {
                asking.push(follower(&asked.cluster_uuid, &asked.cluster_name, name));
            }
        }
        asking
    }

    /// Whether `plugins.replication.leader.may_hold_writes` names a cluster.
    pub fn may_hold_writes(&self, cluster_uuid: &str, cluster_name: &str) -> bool {
        MAY_HOLD_WRITES.get(self).iter().any(|allowed| {
            pattern::matches(allowed, cluster_name) || pattern::matches(allowed, cluster_uuid)
        })
    }

    /// Returns the synchronous followers that an index should have, by part key. Fields that are
    /// not known yet are empty.
    pub fn synchronous_followers(&self, index: &IndexMetadata) -> BTreeMap<String, FollowerIndex> {
        let named = if self.is_leader_index(index) && !index.is_branch() {
            SYNCHRONOUS_FOLLOWERS.explicit(&index.settings)
        } else {
            None
        };
        let named = named
            .into_iter()
            .flatten()
            .map(|cluster| (cluster, FollowerIndex::default()));
        named
            .chain(
                self.asking_followers(index)
                    .into_iter()
                    .map(|follower| (follower.cluster_uuid.clone(), follower)),
            )
            .collect()
    }

    /// Returns the indices with obsolete entries: former leader indices that have parts, and former
    /// followers that have a recorded state.
    pub fn obsolete_synchronous(&self) -> (Vec<IndexUuid>, Vec<IndexUuid>) {
        let is_led = |uuid: &IndexUuid| {
            self.index_by_uuid(uuid)
                .map(|index| self.is_leader_index(index))
        };
        let parts = self
            .synchronous
            .parts
            .keys()
            .filter(|uuid| is_led(uuid) != Some(true));
        let notes = self
            .synchronous
            .noted
            .keys()
            .filter(|uuid| is_led(uuid) != Some(false));
        (parts.cloned().collect(), notes.cloned().collect())
    }
}
