//! Keeps a follower on a full disk from joining. A shard that lacks nothing would count as in sync,
//! and then confirm no write.

use tandem_cluster::ClusterService;
use tandem_common::settings::catalogue::BLOCKS_READ_ONLY_ALLOW_DELETE;
use tandem_common::{Error, Result};
use tandem_protection::fitness::is_on_full_disk;
use tandem_state::{DISK_BLOCK, ReplicationEntry, resolve};

/// Checks the follower `name`, for which no write of the leader waits yet. It runs for each batch.
///
/// # Errors
/// A 429, to be retried, if its group or rule is synchronous and it is on a full disk or has the
/// block of one.
pub(crate) fn refuse_to_join_when_full(
    cluster: &ClusterService,
    name: &str,
    entry: &ReplicationEntry,
) -> Result<()> {
    let state = cluster.state();
    let Some(index) = state.indices.get(name) else {
        return Ok(());
    };
    if !BLOCKS_READ_ONLY_ALLOW_DELETE.get(&index.settings) && !is_on_full_disk(&state, index) {
        return Ok(());
    }
    let mut rules = state
        .follow_rules
        .values()
        .filter(|rule| rule.synchronous && rule.leader_alias == entry.leader_alias);
    let is_synchronous = state
        .group_of_follower(name)
        .is_some_and(|group| group.options.synchronous)
        || rules.any(|rule| {
            rule.follower_of(entry.leader_name())
                .is_some_and(|follower| follower == name)
        });
    if !is_synchronous {
        return Ok(());
    }
    resolve::refuse_blocked(
        name,
        state
            .write_blocks(index)
            .into_iter()
            .filter(|block| block.id == DISK_BLOCK)
            .collect(),
    )?;
    Err(Error::Rejected {
        reason: format!("a disk that holds [{name}] is above the flood-stage watermark"),
    })
}
