//! Measures the disk of this node and the shards on it, for the watermarks and for allocation.
//!
//! It goes by the folders, not by the routing table: closed indices count, and so do the copies
//! that a restarted node has not been given back yet. With thousands of shards, most are idle, so a
//! shard's files are looked at again only when it may have changed.

use crate::{IndicesService, ShardKey};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::{clock, fs};
use tandem_common::{IndexUuid, Result, blocking};
use tandem_shard::IndexShard;
use tandem_state::allocation::sizes::{COUNTED_BYTES_MIN, DiskReport, shard_bytes};
use tandem_state::{ClusterState, CopyState, DiskUsage};

/// After this long a shard is measured again in any case. A closed one may have been open in
/// between.
const MEASUREMENT_LIFETIME: Duration = Duration::from_secs(600);

/// The last measurements of the shards.
#[derive(Default)]
pub(crate) struct ShardSizes {
    /// Held while the disk is measured, so that a stalled disk holds up only one thread.
    measurements: Arc<tokio::sync::Mutex<BTreeMap<ShardKey, Measurement>>>,
    data_bytes: Mutex<Option<u64>>,
}

#[derive(Clone, Copy)]
struct Measurement {
    /// The segments of an open shard, or the whole folder of another.
    bytes: u64,
    /// The number of the searcher that an open shard had.
    searcher: Option<u64>,
    at: clock::Instant,
}

/// Returns the bytes of a file, or of all files below a folder. One that vanishes meanwhile counts
/// as empty. Blocking.
pub fn bytes_under(path: &Path) -> u64 {
    // A file cannot be listed.
    match fs::list(path) {
        Ok(names) => names.iter().map(|name| bytes_under(&path.join(name))).sum(),
        Err(_) => fs::file_len(path).unwrap_or(0),
    }
}

impl IndicesService {
    /// Returns the bytes of all shards on this node, as last measured.
    pub fn data_bytes(&self) -> Option<u64> {
        *self.sizes.data_bytes.lock()
    }

    /// Measures the disk and the shards.
    ///
    /// # Errors
    /// The folder of the indices or the free space cannot be read.
    #[tandem_common::boxed]
    pub async fn measure_disk(self: &Arc<Self>) -> Result<DiskReport> {
        let mut measurements = Arc::clone(&self.sizes.measurements).lock_owned().await;
        let indices = Arc::clone(self);
        blocking::run(move || indices.report(&mut measurements)).await
    }

    fn report(&self, measurements: &mut BTreeMap<ShardKey, Measurement>) -> Result<DiskReport> {
        let state = self.cluster.state();
        let mut earlier = std::mem::take(measurements);
        let mut report = DiskReport::default();
        let mut data = 0;
        let mut arriving = 0;

        for key in self.shard_folders(&state)? {
            let bytes = if let Some(expected) = self.expected_bytes(&state, &key) {
                let folder = self.shard_folder(&key);
                let bytes = bytes_under(&folder);
                let reserved = self
                    .room
                    .arriving()
                    .into_iter()
                    .filter(|copy| copy.folder.starts_with(&folder));
                arriving += reserved
                    .map(|copy| copy.missing_bytes())
                    .fold(expected.saturating_sub(bytes), u64::max);
                bytes
            } else {
                let shard = self
                    .slots
                    .lock()
                    .get(&key)
                    .and_then(|slot| slot.shard.clone());
                let measurement = self.measure_shard(&key, shard.as_deref(), earlier.remove(&key));
                measurements.insert(key.clone(), measurement);
                measurement.bytes + shard.map_or(0, |shard| shard.history_bytes())
            };
            data += bytes;
            if bytes >= COUNTED_BYTES_MIN {
                report.shards.entry(key.0).or_default().push((key.1, bytes));
            }
        }

        *self.sizes.data_bytes.lock() = Some(data);
        // The folder of the indices comes with the first shard.
        let measured = match self.folder.parent() {
            Some(parent) if !fs::exists(&self.folder) => parent,
            _ => &self.folder,
        };
        let space = fs::disk_space(measured)?;
        report.usage = DiskUsage {
            total: space.total,
            available: space.available,
            data,
            arriving,
            enforced_from: None,
        };
        Ok(report)
    }

    /// Lists the shards that have a folder here. The branch of a drill is left out, because its
    /// files are links to those of a follower.
    fn shard_folders(&self, state: &ClusterState) -> Result<Vec<ShardKey>> {
        let mut keys = Vec::new();
        for uuid in fs::list(&self.folder)?.into_iter().map(IndexUuid) {
            if state.routing.contains_key(&uuid)
                && state
                    .index_by_uuid(&uuid)
                    .is_some_and(|index| index.is_branch())
            {
                continue;
            }
            let shards = fs::list(&self.folder.join(uuid.as_str())).unwrap_or_default();
            keys.extend(
                shards
                    .iter()
                    .filter_map(|name| Some((uuid.clone(), name.parse().ok()?))),
            );
        }
        Ok(keys)
    }

    /// Returns the size that the cluster state has for a shard, if a copy of it is initializing
    /// here.
    fn expected_bytes(&self, state: &ClusterState, key: &ShardKey) -> Option<u64> {
        let copies = state.copies(&key.0, key.1);
        let me = &self.cluster.local_node().id;
        copies
            .iter()
            .any(|copy| copy.state == CopyState::Initializing && copy.node.as_ref() == Some(me))
            .then(|| shard_bytes(copies))
    }

    fn measure_shard(
        &self,
        key: &ShardKey,
        shard: Option<&IndexShard>,
        earlier: Option<Measurement>,
    ) -> Measurement {
        let searcher = shard.map(|shard| shard.searcher().number);
        let at = clock::now();
        earlier
            .filter(|earlier| {
                earlier.searcher == searcher && at < earlier.at + MEASUREMENT_LIFETIME
            })
            .unwrap_or_else(|| {
                // The folder of an open shard also has preallocated space and unfinished merges,
                // which no copy of it would get.
                let bytes = shard.map_or_else(
                    || bytes_under(&self.shard_folder(key)),
                    |shard| shard.stats().index_bytes(),
                );
                Measurement {
                    bytes,
                    searcher,
                    at,
                }
            })
    }
}
