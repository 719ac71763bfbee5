//! Takes a delayed follower shard across a fork of its leader's history, without a delta resync.
//!
//! The command only decides. It raises the primary term, and the primary truncates its translog
//! before it becomes active under that term. After a crash, whichever copy is the primary then
//! finds the fork in the journal and does the same.

use super::super::replication::stale;
use super::super::shards::metadata_of;
use super::journal;
use crate::delay::LeaderFork;
use crate::groups::ConsistentPoint;
use crate::{ClusterState, IndexMetadata, ReplicationState};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::{IndexUuid, Result};

/// Makes a delayed follower shard give up what it holds beyond a fork: operations, mappings, and
/// the consistent points that name either.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct CrossFork {
    /// The follower index.
    pub follower: IndexUuid,
    /// The epoch of its replication entry as the submitter saw it.
    pub epoch: u64,
    /// The shard and its fork.
    pub fork: LeaderFork,
    /// The metadata of the leader index, read after the fork was seen.
    pub leader: Arc<IndexMetadata>,
}

impl CrossFork {
    /// Applies the command. Fails if something beyond the fork has been released meanwhile.
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        let LeaderFork { shard, seq_no, .. } = self.fork;
        let index = Arc::clone(
            state
                .index_by_uuid(&self.follower)
                .ok_or_else(|| stale(&self.leader.name))?,
        );
        let name = &index.name;
        let is_current = state.replications.get(name).is_some_and(|entry| {
            entry.epoch == self.epoch
                && entry.state == ReplicationState::Running
                && entry.leader_uuid == self.leader.uuid
        });
        let fits_journal = state
            .delays
            .journals
            .get(&self.follower)
            .is_some_and(|journal| {
                journal
                    .metadata
                    .iter()
                    .all(|known| known.settings_version <= self.leader.settings_version)
                    && !journal.has_applied_abandoned_mapping(&index, &self.leader)
            });
        if !is_current
            || !fits_journal
            || state
                .ceiling(&index, shard)
                .is_none_or(|ceiling| ceiling > seq_no)
        {
            return Err(stale(name));
        }
        metadata_of(state, &self.follower, shard)?.primary_term.0 += 1;
        let journal = state
            .journal_mut(&self.follower)
            .ok_or_else(|| stale(name))?;
        journal.forks.retain(|fork| fork.shard != shard);
        journal.forks.push(self.fork.clone());
        let is_abandoned = |known: &Arc<IndexMetadata>| {
            self.leader
                .has_abandoned(&known.mapping, known.settings_version)
        };
        let held = journal.metadata.split_off(journal.metadata.len().min(1));
        let (abandoned, kept): (Vec<_>, Vec<_>) = held.into_iter().partition(is_abandoned);
        journal.metadata.extend(kept);
        // The leader's mapping covers every operation up to the fork, as the last version of a
        // journal must.
        journal.add(&self.leader);
        let first_point = journal.first_point;
        self.void_points(state, name, first_point, &abandoned)?;
        journal::thin(state, name);
        Ok(())
    }

    /// Drops the consistent points that lie beyond the fork. A point does not say which history it
    /// belongs to, so that includes any that the leader has taken since it forked.
    fn void_points(
        &self,
        state: &mut ClusterState,
        name: &str,
        first_point: u64,
        abandoned: &[Arc<IndexMetadata>],
    ) -> Result<()> {
        let Some(group) = state
            .group_of_follower(name)
            .map(|group| group.name.clone())
        else {
            return Ok(());
        };
        let first_mapping = abandoned.iter().map(|known| known.mapping.version).min();
        let last_settings = abandoned.iter().map(|known| known.settings_version).max();
        let is_beyond = |point: &ConsistentPoint| {
            let names_abandoned = point.indices.get(&self.leader.uuid).is_some_and(|index| {
                first_mapping.is_some_and(|first| index.mapping_version >= first)
                    && Some(index.versions.settings) <= last_settings
            });
            point.id >= first_point
                && (names_abandoned
                    || point.seq_no(&self.leader.uuid, self.fork.shard) > Some(self.fork.seq_no))
        };
        let group = state.group_mut(&group)?;
        if group.points.void(is_beyond) {
            // A new consistent point, a release or a promotion that is under way may build on a
            // dropped point.
            group.epoch += 1;
        }
        Ok(())
    }
}
