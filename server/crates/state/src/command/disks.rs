//! Records which nodes are above a disk watermark.

use super::Facts;
use crate::allocation::{Scope, allocate};
use crate::{ClusterState, DiskLevel, DiskPressure};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::settings::catalogue::BLOCKS_READ_ONLY_ALLOW_DELETE;
use tandem_common::{NodeId, Result};

/// Lists the disks that are above a watermark. An index with a copy on a flood-stage disk is
/// write-blocked until all its disks are below the high watermark.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UpdateDisks {
    /// The disk pressure by node.
    pub disks: BTreeMap<NodeId, DiskPressure>,
}

impl UpdateDisks {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        let known = |node: &NodeId| state.nodes.contains_key(node);
        let disks: BTreeMap<NodeId, DiskPressure> = self
            .disks
            .iter()
            .filter(|(node, _)| known(node))
            .map(|(n, d)| (n.clone(), *d))
            .collect();
        let at_least = |disks: &BTreeMap<NodeId, DiskPressure>, level| -> BTreeSet<NodeId> {
            disks
                .iter()
                .filter(|(_, disk)| disk.level >= level)
                .map(|(node, _)| node.clone())
                .collect()
        };
        let flooded = at_least(&disks, DiskLevel::Flood);
        let full = at_least(&disks, DiskLevel::High);
        let was_flooded = at_least(&state.disks, DiskLevel::Flood);
        state.disks = disks;
        let ClusterState {
            indices, routing, ..
        } = state;
        for index in indices.values_mut() {
            let copies = routing
                .get(&index.uuid)
                .into_iter()
                .flat_map(|routing| routing.shards.iter().flatten());
            let nodes: BTreeSet<NodeId> = copies.filter_map(|copy| copy.node.clone()).collect();
            let blocked = BLOCKS_READ_ONLY_ALLOW_DELETE.get(&index.settings);
            // A block is released only after some disk was at flood stage, so a manually set block
            // otherwise stays.
            let change = match blocked {
                false => !nodes.is_disjoint(&flooded),
                true => !was_flooded.is_empty() && nodes.is_disjoint(&full),
            };
            if change {
                let index = Arc::make_mut(index);
                index.settings_version += 1;
                let settings = Arc::make_mut(&mut index.settings);
                if blocked {
                    settings.remove(BLOCKS_READ_ONLY_ALLOW_DELETE.key);
                } else {
                    settings.set(BLOCKS_READ_ONLY_ALLOW_DELETE.key, "true");
                }
            }
        }
        allocate(state, facts, Scope::All);
        Ok(())
    }
}
