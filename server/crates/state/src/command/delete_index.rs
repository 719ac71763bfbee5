//! Deletes indices by UUID, so that a newer index with the same name is not affected.

use super::streams::refuse_sources_in_use;
use crate::{ClusterState, IndexOrigin};
use serde::{Deserialize, Serialize};
use tandem_common::{Error, IndexUuid, Result};

/// Deletes indices.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct DeleteIndex {
    /// Their UUIDs.
    pub uuids: Vec<IndexUuid>,
}

impl DeleteIndex {
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        // A follower accepts no writes, and must be deletable when its leader is deleted.
        let indices = self
            .uuids
            .iter()
            .filter_map(|uuid| state.index_by_uuid(uuid));
        for index in indices.filter(|index| !matches!(index.origin, IndexOrigin::Leader { .. })) {
            if let Some(stream) = state.stream_writing_to(&index.name) {
                let name = &index.name;
                return Err(Error::illegal_argument(format!(
                    "index [{name}] is the write index for data stream [{stream}] and cannot be deleted"
                )));
            }
        }
        self.remove(state)
    }

    /// Deletes the indices even if a data stream writes to one of them.
    pub(super) fn remove(&self, state: &mut ClusterState) -> Result<()> {
        state.check_delete_during_snapshots(&self.uuids)?;
        refuse_sources_in_use(state, &self.uuids, "deleted")?;
        for uuid in &self.uuids {
            if let Some(name) = state.index_by_uuid(uuid).map(|index| index.name.clone()) {
                state.indices.remove(&name);
                state.release_backing_index(&name);
            }
            state.routing.remove(uuid);
            state.retired.remove(uuid);
            state.kept_open.remove(uuid);
            state.pushes.remove(uuid);
            super::snapshots::replaced::forget(state, uuid);
            super::synchronous::forget_index(state, uuid);
        }
        Ok(())
    }
}
