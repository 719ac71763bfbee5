//! The disks of nodes in coarse terms, so that the cluster state changes only at a watermark, with
//! a fault or by a large step.

use crate::ClusterState;
use serde::{Deserialize, Serialize};
use std::fmt;
use tandem_common::NodeId;

/// A disk watermark, named as in OpenSearch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum DiskLevel {
    /// No more copies are allocated to it, except new primaries.
    Low,
    /// Copies move away from it.
    High,
    /// Indices that have a copy on it are write-blocked.
    Flood,
}

/// A disk that has reached a watermark.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiskPressure {
    /// The highest watermark that it has reached.
    pub level: DiskLevel,
    /// The free space when this level was recorded, in thousandths of the disk.
    pub free_per_mille: u32,
}

/// The space on the disk of a data node, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiskUsage {
    /// The size of the disk.
    pub total: u64,
    /// What was free when it was measured.
    pub available: u64,
    /// What the shards of the node took then.
    pub data: u64,
    /// What copies still had to receive then, and the sizes of those that were allocated to the
    /// node since.
    pub arriving: u64,
    /// The mildest watermark that the disk has once been below. From that one on, the default
    /// margins grow with `data`.
    pub enforced_from: Option<DiskLevel>,
}

impl DiskUsage {
    /// Returns the disk as it would be with so many more bytes of shards.
    #[must_use]
    pub fn after_adding(self, bytes: u64) -> Self {
        Self {
            available: self.available.saturating_sub(bytes),
            data: self.data.saturating_add(bytes),
            ..self
        }
    }
}

impl DiskLevel {
    /// The last part of the key of its setting.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Low => "low",
            Self::High => "high",
            Self::Flood => "flood_stage",
        }
    }
}

/// What is wrong with a disk, mildest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum DiskFault {
    /// Its syncs take this many milliseconds.
    Slow(u64),
    /// It has no space at all.
    Full,
    /// A write or a sync does not return.
    Stalled,
    /// It returns errors.
    Failing,
}

/// A node whose disk has a fault. It may have been removed from the cluster for that.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultyDisk {
    /// The name of the node.
    pub node_name: String,
    /// Where the cluster manager asks a removed node.
    pub transport_address: String,
    /// The fault.
    pub fault: DiskFault,
}

impl DiskFault {
    /// Its name in metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Slow(_) => "slow",
            Self::Full => "full",
            Self::Stalled => "stalled",
            Self::Failing => "failing",
        }
    }

    /// Whether the disk takes no documents.
    pub fn stops_writes(self) -> bool {
        self >= Self::Full
    }

    /// Whether the disk does not take the Raft log either, which has space set aside.
    pub fn is_outage(self) -> bool {
        self >= Self::Stalled
    }
}

/// Continues the words "the disk".
impl fmt::Display for DiskFault {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Slow(millis) => write!(to, "is slow: a sync takes {millis} ms"),
            Self::Full => to.write_str("is completely full"),
            Self::Stalled => to.write_str("is stalled: a write or sync does not return"),
            Self::Failing => to.write_str("is failing: writes or syncs return errors"),
        }
    }
}

impl ClusterState {
    /// Completes a new measurement of a node's disk with what is recorded of its data. Nothing
    /// counts as arriving.
    pub fn disk_usage_with(&self, node: &NodeId, total: u64, available: u64) -> DiskUsage {
        DiskUsage {
            total,
            available,
            arriving: 0,
            ..self.disk_usage.get(node).copied().unwrap_or_default()
        }
    }

    /// Returns the fault for which the disk of a node takes no documents.
    pub fn blocking_disk_fault(&self, node: &NodeId) -> Option<DiskFault> {
        self.faulty_disks
            .get(node)
            .map(|disk| disk.fault)
            .filter(|fault| fault.stops_writes())
    }
}
