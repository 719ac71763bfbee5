//! What this node knows about the feature levels of the clusters that follow its cluster.
//!
//! A follower states its level in its calls, which are remembered in memory. After a restart, it is
//! unknown until it calls again.

use crate::IndicesService;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Context, Subject};

/// Beyond this number of clusters, the one that has been silent longest is forgotten.
const CLUSTERS_MAX: usize = 1_000;
/// A longer name is no cluster's UUID.
const UUID_BYTES_MAX: usize = 255;

/// The highest level that each cluster has stated, and the time of its last call, by UUID.
#[derive(Debug, Default)]
pub struct FollowerLevels(Mutex<BTreeMap<String, (u32, Instant)>>);

impl FollowerLevels {
    /// Records the level that an authorized caller has stated, if it is another cluster. Some calls
    /// leave it 0.
    pub fn record(&self, context: &Context, level: u32) {
        let Subject::RemoteCluster { uuid, .. } = &context.subject else {
            return;
        };
        if level == 0 || uuid.len() > UUID_BYTES_MAX {
            return;
        }
        let mut clusters = self.0.lock();
        let highest = clusters
            .get(uuid)
            .map_or(level, |(known, _)| level.max(*known));
        clusters.insert(uuid.clone(), (highest, clock::now()));
        if clusters.len() > CLUSTERS_MAX
            && let Some(oldest) = clusters
                .iter()
                .min_by_key(|(_, (_, called))| *called)
                .map(|(uuid, _)| uuid.clone())
        {
            clusters.remove(&oldest);
        }
    }
}

/// Returns the highest level that each follower cluster has stated to this node, by UUID.
pub fn known_followers(indices: &IndicesService) -> BTreeMap<String, u32> {
    let clusters = indices.follower_levels().0.lock();
    clusters
        .iter()
        .map(|(uuid, (level, _))| (uuid.clone(), *level))
        .collect()
}
