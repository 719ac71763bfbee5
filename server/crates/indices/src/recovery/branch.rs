//! Fills a primary of a drill's branch from the commit that was pinned for it on this node.
//!
//! Pins are only in memory. If a node loses its own, the moment cannot be reached any more, and the
//! drill fails.

use crate::{IndicesService, ShardKey};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::{Error, Result, SeqNo};
use tandem_shard::{BranchPoint, IndexShard, OpenShard};
use tandem_state::drills::Phase;
use tandem_state::{ClusterState, IndexMetadata, IndexOrigin};

/// The pinned commits, by drill and source shard.
#[derive(Default)]
pub(crate) struct BranchPoints(Mutex<BTreeMap<(String, ShardKey), Arc<BranchPoint>>>);

impl IndicesService {
    /// Pins a commit of a local primary until a drill has opened or ended, in place of its earlier
    /// one. Returns its checkpoint.
    ///
    /// # Errors
    /// The primary is not active here, or has failed.
    #[tandem_common::boxed]
    pub async fn pin_for_branch(&self, drill: &str, key: &ShardKey) -> Result<SeqNo> {
        let point = BranchPoint::pin(self.active_primary(key)?.0).await?;
        let checkpoint = point.checkpoint();
        let earlier = self
            .branch_points
            .0
            .lock()
            .insert((drill.to_owned(), key.clone()), Arc::new(point));
        drop(earlier);
        Ok(checkpoint)
    }

    /// Returns what [`Self::pin_for_branch`] has pinned.
    ///
    /// # Errors
    /// [`Error::ShardNotReady`] if there is nothing.
    pub fn branch_point(&self, drill: &str, key: &ShardKey) -> Result<Arc<BranchPoint>> {
        let found = self
            .branch_points
            .0
            .lock()
            .get(&(drill.to_owned(), key.clone()))
            .cloned();
        found.ok_or_else(|| Error::ShardNotReady {
            reason: format!("this node has lost the commit of [{}][{}]", key.0, key.1),
        })
    }

    /// Releases the commits that no drill needs any more.
    pub(crate) fn release_branch_points(&self) {
        let is_needed = |state: &ClusterState, id: &str| {
            state
                .drills
                .get(id)
                .is_ok_and(|drill| matches!(drill.phase, Phase::Choosing | Phase::Filling))
        };
        let mut points = self.branch_points.0.lock();
        // The state is read under the lock, so it is at least as new as that of whoever has pinned.
        let state = self.cluster.state();
        points.retain(|(id, _), _| is_needed(&state, id));
    }
}

/// Builds the store of a primary of `index` in its empty folder, and opens it.
pub(crate) async fn fill(
    indices: &IndicesService,
    index: &IndexMetadata,
    shard: u32,
    open: OpenShard,
) -> Result<Arc<IndexShard>> {
    let IndexOrigin::Branch {
        drill,
        uuid,
        shards,
    } = &index.origin
    else {
        return Err(Error::internal("a branch without a source"));
    };
    let planned = shards
        .get(shard as usize)
        .zip(index.shards.get(shard as usize));
    let ((_, seq_no), metadata) =
        planned.ok_or_else(|| Error::internal("a shard without metadata"))?;
    let point = indices.branch_point(drill, &(uuid.clone(), shard))?;
    BranchPoint::branch(
        point,
        open,
        *seq_no,
        metadata.history.clone(),
        metadata.primary_term,
    )
    .await
}
