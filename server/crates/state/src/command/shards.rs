//! Shard-started and shard-failed reports. A report identifies the copy and its store session, or
//! the reporting primary and its term. A stale report is rejected, which tells the sender that it
//! has been superseded.

use super::Facts;
use super::faulty_disks::{has_reached, release_flood_block};
use crate::allocation::{Scope, allocate};
use crate::{
    ClusterState, CopyState, IndexMetadata, IndexOrigin, ShardMetadata, ShardRouting, Unassigned,
    UnassignedReason,
};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::{AllocationId, Error, IndexUuid, PrimaryTerm, Result, SessionId};

/// Marks a copy as started. A primary reports itself and gets its term from this command. The term
/// is committed after the store was opened, so no earlier process of the copy can still acknowledge
/// writes. A replica is reported by the primary that brought it in sync.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ShardStarted {
    /// The index.
    pub uuid: IndexUuid,
    /// The shard.
    pub shard: u32,
    /// The copy.
    pub allocation_id: AllocationId,
    /// Identifies this opening of the copy's store.
    pub session: SessionId,
    /// The primary that brought a replica in sync; `None` for a primary's own report.
    pub by: Option<PrimaryClaim>,
}

/// Marks a copy as failed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ShardFailed {
    /// The index.
    pub uuid: IndexUuid,
    /// The shard.
    pub shard: u32,
    /// The copy.
    pub allocation_id: AllocationId,
    /// The reporting primary; `None` if the copy's own node reports. Only a primary's report
    /// removes the copy from the in-sync set.
    pub by: Option<PrimaryClaim>,
    /// The human-readable reason.
    pub reason: String,
    /// The copy to promote, when a primary steps down because that copy has more operations.
    #[serde(default)]
    pub in_favour_of: Option<AllocationId>,
}

/// Identifies a sender that claims to be the primary.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PrimaryClaim {
    /// The sender's allocation id.
    pub allocation_id: AllocationId,
    /// The sender's primary term.
    #[serde(rename = "term")]
    pub primary_term: PrimaryTerm,
}

pub(super) fn copies_of<'a>(
    state: &'a mut ClusterState,
    uuid: &IndexUuid,
    shard: u32,
) -> Result<&'a mut Vec<ShardRouting>> {
    let copies = state
        .routing_mut(uuid)
        .and_then(|index| index.shards.get_mut(shard as usize));
    copies.ok_or_else(|| Error::IllegalState {
        reason: format!("shard [{shard}] of the index [{uuid}] is no longer expected"),
    })
}

fn copy_of<'a>(copies: &'a mut [ShardRouting], id: &AllocationId) -> Result<&'a mut ShardRouting> {
    let copy = copies
        .iter_mut()
        .find(|copy| copy.allocation_id.as_ref() == Some(id) && copy.is_assigned());
    copy.ok_or_else(|| Error::IllegalState {
        reason: format!("the copy [{id}] is no longer expected"),
    })
}

/// Primary terms are divided into blocks of this size.
const TERM_BLOCK: u64 = 1 << 20;

/// A primary that recovers from disk skips a random number of terms below this bound. A disk
/// restored to an older state reuses sequence numbers, and only a different term tells followers
/// that the operations differ.
const TERM_SPREAD: u64 = 1 << 16;

/// Returns a random term in the block after the one that contains `highest`. New operations then do
/// not share a term with other operations, even those of another cluster that continues the same
/// history.
pub(super) fn random_term_in_next_block(highest: PrimaryTerm, random: u64) -> PrimaryTerm {
    PrimaryTerm((highest.0 / TERM_BLOCK + 1) * TERM_BLOCK + random % TERM_BLOCK)
}

pub(super) fn metadata_of<'a>(
    state: &'a mut ClusterState,
    uuid: &IndexUuid,
    shard: u32,
) -> Result<&'a mut ShardMetadata> {
    let name = state.index_by_uuid(uuid).map(|index| index.name.clone());
    let index = name.and_then(|name| state.indices.get_mut(&name));
    let shard = index.and_then(|index| Arc::make_mut(index).shards.get_mut(shard as usize));
    shard.ok_or_else(|| Error::IndexNotFound {
        index: uuid.to_string(),
    })
}

impl PrimaryClaim {
    /// Fails unless the claim matches the started primary and the current term.
    pub(super) fn check(
        &self,
        state: &mut ClusterState,
        uuid: &IndexUuid,
        shard: u32,
    ) -> Result<()> {
        let primary_term = metadata_of(state, uuid, shard)?.primary_term;
        let primary = copies_of(state, uuid, shard)?
            .iter()
            .find(|copy| copy.primary && copy.is_started());
        let is_it =
            primary.is_some_and(|copy| copy.allocation_id.as_ref() == Some(&self.allocation_id));
        if is_it && primary_term == self.primary_term {
            return Ok(());
        }
        Err(Error::IllegalState {
            reason: format!(
                "the copy [{}] of shard [{shard}] is not the primary under term [{}] any more",
                self.allocation_id, self.primary_term
            ),
        })
    }
}

impl ShardStarted {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        if let Some(claim) = &self.by {
            claim.check(state, &self.uuid, self.shard)?;
        }
        // A started copy of a closed index reopens its store to serve a peer recovery, and again
        // when the index is opened.
        let may_reopen = state.replicates_closed_indices();
        let copies = copies_of(state, &self.uuid, self.shard)?;
        let copy = copy_of(copies, &self.allocation_id)?;
        if copy.primary != self.by.is_none() {
            return Err(Error::IllegalState {
                reason: format!("the copy [{}] has another role", self.allocation_id),
            });
        }
        if copy.is_started() && copy.session == Some(self.session) {
            return Ok(());
        }
        if !copy.state.can_become(CopyState::Started) && !may_reopen {
            return Err(Error::IllegalState {
                reason: format!("the copy [{}] is not initializing", self.allocation_id),
            });
        }
        copy.state = CopyState::Started;
        copy.session = Some(self.session);
        copy.unassigned = None;
        copy.rank = None;
        copy.bytes_on_nodes.clear();
        let from_disk = copy.primary;
        let mut new_term = copy.primary;
        let replaced = copy.relocates.take();
        let left_node = copies
            .iter()
            .find(|old| replaced.is_some() && old.allocation_id == replaced)
            .and_then(|old| old.node.clone());
        if let Some(replaced) = &replaced {
            // The relocation target replaces its source and inherits its role.
            let was_primary = copies
                .iter()
                .any(|old| old.allocation_id.as_ref() == Some(replaced) && old.primary);
            copies.retain(|old| old.allocation_id.as_ref() != Some(replaced));
            copy_of(copies, &self.allocation_id)?.primary |= was_primary;
            new_term |= was_primary;
        }
        let shard = metadata_of(state, &self.uuid, self.shard)?;
        shard.in_sync.insert(self.allocation_id.clone());
        // Safe, because the report comes from the primary and the target holds everything that the
        // source did.
        if let Some(replaced) = &replaced {
            shard.in_sync.remove(replaced);
        }
        shard.primary_term.0 += u64::from(new_term);
        if from_disk && shard.primary_term > PrimaryTerm(1) {
            shard.primary_term.0 += facts.number() % TERM_SPREAD;
        }
        let has_left_full_disk =
            left_node.is_some_and(|node| has_reached(state, &node, crate::DiskLevel::Flood));
        if has_left_full_disk && state.feature_level >= tandem_common::feature_level::DISK_FAULTS {
            release_flood_block(state, &self.uuid);
        }
        forget_origin(state, &self.uuid);
        allocate(state, facts, Scope::Shard(&self.uuid, self.shard));
        Ok(())
    }
}

/// Makes a restored or resized index a regular one once all its shards have started. Follower
/// clusters of an earlier release can then read its metadata.
fn forget_origin(state: &mut ClusterState, uuid: &IndexUuid) {
    let filled = |index: &&Arc<IndexMetadata>| {
        matches!(
            index.origin,
            IndexOrigin::Snapshot(_) | IndexOrigin::Resize { .. } | IndexOrigin::Branch { .. }
        ) && index.all_shards_have_started()
    };
    let name = state
        .index_by_uuid(uuid)
        .filter(filled)
        .map(|index| index.name.clone());
    let Some(index) = name.and_then(|name| state.indices.get_mut(&name)) else {
        return;
    };
    let origin = std::mem::replace(&mut Arc::make_mut(index).origin, IndexOrigin::Empty);
    if let IndexOrigin::Snapshot(source) = origin {
        super::snapshots::replaced::forget(state, uuid);
        super::snapshots::release_whole_index(state, &source.restore, uuid);
    }
}

impl ShardFailed {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        if let Some(claim) = &self.by {
            claim.check(state, &self.uuid, self.shard)?;
            let shard = metadata_of(state, &self.uuid, self.shard)?;
            if claim.allocation_id != self.allocation_id {
                shard.in_sync.remove(&self.allocation_id);
            }
        }
        let in_sync = metadata_of(state, &self.uuid, self.shard)?.in_sync.clone();
        let copies = copies_of(state, &self.uuid, self.shard)?;
        let others_have_it = copies.iter().any(|copy| {
            let id = copy
                .allocation_id
                .as_ref()
                .filter(|id| **id != self.allocation_id);
            copy.is_started() && id.is_some_and(|id| in_sync.contains(id))
        });
        match copy_of(copies, &self.allocation_id) {
            Ok(copy) if copy.is_target() => {
                let source = copy.relocates.clone();
                copies.retain(|copy| copy.allocation_id.as_ref() != Some(&self.allocation_id));
                for source in copies
                    .iter_mut()
                    .filter(|copy| copy.allocation_id == source)
                {
                    source.failed_moves += 1;
                }
            }
            Ok(copy) => {
                copy.unassign(Unassigned {
                    details: self.reason.clone(),
                    failed_attempts: 1,
                    ..Unassigned::new(UnassignedReason::AllocationFailed, facts.at_millis)
                });
                // Rebuild the failed copy if another in-sync copy is started. Otherwise retry with
                // its existing data.
                if others_have_it {
                    copy.allocation_id = None;
                }
            }
            // The copy is not assigned, so removing it from the in-sync set was all there was to
            // do.
            Err(_) if self.by.is_some() => {}
            Err(error) => return Err(error),
        }
        if let Some(successor) = self
            .in_favour_of
            .as_ref()
            .filter(|successor| in_sync.contains(successor))
        {
            self.hand_over(state, successor)?;
        }
        allocate(state, facts, Scope::Shard(&self.uuid, self.shard));
        Ok(())
    }

    /// Promotes the in-sync copy `successor` if it is assigned, whether started or initializing.
    fn hand_over(&self, state: &mut ClusterState, successor: &AllocationId) -> Result<()> {
        let copies = copies_of(state, &self.uuid, self.shard)?;
        let Ok(started) = copy_of(copies, successor).map(|copy| copy.is_started()) else {
            return Ok(());
        };
        for copy in copies.iter_mut() {
            copy.primary = copy.allocation_id.as_ref() == Some(successor);
        }
        metadata_of(state, &self.uuid, self.shard)?.primary_term.0 += u64::from(started);
        Ok(())
    }
}

#[cfg(test)]
pub(super) fn started(uuid: &IndexUuid, shard: u32, id: &AllocationId) -> ShardStarted {
    ShardStarted {
        uuid: uuid.clone(),
        shard,
        allocation_id: id.clone(),
        session: SessionId(1),
        by: None,
    }
}
