//! The persistent state of replication groups: a follow rule whose indices act as one.
//!
//! Membership is derived. On the follower cluster, the members are the follower indices that the
//! group's rule would have started. On the leader cluster, they are the regular indices that its
//! pattern matches; see also [`IndexMetadata::stays_replicated`].

mod alone_after;
mod forwarding;
mod metadata;
mod points;
mod promoted_standby;
mod replacements;
mod thinning;

pub use alone_after::{AloneAfter, Waited};
pub use metadata::{MetadataPart, TakenMetadata};
pub use points::{
    ConsistentPoint, ConsistentPoints, IndexPosition, IndexPositions, POINTS_MAX, SEQ_NOS_MAX,
};
pub use promoted_standby::{PromotedStandby, Unreplicated};
pub use replacements::{Replacement, Replacements, Source};

use super::alter::final_name;
use super::pause_cause::PauseCause;
use super::streams::split_backing_name;
use super::{ClusterState, FollowRule, IndexMetadata, ReplicationEntry};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::wording::named_group;
use tandem_common::{Error, IndexUuid, Result};

/// The maximum number of groups in a cluster.
pub const GROUPS_MAX: usize = 64;

/// The name prefix of a follower index that waits for its name until the deletion of its
/// predecessor is released.
pub const HELD_PREFIX: &str = ".held-";

/// Indices that are followed and promoted as one.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Group {
    /// The name, which is the same in the leader and the follower cluster.
    pub name: String,
    /// Whether this cluster follows or leads the group.
    pub(crate) side: Side,
    /// Selects the member indices. `rule.paused` says whether the group is paused. On the leader,
    /// the patterns use local index names, and `leader_alias` is the connection to the other
    /// cluster, or empty if none is known.
    pub rule: Arc<FollowRule>,
    /// How the group is replicated.
    pub options: GroupOptions,
    /// The other cluster. On the follower it is the leader; on the leader it is the follower or the
    /// former leader.
    pub peer: Peer,
    /// Increases with each change of the definition, pause, resume and promotion. Work begun under
    /// an older epoch is abandoned.
    pub epoch: u64,
    /// How often the group has been promoted, in any cluster, as far as this one knows.
    pub promotions: u64,
    /// Why the group is paused; empty if it is not.
    pub reason: String,
    /// The cause of the pause, if it was stored. Read it through [`Self::pause_cause`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) pause_cause: Option<PauseCause>,
    /// The consistent points that were taken on the leader. Only the follower stores them.
    #[serde(rename = "moments")]
    pub points: ConsistentPoints,
    /// The deleted leader indices whose followers still exist. Those followers are no longer
    /// members.
    pub(crate) deleted: BTreeSet<IndexUuid>,
    /// The leader indices whose followers were promoted without the rest of the group. The common
    /// checkpoint does not wait for them.
    pub(crate) promoted: BTreeSet<IndexUuid>,
    /// How often the follower has taken the leader's metadata as a whole. It stays zero behind a
    /// REST leader, whose members the group's rule starts. A group that was stored at feature level
    /// 5 has zero until its leader first answers.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub metadata_serial: u64,
    /// On the follower: the leader's indices that it lacks, or whose metadata it could not take, by
    /// follower name, each with the reason.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) unfollowed: BTreeMap<String, String>,
    /// On the follower: the leader's indices that are not complete here, and that replace others.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub replacements: Replacements,
    /// On the follower in a third region: the name of the other cluster of its leader's pair, which
    /// takes over if the leader is lost.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leaders_partner: Option<String>,
    /// On a leader that was promoted: the former leader's indices that it did not have in full,
    /// each with what became of it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub missing: BTreeMap<String, String>,
    /// On the leader: what the follower has confirmed of the metadata; `None` if it is not known to
    /// confirm any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) confirmed: Option<MetadataPart>,
    /// On a leader with the option `refuse_writes_if_replaced`: that it has found its standby
    /// promoted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) promoted_standby: Option<PromotedStandby>,
    /// On such a leader: whether the cluster has started, and has not asked its standby since.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) must_ask_standby: bool,
}

/// The role of a cluster in a group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Side {
    /// Its indices follow those of the peer.
    #[default]
    Follower,
    /// Its indices accept writes: it was promoted, or the follower has announced a group that the
    /// leader must enforce.
    Leader,
}

/// The other cluster of a group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Peer {
    /// The cluster UUID.
    pub uuid: String,
    /// The cluster name.
    pub name: String,
}

/// How a group is replicated. The options stay with the group when it is promoted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct GroupOptions {
    /// How long the follower holds operations back before it applies them; zero for no delay.
    pub apply_delay: Duration,
    /// Whether the leader acknowledges a write only when the follower has it on disk.
    pub synchronous: bool,
    /// When the leader stops waiting for its follower, and falls back to asynchronous replication.
    #[serde(skip_serializing_if = "AloneAfter::is_unset")]
    pub alone_after: AloneAfter,
    /// Whether the follower forwards document writes to the leader.
    pub forward_writes: bool,
    /// Whether both clusters answer the other requests of applications alike. It needs
    /// `forward_writes` and `standby`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub forward_requests: bool,
    /// Whether a cluster refuses to read its own copy while the other one leads without it. It has
    /// an effect only with `synchronous` and `forward_requests`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub refuse_stale_reads: bool,
    /// Whether a leader without automatic failover refuses writes once it knows that its standby
    /// was promoted. It needs `forward_writes`, and is its default from feature level 14. Read it
    /// through [`ClusterState::refuses_writes_if_replaced`].
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub refuse_writes_if_replaced: bool,
    /// Whether that default was switched off.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub takes_writes_if_replaced: bool,
    /// Automatic failover; `None` if it is off.
    pub failover: Option<Failover>,
    /// Whether the follower is a standby of the whole cluster: it also has the leader's definitions
    /// and saved objects.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub standby: bool,
}

/// The configuration of automatic failover.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Failover {
    /// Whether the follower takes over, or only reports that it would.
    pub mode: FailoverMode,
    /// The connection aliases of the witnesses.
    pub witnesses: Vec<String>,
    /// How long the leader lease lasts without a renewal.
    pub lease: Duration,
    /// The maximum lag with which a follower may take over even though it may lack acknowledged
    /// writes.
    pub max_loss: Duration,
    /// Whether a former leader automatically follows the new one.
    pub rejoin: bool,
}

/// What a follower does when the leader's lease has expired.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FailoverMode {
    /// It reports what it would do.
    Observe,
    /// It takes over.
    Automatic,
}

impl GroupOptions {
    /// Whether the leader's writes depend on its follower.
    pub fn binds_leader(&self) -> bool {
        self.synchronous || self.failover.is_some()
    }
}

impl FailoverMode {
    /// Returns the name in the REST API.
    pub fn as_str(self) -> &'static str {
        match self {
            FailoverMode::Observe => "observe",
            FailoverMode::Automatic => "automatic",
        }
    }
}

impl Group {
    /// Returns a group to follow.
    pub fn new(name: String, rule: FollowRule, options: GroupOptions) -> Self {
        Self {
            name,
            rule: Arc::new(rule),
            options,
            ..Self::default()
        }
    }

    /// Returns this group in another role, to plan with. Only commands change the role of a stored
    /// one.
    #[must_use]
    pub fn on_side(&self, side: Side) -> Self {
        Self {
            side,
            ..self.clone()
        }
    }

    /// Returns the name of the rule of a group. No auto-follow rule can have it.
    pub fn rule_name(group: &str) -> String {
        format!("_group/{group}")
    }

    /// Whether this cluster follows the group.
    pub fn is_followed(&self) -> bool {
        self.side == Side::Follower
    }

    /// Whether this cluster follows the group, and takes its metadata as a whole.
    pub fn takes_metadata(&self) -> bool {
        self.is_followed() && self.metadata_serial > 0
    }

    /// Returns the rule with the patterns that match the members' names in this cluster.
    pub fn local_rule(&self) -> FollowRule {
        let rule = &self.rule;
        FollowRule {
            pattern: rule.renamed(&rule.pattern),
            excludes: rule
                .excludes
                .iter()
                .map(|pattern| rule.renamed(pattern))
                .collect(),
            follower_pattern: None,
            ..FollowRule::clone(rule)
        }
    }

    /// Whether the group is paused.
    pub fn is_paused(&self) -> bool {
        self.rule.paused
    }

    /// Returns why the group is paused, if it is.
    pub fn pause_cause(&self) -> Option<PauseCause> {
        self.is_paused()
            .then(|| PauseCause::stored_or_parsed(self.pause_cause, &self.reason))
    }

    /// Whether this cluster follows the group with a delay.
    pub fn is_delayed(&self) -> bool {
        self.is_followed() && !self.options.apply_delay.is_zero()
    }

    /// Whether operations may be held back: the group has a delay, or had one that is not lifted
    /// yet.
    pub fn may_hold_back(&self) -> bool {
        self.is_delayed() || self.points.released.is_some()
    }

    /// Whether the follower index `name` is a member.
    pub fn has_follower(&self, name: &str, entry: &ReplicationEntry) -> bool {
        !self.deleted.contains(&entry.leader_uuid) && self.would_start(name, entry)
    }

    /// Whether the follower index `name` is a member, or was one until its leader index was
    /// deleted.
    pub fn would_start(&self, name: &str, entry: &ReplicationEntry) -> bool {
        self.is_followed()
            && entry.leader_alias == self.rule.leader_alias
            && (!is_system(&entry.leader_index)
                || self.rule.takes_saved_objects(&entry.leader_index))
            && self
                .rule
                .follower_of(entry.leader_name())
                .is_some_and(|wanted| {
                    wanted == name || wanted == final_name(name) || name.starts_with(HELD_PREFIX)
                })
    }

    /// Whether the patterns match an index of the leader cluster. Branches are excluded, and hidden
    /// indices except backing indices, saved objects and those that were hidden while they were
    /// replicated.
    pub fn covers(&self, index: &IndexMetadata) -> bool {
        let is_hidden = index.is_hidden_from_replication();
        (!is_hidden && !index.is_branch() && self.covers_name(&index.name))
            || self.rule.takes_saved_objects(&index.name)
    }

    /// Whether the patterns would match a non-hidden index of this name in the leader cluster.
    pub fn covers_name(&self, name: &str) -> bool {
        (!is_system(name) && self.rule.follower_of(name).is_some())
            || self.rule.takes_saved_objects(name)
    }

    /// Returns the group as its leader cluster stores it. `follower` is the cluster that follows
    /// it.
    #[must_use]
    pub fn for_leader(&self, follower: Peer) -> Group {
        let rule = FollowRule {
            name: self.rule.name.clone(),
            pattern: self.rule.pattern.clone(),
            excludes: self.rule.excludes.clone(),
            saved_objects: self.options.standby,
            ..FollowRule::default()
        };
        Group {
            name: self.name.clone(),
            side: Side::Leader,
            rule: Arc::new(rule),
            options: self.options.clone(),
            peer: follower,
            promotions: self.promotions,
            metadata_serial: self.metadata_serial.min(1),
            ..Group::default()
        }
    }
}

fn is_zero(count: &u64) -> bool {
    *count == 0
}

/// Whether the name of an index, or of its data stream, begins with a dot.
fn is_system(index: &str) -> bool {
    split_backing_name(final_name(index))
        .map_or(index, |(stream, _)| stream)
        .starts_with('.')
}

impl ClusterState {
    /// Looks up a group by name.
    ///
    /// # Errors
    /// `resource_not_found_exception`.
    pub fn group(&self, name: &str) -> Result<&Arc<Group>> {
        self.groups
            .get(name)
            .ok_or_else(|| Error::ResourceNotFound {
                reason: format!("{} does not exist", named_group(name)),
            })
    }

    /// Looks up a group that this cluster follows.
    ///
    /// # Errors
    /// `resource_not_found_exception`; `illegal_argument_exception` if this cluster leads it.
    pub fn followed_group(&self, name: &str) -> Result<&Arc<Group>> {
        let group = self.group(name)?;
        if group.is_followed() {
            return Ok(group);
        }
        Err(Error::illegal_argument(format!(
            "this cluster leads {}; send the request to its follower",
            named_group(name)
        )))
    }

    /// Returns the group that the follower index `name` is a member of.
    pub fn group_of_follower(&self, name: &str) -> Option<&Arc<Group>> {
        let entry = self.replications.get(name)?;
        self.groups
            .values()
            .find(|group| group.has_follower(name, entry))
    }

    /// Returns the group of a regular index, among the groups that this cluster leads. Cheap if
    /// there are no groups.
    pub fn group_of_leader(&self, index: &IndexMetadata) -> Option<&Arc<Group>> {
        let group = self
            .groups
            .values()
            .find(|group| !group.is_followed() && group.covers(index))?;
        (!self
            .replications
            .get(&index.name)
            .is_some_and(|entry| entry.follows(index)))
        .then_some(group)
    }

    /// Returns the group of an index, on either side.
    pub fn group_of(&self, index: &IndexMetadata) -> Option<&Arc<Group>> {
        self.group_of_follower(&index.name)
            .or_else(|| self.group_of_leader(index))
    }

    /// Returns the names and replication entries of the members of a followed group, sorted by
    /// name. An entry whose start has failed has no index.
    pub fn followers_of(&self, group: &Group) -> Vec<(&String, &Arc<ReplicationEntry>)> {
        self.replications
            .iter()
            .filter(|(name, entry)| group.has_follower(name, entry))
            .collect()
    }

    /// Returns the indices of a group in this cluster, on either side, sorted by name.
    pub fn members_of(&self, group: &Group) -> Vec<&Arc<IndexMetadata>> {
        self.indices
            .values()
            .filter(|index| {
                self.group_of(index)
                    .is_some_and(|found| found.name == group.name)
            })
            .collect()
    }

    /// Whether a member of a followed group was promoted alone, and does not follow again.
    pub(crate) fn has_promoted_member(&self, group: &Group) -> bool {
        group.promoted.iter().any(|leader| {
            self.followers_of(group)
                .iter()
                .all(|(_, entry)| entry.leader_uuid != *leader)
        })
    }

    /// Returns the indices that the leader of a group was last known to have and that this cluster
    /// does not follow, with the reasons.
    pub fn unfollowed_indices(&self, group: &Group) -> BTreeMap<String, String> {
        if group.takes_metadata() {
            return group
                .unfollowed
                .iter()
                .map(|(name, why)| (name.clone(), format!("cannot be followed: {why}")))
                .collect();
        }
        let followed: BTreeSet<_> = self
            .followers_of(group)
            .into_iter()
            .map(|(_, entry)| &entry.leader_uuid)
            .collect();
        let known = group
            .points
            .newest()
            .into_iter()
            .flat_map(|point| &point.indices)
            .filter(|(uuid, _)| !followed.contains(uuid));
        known
            .filter_map(|(_, position)| {
                Some((
                    group.rule.follower_of(&position.name)?,
                    "has no follower yet".to_owned(),
                ))
            })
            .collect()
    }

    /// Whether a promotion can open a follower: every shard has a copy, or those without one have
    /// no acknowledged write.
    pub fn can_be_promoted(&self, index: &IndexMetadata) -> bool {
        index.all_shards_have_started()
            || self
                .replications
                .get(&index.name)
                .is_some_and(|entry| entry.taken.as_ref().is_some_and(|taken| taken.opens_empty))
    }

    /// Iterates over the auto-follow rules and the rules of followed groups, with their keys.
    pub fn all_follow_rules(&self) -> impl Iterator<Item = (String, &Arc<FollowRule>)> {
        let of_groups = self
            .groups
            .values()
            .filter(|group| group.is_followed())
            .map(|group| &group.rule);
        self.follow_rules
            .values()
            .chain(of_groups)
            .map(|rule| (rule.key(), rule))
    }

    /// Returns a group for modification.
    pub(crate) fn group_mut(&mut self, name: &str) -> Result<&mut Group> {
        let missing = || Error::ResourceNotFound {
            reason: format!("{} does not exist", named_group(name)),
        };
        self.groups
            .get_mut(name)
            .map(Arc::make_mut)
            .ok_or_else(missing)
    }
}
