//! Promotes the indices of a group in one step.

use super::super::delay::{self, PromotionTarget};
use super::super::{Facts, StopReplication};
use super::pause::pause_entry;
use super::{member_names, stale};
use crate::state::groups::Side;
use crate::state::{ClusterState, FollowRule};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::{IndexUuid, PrimaryTerm, Result};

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
    /// Whether this cluster leads the group from now on. Otherwise the members that are not in `indices` keep following.
    pub whole: bool,
    /// Where a delayed group is truncated; `None` to keep everything that was received.
    pub way_back: Option<PromotionTarget>,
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
            state.leads.refuse_while_on(&self.group, "be promoted in part")?;
        }
        let (mut stops, mut leaders) = (Vec::new(), Vec::new());
        for opened in &self.indices {
            let index =
                state.index_by_uuid(&opened.uuid).filter(|index| index.all_shards_have_started()).ok_or_else(|| stale(&self.group))?;
            let entry = state.replications.get(&index.name).filter(|entry| group.has_follower(&index.name, entry));
            leaders.push(entry.ok_or_else(|| stale(&self.group))?.leader_uuid.clone());
            stops.push(StopReplication {
                follower_index: index.name.clone(),
                histories: index.shards.iter().map(|_| facts.history_id()).collect(),
                highest_op_term: opened.highest_op_term,
                term_offset: facts.number(),
            });
        }
        let promotion = delay::begin_promotion(state, facts, &self.group, &stops, self.way_back.as_ref())?;
        let chosen = self.way_back.as_ref().and_then(|way_back| way_back.moment);
        let moment = chosen.map_or(group.moments.newest(), |id| group.moments.get(id));
        for (stop, leader) in stops.iter().zip(&leaders) {
            stop.apply(state)?;
            if let Some(place) = moment.and_then(|moment| moment.indices.get(leader)) {
                restore_write_aliases(state, &stop.follower_index, &place.write_aliases);
            }
        }
        // The leader may have rolled over to an index that never arrived. The alias then keeps the write index that it had before.
        if let Some((newest, common)) = moment.zip(group.moments.common()).filter(|_| self.whole && chosen.is_none()) {
            let is_written = |alias: &&String| newest.indices.values().any(|place| place.write_aliases.contains(alias));
            for (stop, leader) in stops.iter().zip(&leaders) {
                let before = common.indices.get(leader).into_iter().flat_map(|place| &place.write_aliases);
                restore_write_aliases(state, &stop.follower_index, &before.filter(is_written).cloned().collect::<Vec<_>>());
            }
        }
        if self.whole {
            self.leave_behind(state, facts)?;
            lead(state, &self.group)?;
        } else {
            state.group_mut(&self.group)?.promoted.extend(leaders);
        }
        state.group_mut(&self.group)?.epoch += 1;
        promotion.finish(state);
        Ok(())
    }

    /// Handles the members that a promotion of the whole group has left out.
    fn leave_behind(&self, state: &mut ClusterState, facts: &Facts) -> Result<()> {
        for name in member_names(state, &self.group)? {
            if self.way_back.is_some() {
                pause_entry(state, facts, &name, LEFT_BEHIND);
            } else if state.indices.get(&name).is_some_and(|index| index.all_shards_have_started()) {
                // Its bootstrap has finished since the promotion was planned.
                return Err(stale(&self.group));
            } else {
                // An incomplete bootstrap is unusable, so stopping the replication deletes the index.
                let stop = StopReplication { follower_index: name, histories: Vec::new(), highest_op_term: PrimaryTerm(0), term_offset: 0 };
                stop.apply(state)?;
            }
        }
        Ok(())
    }
}

/// Makes a promoted index the write index of these aliases, unless an alias already has one.
fn restore_write_aliases(state: &mut ClusterState, name: &str, aliases: &[String]) {
    for alias in aliases {
        let is_taken = state.alias(alias).iter().any(|index| index.aliases[alias].is_write_index == Some(true));
        let Some(index) = state.indices.get_mut(name).filter(|index| !is_taken && index.aliases.contains_key(alias)) else { continue };
        let index = Arc::make_mut(index);
        index.aliases.entry(alias.clone()).or_default().is_write_index = Some(true);
        index.aliases_version += 1;
    }
}

/// Turns a followed group into one that this cluster leads, and translates its patterns to the local index names.
fn lead(state: &mut ClusterState, name: &str) -> Result<()> {
    let group = state.group_mut(name)?;
    let rule = &group.rule;
    group.rule = Arc::new(FollowRule {
        pattern: rule.renamed(&rule.pattern),
        excludes: rule.excludes.iter().map(|pattern| rule.renamed(pattern)).collect(),
        follower_pattern: None,
        paused: false,
        ..FollowRule::clone(rule)
    });
    group.side = Side::Leader;
    group.promotions += 1;
    group.reason.clear();
    group.moments.clear();
    group.deleted.clear();
    group.promoted.clear();
    Ok(())
}
