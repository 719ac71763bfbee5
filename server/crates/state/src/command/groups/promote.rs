//! Promotes the indices of a group in one step.

use super::super::delay::{self, PromotionTarget};
use super::super::{Facts, StopReplication};
use super::pause::pause_entry;
use super::{Removal, member_names, replacements, stale, write_aliases};
use crate::allocation::{Scope, allocate};
use crate::groups::{Group, MetadataPart, Replacements, Side};
use crate::pause_cause::PauseCause;
use crate::promotions::PromotionCost;
use crate::{ClusterState, FollowRule, ShardRouting, Unassigned, UnassignedReason};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::{IndexUuid, PrimaryTerm, Result, feature_level};

/// The reason that a member shows if its group was promoted without it.
const LEFT_BEHIND: &str = "Its group was promoted at a moment without it";

/// Turns members of a group into regular indices, each with a history of its own.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct PromoteGroup {
    /// The group.
    pub group: String,
    /// The group's epoch as the submitter saw it.
    pub epoch: u64,
    /// The members to promote.
    pub indices: Vec<OpenedIndex>,
    /// Whether this cluster leads the group from now on. Otherwise the members that are not in
    /// `indices` keep following.
    pub whole: bool,
    /// Where a delayed group is truncated; `None` to keep everything that was received.
    pub way_back: Option<PromotionTarget>,
    /// The members that are retired instead, because the leader has deleted their indices.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub removed: Vec<Removal>,
    /// What it costs, for its record.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cost: Option<PromotionCost>,
}

/// A member to promote.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenedIndex {
    /// The UUID of the follower index.
    pub uuid: IndexUuid,
    /// The highest op term in its translogs.
    pub highest_op_term: PrimaryTerm,
}

impl PromoteGroup {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        let group = Arc::clone(state.followed_group(&self.group)?);
        if group.epoch != self.epoch {
            return Err(stale(&self.group));
        }
        if !self.whole {
            state
                .leads
                .refuse_while_on(&self.group, "be promoted in part")?;
        }
        self.removed
            .iter()
            .try_for_each(|removal| removal.apply(state, facts, &self.group))?;
        let mut unfinished = Replacements::new();
        if self.whole && !group.replacements.is_empty() {
            replacements::lift(state, &group, &[]);
            if self.way_back.is_none() {
                unfinished.extend(state.unfinished_replacements(&group));
            }
        }
        let mut stops = Vec::new();
        let mut leaders = Vec::new();
        for opened in &self.indices {
            let index = state
                .index_by_uuid(&opened.uuid)
                .filter(|index| state.can_be_promoted(index))
                .ok_or_else(|| stale(&self.group))?;
            let entry = state
                .replications
                .get(&index.name)
                .filter(|entry| group.has_follower(&index.name, entry));
            leaders.push(entry.ok_or_else(|| stale(&self.group))?.leader_uuid.clone());
            stops.push(StopReplication {
                follower_index: index.name.clone(),
                histories: index.shards.iter().map(|_| facts.history_id()).collect(),
                highest_op_term: opened.highest_op_term,
                term_offset: facts.number(),
            });
        }
        let promotion =
            delay::begin_promotion(state, facts, &self.group, &stops, self.way_back.as_ref())?;
        let chosen = self.way_back.as_ref().and_then(|way_back| way_back.point);
        let point = chosen.map_or(group.points.newest(), |id| group.points.get(id));
        // The aliases of a group that takes its metadata as a whole have their write flags, and may
        // be newer than any consistent point.
        let point = if group.takes_metadata() && chosen.is_none() {
            None
        } else {
            point
        };
        for (stop, leader) in stops.iter().zip(&leaders) {
            stop.fork(state)?;
            start_empty(state, facts, &stop.follower_index);
            if let Some(position) = point.and_then(|point| point.indices.get(leader)) {
                write_aliases::restore(state, &stop.follower_index, &position.write_aliases);
            }
        }
        // The leader may have rolled over to an index that never arrived. The alias then keeps the
        // write index that it had before.
        if self.whole
            && chosen.is_none()
            && let Some((newest, common)) = point.zip(group.points.common())
        {
            let is_written = |alias: &&String| {
                newest
                    .indices
                    .values()
                    .any(|position| position.write_aliases.contains(alias))
            };
            for (stop, leader) in stops.iter().zip(&leaders) {
                let before = common
                    .indices
                    .get(leader)
                    .into_iter()
                    .flat_map(|position| &position.write_aliases);
                write_aliases::restore(
                    state,
                    &stop.follower_index,
                    &before.filter(is_written).cloned().collect::<Vec<_>>(),
                );
            }
        }
        if self.whole {
            let mut missing = self.missing(state, &group, &stops);
            replacements::keep_aliases(state, &unfinished);
            self.leave_behind(state, facts)?;
            missing.extend(replacements::fall_back(state, facts, &unfinished));
            lead(state, &self.group, missing)?;
        } else {
            state.group_mut(&self.group)?.promoted.extend(leaders);
        }
        state.group_mut(&self.group)?.epoch += 1;
        promotion.finish(state);
        write_aliases::resume(state);
        Ok(())
    }

    /// Returns the leader's indices that the promoted group will lack. `opened` no longer follow.
    fn missing(
        &self,
        state: &ClusterState,
        group: &Group,
        opened: &[StopReplication],
    ) -> BTreeMap<String, String> {
        if self.way_back.is_some() || state.feature_level < feature_level::REPLACEMENTS {
            return BTreeMap::new();
        }
        let unfollowed = group
            .unfollowed
            .iter()
            .filter(|(name, _)| !opened.iter().any(|stop| stop.follower_index == **name));
        let unfollowed =
            unfollowed.map(|(name, why)| (name.clone(), format!("it was not followed: {why}")));
        let dropped = state
            .followers_of(group)
            .into_iter()
            .map(|(name, _)| (name.clone(), "its first copy was not complete".to_owned()));
        dropped.chain(unfollowed).collect()
    }

    /// Handles the members that a promotion of the whole group has left out.
    fn leave_behind(&self, state: &mut ClusterState, facts: &Facts) -> Result<()> {
        for name in member_names(state, &self.group)? {
            if self.way_back.is_some() {
                pause_entry(
                    state,
                    facts,
                    &name,
                    Some(PauseCause::Requested),
                    LEFT_BEHIND,
                );
            } else if state
                .indices
                .get(&name)
                .is_some_and(|index| state.can_be_promoted(index))
            {
                // It was created, or its bootstrap has finished, since the promotion was planned.
                return Err(stale(&self.group));
            } else {
                // An incomplete bootstrap is unusable, so stopping the replication deletes the
                // index.
                let dropped = state.indices.get(&name).cloned();
                let stop = StopReplication {
                    follower_index: name,
                    histories: Vec::new(),
                    highest_op_term: PrimaryTerm(0),
                    term_offset: 0,
                };
                stop.give_up(state)?;
                if state.feature_level >= feature_level::RETIRED_INDICES
                    && let Some(dropped) = &dropped
                {
                    write_aliases::roll_back(state, dropped);
                }
            }
        }
        Ok(())
    }
}

/// Lets the shards of a promoted index that have no copy yet start empty. A new allocation id ends
/// each bootstrap.
fn start_empty(state: &mut ClusterState, facts: &mut Facts, name: &str) {
    let Some(index) = state
        .indices
        .get(name)
        .filter(|index| !index.all_shards_have_started())
        .cloned()
    else {
        return;
    };
    let why = Unassigned::new(UnassignedReason::IndexCreated, facts.at_millis);
    let routing = state
        .routing_mut(&index.uuid)
        .into_iter()
        .flat_map(|routing| &mut routing.shards);
    for (copies, _) in routing
        .zip(&index.shards)
        .filter(|(_, shard)| shard.in_sync.is_empty())
    {
        copies.retain(|copy| !copy.is_target());
        copies
            .iter_mut()
            .for_each(|copy| *copy = ShardRouting::unassigned(copy.primary, why.clone()));
    }
    allocate(state, facts, Scope::Index(&index.uuid));
}

/// Turns a followed group into one that this cluster leads, and translates its patterns to the
/// local index names.
fn lead(state: &mut ClusterState, name: &str, missing: BTreeMap<String, String>) -> Result<()> {
    let version = state.version;
    state.leader_positions.remove(&Group::rule_name(name));
    let group = state.group_mut(name)?;
    group.rule = Arc::new(FollowRule {
        paused: false,
        ..group.local_rule()
    });
    group.confirmed = group
        .takes_metadata()
        .then(|| MetadataPart::joining(version));
    group.metadata_serial = 0;
    group.unfollowed.clear();
    group.replacements.clear();
    group.missing = missing;
    group.side = Side::Leader;
    group.promotions += 1;
    group.reason.clear();
    group.pause_cause = None;
    group.points.clear();
    group.deleted.clear();
    group.promoted.clear();
    Ok(())
}
