//! Decides where the writes for an index go: to its own primaries, to another cluster, or nowhere.

use tandem_common::settings::catalogue::BLOCKS_READ_ONLY_ALLOW_DELETE;
use tandem_common::{Error, IndexUuid, Result};
use tandem_state::{
    ClusterState, DISK_BLOCK, DiskLevel, IndexMetadata, IndexState, REPLICATION_BLOCK, ShardDelta,
    resolve,
};

/// The maximum number of clusters that a write passes through, including the first and the leader.
const PATH_MAX: usize = 4;

/// Where the writes for a shard go.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Destination {
    /// The index is a regular one.
    Here,
    /// The index is a follower that forwards.
    Leader(Target),
    /// The index is gone, closed or blocked.
    Refused(Error),
}

/// The leader of a follower shard.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Target {
    /// The connection to its cluster.
    pub(super) alias: String,
    /// The UUID of its cluster; empty if unknown.
    pub(super) cluster: String,
    pub(super) index: String,
    pub(super) uuid: IndexUuid,
    pub(super) promotions: u64,
    /// The follower applies operations with a delay.
    pub(super) is_delayed: bool,
    /// The follower receives operations.
    pub(super) is_running: bool,
    /// The follower shard may be in a bootstrap or a delta resync, neither of which transfers
    /// operation ids.
    pub(super) is_copying: bool,
}

impl Destination {
    /// Looks up the index by its UUID.
    pub(super) fn of(state: &ClusterState, index: &IndexMetadata, shard: u32) -> Self {
        let Some(index) = state.index_by_uuid(&index.uuid) else {
            return Self::Refused(Error::IndexNotFound {
                index: index.name.clone(),
            });
        };
        if let Err(error) = state.refuse_altered(&index.uuid) {
            return Self::Refused(error);
        }
        if index.state == IndexState::Close {
            return Self::Refused(Error::IndexClosed {
                index: index.name.clone(),
                uuid: index.uuid.clone(),
            });
        }

        let target = Target::of(state, index, shard);
        match refuse_blocked(state, index) {
            Ok(()) => target.map_or(Self::Here, Self::Leader),
            Err(error) => Self::Refused(error),
        }
    }
}

/// Refuses a client's write to an index that is blocked. A forwarded write is stored in the leader,
/// so a full disk here does not stop it.
pub(in crate::write) fn refuse_blocked(state: &ClusterState, index: &IndexMetadata) -> Result<()> {
    let mut blocks = state.write_blocks(index);
    if blocks.iter().any(|block| block.id == REPLICATION_BLOCK) && super::applies(state, index) {
        blocks.retain(|block| ![REPLICATION_BLOCK, DISK_BLOCK].contains(&block.id));
    }
    resolve::refuse_blocked(&index.name, blocks)
}

impl Target {
    /// Whether `index` still follows this leader.
    pub(super) fn is_followed(&self, state: &ClusterState, index: &IndexMetadata) -> bool {
        let entry = state.index_by_uuid(&index.uuid).and_then(|index| {
            state
                .replications
                .get(&index.name)
                .filter(|entry| entry.follows(index))
        });
        entry
            .is_some_and(|entry| entry.leader_alias == self.alias && entry.leader_uuid == self.uuid)
    }

    fn of(state: &ClusterState, index: &IndexMetadata, shard: u32) -> Option<Self> {
        let entry = state
            .replications
            .get(&index.name)
            .filter(|entry| entry.follows(index))?;
        let group = state
            .group_of_follower(&index.name)
            .filter(|group| group.options.forward_writes)?;
        let is_started = state
            .primary(&index.uuid, shard)
            .is_some_and(|copy| copy.is_started());

        Some(Self {
            alias: entry.leader_alias.clone(),
            cluster: entry.leader_cluster.clone(),
            index: entry.leader_index.clone(),
            uuid: entry.leader_uuid.clone(),
            promotions: group.promotions,
            is_delayed: group.is_delayed(),
            is_running: entry.is_running() && !lacks_disk_space(state, index, shard),
            is_copying: !is_started
                || entry
                    .deltas
                    .get(&shard)
                    .and_then(ShardDelta::wanted)
                    .is_some(),
        })
    }
}

/// Whether a full disk keeps a follower shard from taking operations, or from being allocated. A
/// refresh would wait for it in vain.
fn lacks_disk_space(state: &ClusterState, index: &IndexMetadata, shard: u32) -> bool {
    let is_full = match state.primary_node(&index.uuid, shard) {
        Some(node) => state
            .disks
            .get(node)
            .is_some_and(|disk| disk.level >= DiskLevel::Flood),
        None => !state.disks.is_empty(),
    };
    is_full || BLOCKS_READ_ONLY_ALLOW_DELETE.get(&index.settings)
}

/// Returns the path of a write that the cluster `own` forwards to `next`.
///
/// # Errors
/// A 503 if the write has already passed `next`, which happens while two clusters each consider the
/// other the leader. A 400 if the path is too long.
pub(super) fn extended(path: &[String], own: &str, next: &str) -> Result<Vec<String>> {
    if path.iter().any(|passed| passed == next || passed == own) {
        return Err(Error::UnavailableShards {
            reason: "the write was forwarded in a circle, and no cluster on it leads the index"
                .into(),
        });
    }
    if path.len() + 2 > PATH_MAX {
        return Err(Error::illegal_argument(format!(
            "a forwarded write may pass at most [{PATH_MAX}] clusters; send it nearer to the leader"
        )));
    }

    Ok(path.iter().cloned().chain([own.to_owned()]).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_has_at_most_four_clusters_and_none_twice() {
        let table = [
            ("", "a", "b", Ok(1)),
            ("", "a", "", Ok(1)),
            ("a b", "c", "d", Ok(3)),
            ("a b c", "d", "e", Err(400)),
            ("a", "b", "a", Err(503)),
            ("a b", "a", "", Err(503)),
        ];
        for (path, own, next, expected) in table {
            let path: Vec<String> = path.split_whitespace().map(str::to_owned).collect();
            let outcome = extended(&path, own, next)
                .map(|path| path.len())
                .map_err(|error| error.status());
            assert_eq!(outcome, expected, "{path:?} {own} {next}");
        }
    }
}
