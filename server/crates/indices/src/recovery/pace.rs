//! Recovery throttling: the file chunk size, the concurrent chunks per recovery, and the byte rate
//! of all recoveries onto this node.

use crate::history::files::PART_BYTES_MAX;
use tandem_cluster::ClusterService;
use tandem_common::env::memory;
use tandem_common::settings::catalogue::{
    CONCURRENT_FILE_CHUNKS, RECOVERY_BYTES_PER_SECOND, RECOVERY_CHUNK_SIZE,
};
use tandem_common::throttle::{Pacing, Throttle};

/// A chunk takes at most this part of the node's memory. By default 20 wait to be written: five for
/// each of four recoveries.
const MEMORY_PART: u64 = 256;

/// The throttle shared by all recoveries onto a node. It uses the current cluster settings.
pub struct RecoveryThrottle {
    cluster: ClusterService,
    pub(super) bytes: Throttle,
    part_bytes_max: u32,
}

impl RecoveryThrottle {
    /// Creates the throttle. The rate is unlimited unless it is set explicitly.
    pub fn new(cluster: ClusterService) -> Self {
        let service = cluster.clone();
        let rate = move || {
            RECOVERY_BYTES_PER_SECOND
                .explicit(&service.state())
                .and_then(|rate| u64::try_from(rate).ok())
                .unwrap_or(0)
        };
        Self {
            cluster,
            bytes: Throttle::new(Pacing::Deferred, rate),
            part_bytes_max: part_bytes_max(memory::total()),
        }
    }

    /// Returns the file chunk size in bytes.
    pub(super) fn part_bytes(&self) -> u32 {
        let bytes = u32::try_from(RECOVERY_CHUNK_SIZE.get(&self.cluster.state()));
        bytes.unwrap_or(u32::MAX).clamp(1, self.part_bytes_max)
    }

    /// Returns the maximum number of concurrent chunk requests per recovery.
    pub(super) fn parts_in_flight(&self) -> usize {
        CONCURRENT_FILE_CHUNKS.get(&self.cluster.state()).max(1)
    }
}

fn part_bytes_max(memory_bytes: u64) -> u32 {
    u32::try_from(memory_bytes / MEMORY_PART)
        .unwrap_or(u32::MAX)
        .clamp(1 << 20, PART_BYTES_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_small_node_asks_for_small_chunks() {
        assert_eq!(
            [64 << 20, 512 << 20, 64 << 30].map(part_bytes_max),
            [1 << 20, 2 << 20, PART_BYTES_MAX]
        );
    }
}
