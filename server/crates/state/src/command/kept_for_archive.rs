//! Keeps a deleted index until the archive has its last writes, as one that replication has
//! [deleted](crate::deleted). The closed index below an unfinished restore is kept in the same way,
//! until it expires.
//!
//! The command deletes the index as it would without an archive, with all its checks and effects.
//! Only then are its shards put back.

use super::retired::retire;
use super::snapshots::replaced;
use super::{Command, DeleteIndex, Facts};
use crate::allocation::{Scope, allocate};
use crate::retired::RetiredReason;
use crate::{ClusterState, IndexMetadata, IndexRouting};
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_common::{IndexUuid, PrimaryTerm, Result, feature_level};

/// An index as it was before its deletion.
pub(super) struct DeletedIndex {
    index: Arc<IndexMetadata>,
    routing: Arc<IndexRouting>,
    /// Whether a snapshot was being restored over it. The archive had its last writes before that
    /// began.
    was_replaced: bool,
}

impl DeletedIndex {
    /// Returns `None` if the archive does not take the index, or cannot read all its shards.
    pub(super) fn before_deletion(
        state: &ClusterState,
        index: &Arc<IndexMetadata>,
    ) -> Option<Self> {
        let has_primaries = (0..index.number_of_shards()).all(|shard| {
            state
                .primary(&index.uuid, shard)
                .is_some_and(|copy| copy.is_assigned())
        });
        if !is_archived(state)
            || index.is_branch()
            || index.is_staged()
            || !index.all_shards_have_started()
            || !has_primaries
        {
            return None;
        }
        let routing = Arc::clone(state.routing.get(&index.uuid)?);
        Some(Self {
            index: Arc::clone(index),
            routing,
            was_replaced: false,
        })
    }

    /// Returns the closed index that the restore of `index` is replacing, if any.
    fn below_restore(state: &ClusterState, index: &IndexMetadata) -> Option<Self> {
        let closed = state.snapshots.replaced.get(&index.uuid)?;
        let (index, routing) = replaced::returning(state, closed, index);
        Some(Self {
            index,
            routing,
            was_replaced: true,
        })
    }

    /// Puts the index back as a deleted one. No other index may have taken its name yet.
    pub(super) fn keep(self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        let uuid = self.index.uuid.clone();
        if state.indices.contains_key(&self.index.name) {
            return Ok(());
        }

        state.routing.insert(uuid.clone(), self.routing);
        state.indices.insert(self.index.name.clone(), self.index);
        retire(
            state,
            facts,
            (&uuid, PrimaryTerm(0)),
            "",
            RetiredReason::Deleted,
        )?;
        if let Some(retired) = state.retired.get_mut(&uuid).map(Arc::make_mut) {
            retired.expires = true;
            retired.awaits_archive = !self.was_replaced;
        }
        if self.was_replaced {
            allocate(state, facts, Scope::All);
        }
        Ok(())
    }
}

fn is_archived(state: &ClusterState) -> bool {
    state.feature_level >= feature_level::DELETIONS_AWAIT_ARCHIVE
        && state.written_archive().is_some()
}

/// Returns the indices that a command is about to delete, and that are to be kept.
pub(super) fn deleted_by(state: &ClusterState, command: &Command) -> Vec<DeletedIndex> {
    if !is_archived(state) && state.snapshots.replaced.is_empty() {
        return Vec::new();
    }
    let mut deleted = command.deleted_indices(state);
    deleted.sort_by_key(|index| &index.uuid);
    deleted.dedup_by_key(|index| &index.uuid);
    let kept = |index| {
        DeletedIndex::before_deletion(state, index)
            .or_else(|| DeletedIndex::below_restore(state, index))
    };
    deleted.into_iter().filter_map(kept).collect()
}

/// Keeps the stores of an index open that has just been closed, so that the archive can read its
/// last writes from them.
pub(super) fn keep_open(state: &mut ClusterState, uuid: &IndexUuid) {
    if is_archived(state)
        && state
            .live_index(uuid)
            .is_some_and(|index| !index.is_branch() && !state.is_replicable(index))
    {
        Arc::make_mut(&mut state.archive)
            .kept_open
            .insert(uuid.clone());
    }
}

/// Purges those of `uuids` that are still kept for the archive. Somebody may have restored one
/// meanwhile.
pub(super) fn purge(state: &mut ClusterState, uuids: &BTreeSet<IndexUuid>) -> Result<()> {
    let uuids = uuids
        .iter()
        .filter(|uuid| state.is_kept_for_archive(uuid))
        .cloned()
        .collect();
    DeleteIndex { uuids }.remove(state)
}
