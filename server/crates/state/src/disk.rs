//! The disk usage of nodes as watermark levels, so that the cluster state changes only when a watermark is crossed.

use serde::{Deserialize, Serialize};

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
