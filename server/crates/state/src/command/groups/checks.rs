//! Validates changes to the definition of a group. Commands enforce these checks, and actions also
//! run them up front. Pure.

use crate::groups::{GROUPS_MAX, Group, Side};
use crate::{ClusterState, FollowRule};
use std::sync::Arc;
use tandem_common::feature_level::REVOKED_CLUSTERS;
use tandem_common::wording::{named_group, named_group_as};
use tandem_common::{Error, Result, pattern};

/// The maximum length of a pattern, the same as for an index name. Comparing two patterns costs the
/// product of their lengths.
const PATTERN_BYTES_MAX: usize = 255;
/// The hint in the error for a request that would end a delay as a side effect.
const END_THE_DELAY: &str =
    "First set [apply_delay] to [0s], which applies all that is held back, or promote the group";

impl ClusterState {
    /// Checks that a group can be stored, replacing any group of the same name.
    ///
    /// # Errors
    /// `illegal_argument_exception` if there are too many groups, the pattern is too long, or an
    /// index could be in two groups.
    pub fn check_room_for(&self, group: &Group) -> Result<()> {
        let others = || {
            self.groups
                .values()
                .filter(|other| other.name != group.name)
        };
        if others().count() >= GROUPS_MAX {
            return Err(Error::illegal_argument(format!(
                "a cluster has at most [{GROUPS_MAX}] replication groups"
            )));
        }
        if group.rule.pattern.len().max(group.local_pattern().len()) > PATTERN_BYTES_MAX {
            return Err(Error::illegal_argument(format!(
                "the pattern of a group must not be longer than {PATTERN_BYTES_MAX} bytes"
            )));
        }
        if let Some(other) = others().find(|other| other.options.standby && group.options.standby) {
            return Err(Error::illegal_argument(format!(
                "{} of cluster [{}] has the option [standby] already; a cluster has only one such group",
                named_group(&other.name),
                self.cluster_name
            )));
        }
        let overlaps = |other: &&Arc<Group>| {
            pattern::overlap(&group.local_pattern(), &other.local_pattern())
                && !group.excludes(other)
                && !other.excludes(group)
        };
        match others().find(overlaps) {
            None => Ok(()),
            Some(other) => Err(Error::illegal_argument(format!(
                "the pattern [{}] overlaps the pattern [{}] of {}; an index is in one group only",
                group.local_pattern(),
                other.local_pattern(),
                named_group(&other.name)
            ))),
        }
    }

    /// Checks that a group can be deleted.
    ///
    /// # Errors
    /// `illegal_argument_exception` if it has a delay or automatic failover, because a deletion
    /// would remove that protection.
    pub fn check_group_deletable(&self, group: &Group) -> Result<()> {
        if group.may_hold_back() {
            let name = &group.name;
            return Err(Error::illegal_argument(format!(
                "{} cannot be deleted while it has a delay. {END_THE_DELAY}",
                named_group(name)
            )));
        }
        self.leads.refuse_while_on(&group.name, "be deleted")
    }

    /// Whether another cluster that rejoins a group replaces its follower, which is then revoked.
    pub fn is_bound_to_follower(&self, group: &Group) -> bool {
        group.options.binds_leader()
            || (group.options.standby && self.feature_level >= REVOKED_CLUSTERS)
    }

    /// Returns the group to store on the leader when a follower announces one. It keeps the epoch
    /// of the group that it replaces.
    ///
    /// # Errors
    /// `illegal_argument_exception` if this cluster follows the group, or is bound to another
    /// follower of a group of that name.
    pub fn adopted(&self, announced: &Group) -> Result<Group> {
        let mut group = announced.for_leader(announced.peer.clone());
        // Only the commands of the leader election switch failover on and off.
        group.options.failover = None;
        group.options.alone_after = self.merged_alone_after(announced);
        let Some(before) = self.groups.get(&group.name) else {
            return Ok(group);
        };
        if before.side == Side::Follower
            || (before.options.binds_leader() && before.peer.uuid != group.peer.uuid)
        {
            let name = &group.name;
            let peer = &before.peer;
            let role = if before.is_followed() {
                "follows it"
            } else {
                "leads it for another follower"
            };
            let first = if before.is_followed() {
                "promote the group in the leader cluster, and "
            } else {
                ""
            };
            return Err(Error::illegal_argument(format!(
                "the leader cluster has {}, and {role}. If this cluster replaces [{}/{}], {first}send POST \
                 /_plugins/_replication/_group/{name}/_rejoin with [leader_alias] here",
                named_group_as("a replication group", name),
                peer.name,
                peer.uuid
            )));
        }
        group.options.failover.clone_from(&before.options.failover);
        // A group that was promoted here keeps its connection and roles, so that it can follow
        // again.
        let rule = FollowRule {
            pattern: group.rule.pattern.clone(),
            excludes: group.rule.excludes.clone(),
            saved_objects: group.rule.saved_objects,
            ..FollowRule::clone(&before.rule)
        };
        let promotions = group.promotions.max(before.promotions);
        Ok(Group {
            rule: Arc::new(rule),
            options: group.options,
            peer: group.peer,
            promotions,
            ..Group::clone(before)
        })
    }
}

impl Group {
    /// Returns the pattern of the members' names in this cluster.
    pub fn local_pattern(&self) -> String {
        self.rule.renamed(&self.rule.pattern)
    }

    /// Whether this group excludes every index that the pattern of `other` matches.
    fn excludes(&self, other: &Group) -> bool {
        self.rule
            .excludes
            .iter()
            .any(|excluded| pattern::matches(&self.rule.renamed(excluded), &other.local_pattern()))
    }

    /// Whether both groups follow the same indices of the same leader, under the same names.
    pub fn has_members_of(&self, other: &Group) -> bool {
        let ours = &self.rule;
        let theirs = &other.rule;
        ours.leader_alias == theirs.leader_alias
            && ours.pattern == theirs.pattern
            && ours.excludes == theirs.excludes
            && ours.saved_objects == theirs.saved_objects
            && ours.follower_pattern == theirs.follower_pattern
            && self.peer.uuid == other.peer.uuid
    }

    /// Checks that the definition of a followed group may be replaced by `wanted`.
    ///
    /// # Errors
    /// `illegal_argument_exception` if the members would change while operations are held back: a
    /// removed member would apply them early.
    pub fn check_change(&self, wanted: &Group) -> Result<()> {
        if self.has_members_of(wanted) || !self.may_hold_back() {
            return Ok(());
        }
        Err(Error::illegal_argument(format!(
            "the leader and the patterns of {} cannot change while it has a delay. {END_THE_DELAY}",
            named_group(&self.name)
        )))
    }
}
