//! The durable steps of cross-cluster replication, each fenced by the entry's epoch.

use super::delete_index::DeleteIndex;
use super::retired::{delete_with_leader, retire};
use super::shards::random_term_in_next_block;
use super::streams::refuse_sources_in_use;
use super::{CreateIndex, Facts, WantedDeltas};
use crate::groups::Group;
use crate::lineage::Contact;
use crate::pause_cause::PauseCause;
use crate::recovery_order::RecoveryRank;
use crate::retired::RetiredReason;
use crate::{
    AliasMetadata, ClusterState, IndexOrigin, LeaderVersions, ReplicationEntry, ReplicationState,
    RestLeader, UseRoles,
};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::settings::catalogue::LEADER_INDEX;
use tandem_common::wording::named_group;
use tandem_common::{Error, HistoryId, IndexUuid, PrimaryTerm, Result, Settings};

/// Creates a follower of an index in another cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct StartReplication {
    /// The follower index's name.
    pub follower_index: String,
    /// The remote cluster alias.
    pub leader_alias: String,
    /// The leader index.
    pub leader_index: String,
    /// The leader index's UUID.
    pub leader_uuid: IndexUuid,
    /// The leader cluster's UUID.
    #[serde(default)]
    pub leader_cluster: String,
    /// The versions of the leader metadata that the follower is created from.
    #[serde(default)]
    pub taken_over: LeaderVersions,
    /// Settings that override the leader's.
    pub overrides: Settings,
    /// The follower index. It is created atomically with the replication entry, so neither is
    /// created without the other.
    pub index: CreateIndex,
    /// A paused follower to delete and recreate in the same step, because the operations that it
    /// lacks are no longer available.
    #[serde(default)]
    pub replaces: Option<IndexUuid>,
    /// The highest op term of the replaced follower, which is then kept, retired or as deleted. Set
    /// only from level 11 on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replaced_op_term: Option<PrimaryTerm>,
    /// The key of the auto-follow rule behind this command. The command fails if the rule has been
    /// deleted.
    #[serde(default)]
    pub rule: Option<String>,
    /// The roles that the replication runs under.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub roles: Option<UseRoles>,
    /// The lifecycle policy of the leader index.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader_policy: Option<String>,
    /// The state of the leader cluster that its index was described in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader_position: Option<crate::lineage::StatePosition>,
    /// Present if the leader index was made with its documents.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub filled_from: Option<crate::FilledFrom>,
    /// The aliases of the leader index, if some are withheld.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub aliases_due: Option<BTreeMap<String, AliasMetadata>>,
    /// As [`ReplicationEntry::aliases_withheld`].
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub aliases_withheld: BTreeMap<String, IndexUuid>,
    /// Whether the source gives the follower [a history of its
    /// own](ReplicationEntry::has_own_history). Set only from level 11 on.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub own_history: bool,
    /// Present if the leader is followed over its REST API.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rest: Option<RestLeader>,
    /// The place of its bootstrap among those of its group. Set only from level 13 on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rank: Option<RecoveryRank>,
}

/// Pauses a follower index, or marks its start as failed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PauseReplication {
    /// The follower index's name.
    pub follower_index: String,
    /// Paused, or failed.
    pub state: ReplicationState,
    /// The human-readable reason.
    pub reason: String,
    /// The cause of a pause. A failed start has none, nor has a command of release 0.13.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<PauseCause>,
    /// The entry's epoch as the submitter saw it; `None` for a user request.
    pub epoch: Option<u64>,
}

/// Resumes a follower index.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ResumeReplication {
    /// The follower index's name.
    pub follower_index: String,
    /// The shards that cannot catch up by replaying operations and need a delta resync.
    #[serde(default)]
    pub deltas: WantedDeltas,
    /// The UUID of a leader index that was restored from a snapshot in place of the followed one,
    /// or put back with its cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restored_leader: Option<IndexUuid>,
}

/// Promotes a follower to a regular index: removes the replication entry and gives each shard a new
/// history.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct StopReplication {
    /// The follower index's name.
    pub follower_index: String,
    /// A new history for each shard.
    pub histories: Vec<HistoryId>,
    /// The highest op term in the follower's translogs, which may be far above its own primary
    /// term.
    pub highest_op_term: PrimaryTerm,
    /// A random offset that keeps the new primary terms distinct from the leader's future terms.
    pub term_offset: u64,
}

/// Records that a follower has caught up with its leader.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NoteContact {
    /// The follower index's name.
    pub follower_index: String,
    /// The entry's epoch as the submitter saw it.
    pub epoch: u64,
    /// The incarnations under which it has.
    pub contact: Contact,
}

impl NoteContact {
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        entry_at(state, &self.follower_index, self.epoch)?.contact = self.contact;
        Ok(())
    }
}

/// Returns an entry for modification, unless its epoch has changed.
pub(super) fn entry_at<'a>(
    state: &'a mut ClusterState,
    index: &str,
    epoch: u64,
) -> Result<&'a mut ReplicationEntry> {
    let entry = entry_of(state, index)?;
    if entry.epoch == epoch {
        Ok(Arc::make_mut(entry))
    } else {
        Err(stale(index))
    }
}

pub(super) fn entry_of<'a>(
    state: &'a mut ClusterState,
    index: &str,
) -> Result<&'a mut Arc<ReplicationEntry>> {
    state.replications.get_mut(index).ok_or_else(|| {
        Error::illegal_argument(format!("No replication in progress for index:{index}"))
    })
}

impl StartReplication {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        if let Some(rule) = self
            .rule
            .as_ref()
            .filter(|rule| !state.all_follow_rules().any(|(key, _)| key == **rule))
        {
            return Err(Error::IllegalState {
                reason: format!("the rule [{rule}] was deleted meanwhile"),
            });
        }
        if let Some(old) = &self.replaces {
            return self.replace(old, state, facts);
        }
        let contact = Contact::at(state, self.leader_position.as_ref());
        let is_paused = |group: &&Arc<Group>| {
            group.is_paused() && group.has_follower(&self.follower_index, &self.entry(0, contact))
        };
        if let Some(group) = state.groups.values().find(is_paused) {
            return Err(Error::illegal_argument(format!(
                "{} is paused; resume it first",
                named_group(&group.name)
            )));
        }
        let epoch = match state.replications.get(&self.follower_index) {
            // A failed start that left no index does not block a new start.
            Some(entry)
                if entry.state == ReplicationState::Failed
                    && !state.indices.contains_key(&self.follower_index) =>
            {
                entry.epoch + 1
            }
            Some(_) => return Err(in_use(&self.follower_index)),
            None => 1,
        };
        if state.indices.contains_key(&self.follower_index) {
            return Err(in_use(&self.follower_index));
        }
        self.create_index(state, facts)?;
        state.replications.insert(
            self.follower_index.clone(),
            Arc::new(self.entry(epoch, contact)),
        );
        super::delay::begin_holding(state, &self.follower_index);
        Ok(())
    }

    /// Atomically replaces the old follower index with a new one of the same name.
    fn replace(&self, old: &IndexUuid, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        let entry = entry_of(state, &self.follower_index)?;
        if entry.follower_uuid != *old || entry.state == ReplicationState::Running {
            return Err(stale(&self.follower_index));
        }
        let epoch = entry.epoch + 1;
        let has_same_leader = entry.leader_uuid == self.leader_uuid && self.rest.is_none();
        let group = state
            .group_of_follower(&self.follower_index)
            .map_or("", |group| group.name.as_str());
        state.check_delete_during_snapshots(std::slice::from_ref(old))?;
        refuse_sources_in_use(state, std::slice::from_ref(old), "deleted")?;
        let mut changed = state.clone();
        changed.pushes.remove(old);
        // This shows whether the leader's cluster has started anew, and may have lost what the old
        // follower has.
        Arc::make_mut(entry_of(&mut changed, &self.follower_index)?)
            .leader_position
            .clone_from(&self.leader_position);
        match self.replaced_op_term {
            // Nobody has deleted anything: the leader has lost a shard, and this may be its last
            // copy.
            Some(op_term) if has_same_leader => retire(
                &mut changed,
                facts,
                (old, op_term),
                group,
                RetiredReason::OtherHistory,
            )?,
            Some(op_term) => delete_with_leader(&mut changed, facts, (old, op_term), group)?,
            None => DeleteIndex {
                uuids: vec![old.clone()],
            }
            .apply(&mut changed)?,
        }
        self.create_index(&mut changed, facts)?;
        let contact = Contact::at(state, self.leader_position.as_ref());
        changed.replications.insert(
            self.follower_index.clone(),
            Arc::new(self.entry(epoch, contact)),
        );
        super::delay::begin_holding(&mut changed, &self.follower_index);
        *state = changed;
        Ok(())
    }

    fn create_index(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        self.index.apply_with_rank(state, facts, self.rank)?;
        // The follower of a REST leader has sequence numbers of its own. Under other terms, no
        // `if_seq_no` from the leader can match them.
        if let Some((leader, index)) = self
            .rest
            .as_ref()
            .zip(state.indices.get_mut(&self.follower_index))
        {
            for shard in &mut Arc::make_mut(index).shards {
                shard.primary_term = random_term_in_next_block(leader.highest_term, 0);
            }
        }
        Ok(())
    }

    fn entry(&self, epoch: u64, contact: Contact) -> ReplicationEntry {
        ReplicationEntry {
            epoch,
            state: ReplicationState::Running,
            reason: "User initiated".into(),
            pause_cause: None,
            still_since_millis: None,
            leader_alias: self.leader_alias.clone(),
            leader_index: self.leader_index.clone(),
            leader_uuid: self.leader_uuid.clone(),
            leader_cluster: self.leader_cluster.clone(),
            follower_uuid: self.index.uuid.clone(),
            overrides: self.overrides.clone(),
            taken_over: self.taken_over,
            deltas: Default::default(),
            roles: self.roles.clone(),
            leader_policy: self.leader_policy.clone(),
            leader_position: self.leader_position.clone(),
            contact,
            replaced_by: Default::default(),
            aliases_due: self.aliases_due.clone(),
            aliases_withheld: self.aliases_withheld.clone(),
            filled_from: self.filled_from.clone(),
            taken: None,
            own_history: self.own_history,
            rest: self.rest.clone(),
        }
    }
}

pub(super) fn in_use(index: &str) -> Error {
    Error::illegal_argument(format!(
        "Cant use same index again for replication. Delete the index:{index}"
    ))
}

pub(super) fn stale(index: &str) -> Error {
    Error::IllegalState {
        reason: format!("the replication of index [{index}] was changed meanwhile"),
    }
}

impl PauseReplication {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &Facts) -> Result<()> {
        let cause = self
            .cause
            .and_then(|cause| cause.stored_at(state.feature_level));
        let ends_paused_copy = self.ends_paused_copy(state);
        let entry = entry_of(state, &self.follower_index)?;
        if self.epoch.is_some_and(|epoch| epoch != entry.epoch) {
            return Err(stale(&self.follower_index));
        }
        // Such a pause would end by itself, unless a person makes it their own.
        let keeps_pause = entry.pause_cause == Some(PauseCause::ConnectionMissing)
            && cause == Some(PauseCause::Requested);
        let changes_pause = ends_paused_copy || keeps_pause;
        if entry.state == ReplicationState::Paused && !changes_pause {
            return Err(Error::AlreadyExists {
                reason: format!("Index {} is already paused", self.follower_index),
            });
        }
        if !entry.state.can_become(self.state) && !changes_pause {
            return Err(Error::IllegalState {
                reason: format!("Cannot pause when in {} state", entry.state.as_str()),
            });
        }
        let entry = Arc::make_mut(entry);
        entry.state = self.state;
        entry.reason.clone_from(&self.reason);
        entry.pause_cause = cause;
        entry.still_since_millis = Some(facts.at_millis);
        entry.epoch += 1;
        let uuid = entry.follower_uuid.clone();
        if self.state == ReplicationState::Failed
            && state
                .index_by_uuid(&uuid)
                .is_some_and(|index| !index.all_shards_have_started())
        {
            // A partly bootstrapped index is unusable and would block the next start.
            return DeleteIndex { uuids: vec![uuid] }.apply(state);
        }
        Ok(())
    }

    /// Whether the bootstrap of one shard fails after another shard has paused the follower.
    fn ends_paused_copy(&self, state: &ClusterState) -> bool {
        if self.state != ReplicationState::Failed
            || state.feature_level < tandem_common::feature_level::FAILED_WHILE_PAUSED
        {
            return false;
        }
        let Some(entry) = state.replications.get(&self.follower_index) else {
            return false;
        };
        let follower = state.index_by_uuid(&entry.follower_uuid);
        entry.state == ReplicationState::Paused
            && !entry.is_in_group()
            && follower.is_some_and(|index| !index.all_shards_have_started())
    }
}

impl ResumeReplication {
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        let entry = entry_of(state, &self.follower_index)?;
        if !entry.state.can_become(ReplicationState::Running) {
            return Err(Error::AlreadyExists {
                reason: format!(
                    "Replication on Index {} is already running",
                    self.follower_index
                ),
            });
        }
        let entry = Arc::make_mut(entry);
        entry.state = ReplicationState::Running;
        entry.reason = "User initiated".into();
        entry.pause_cause = None;
        entry.still_since_millis = None;
        entry.epoch += 1;
        if !self.deltas.shards.is_empty() {
            // The follower takes the leader's state, whatever history that has.
            entry.leader_position = None;
        }
        if let Some(uuid) = &self.restored_leader {
            // The restored leader is a different or an older index, so the recorded settings and
            // alias versions no longer apply.
            (entry.leader_uuid, entry.taken_over) = (uuid.clone(), LeaderVersions::default());
            let origin = IndexOrigin::Leader {
                alias: entry.leader_alias.clone(),
                index: entry.leader_index.clone(),
                uuid: uuid.clone(),
            };
            if let Some(index) = state.indices.get_mut(&self.follower_index) {
                Arc::make_mut(index).origin = origin;
            }
        }
        self.deltas.note(state, &self.follower_index)
    }
}

impl StopReplication {
    /// Stops a replication whose leader index may still exist. What an unfinished copy was to
    /// replace is retired, so that it cannot expire.
    pub(super) fn give_up(&self, state: &mut ClusterState) -> Result<()> {
        let sources: Vec<IndexUuid> = state
            .deleted_sources_of(&self.follower_index)
            .cloned()
            .collect();
        self.apply(state)?;
        for uuid in &sources {
            state
                .retired
                .get_mut(uuid)
                .into_iter()
                .for_each(|retired| Arc::make_mut(retired).expires = false);
        }
        Ok(())
    }

    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        let entry = Arc::clone(entry_of(state, &self.follower_index)?);
        let unfinished = state
            .indices
            .get(&self.follower_index)
            .filter(|index| entry.follows(index) && !index.all_shards_have_started());
        let Some(uuid) = unfinished.map(|index| index.uuid.clone()) else {
            return self.fork(state);
        };
        // An index that never finished bootstrapping is unusable.
        super::delay::stop_holding(state, &self.follower_index);
        state.replications.remove(&self.follower_index);
        DeleteIndex { uuids: vec![uuid] }.apply(state)
    }

    /// Ends the replication, and gives the index its own history even if some of its shards have no
    /// copy yet.
    pub(super) fn fork(&self, state: &mut ClusterState) -> Result<()> {
        let entry = Arc::clone(entry_of(state, &self.follower_index)?);
        // A member may have been hidden from its first copy on.
        if state.feature_level >= tandem_common::feature_level::REPLACEMENTS
            && state.group_of_follower(&self.follower_index).is_some()
        {
            state.keep_replicated(std::slice::from_ref(&entry.follower_uuid));
        }
        super::delay::stop_holding(state, &self.follower_index);
        state.replications.remove(&self.follower_index);
        let Some(index) = state
            .indices
            .get_mut(&self.follower_index)
            .filter(|index| entry.follows(index))
        else {
            return Ok(());
        };
        let index = Arc::make_mut(index);
        if Arc::make_mut(&mut index.settings)
            .remove(LEADER_INDEX.key)
            .is_some()
        {
            index.settings_version += 1;
        }
        if state.feature_level >= tandem_common::feature_level::FOLLOWER_PLACEMENT {
            index.own_filters = crate::node_filters::overridden(&entry.overrides);
        }
        if state.feature_level >= tandem_common::feature_level::OVERRIDES_BY_CLUSTER
            && entry.is_in_group()
        {
            index
                .own_filters
                .extend(crate::overrides::with_unknown_value(index, &entry));
        }
        index.origin = IndexOrigin::Empty;
        for (shard, history) in index.shards.iter_mut().zip(&self.histories) {
            shard.history = history.clone();
            shard.primary_term = random_term_in_next_block(
                shard.primary_term.max(self.highest_op_term),
                self.term_offset,
            );
        }
        Ok(())
    }
}
