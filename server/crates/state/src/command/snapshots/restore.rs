//! Starts a restore: creates or replaces the indices, whose primaries then recover from the
//! repository like any new shard.

use super::{FromArchive, GlobalState, concurrent, is_being_deleted, replaced};
use crate::allocation::deciders::attempts_max;
use crate::allocation::{Scope, allocate};
use crate::archive::KeyText;
use crate::command::kept_for_archive::DeletedIndex;
use crate::command::shards::random_term_in_next_block;
use crate::command::{DeleteIndex, replicas};
use crate::facts::Facts;
use crate::recovery_order::{IndexUsage, RecoveryRank, RestoreWave, recovery_order};
use crate::snapshots::{RESTORED_HISTORY_PREFIX, Restore};
use crate::{
    AllocationAttempt, ClusterState, IndexMetadata, IndexRouting, IndexState, Unassigned,
    UnassignedReason,
};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::settings::catalogue::{ALONE_AFTER, INDEX_UUID};
use tandem_common::{Error, HistoryId, IndexUuid, Result, feature_level};

/// Starts a restore. The submitter has validated everything that does not depend on the state.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct StartRestore {
    /// The id of the restore.
    pub id: String,
    /// The name of the repository.
    pub repository: String,
    /// The name of the snapshot.
    pub snapshot: String,
    /// The UUID of the snapshot.
    pub snapshot_uuid: String,
    /// The indices under their new names and UUIDs. The primary term of each shard is the highest
    /// that the snapshot has seen.
    pub indices: Vec<IndexMetadata>,
    /// Whether a closed index that is replaced keeps its aliases.
    pub keep_aliases: bool,
    /// The closed indices whose last writes the archive lacks. They are deleted instead of
    /// replaced, which keeps them for the archive. Set only from feature level 14 on.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub unarchived: BTreeSet<IndexUuid>,
    /// The global state, if it is restored too.
    pub global_state: Option<GlobalState>,
    /// What a restore from an archive adds. Needs feature level 11.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub archive: Option<Box<FromArchive>>,
    /// The key of an encrypted snapshot. Needs feature level 14.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<KeyText>,
}

impl StartRestore {
    /// Returns the names of the indices in the order in which they are restored into `state`, each
    /// with its rank.
    pub fn order(&self, state: &ClusterState) -> Vec<(String, RecoveryRank)> {
        // An index that was closed is restored as an open one, and closed at the end.
        let mut originals = self.indices.clone();
        for index in &mut originals {
            if self
                .archive
                .as_ref()
                .is_some_and(|archive| archive.closed.contains(&index.name))
            {
                index.state = IndexState::Close;
            }
        }

        let mut order: Vec<(String, RecoveryRank)> = Vec::new();
        for (index, mut rank) in recovery_order(&originals, state.indices.values().map(Arc::as_ref))
        {
            if self.archive.is_some() {
                let is_first = order.first().is_none_or(|(_, first)| {
                    rank.usage == first.usage && rank.usage < IndexUsage::Open
                });
                rank.wave = Some(if is_first {
                    RestoreWave::First
                } else {
                    RestoreWave::Rest
                });
            }
            order.push((index.name.clone(), rank));
        }
        order
    }

    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        state.snapshots.repository(&self.repository)?;
        if is_being_deleted(&state.snapshots, &self.snapshot_uuid) {
            let subject = format!("{}:{}", self.repository, self.snapshot);
            return Err(concurrent(
                &subject,
                "cannot restore a snapshot while a snapshot deletion is in-progress",
            ));
        }
        let mut changed = state.clone();
        if let Some(global_state) = &self.global_state {
            global_state.restore(&mut changed, facts)?;
        }
        if let Some(archive) = &self.archive {
            archive.prepare(&mut changed)?;
        }
        let mut restore = Restore {
            repository: self.repository.clone(),
            snapshot: self.snapshot_uuid.clone(),
            indices: Default::default(),
        };
        let is_ordered = state.feature_level >= feature_level::ORDERED_RESTORE;
        let ranks: BTreeMap<String, RecoveryRank> = if is_ordered {
            self.order(state).into_iter().collect()
        } else {
            BTreeMap::new()
        };
        for index in &self.indices {
            let index = self.insert(
                &mut changed,
                index.clone(),
                ranks.get(&index.name).copied(),
                facts,
            )?;
            crate::command::synchronous::index_filled(
                &mut changed,
                state,
                &index.name,
                true,
                facts,
            );
            restore
                .indices
                .insert(index.uuid.clone(), index.number_of_shards());
        }
        self.indices
            .iter()
            .try_for_each(|index| self.check_names(&changed, &index.name))?;
        Arc::make_mut(&mut changed.snapshots)
            .restores
            .insert(self.id.clone(), restore);
        if let Some(key) = &self.key {
            Arc::make_mut(&mut changed.snapshots)
                .restore_keys
                .insert(self.id.clone(), key.clone());
        }
        if let Some(archive) = &self.archive {
            archive.record(self, &mut changed, facts);
        }
        allocate(&mut changed, facts, Scope::All);
        *state = changed;
        Ok(())
    }

    fn insert(
        &self,
        state: &mut ClusterState,
        mut index: IndexMetadata,
        rank: Option<RecoveryRank>,
        facts: &mut Facts,
    ) -> Result<Arc<IndexMetadata>> {
        let mut reason = UnassignedReason::NewIndexRestored;
        if state.feature_level < feature_level::FIELD_LENGTH_RULE {
            // Older nodes know only the old rule for field lengths.
            index.mapping = Arc::new(index.mapping.discounting_overlaps(false));
        }
        let token_rule = index.mapping.token_rule().at_level(state.feature_level);
        if token_rule != index.mapping.token_rule() {
            // Older nodes do not read the rule. The restore was refused if it matters.
            index.mapping =
                Arc::new(Arc::unwrap_or_clone(index.mapping).with_token_rule(token_rule));
        }
        self.delete_unarchived(state, &mut index, facts)?;
        if let Some(closed) = state.indices.get(&index.name).cloned() {
            self.check_replaceable(state, &closed, &index)?;
            self.inherit_from_closed(&closed, &mut index);
            keep_strict(state, &closed, &mut index);
            index.note_hiding(state.stays_if_hidden(&closed));
            replaced::keep(state, &closed, facts);
            reason = UnassignedReason::ExistingIndexRestored;
            state.kept_open.remove(&index.uuid);
            state.end_pushed_history(&index.uuid, "was restored from a snapshot");
        }
        for shard in &mut index.shards {
            shard.history = HistoryId(format!("{RESTORED_HISTORY_PREFIX}{}", facts.history_id()));
            shard.primary_term = random_term_in_next_block(shard.primary_term, facts.number());
        }
        replicas::expand(&mut index, &replicas::DataNodes::of(state));
        state.check_shards_limit(index.copies_configured())?;
        let routing =
            IndexRouting::unassigned(&index, &Unassigned::new(reason, facts.at_millis), rank);
        let index = Arc::new(index);
        state.routing.insert(index.uuid.clone(), Arc::new(routing));
        state.indices.insert(index.name.clone(), Arc::clone(&index));
        state.adopt_backing_index(&index.name);
        Ok(index)
    }

    /// Deletes the closed index with the name of `index`, if it is among the
    /// [unarchived](Self::unarchived) ones.
    fn delete_unarchived(
        &self,
        state: &mut ClusterState,
        index: &mut IndexMetadata,
        facts: &mut Facts,
    ) -> Result<()> {
        let Some(closed) = state
            .indices
            .get(&index.name)
            .filter(|closed| self.unarchived.contains(&closed.uuid))
            .cloned()
        else {
            return Ok(());
        };
        self.check_replaceable(state, &closed, index)?;
        let Some(deleted) = DeletedIndex::before_deletion(state, &closed) else {
            return Ok(());
        };

        if self.keep_aliases {
            index.aliases.clone_from(&closed.aliases);
        }
        keep_strict(state, &closed, index);
        DeleteIndex {
            uuids: vec![closed.uuid.clone()],
        }
        .remove(state)?;
        deleted.keep(state, facts)
    }

    fn check_replaceable(
        &self,
        state: &ClusterState,
        present: &IndexMetadata,
        index: &IndexMetadata,
    ) -> Result<()> {
        let name = &index.name;
        if present.state == IndexState::Open {
            return Err(self.refusal(&format!(
                "cannot restore index [{name}] because an open index with same name already exists in the cluster. Either close or delete \
                 the existing index or restore the index under a different name by providing a rename pattern and replacement name"
            )));
        }
        if present.shards.len() != index.shards.len() {
            let here = present.shards.len();
            let there = index.shards.len();
            return Err(self.refusal(&format!("cannot restore index [{name}] with [{here}] shards from a snapshot with [{there}] shards")));
        }
        if state
            .replications
            .get(name)
            .is_some_and(|entry| entry.follows(present))
        {
            return Err(self.refusal(&format!(
                "cannot restore index [{name}] while it is a follower. Stop its replication first"
            )));
        }
        if state.snapshots.is_snapshotting(&present.uuid) {
            return Err(self.refusal(&format!(
                "cannot restore index [{name}] while it is being snapshotted"
            )));
        }
        Ok(())
    }

    /// Gives `index` the UUID of the closed index that it replaces, and raises its versions and
    /// terms to follow that index's.
    fn inherit_from_closed(&self, closed: &IndexMetadata, index: &mut IndexMetadata) {
        index.uuid = closed.uuid.clone();
        Arc::make_mut(&mut index.settings).set(INDEX_UUID.key, closed.uuid.as_str());
        index.settings_version = closed.settings_version + 1;
        index.aliases_version = closed.aliases_version + 1;
        if self.keep_aliases {
            index.aliases.clone_from(&closed.aliases);
        }
        for (shard, before) in index.shards.iter_mut().zip(&closed.shards) {
            shard.primary_term = shard.primary_term.max(before.primary_term);
        }
    }

    /// Checks that the names of a restored index, its aliases and its data stream do not conflict
    /// with existing names.
    fn check_names(&self, state: &ClusterState, name: &str) -> Result<()> {
        let index = state.index(name)?;
        let invalid = |detail: &str| Error::InvalidIndexName {
            name: name.to_owned(),
            detail: detail.to_owned(),
        };
        if !state.alias(name).is_empty() {
            return Err(invalid("already exists as alias"));
        }
        state.refuse_followed_stream(name, None)?;
        if state.data_streams.contains_key(name) {
            return Err(invalid("already exists as data stream"));
        }
        if let Some(stream) = index
            .backed_stream()
            .filter(|stream| state.indices.contains_key(*stream) || !state.alias(stream).is_empty())
        {
            return Err(self.refusal(&format!(
                "cannot restore data stream [{stream}] because an index or alias has the same name"
            )));
        }
        for (alias, metadata) in &index.aliases {
            if state.indices.contains_key(alias) || state.data_streams.contains_key(alias) {
                return Err(self.refusal(&format!("cannot restore alias [{alias}] because an index or data stream has the same name")));
            }
            let writes = |other: &&Arc<IndexMetadata>| {
                other
                    .aliases
                    .get(alias)
                    .is_some_and(|found| found.is_write_index == Some(true))
            };
            if metadata.is_write_index == Some(true)
                && state.indices.values().filter(writes).count() > 1
            {
                let names: Vec<&str> = state
                    .indices
                    .values()
                    .filter(writes)
                    .map(|other| other.name.as_str())
                    .collect();
                return Err(Error::IllegalState {
                    reason: format!(
                        "alias [{alias}] has more than one write index [{}]",
                        names.join(",")
                    ),
                });
            }
        }
        Ok(())
    }

    fn refusal(&self, detail: &str) -> Error {
        Error::named(
            "snapshot_restore_exception",
            500,
            format!(
                "[{}:{}/{}] {detail}",
                self.repository, self.snapshot, self.snapshot_uuid
            ),
        )
    }
}

/// Returns how many shards of a restore have failed; `None` while any is still recovering. A shard
/// has failed if its index was deleted, if no node accepts it, or if it has exhausted its retries.
pub fn restore_failures(state: &ClusterState, restore: &Restore) -> Option<u32> {
    let mut failed = 0;
    for (uuid, shards) in &restore.indices {
        let is_kept_as_deleted = state
            .retired
            .get(uuid)
            .is_some_and(|retired| retired.expires);
        let is_deleted =
            is_kept_as_deleted && state.feature_level >= feature_level::KEPT_UNTIL_RESTORED;
        let present = if is_deleted {
            None
        } else {
            state.index_by_uuid(uuid)
        };
        let Some(index) = present else {
            failed += shards;
            continue;
        };
        for (number, _) in (0u32..)
            .zip(&index.shards)
            .filter(|(_, shard)| shard.in_sync.is_empty())
        {
            let why = state
                .primary(uuid, number)
                .filter(|primary| !primary.is_assigned())?
                .unassigned
                .as_ref()?;
            // A node that has left may come back and take the shard.
            let awaits_node = why.reason == UnassignedReason::NodeLeft;
            let refused = why.last_attempt == AllocationAttempt::Refused && !awaits_node;
            if !refused && why.failed_attempts < attempts_max(index) {
                return None;
            }
            failed += 1;
        }
    }
    Some(failed)
}

/// Keeps `index` strict if the closed index that it replaces is, because nothing shows here that
/// its follower was not promoted.
pub(super) fn keep_strict(state: &ClusterState, closed: &IndexMetadata, index: &mut IndexMetadata) {
    let is_strict = state
        .synchronous
        .parts_of(&closed.uuid)
        .any(|(follower, _)| state.alone_after(closed, follower).is_none())
        || state
            .group_of_leader(closed)
            .is_some_and(|group| state.is_fenced(group, closed));
    if is_strict && state.feature_level >= feature_level::REPLACEMENTS {
        let settings = Arc::make_mut(&mut index.settings);
        match closed.settings.get(ALONE_AFTER.key) {
            Some(value) => settings.insert(ALONE_AFTER.key, value.clone()),
            None => _ = settings.remove(ALONE_AFTER.key),
        }
    }
}
