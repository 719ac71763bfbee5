//! The commands of synchronous followers. A *part* ([`FollowerPart`]) records whether the writes of
//! one index wait for one follower cluster.

#[cfg(test)]
mod tests;

use super::Facts;
use crate::command::FenceRelease;
use crate::synchronous::{
    FollowerIndex, FollowerPart, NotedPart, PartState, Synchronous, SynchronousRule,
};
use crate::{ClusterState, IndexMetadata, IndexOrigin};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::planted;
use tandem_common::{Error, IndexUuid, Result};

/// The maximum number of synchronous rules that a cluster accepts from its followers.
const RULES_MAX: usize = 256;

/// Changes whether the writes of an index wait for a synchronous follower.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum SynchronousCommand {
    /// On the leader: changes parts. A stale change is skipped.
    SetFollowerParts(Vec<SetFollowerPart>),
    /// On the leader: stores a rule of a follower cluster.
    PutRule(Box<SynchronousRule>),
    /// On the leader: removes the rule with this key. Its parts stay until their followers have
    /// answered.
    DeleteRule(String),
    /// On the follower: records the state that the leader reported.
    Note(NotePart),
    /// Drops the parts of indices that this cluster no longer leads, and the recorded states of
    /// indices that are no longer followers.
    Prune,
    /// On the leader: an index is about to take its first write, although the follower has not
    /// copied it.
    FirstWrite(IndexUuid),
}

/// Creates, changes or removes one part.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SetFollowerPart {
    /// The leader index.
    pub index: IndexUuid,
    /// The key of the part.
    pub cluster: String,
    /// The epoch of the part that the decision was based on; `None` if there was no part.
    pub epoch: Option<u64>,
    /// The new state and follower; `None` removes the part.
    pub next: Option<(PartState, FollowerIndex)>,
    /// Why it may lift a write fence. Nodes below feature level 12 do not read it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub release: Option<FenceRelease>,
}

/// Records on the follower whether the leader's writes wait for a follower index.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NotePart {
    /// The name of the follower index.
    pub index: String,
    /// The epoch of its replication entry that the submitter saw.
    pub epoch: u64,
    /// The state that the leader reported; `None` if the leader has no part for this index.
    pub noted: Option<NotedPart>,
}

impl SynchronousCommand {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &Facts) -> Result<()> {
        match self {
            SynchronousCommand::SetFollowerParts(changes) => {
                changes.iter().for_each(|change| change.apply(state, facts))
            }
            SynchronousCommand::PutRule(rule) => {
                let key = SynchronousRule::key_of(&rule.cluster_uuid, &rule.rule.name);
                if state.synchronous.rules.len() >= RULES_MAX
                    && !state.synchronous.rules.contains_key(&key)
                {
                    return Err(Error::illegal_argument(format!(
                        "the leader has [{RULES_MAX}] synchronous rules already"
                    )));
                }
                Arc::make_mut(&mut state.synchronous)
                    .rules
                    .insert(key, SynchronousRule::clone(rule));
            }
            SynchronousCommand::DeleteRule(key) => {
                Arc::make_mut(&mut state.synchronous).rules.remove(key);
            }
            SynchronousCommand::Note(note) => note.apply(state)?,
            SynchronousCommand::FirstWrite(index) => {
                Arc::make_mut(&mut state.synchronous).unmark(index)
            }
            SynchronousCommand::Prune => {
                let (parts, notes) = state.obsolete_synchronous();
                let synchronous = Arc::make_mut(&mut state.synchronous);
                synchronous.parts.retain(|uuid, _| !parts.contains(uuid));
                synchronous.noted.retain(|uuid, _| !notes.contains(uuid));
            }
        }
        Ok(())
    }
}

impl SetFollowerPart {
    fn apply(&self, state: &mut ClusterState, facts: &Facts) {
        let is_led = state
            .index_by_uuid(&self.index)
            .is_some_and(|index| state.is_leader_index(index));
        let before = state
            .synchronous
            .parts
            .get(&self.index)
            .and_then(|parts| parts.get(&self.cluster))
            .cloned();
        if !is_led || before.as_ref().map(|part| part.epoch) != self.epoch {
            return;
        }
        let group = state
            .index_by_uuid(&self.index)
            .and_then(|index| state.group_of_leader(index));
        let is_third_cluster = group
            .zip(self.next.as_ref())
            .is_some_and(|(group, (_, next))| group.peer.uuid != next.cluster_uuid);
        let synchronous = Arc::make_mut(&mut state.synchronous);
        let is_complete = |state: Option<PartState>| state == Some(PartState::Complete);
        match (
            is_complete(before.as_ref().map(|part| part.state)),
            is_complete(self.next.as_ref().map(|(next, _)| *next)),
        ) {
            // The follower may lose the source of any of them, unless it only gives up the copy
            // that a restore has replaced.
            (true, false) if !synchronous.unwritten.contains(&self.index) => {
                planted!(FencesClearedTogether, synchronous.fenced.clear());
                synchronous.unwritten.clear();
            }
            (false, true) if !is_third_cluster => synchronous.unmark(&self.index),
            _ => {}
        }
        match &self.next {
            // A follower can be known to have every write only if writes already wait for it.
            Some((PartState::Complete, _))
                if !before
                    .as_ref()
                    .is_some_and(|part| part.state.holds_writes()) => {}
            Some((next, follower)) => {
                let keeps_time = |part: &&FollowerPart| part.state.as_str() == next.as_str();
                let goes_alone = *next == PartState::Alone
                    && before
                        .as_ref()
                        .is_some_and(|part| part.state == PartState::Complete);
                let part = FollowerPart {
                    state: *next,
                    epoch: 0,
                    since_millis: before
                        .as_ref()
                        .filter(keeps_time)
                        .map_or(facts.at_millis, |part| part.since_millis),
                    follower: follower.clone(),
                    times_alone: before.as_ref().map_or(0, |part| part.times_alone)
                        + u64::from(goes_alone),
                };
                insert(synchronous, &self.index, &self.cluster, part);
            }
            None => remove(synchronous, &self.index, &self.cluster),
        }
    }
}

/// Stores a part under a new epoch.
fn insert(synchronous: &mut Synchronous, index: &IndexUuid, cluster: &str, part: FollowerPart) {
    synchronous.epoch += 1;
    let part = FollowerPart {
        epoch: synchronous.epoch,
        ..part
    };
    synchronous
        .parts
        .entry(index.clone())
        .or_default()
        .insert(cluster.to_owned(), part);
}

fn remove(synchronous: &mut Synchronous, index: &IndexUuid, cluster: &str) {
    if synchronous
        .parts
        .get_mut(index)
        .is_some_and(|parts| parts.remove(cluster).is_some() && parts.is_empty())
    {
        synchronous.parts.remove(index);
    }
}

impl NotePart {
    fn apply(&self, state: &mut ClusterState) -> Result<()> {
        let entry = state
            .replications
            .get(&self.index)
            .filter(|entry| entry.epoch == self.epoch);
        let uuid = entry
            .ok_or_else(|| super::replication::stale(&self.index))?
            .follower_uuid
            .clone();
        let notes = &mut Arc::make_mut(&mut state.synchronous).noted;
        match self.noted {
            Some(noted) => notes.insert(uuid, noted),
            None => notes.remove(&uuid),
        };
        Ok(())
    }
}

/// Marks the follower of a new, empty index of a synchronous rule or group as complete at once, so
/// that no write is ever acknowledged without it. The exception is a follower that has other
/// synchronous indices and is complete in none of them. It is unreachable or still joining, so the
/// new index joins in the usual way.
pub(in crate::command) fn index_created(state: &mut ClusterState, name: &str, facts: &Facts) {
    let Some(index) = state
        .indices
        .get(name)
        .filter(|index| index.origin == IndexOrigin::Empty)
        .cloned()
    else {
        return;
    };
    for follower in state.asking_followers(&index) {
        let cluster = follower.cluster_uuid.clone();
        let is_asked = |other: &IndexMetadata| {
            state
                .asking_followers(other)
                .iter()
                .any(|asking| asking.cluster_uuid == cluster)
        };
        let others = || {
            state
                .indices
                .values()
                .filter(|other| other.uuid != index.uuid)
        };
        // A group may have no other index to tell by, but it has its metadata.
        let group = state
            .group_of_leader(&index)
            .filter(|group| group.peer.uuid == cluster && group.promotions > 0);
        let is_away = group
            .and_then(|group| group.awaited_metadata())
            .is_some_and(|part| !part.is_awaited);
        let is_unwritten = |other: &IndexMetadata| {
            let group = state
                .group_of_leader(other)
                .filter(|group| group.peer.uuid == cluster);
            group.is_some_and(|group| {
                state.is_unwritten(group, other) || state.is_fenced(group, other)
            })
        };
        if others().any(|other| state.is_follower_complete(other, &cluster) || is_unwritten(other))
            || !(is_away || others().any(|other| is_asked(other)))
        {
            let part = FollowerPart {
                state: PartState::Complete,
                since_millis: facts.at_millis,
                follower,
                ..FollowerPart::default()
            };
            insert(
                Arc::make_mut(&mut state.synchronous),
                &index.uuid,
                &cluster,
                part,
            );
        }
    }
}

/// Records that a resize or a restore has made the index `name`. If any member of its group waited
/// for the follower in `before`, the index is fenced. A complete follower stays so until the index
/// takes a write, unless it lacks the source of a resize (`has_source`).
pub(in crate::command) fn index_filled(
    state: &mut ClusterState,
    before: &ClusterState,
    name: &str,
    has_source: bool,
    facts: &Facts,
) {
    let Some(index) = state.indices.get(name).cloned() else {
        return;
    };
    let Some(group) = state.group_of_leader(&index).cloned() else {
        return;
    };
    let is_complete = before.is_group_complete(&group.name, &group.peer.uuid);
    let waits = |member: &IndexMetadata| {
        let part = before
            .synchronous
            .parts
            .get(&member.uuid)
            .and_then(|parts| parts.get(&group.peer.uuid));
        part.is_some_and(|part| part.state.holds_writes()) || before.is_fenced(&group, member)
    };
    if !group
        .awaited_metadata()
        .is_some_and(|part| part.keeps_sources)
        || !(is_complete || before.members_of(&group).iter().any(|member| waits(member)))
    {
        return;
    }
    let mut is_strict = state.alone_after(&index, &group.peer.uuid).is_none();
    planted!(RestoreEndsWait, is_strict = false);
    let synchronous = Arc::make_mut(&mut state.synchronous);
    synchronous.fenced.insert(index.uuid.clone());
    if !(is_complete && has_source) {
        return;
    }
    synchronous.unwritten.insert(index.uuid.clone());
    // A restore has replaced the index that the follower has. A strict one waits until the follower
    // gives that up, which a promoted follower never does.
    let part = synchronous
        .parts
        .get(&index.uuid)
        .and_then(|parts| parts.get(&group.peer.uuid));
    let waits_on = |part: &FollowerPart| {
        is_strict && part.state == PartState::Complete && !part.follower.index_uuid.is_empty()
    };
    if let Some(part) = part.filter(|part| !waits_on(part)).cloned() {
        insert(
            synchronous,
            &index.uuid,
            &group.peer.uuid,
            FollowerPart {
                state: PartState::Joining,
                since_millis: facts.at_millis,
                ..part
            },
        );
    }
}

/// Makes `indices` stop waiting for a cluster, without asking it. Skips an index for which a
/// setting, rule or group still names the cluster.
pub(in crate::command) fn release(
    state: &mut ClusterState,
    indices: &[IndexUuid],
    cluster_uuid: &str,
) {
    for uuid in indices {
        let is_wanted = state.index_by_uuid(uuid).is_some_and(|index| {
            state
                .synchronous_followers(index)
                .contains_key(cluster_uuid)
        });
        if !is_wanted {
            let synchronous = Arc::make_mut(&mut state.synchronous);
            remove(synchronous, uuid, cluster_uuid);
            synchronous.unmark(uuid);
        }
    }
}

/// Drops what is stored about an index that is deleted, or that becomes a follower.
pub(in crate::command) fn forget_index(state: &mut ClusterState, uuid: &IndexUuid) {
    let known = &state.synchronous;
    if known.parts.contains_key(uuid)
        || known.noted.contains_key(uuid)
        || known.fenced.contains(uuid)
    {
        let synchronous = Arc::make_mut(&mut state.synchronous);
        synchronous.unmark(uuid);
        synchronous.parts.remove(uuid);
        synchronous.noted.remove(uuid);
    }
}
