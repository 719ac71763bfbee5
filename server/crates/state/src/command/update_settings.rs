//! Settings updates. The submitter has already validated them against the catalogue.

use super::{Facts, replicas};
use crate::allocation::{Scope, allocate};
use crate::command::FenceRelease;
use crate::{ClusterState, IndexMetadata, IndexState};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_common::settings::catalogue::NUMBER_OF_REPLICAS;
use tandem_common::{IndexUuid, Result, Settings};

/// Changes cluster settings. A null value removes a setting.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct UpdateClusterSettings {
    /// Changes to persistent settings.
    pub persistent: Settings,
    /// Changes to transient settings.
    pub transient: Settings,
}

/// Adopts the cluster settings from a new cluster manager's node configuration, replacing those of
/// the previous cluster manager.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Configure {
    /// The complete set of configured settings.
    pub configured: Settings,
}

/// Changes index settings. A null value removes a setting.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct UpdateIndexSettings {
    /// The indices.
    pub uuids: Vec<IndexUuid>,
    /// The changes, flat `index.…` keys.
    pub changes: Settings,
    /// Whether to keep values that are already set.
    pub preserve_existing: bool,
    /// Why it may lift a write fence. Nodes below feature level 12 do not read it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub release: Option<FenceRelease>,
}

impl UpdateClusterSettings {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        state.persistent.apply(&self.persistent);
        state.transient.apply(&self.transient);
        replicas::follow_filters(state, facts);
        // The new settings may unblock unassigned copies or force others to move.
        allocate(state, facts, Scope::All);
        Ok(())
    }
}

impl Configure {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        state.configured = self.configured.clone();
        replicas::follow_filters(state, facts);
        allocate(state, facts, Scope::All);
        Ok(())
    }
}

impl UpdateIndexSettings {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        state.check_shards_limit(self.added_copies(state))?;
        let data_nodes = replicas::DataNodes::of(state);
        let changing = self
            .uuids
            .iter()
            .filter_map(|uuid| state.index_by_uuid(uuid));
        let staying: BTreeSet<IndexUuid> = changing
            .filter(|index| state.stays_if_hidden(index))
            .map(|index| index.uuid.clone())
            .collect();
        for index in state
            .indices
            .matching_mut(|index| self.uuids.contains(&index.uuid))
        {
            let changes = if self.preserve_existing {
                self.changes
                    .iter()
                    .filter(|(key, _)| index.settings.get(key).is_none())
                    .map(|(k, v)| (k.to_owned(), v.clone()))
                    .collect()
            } else {
                self.changes.clone()
            };
            let index = Arc::make_mut(index);
            Arc::make_mut(&mut index.settings).apply(&changes);
            index.end_overrides(&changes);
            index.note_hiding(staying.contains(&index.uuid));
            index.settings_version += 1;
            replicas::expand(index, &data_nodes);
            if let Some(routing) = state.routing.get_mut(&index.uuid).map(Arc::make_mut) {
                replicas::fit(index, routing, &data_nodes, facts);
            }
        }
        self.uuids
            .iter()
            .for_each(|uuid| allocate(state, facts, Scope::Index(uuid)));
        Ok(())
    }
}

impl UpdateIndexSettings {
    /// Returns how many copies the change adds to open indices.
    fn added_copies(&self, state: &ClusterState) -> usize {
        let Some(wanted) = NUMBER_OF_REPLICAS.explicit(&self.changes) else {
            return 0;
        };
        let changing = state
            .indices
            .values()
            .filter(|index| self.uuids.contains(&index.uuid) && index.state == IndexState::Open);
        let more = |index: &IndexMetadata| {
            (wanted.saturating_sub(index.number_of_replicas()) as usize)
                .saturating_mul(index.shards.len())
        };
        changing.map(|index| more(index)).sum()
    }
}
