//! What this node knows about the feature levels of the clusters that follow its cluster.
//!
//! A follower states its level in its calls, which are remembered in memory. After a restart, its retention leases show that it exists.

use super::guard::lease_holder;
use crate::IndicesService;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Context, IndexUuid, Subject, feature_level};

/// A cluster without a retention lease counts as a follower for this long after its last call. Rules poll more often.
const FOLLOWER_TIMEOUT: Duration = Duration::from_secs(300);
/// Beyond this number of clusters, the one that has been silent longest is forgotten.
const CLUSTERS_MAX: usize = 1_000;
/// A longer name is no cluster's UUID.
const UUID_BYTES_MAX: usize = 255;

/// The highest level that each cluster has stated, and the time of its last call, by UUID.
#[derive(Debug, Default)]
pub struct FollowerLevels(Mutex<BTreeMap<String, (u32, Instant)>>);

impl FollowerLevels {
    /// Records the level that an authorized caller has stated, if it is another cluster. Some calls leave it 0.
    pub fn record(&self, context: &Context, level: u32) {
        let Subject::RemoteCluster { uuid, .. } = &context.subject else { return };
        if level == 0 || uuid.len() > UUID_BYTES_MAX {
            return;
        }
        let mut clusters = self.0.lock();
        let highest = clusters.get(uuid).map_or(level, |(known, _)| level.max(*known));
        clusters.insert(uuid.clone(), (highest, clock::now()));
        if clusters.len() > CLUSTERS_MAX
            && let Some(oldest) = clusters.iter().min_by_key(|(_, (_, called))| *called).map(|(uuid, _)| uuid.clone())
        {
            clusters.remove(&oldest);
        }
    }
}

/// Returns the UUIDs of the follower clusters, each with a level that it has at least. That is 0 if nothing is known.
pub fn known_followers(indices: &IndicesService) -> BTreeMap<String, u32> {
    let mut levels = BTreeMap::new();
    for (uuid, (level, called)) in &*indices.follower_levels().0.lock() {
        // An upgraded cluster is always listed, because another node may know only its lease.
        if *level >= feature_level::COMPACT_VECTORS || clock::now().saturating_duration_since(*called) < FOLLOWER_TIMEOUT {
            levels.insert(uuid.clone(), *level);
        }
    }
    let state = indices.cluster.state();
    let uuids: Vec<IndexUuid> = state.indices.values().map(|index| index.uuid.clone()).collect();
    for ((uuid, _), copy) in indices.open_copies(&uuids) {
        // An older cluster is refused such an index.
        let proves_level = state.index_by_uuid(&uuid).is_some_and(|index| index.mapping.compact_vectors());
        for holder in copy.leases().iter().filter_map(|lease| lease_holder(&lease.id)) {
            let level = levels.entry(holder.to_owned()).or_insert(0);
            if proves_level {
                *level = feature_level::COMPACT_VECTORS.max(*level);
            }
        }
    }
    levels
}
