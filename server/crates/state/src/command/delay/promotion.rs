//! Promotion of a delayed group: each index gets the metadata of the chosen consistent point, and
//! each shard a sequence number to truncate at.

use super::super::{Facts, StopReplication};
use super::{journal, metadata, names, release};
use crate::ClusterState;
use crate::alter::{final_name, is_staged};
use crate::delay::{Cut, held_name};
use crate::groups::{ConsistentPoint, Group};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::wording::named_group;
use tandem_common::{Error, IndexUuid, Result, SeqNo, feature_level};

/// The point in time to which the indices of a delayed group are promoted.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct PromotionTarget {
    /// The consistent point whose metadata the indices get; `None` for the newest metadata.
    #[serde(rename = "moment")]
    pub point: Option<u64>,
    /// Whether only some indices are promoted, while the rest of the group keeps following.
    pub partial: bool,
    /// The last operation that each shard keeps, by follower index. A shard with `None` keeps
    /// everything that it has received, and its index gets the newest metadata.
    #[serde(rename = "places")]
    pub cut_points: BTreeMap<IndexUuid, Vec<Option<SeqNo>>>,
}

/// The work that remains after a promotion has stopped the replications.
#[must_use]
pub(in crate::command) struct Promotion {
    /// (current name, new name), in order.
    renames: Vec<(String, String)>,
}

impl Promotion {
    /// Gives the promoted indices their real names.
    pub(in crate::command) fn finish(self, state: &mut ClusterState) {
        self.renames
            .iter()
            .for_each(|(from, to)| names::rename(state, from, to));
    }
}

/// Ends the delay of the indices that `stops` will promote. On error, `state` may be partly
/// changed, so the caller passes a copy.
///
/// # Errors
/// A release has passed the chosen consistent point or sequence number in the meantime.
pub(in crate::command) fn begin_promotion(
    state: &mut ClusterState,
    facts: &mut Facts,
    group: &str,
    stops: &[StopReplication],
    way_back: Option<&PromotionTarget>,
) -> Result<Promotion> {
    let members = journal::members(state, group);
    let group = Arc::clone(state.followed_group(group)?);
    let chosen = way_back.and_then(|way_back| way_back.point);
    if way_back.is_some_and(|way_back| !way_back.cut_points.is_empty() && !group.is_delayed()) {
        return Err(already_released(&group));
    }
    let point = match chosen {
        Some(id) => Some(
            group
                .points
                .get(id)
                .ok_or_else(|| already_released(&group))?,
        ),
        None => group.points.newest(),
    };
    journal::forget_deleted(state);
    members
        .iter()
        .for_each(|name| journal::begin_holding(state, name));
    let mut promotion = Promotion {
        renames: Vec::new(),
    };
    for stop in stops {
        let name = &stop.follower_index;
        let cut_points = state
            .indices
            .get(name)
            .and_then(|index| way_back?.cut_points.get(&index.uuid));
        cut(
            state,
            &group,
            stop,
            cut_points.map(Vec::as_slice).unwrap_or_default(),
        )?;
        let cuts_every_shard =
            cut_points.is_some_and(|cut_points| cut_points.iter().all(Option::is_some));
        let exact = if chosen.is_some() && cuts_every_shard {
            point
        } else {
            None
        };
        let renames = renames_of(state, name, point.map(Arc::as_ref), chosen.is_none());
        open(
            state,
            facts,
            name,
            exact.map(Arc::as_ref),
            !renames.is_empty(),
        );
        promotion.renames.extend(renames);
        if state.feature_level >= feature_level::DELAY_ACROSS_FORKS
            && way_back.is_some_and(|way_back| way_back.partial)
        {
            supersede_namesakes(state, &members, name);
        }
    }
    if !way_back.is_some_and(|way_back| way_back.partial) {
        // An alias must not point to an index that the leader did not have at that point.
        for name in members {
            let Some(leader) = state
                .replications
                .get(&name)
                .map(|entry| entry.leader_uuid.clone())
            else {
                continue;
            };
            let has = |point: &Arc<ConsistentPoint>| point.indices.contains_key(&leader);
            if group.is_delayed() && !point.is_some_and(has) && group.points.kept.iter().any(has) {
                metadata::drop_aliases(state, &name);
            }
        }
    }
    Ok(promotion)
}

/// Prepares the `.held-` indices for the end of all replications, as a promotion of their groups to
/// the newest state does.
pub(in crate::command) fn promote_held(state: &mut ClusterState, facts: &mut Facts) -> Promotion {
    let held = state
        .indices
        .values()
        .filter(|index| (index.is_held() || index.is_staged()) && index.all_shards_have_started());
    let held: Vec<String> = held.map(|index| index.name.clone()).collect();
    let mut promotion = Promotion {
        renames: Vec::new(),
    };
    for name in held {
        journal::begin_holding(state, &name);
        let point = state
            .group_of_follower(&name)
            .and_then(|group| group.points.newest());
        let renames = renames_of(state, &name, point.map(Arc::as_ref), true);
        open(state, facts, &name, None, !renames.is_empty());
        promotion.renames.extend(renames);
    }
    promotion
}

/// Applies everything that a follower index holds back, before its replication is stopped.
pub(in crate::command) fn stop_holding(state: &mut ClusterState, name: &str) {
    release::release_all(state, None, name);
}

/// Marks the members whose leader index had the same name as a promoted one. Once that index is
/// brought back, their deletions are the less likely ones to be meant.
fn supersede_namesakes(state: &mut ClusterState, members: &[String], promoted: &str) {
    let Some(wanted) = state
        .indices
        .get(promoted)
        .map(|index| index.wanted_name().to_owned())
    else {
        return;
    };
    for member in members {
        let namesake = state
            .indices
            .get(member)
            .filter(|index| index.wanted_name() == wanted);
        if let Some(journal) = namesake
            .map(|index| index.uuid.clone())
            .and_then(|uuid| state.journal_mut(&uuid))
        {
            journal.is_superseded = true;
        }
    }
}

fn already_released(group: &Group) -> Error {
    let reason = format!(
        "{} has released the chosen consistent point meanwhile; choose a later one",
        named_group(&group.name)
    );
    Error::illegal_argument(reason)
}

/// Records where the shards of an index are truncated.
fn cut(
    state: &mut ClusterState,
    group: &Group,
    stop: &StopReplication,
    cut_points: &[Option<SeqNo>],
) -> Result<()> {
    if cut_points.iter().all(Option::is_none) {
        return Ok(());
    }
    let index = state.index(&stop.follower_index)?;
    for (shard, seq_no) in (0u32..).zip(cut_points) {
        if seq_no.is_some_and(|seq_no| {
            state
                .ceiling(index, shard)
                .is_none_or(|ceiling| seq_no < ceiling)
        }) {
            return Err(already_released(group));
        }
    }
    let cuts = cut_points
        .iter()
        .zip(&stop.histories)
        .map(|(seq_no, history)| {
            seq_no.map(|seq_no| Cut {
                seq_no,
                history: history.clone(),
            })
        })
        .collect();
    let uuid = index.uuid.clone();
    Arc::make_mut(&mut state.delays).cuts.insert(uuid, cuts);
    Ok(())
}

/// Ends the journal of an index at `point`, or at its newest metadata.
fn open(
    state: &mut ClusterState,
    facts: &mut Facts,
    name: &str,
    point: Option<&ConsistentPoint>,
    gets_its_name: bool,
) {
    let Some(entry) = state.replications.get(name).cloned() else {
        return;
    };
    let Some(journal) = state.journal_mut(&entry.follower_uuid) else {
        return;
    };
    if let Some(leader) = point.and_then(|point| point.indices.get(&entry.leader_uuid)) {
        let position = journal.position_at(leader);
        journal.metadata.truncate(position + 1);
    }
    let leader = journal.metadata.last().cloned();
    release::release_all(state, Some(facts), name);
    if gets_its_name && let Some(leader) = leader {
        metadata::take_aliases(state, name, &leader);
    }
}

/// Returns the renames that give a `.held-` index its real name, if its leader had that name at
/// `point`. If the follower of a deleted index has the name, it is renamed too, because a promotion
/// deletes nothing.
fn renames_of(
    state: &ClusterState,
    name: &str,
    point: Option<&ConsistentPoint>,
    is_newest: bool,
) -> Vec<(String, String)> {
    let (Some(index), Some(entry)) = (state.indices.get(name), state.replications.get(name)) else {
        return Vec::new();
    };
    // The group takes the metadata ahead of its consistent points.
    let exists_now = if is_newest {
        entry.taken.as_ref().map(|taken| !taken.is_deleted)
    } else {
        None
    };
    let name_then = if is_newest {
        Some(&entry.leader_index)
    } else {
        point.and_then(|point| Some(&point.indices.get(&entry.leader_uuid)?.name))
    };
    let has_switched = index.is_staged() && name_then.is_some_and(|name| !is_staged(name));
    if !(index.is_held() || has_switched)
        || !exists_now.unwrap_or_else(|| {
            point.is_some_and(|point| point.indices.contains_key(&entry.leader_uuid))
        })
    {
        return Vec::new();
    }
    let wanted = final_name(index.wanted_name()).to_owned();
    let own = (name.to_owned(), wanted.clone());
    match state.replications.get(&wanted) {
        Some(before) if before.leader_index == entry.leader_index => {
            vec![(wanted, held_name(&before.leader_uuid)), own]
        }
        None if !state.indices.contains_key(&wanted) => vec![own],
        _ => Vec::new(),
    }
}
