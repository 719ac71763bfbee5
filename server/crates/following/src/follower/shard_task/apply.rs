//! Writes the batches of the feed to the shard.
//!
//! Batches are applied in order, so every state of the follower shard is a state that the leader
//! shard was in.

use super::ShardTask;
use super::feed::Feed;
use crate::follow_progress::FollowProgress;
use crate::roles;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::{BLOCKS_READ_ONLY, BLOCKS_WRITE};
use tandem_common::{Backoff, Error, Result, SeqNo, planted};
use tandem_shard::{IndexShard, LoggedOperation};
use tandem_state::{DISK_BLOCK, REPLICATION_BLOCK, resolve};
use tokio::sync::Notify;

/// How long writing a batch may take.
const WRITE_TIMEOUT: Duration = Duration::from_secs(60);

impl ShardTask {
    /// Applies incoming batches, and notifies `renewal_due` if the lease needs a renewal. Returns
    /// `Ok` once the task's epoch has ended.
    #[tandem_common::boxed]
    pub(super) async fn apply_batches(
        &self,
        feed: &Feed<'_>,
        shard: &IndexShard,
        progress: &FollowProgress,
        backoff: &mut Backoff,
        renewal_due: &Notify,
    ) -> Result<()> {
        loop {
            let mut batch = feed.take().await?;
            backoff.reset();

            // The epoch, the roles and the room on the disk may all have changed since the last
            // batch.
            let Some(entry) = self.running_entry() else {
                return Ok(());
            };
            roles::require_changes(&self.services, entry.roles.as_ref(), &self.index)?;
            self.catch_up_metadata(&entry, shard, &batch).await?;
            self.refuse_to_join_when_full(&entry)?;

            planted!(NumberedByArrival, {
                if let [one, other, ..] = batch.operations.as_mut_slice() {
                    std::mem::swap(one, other);
                    std::mem::swap(&mut one.seq_no, &mut other.seq_no);
                }
            });

            if !batch.operations.is_empty() {
                self.refuse_blocked()?;
                let written =
                    write_operations(shard, batch.operations, batch.leader_checkpoint, progress)
                        .await;
                written.inspect_err(|_| progress.count_failed_write())?;
            }

            feed.applied();
            if !batch.is_lease_fresh {
                renewal_due.notify_one();
            }
        }
    }

    /// Fails if the index has a write block other than the replication block. The error for a full
    /// disk is retried.
    fn refuse_blocked(&self) -> Result<()> {
        let state = self.services.cluster.state();
        let entry = state.replications.get(&self.index);
        let index = state.indices.get(&self.index);
        let mut index_blocks = index
            .map(|index| state.write_blocks(index))
            .unwrap_or_default();

        // A member of a group has its leader's blocks, which are for clients. Operations from
        // before a block may arrive after it.
        if let Some(entry) = entry
            && entry.is_in_group()
        {
            let is_blocked_here =
                BLOCKS_WRITE.get(&entry.overrides) || BLOCKS_READ_ONLY.get(&entry.overrides);
            if !is_blocked_here {
                index_blocks.retain(|block| block.id == DISK_BLOCK);
            }
        }

        let all_blocks = state.global_blocks().into_iter().chain(index_blocks);
        let blocks: Vec<_> = all_blocks
            .filter(|block| block.id != REPLICATION_BLOCK)
            .collect();

        // A pending settings sync, run by shard 0's task, may be about to lift the blocks.
        let awaits_settings = entry.is_some_and(|entry| entry.taken_over.settings == 0);
        if awaits_settings && !blocks.is_empty() {
            let reason = format!("the settings of [{}] are being taken over", self.index);
            return Err(Error::ShardNotReady { reason });
        }

        resolve::refuse_blocked(&self.index, blocks)
    }
}

/// Writes a batch. If a hold falls inside the batch, writes up to the hold and waits before writing
/// the rest.
async fn write_operations(
    shard: &IndexShard,
    mut operations: Vec<LoggedOperation>,
    leader_checkpoint: SeqNo,
    progress: &FollowProgress,
) -> Result<()> {
    while let Some(first) = operations.first() {
        let last_writable = progress.wait_until_writable(first.seq_no).await;
        let writable_count =
            operations.partition_point(|operation| operation.seq_no <= last_writable);
        let held = operations.split_off(writable_count);

        let began = clock::now();
        let reached = shard
            .append_replicated(operations, began + WRITE_TIMEOUT)
            .await?;
        progress.count_written(
            writable_count,
            clock::now().saturating_duration_since(began),
        );
        progress.note(leader_checkpoint, reached);

        operations = held;
    }
    Ok(())
}
