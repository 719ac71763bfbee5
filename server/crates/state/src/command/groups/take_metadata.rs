//! Brings all indices of a followed group to the metadata that their leader had at one version of
//! its cluster state, in one step.

use super::super::retired::{delete_with_leader, retire};
use super::super::{
    DeleteIndex, Facts, FollowAgain, StartReplication, alter, delay, leader_metadata, standby,
};
use super::pause::pause_entry;
use super::{replacements, stale};
use crate::definitions::Change;
use crate::groups::{Group, Replacements, TakenMetadata};
use crate::lineage::{Contact, StatePosition};
use crate::pause_cause::PauseCause;
use crate::retired::RetiredReason;
use crate::{ClusterState, IndexMetadata, ReplicationState};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::{IndexUuid, PrimaryTerm, Result, feature_level, planted};

/// Takes the leader's metadata. The submitter has compared it with this cluster's.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct TakeMetadata {
    /// The group.
    pub group: String,
    /// The group's epoch as the submitter saw it.
    pub epoch: u64,
    /// Its `metadata_serial` as the submitter saw it. A late command therefore cannot undo a newer
    /// one.
    pub serial: u64,
    /// The indices that go, which frees their names.
    pub removed: Vec<Removal>,
    /// If present, every regular index that the group covers is retired, except these and those
    /// that begin to follow.
    pub spared: Option<Vec<IndexUuid>>,
    /// The members that are new or have changed.
    pub taken: Vec<TakenIndex>,
    /// The members that stay although their leader index is gone: delayed ones, and sources.
    pub deleted: Vec<IndexUuid>,
    /// The members that pause because this cluster lacks what they need, each with the reason.
    pub paused: Vec<(IndexUuid, String)>,
    /// As [`Group::unfollowed`]. The indices that cannot be created are added.
    pub unfollowed: BTreeMap<String, String>,
    /// The changes of a standby's definitions.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub definitions: Vec<Change>,
    /// As [`Group::replacements`].
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub replacements: Replacements,
    /// The state of the leader that all this is from.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub position: Option<StatePosition>,
    /// As [`Group::leaders_partner`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leaders_partner: Option<String>,
}

/// An index that leaves its name.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Removal {
    /// The index. If it is the follower of a failed start, only its replication entry is left.
    pub uuid: IndexUuid,
    /// The highest op term in its translogs, if it is a follower.
    pub highest_op_term: PrimaryTerm,
    /// Why it is retired; `None` to delete it.
    pub reason: Option<RetiredReason>,
}

/// A leader index, and how this cluster takes it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TakenIndex {
    /// Its metadata on the leader.
    pub leader: Arc<IndexMetadata>,
    /// The digest of that.
    pub digest: u64,
    /// Its lifecycle policy on the leader.
    pub policy: Option<String>,
    /// What becomes of it here.
    pub step: TakeStep,
}

/// How a leader index gets its follower.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum TakeStep {
    /// This member follows it already. If it is paused, it is resumed.
    Update(IndexUuid),
    /// A new index is bootstrapped.
    Create {
        /// The follower. Its aliases are not used.
        start: Box<StartReplication>,
        /// As [`TakenMetadata::opens_empty`].
        opens_empty: bool,
    },
    /// An existing index follows by delta resync. The settings and aliases of the command are not
    /// used.
    Resync(Box<FollowAgain>),
}

impl TakeMetadata {
    /// Whether the command would leave a group as it is.
    pub fn is_empty_for(&self, state: &ClusterState, group: &Group) -> bool {
        let has_steps = !(self.removed.is_empty()
            && self.taken.is_empty()
            && self.deleted.is_empty()
            && self.paused.is_empty());
        let has_notes = self.unfollowed != group.unfollowed
            || self.replacements != group.replacements
            || self.leaders_partner != group.leaders_partner;
        !has_steps
            && !has_notes
            && self.definitions.is_empty()
            && !self.is_first(state, group)
            && group.takes_metadata()
    }

    /// Whether the group has taken nothing from this history of its leader yet.
    fn is_first(&self, state: &ClusterState, group: &Group) -> bool {
        self.spared.is_some()
            || (self.position.is_some() && state.position_of_rule(&group.rule).is_none())
    }

    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        let group = state.followed_group(&self.group)?;
        if group.epoch != self.epoch || group.metadata_serial != self.serial {
            return Err(stale(&self.group));
        }
        self.take(state, facts)
    }

    /// Applies the steps. An alias or an index may take a name that another gives up, so all names
    /// are freed first.
    pub(super) fn take(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        let before = Arc::clone(state.group(&self.group)?);
        let has_replacements = !(before.replacements.is_empty() && self.replacements.is_empty());
        let is_first = self.is_first(state, &before);
        let contact = Contact::at(state, self.position.as_ref());
        // The removals tell by the position which incarnation of the leader has deleted an index.
        if let Some(position) = &self.position {
            state.advance_position(before.rule.position_key(), position);
        }
        self.removed
            .iter()
            .try_for_each(|removal| removal.apply(state, facts, &self.group))?;
        for taken in &self.taken {
            if let TakeStep::Update(follower) = &taken.step {
                alter::follow_switch(state, facts, follower, &taken.leader);
            }
        }
        if has_replacements {
            replacements::lift(state, &before, &self.deleted);
        }
        let mut rejoining = Vec::new();
        for taken in &self.taken {
            let TakeStep::Resync(resync) = &taken.step else {
                continue;
            };
            let led = state
                .indices
                .get(&resync.follower_index)
                .filter(|index| state.is_leader_index(index));
            rejoining.extend(led.map(|index| (Arc::clone(index), &taken.leader.aliases)));
        }
        let former = (!rejoining.is_empty()).then(|| state.clone());
        let mut members = Vec::new();
        for taken in &self.taken {
            let name = match &taken.step {
                TakeStep::Update(uuid) => {
                    name_of_follower(state, uuid).ok_or_else(|| stale(&self.group))?
                }
                TakeStep::Resync(resync) => resync
                    .follow(state)
                    .map(|()| resync.follower_index.clone())?,
                TakeStep::Create { .. } => continue,
            };
            if !taken.is_held_back(state, &name) {
                free_aliases(state, &name, &taken.leader);
            }
            members.push((taken, name));
        }
        self.retire_strays(state, facts)?;
        let mut unfollowed = self.unfollowed.clone();
        for taken in &self.taken {
            let TakeStep::Create { start, .. } = &taken.step else {
                continue;
            };
            match start.apply(state, facts) {
                Ok(()) => {
                    standby::keep_lost_deletion(state, facts, &start.follower_index, &taken.leader);
                    members.push((taken, start.follower_index.clone()));
                }
                Err(error) => {
                    unfollowed.insert(start.follower_index.clone(), error.to_string());
                }
            }
        }
        for (taken, name) in members {
            taken.apply(state, facts, &name, contact);
        }
        if let Some(former) = former {
            for (index, leader_aliases) in rejoining {
                standby::keep_given_up(state, facts, &former, &index, leader_aliases);
            }
        }
        for name in self
            .deleted
            .iter()
            .filter_map(|uuid| name_of_follower(state, uuid))
            .collect::<Vec<_>>()
        {
            mark_deleted(state, &name);
        }
        for (uuid, reason) in &self.paused {
            let name = name_of_follower(state, uuid).ok_or_else(|| stale(&self.group))?;
            pause_entry(state, facts, &name, Some(PauseCause::Lacking), reason);
        }
        standby::take(state, facts, &self.group, &self.definitions, is_first)?;
        let group = state.group_mut(&self.group)?;
        group.metadata_serial += 1;
        group.unfollowed = unfollowed;
        group.leaders_partner.clone_from(&self.leaders_partner);
        if has_replacements {
            group.replacements.clone_from(&self.replacements);
            let group = Arc::clone(state.group(&self.group)?);
            replacements::impose(state, &group, &self.taken);
        }
        Ok(())
    }

    /// The command finds these itself, because a former leader may have created one since the plan
    /// was made.
    fn retire_strays(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        planted!(StrayIndexKept, return Ok(()));
        let Some(spared) = self.spared.as_ref() else {
            return Ok(());
        };
        let group = state.group(&self.group)?;
        let local = Group {
            rule: Arc::new(group.local_rule()),
            ..Group::clone(group)
        };
        let is_stray = |index: &&Arc<IndexMetadata>| {
            local.covers(index) && state.is_leader_index(index) && !spared.contains(&index.uuid)
        };
        let strays: Vec<IndexUuid> = state
            .indices
            .values()
            .filter(is_stray)
            .map(|index| index.uuid.clone())
            .collect();
        strays.iter().try_for_each(|uuid| {
            retire(
                state,
                facts,
                (uuid, PrimaryTerm(0)),
                &self.group,
                RetiredReason::NotOnLeader,
            )
        })
    }
}

impl Removal {
    pub(super) fn apply(
        &self,
        state: &mut ClusterState,
        facts: &mut Facts,
        group: &str,
    ) -> Result<()> {
        let index = (&self.uuid, self.highest_op_term);
        match self.reason.clone() {
            Some(reason) => retire(state, facts, index, group, reason)?,
            None if state.feature_level >= feature_level::KEPT_DELETIONS => {
                delete_with_leader(state, facts, index, group)?
            }
            // An index that is in a running snapshot cannot be deleted, and must not hold up the
            // rest.
            None if state
                .check_delete_during_snapshots(std::slice::from_ref(&self.uuid))
                .is_err() =>
            {
                retire(state, facts, index, group, RetiredReason::Deleted)?;
            }
            None => DeleteIndex {
                uuids: vec![self.uuid.clone()],
            }
            .remove(state)?,
        }
        state
            .replications
            .retain(|_, entry| entry.follower_uuid != self.uuid);
        Ok(())
    }
}

impl TakenIndex {
    /// Whether the change waits in the journal of a delayed member. A first copy and a resync are
    /// not delayed.
    fn is_held_back(&self, state: &ClusterState, name: &str) -> bool {
        matches!(self.step, TakeStep::Update(_))
            && state
                .indices
                .get(name)
                .is_some_and(|index| state.holds_back(index))
    }

    fn apply(&self, state: &mut ClusterState, facts: &mut Facts, name: &str, contact: Contact) {
        let leader = &self.leader;
        let version = state.version;
        let Some(entry) = state.replications.get_mut(name).map(Arc::make_mut) else {
            return;
        };
        let opens_empty = match &self.step {
            TakeStep::Create { opens_empty, .. } => *opens_empty,
            _ => entry
                .taken
                .as_ref()
                .is_some_and(|before| before.opens_empty),
        };
        let history = leader.shards.first().map(|shard| shard.history.clone());
        entry.taken = Some(TakenMetadata {
            digest: self.digest,
            history,
            opens_empty,
            ..TakenMetadata::default()
        });
        entry.leader_policy.clone_from(&self.policy);
        if !matches!(self.step, TakeStep::Update(_)) {
            // A task of the index that had this name before must not take the entry for its own.
            (entry.epoch, entry.contact) = (version, contact);
        } else if entry.state == ReplicationState::Paused {
            (entry.state, entry.still_since_millis, entry.epoch) =
                (ReplicationState::Running, None, entry.epoch + 1);
            "User initiated".clone_into(&mut entry.reason);
            entry.pause_cause = None;
        }
        let uuid = entry.follower_uuid.clone();
        let has_other_settings = entry.taken_over.settings != leader.settings_version;
        if self.is_held_back(state, name) {
            delay::begin_holding(state, name);
            state
                .journal_mut(&uuid)
                .into_iter()
                .for_each(|journal| journal.add(leader));
            return;
        }
        leader_metadata::take_settings(state, Some(facts), name, leader);
        leader_metadata::take_mapping(state, name, leader);
        // A leader that has begun to follow another cluster has that one's mapping, whose version
        // may be lower, and new settings.
        if let Some(index) = state
            .indices
            .get_mut(name)
            .filter(|index| has_other_settings && !index.has_mapping(&leader.mapping))
        {
            let index = Arc::make_mut(index);
            index.replace_mapping(&leader.mapping);
            index.settings_version += 1;
        }
        if matches!(self.step, TakeStep::Resync(_)) {
            delay::note_following_again(state, name);
        }
        let was_promoted = forget_promotion(state, name, &leader.uuid);
        let next_point = state
            .group_of_follower(name)
            .map_or(0, |group| group.points.last_id + 1);
        match state.journal_mut(&uuid) {
            Some(journal) => {
                // Earlier consistent points may have the index as it was before a restore, or
                // before a mistake was undone.
                if leader.is_restored() || was_promoted {
                    journal.first_point = journal.first_point.max(next_point);
                }
                journal.metadata = vec![Arc::clone(leader)];
                delay::settle_aliases(state, name);
            }
            None => leader_metadata::take_aliases(state, name, leader),
        }
    }
}

/// Records that a leader index has a member again. Returns whether its earlier follower was
/// promoted alone.
fn forget_promotion(state: &mut ClusterState, member: &str, leader: &IndexUuid) -> bool {
    let group = state
        .group_of_follower(member)
        .filter(|group| group.promoted.contains(leader))
        .map(|group| group.name.clone());
    if state.feature_level < feature_level::REPLACEMENTS {
        return false;
    }
    group.is_some_and(|group| {
        state
            .group_mut(&group)
            .is_ok_and(|group| group.promoted.remove(leader))
    })
}

fn name_of_follower(state: &ClusterState, uuid: &IndexUuid) -> Option<String> {
    state
        .index_by_uuid(uuid)
        .filter(|index| !state.is_leader_index(index))
        .map(|index| index.name.clone())
}

/// Removes the aliases that the leader index does not have any more.
fn free_aliases(state: &mut ClusterState, name: &str, leader: &IndexMetadata) {
    let has_others = |index: &&mut Arc<IndexMetadata>| {
        index
            .aliases
            .keys()
            .any(|alias| !leader.aliases.contains_key(alias))
    };
    if let Some(index) = state
        .indices
        .get_mut(name)
        .filter(has_others)
        .map(Arc::make_mut)
    {
        index
            .aliases
            .retain(|alias, _| leader.aliases.contains_key(alias));
        index.aliases_version += 1;
    }
}

fn mark_deleted(state: &mut ClusterState, name: &str) {
    if let Some(entry) = state.replications.get_mut(name).map(Arc::make_mut) {
        entry.taken.get_or_insert_default().is_deleted = true;
    }
}
