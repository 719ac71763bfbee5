//! The size of the cluster of a chaos run or a simulation.

use super::regions::changed_by;
use super::survey::{self, Nodes};
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::io;
use std::ops::Range;

/// Replaces fields of a size, as JSON. A node would take a name that begins with `TANDEM_` for a
/// setting.
const VARIABLE: &str = "CLUSTER_SIZE";
/// The beginning of the names of the indices that fill a cluster.
pub(super) const FILLER_PREFIX: &str = "filler-";
/// The primary shards of such an index. Each has one replica.
pub(super) const FILLER_PRIMARIES: u32 = 5;
/// The default of `cluster.max_shards_per_node`.
const SHARDS_PER_NODE: usize = 1_000;

/// How large a cluster is.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Size {
    /// The nodes that form the cluster.
    pub nodes: usize,
    /// The zones, to which the nodes go in turn. With one, the nodes name no zone.
    pub zones: usize,
    /// The shard copies, primaries and replicas, besides those of the workloads. Rounded up to
    /// whole indices.
    pub shards: usize,
}

impl Size {
    /// The usual size.
    pub const THREE_NODES: Size = Size {
        nodes: 3,
        zones: 1,
        shards: 0,
    };

    /// Returns this size, with the fields that `CLUSTER_SIZE` gives.
    ///
    /// # Panics
    /// When the variable is no size, or that of a cluster which cannot lose a node.
    #[must_use]
    pub fn or_given(self) -> Self {
        let size = changed_by(VARIABLE, &self);
        assert!(
            size.nodes >= 3 && (1..=size.nodes).contains(&size.zones),
            "a run needs three nodes, and a node in each zone: {size:?}"
        );
        size
    }

    /// The number of indices that hold the shards.
    pub(super) fn fillers(self) -> usize {
        self.shards.div_ceil(2 * FILLER_PRIMARIES as usize)
    }

    /// Gives a new cluster its settings and its shards. The usual size needs no request.
    ///
    /// # Errors
    /// A request fails.
    pub fn set_up(self, nodes: &Nodes) -> io::Result<()> {
        self.configure(nodes)?;
        create_fillers(nodes, 0..self.fillers())
    }

    /// Spreads the copies of each shard over the zones, and allows for the shards.
    pub(super) fn configure(self, nodes: &Nodes) -> io::Result<()> {
        if self.zones == 1 && self.shards == 0 {
            return Ok(());
        }
        let settings = json!({"persistent": {
            "cluster.routing.allocation.awareness.attributes": (self.zones > 1).then_some("zone"),
            "cluster.max_shards_per_node": SHARDS_PER_NODE + self.shards,
        }});
        survey::ask(nodes, "PUT", "/_cluster/settings", Some(&settings)).map(drop)
    }
}

/// Returns the name of the filler index with this number.
pub(super) fn filler(number: usize) -> String {
    format!("{FILLER_PREFIX}{number}")
}

/// Creates the filler indices with these numbers.
pub(super) fn create_fillers(nodes: &Nodes, mut numbers: Range<usize>) -> io::Result<()> {
    numbers.try_for_each(|number| super::create(&nodes[0].1, &filler(number), FILLER_PRIMARIES, 1))
}
