//! Brings a follower shard the leader's metadata before the operations that need it.
//!
//! A document must not be indexed with an older mapping or older analyzers than the leader used. A
//! single follower fetches the metadata itself. A member of a group waits for its group, which
//! applies the metadata of all members in one step.

use super::feed::Batch;
use super::{ACTION, ShardTask};
use crate::calls::{self, CALL_LIMIT};
use crate::drain::has_versions;
use crate::follower::metadata;
use crate::{leader, lineage, mapping_trial, roles};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Context, Error, IndexUuid, Result, planted, poll_until};
use tandem_mapping::Mapping;
use tandem_shard::IndexShard;
use tandem_state::command::{Command, ReplaceMapping};
use tandem_state::lineage::StatePosition;
use tandem_state::{IndexMetadata, ReplicationEntry};

/// How often the leader's metadata is fetched while its nodes return a stale version.
const LEADER_POLL_INTERVAL: Duration = Duration::from_millis(10);
/// How often to check whether the shard has been given the metadata in the cluster state.
const SHARD_POLL_INTERVAL: Duration = Duration::from_millis(2);

/// The leader index, and the position in its cluster's state that a follower outside groups records
/// with the metadata that it applies.
type LeaderDescription = (IndexMetadata, Option<StatePosition>);

impl ShardTask {
    /// Syncs the leader's metadata if it is newer, even if no document needs it yet.
    pub(super) async fn catch_up_metadata(
        &self,
        entry: &ReplicationEntry,
        shard: &IndexShard,
        batch: &Batch,
    ) -> Result<()> {
        if self.gets_metadata_from_group(entry) {
            planted!(MappingNotFetched, return Ok(()));
            if batch.operations.is_empty() {
                return Ok(());
            }
            return self
                .wait_for_group(shard, batch.mapping_version, batch.leader.settings)
                .await;
        }

        let (mut mapping_version, received) =
            self.services.cluster.state().received_versions(entry);
        planted!(MappingNotFetched, mapping_version = u64::MAX);
        let has_new_settings = self.acts_for_index() && !has_versions(received, batch.leader);
        if mapping_version >= batch.mapping_version && !has_new_settings {
            return Ok(());
        }

        let (mut leader, position) = self.describe_announced(entry, batch).await?;
        if !entry.is_in_group() {
            roles::drop_foreign_aliases(
                &self.services,
                entry.roles.as_ref(),
                &self.index,
                &mut leader,
            );
        }

        // A delayed follower only puts the metadata into its journal.
        let context = Context::background(ACTION);
        if metadata::hold_back(&self.services.cluster, &context, &self.index, &leader).await? {
            return Ok(());
        }

        // Settings go first, because the mapping may refer to an analyzer.
        if has_new_settings && !entry.is_in_group() {
            metadata::sync_from_leader(
                &self.services,
                &context,
                &self.index,
                &leader,
                position.clone(),
            )
            .await?;
        }
        self.replace_mapping(&entry.follower_uuid, shard, &leader, position)
            .await
    }

    /// Ensures that the cluster state has at least this version of the leader's mapping.
    pub(in crate::follower) async fn catch_up_mapping(
        &self,
        entry: &ReplicationEntry,
        shard: &IndexShard,
        version: u64,
    ) -> Result<()> {
        if self.gets_metadata_from_group(entry) {
            return self.wait_for_group(shard, version, 0).await;
        }
        if self.has_mapping_version(&entry.follower_uuid, version) {
            return Ok(());
        }

        let (leader, position) = self.describe_leader(entry).await?;
        self.replace_mapping(&entry.follower_uuid, shard, &leader, position)
            .await
    }

    /// Whether the group brings the metadata of the index. A delayed member also fetches it by
    /// itself, for its journal.
    pub(in crate::follower) fn gets_metadata_from_group(&self, entry: &ReplicationEntry) -> bool {
        let state = self.services.cluster.state();
        let index = state.index_by_uuid(&entry.follower_uuid);
        entry.is_in_group() && index.is_some_and(|index| !state.holds_back(index))
    }

    /// Waits until the group has applied these versions of the leader's metadata, and the shard
    /// runs with them.
    pub(in crate::follower) async fn wait_for_group(
        &self,
        shard: &IndexShard,
        mapping_version: u64,
        settings_version: u64,
    ) -> Result<()> {
        let deadline = clock::now() + CALL_LIMIT;
        let mut states = self.services.cluster.watch();
        let uuid = &shard.shard_id().index_uuid;
        let key = (uuid.clone(), self.number);

        loop {
            if shard.is_closed() || clock::now() >= deadline {
                let reason = format!("[{}] waits for the metadata of its group", self.index);
                return Err(Error::ShardNotReady { reason });
            }

            let state = states.borrow_and_update().clone();
            let entry = state.replications.get(&self.index);
            let has_settings =
                entry.is_some_and(|entry| entry.taken_over.settings >= settings_version);

            match state.index_by_uuid(uuid) {
                Some(index) if has_settings && index.mapping.version >= mapping_version => {
                    if self.services.indices.runs_with(&key, index) {
                        return Ok(());
                    }
                    // The shard gets the metadata shortly after the cluster state does, and no
                    // state change announces that.
                    clock::sleep(SHARD_POLL_INTERVAL).await;
                }
                _ => {
                    let remaining = deadline.saturating_duration_since(clock::now());
                    _ = clock::timeout(remaining, states.changed()).await;
                }
            }
        }
    }

    /// Fetches metadata at least as new as the version that a batch announced. The responding node
    /// may lag behind the primary's node, a stream announces each version only once, and an
    /// operation must not be confirmed without its mapping.
    #[tandem_common::boxed]
    async fn describe_announced(
        &self,
        entry: &ReplicationEntry,
        batch: &Batch,
    ) -> Result<LeaderDescription> {
        let is_current = |leader: &IndexMetadata| {
            leader.mapping.version >= batch.mapping_version
                && has_versions(leader.versions(), batch.leader)
        };
        let is_final = |described: &Result<LeaderDescription>| match described {
            Ok((leader, _)) => is_current(leader),
            Err(_) => true,
        };
        let describe = || self.describe_leader(entry);

        let (leader, position) =
            poll_until(LEADER_POLL_INTERVAL, CALL_LIMIT, describe, is_final).await?;
        if !is_current(&leader) {
            let reason = format!(
                "[{}] describes an old state of [{}]",
                entry.leader_alias, entry.leader_index
            );
            return Err(Error::Timeout { reason });
        }
        Ok((leader, position))
    }

    /// Fetches the current metadata of the leader index, unless the leader was rolled back.
    async fn describe_leader(&self, entry: &ReplicationEntry) -> Result<LeaderDescription> {
        let position = lineage::of_single(&self.services.cluster.state(), &self.index, entry);
        self.describe_leader_at(entry, position).await
    }

    /// As [`Self::describe_leader`], from a leader that descends from `position`.
    pub(in crate::follower) async fn describe_leader_at(
        &self,
        entry: &ReplicationEntry,
        position: Option<&StatePosition>,
    ) -> Result<LeaderDescription> {
        let state = self.services.cluster.state();
        let response = calls::describe_after(&self.services, &state, entry, position).await?;

        // Another index of the same name is not followed.
        let leader = leader::metadata_of(&response)?;
        if leader.uuid != entry.leader_uuid {
            return Err(Error::IndexNotFound {
                index: entry.leader_index.clone(),
            });
        }

        // A group records the position for all its members.
        if state.group_of_follower(&self.index).is_some() {
            return Ok((leader, None));
        }
        Ok((leader, lineage::read(&response.position)))
    }

    /// Commits the leader's mapping if it is newer, and gives it to the shard.
    async fn replace_mapping(
        &self,
        uuid: &IndexUuid,
        shard: &IndexShard,
        leader: &IndexMetadata,
        leader_position: Option<StatePosition>,
    ) -> Result<()> {
        if self.has_mapping_version(uuid, leader.mapping.version) {
            return Ok(());
        }
        mapping_trial::of_leader(leader).await?;

        let command = Command::ReplaceMapping(ReplaceMapping {
            uuid: uuid.clone(),
            mapping: Mapping::clone(&leader.mapping),
            leader_position: leader_position.map(Box::new),
        });
        let state = self
            .services
            .cluster
            .submit(&Context::background(ACTION), command)
            .await?;

        // The next batch needs the mapping, and does not wait for the reconcile loop to hand it
        // over.
        let Some(index) = state.index_by_uuid(uuid) else {
            return Err(Error::IndexNotFound {
                index: self.index.clone(),
            });
        };
        shard.set_mapping(Arc::clone(&index.mapping));
        Ok(())
    }

    fn has_mapping_version(&self, uuid: &IndexUuid, version: u64) -> bool {
        let state = self.services.cluster.state();
        state
            .index_by_uuid(uuid)
            .is_some_and(|index| index.mapping.version >= version)
    }
}
