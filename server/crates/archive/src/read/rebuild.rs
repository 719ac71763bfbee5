//! Rebuilds one shard: copies its base, and then takes the operations from the packs as a follower
//! takes them from its leader.

use super::READS_MAX;
use super::logs::{Logs, ShardWay};
use crate::format::pack::read_span;
use crate::format::{Base, SpanLocation, StoredBase, damaged};
use bytes::Bytes;
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::blocking;
use tandem_common::env::clock;
use tandem_common::{Backoff, Error, PrimaryTerm, Result, SeqNo, join_all, log, retry};
use tandem_indices::ShardKey;
use tandem_indices::recovery::progress::RecoveryProgress;
use tandem_indices::recovery::restore::copy_commit;
use tandem_shard::{IndexShard, LoggedOperation, OpenShard};
use tokio::sync::OnceCell;

/// About how many bytes of operations are appended and synced together.
const BATCH_BYTES: usize = 2 << 20;
/// About how many bytes of packs a shard reads ahead.
const AHEAD_BYTES: u64 = 32 << 20;
/// How long a batch waits for room in the indexing buffer, and for the disk.
const BATCH_LIMIT: Duration = Duration::from_secs(600);
/// The first and the longest pause while the indexing buffer is full.
const PAUSE_FIRST: Duration = Duration::from_millis(2);
const PAUSE_MAX: Duration = Duration::from_millis(100);

/// The key of a block in the cache: its place in the list.
#[derive(PartialEq, Eq, Hash)]
struct BlockKey(u32);

impl Logs {
    /// Builds a shard in the empty folder of `open`, up to the operation `up_to` or else to the
    /// mark. It is then an active follower in the history that it had. On error it is closed, and
    /// the caller removes the folder.
    ///
    /// # Errors
    /// `Error::Corrupt` with the key of an object that is missing, damaged or foreign; `up_to` is
    /// not between the base and the mark.
    #[tandem_common::boxed]
    pub async fn rebuild(
        &self,
        key: &ShardKey,
        up_to: Option<SeqNo>,
        open: OpenShard,
        progress: &RecoveryProgress,
    ) -> Result<Arc<IndexShard>> {
        let reachable = |way: &&ShardWay| {
            up_to.is_none_or(|up_to| (way.start..=way.end.seq_no).contains(&up_to))
        };
        let way = self.shards.get(key).filter(reachable);
        let way = way.ok_or_else(|| Error::IllegalState {
            reason: format!(
                "the restore point does not have {} at that operation",
                open.shard
            ),
        })?;
        let shard = match &way.log.base {
            Base::Stored(base) => self.copy_base(way, base, open, progress).await?,
            Base::Empty | Base::Awaited(_) => {
                progress.begin(0, 0);
                IndexShard::create(open, way.log.base_history().clone()).await?
            }
        };
        if let Err(error) = self
            .replay(way, up_to.unwrap_or(way.end.seq_no), &shard, progress)
            .await
        {
            if let Err(error) = shard.close().await {
                log::debug!(shard = %shard.shard_id(), %error, "a shard that was not rebuilt did not close cleanly");
            }
            return Err(error);
        }
        Ok(shard)
    }

    #[tandem_common::boxed]
    async fn copy_base(
        &self,
        way: &ShardWay,
        base: &StoredBase,
        open: OpenShard,
        progress: &RecoveryProgress,
    ) -> Result<Arc<IndexShard>> {
        let record = self.store.base(base).await?;
        if record.checkpoint != base.checkpoint || record.lineage.history != *way.log.base_history()
        {
            return Err(damaged(
                &base.record,
                "is not the base that its restore point names",
            ));
        }
        copy_commit(
            &self.store.repository,
            record,
            self.cipher.as_ref(),
            open,
            progress,
        )
        .await
    }

    #[tandem_common::boxed]
    async fn replay(
        &self,
        way: &ShardWay,
        up_to: SeqNo,
        shard: &IndexShard,
        progress: &RecoveryProgress,
    ) -> Result<()> {
        if !way.log.forks.is_empty() {
            let mut lineage = shard.history().lineage;
            lineage.forks.extend(way.log.forks.iter().cloned());
            lineage.history = way.log.history.clone();
            // The shard has no operation above its base, so none is saved to a file.
            shard
                .follow_fork(&lineage, way.start, PathBuf::new())
                .await?;
        }
        // The term of a follower only fences, and nobody else knows of this copy.
        shard
            .activate_follower(PrimaryTerm(1), &BTreeSet::new())
            .await?;
        let needed = &way.spans[..way.spans.partition_point(|span| span.first <= up_to)];
        let largest = needed
            .iter()
            .map(|span| self.blocks[span.block as usize].length)
            .max()
            .unwrap_or(0);
        let ahead = ((AHEAD_BYTES / largest.max(1)) as usize).clamp(1, READS_MAX);
        let mapping_version = shard.mapping().version;
        let mut batch = Vec::new();
        let mut bytes = 0;
        let mut last = way.start;
        for spans in needed.chunks(ahead) {
            let reads: Vec<_> = spans.iter().map(|span| self.fetch(span.block)).collect();
            for (span, fetched) in spans.iter().zip(join_all(reads).await) {
                for operation in self.operations(*span, fetched).await? {
                    if operation.seq_no <= last || operation.seq_no > up_to {
                        continue;
                    }
                    if operation.mapping_version > mapping_version {
                        return Err(damaged(
                            &self.blocks[span.block as usize].key,
                            "needs a later mapping than its restore point has",
                        ));
                    }
                    last = operation.seq_no;
                    bytes += operation.bytes();
                    batch.push(operation);
                }
                if bytes >= BATCH_BYTES {
                    append(shard, &std::mem::take(&mut batch), progress).await?;
                    bytes = 0;
                }
            }
        }
        append(shard, &batch, progress).await?;
        let is_same_operation = up_to == way.start
            || up_to < way.end.seq_no
            || shard.op_term_at(up_to) == Some(way.end.op_term);
        if shard.max_seq_no() != up_to || !is_same_operation {
            return Err(Error::Corrupt {
                reason: format!(
                    "the packs do not lead {} to operation [{up_to}] of the restore point",
                    shard.shard_id()
                ),
            });
        }
        Ok(())
    }

    /// Returns the bytes of a block. The first shard that asks reads it for all. `None` if that has
    /// failed.
    async fn fetch(&self, position: u32) -> Option<Bytes> {
        let block = &self.blocks[position as usize];
        let read = || {
            self.store
                .repository
                .get_range(&block.key, block.offset, block.length.max(1))
        };
        if self.shards.len() == 1 {
            return read().await.ok();
        }
        let cell = self
            .fetched
            .get(
                BlockKey(position),
                |_| block.length as usize,
                || Ok::<_, Error>(OnceCell::<Bytes>::new()),
            )
            .ok()?;
        cell.get_or_try_init(read).await.ok().cloned()
    }

    /// Returns the operations of a span, from what [`Self::fetch`] has read if that is good.
    #[tandem_common::boxed]
    async fn operations(
        &self,
        span: SpanLocation,
        fetched: Option<Bytes>,
    ) -> Result<Vec<LoggedOperation>> {
        if let Some(stored) = fetched
            && let Ok(operations) = self.decode(span, stored).await
        {
            return Ok(operations);
        }
        // A read of its own mends a failed transfer, or says what is wrong with the object.
        let block = &self.blocks[span.block as usize];
        let stored = self
            .store
            .pack_range(&block.key, block.offset, block.length)
            .await?;
        self.decode(span, stored).await
    }

    async fn decode(&self, span: SpanLocation, stored: Bytes) -> Result<Vec<LoggedOperation>> {
        let block = self.blocks[span.block as usize].clone();
        let cipher = self.cipher.clone();
        blocking::run(move || {
            let operations = read_span(
                &block.decode(&stored, cipher.as_ref())?,
                span.skip,
                span.first,
                span.count,
            );
            operations.ok_or_else(|| {
                damaged(
                    &block.key,
                    "does not hold the operations that its restore point names",
                )
            })
        })
        .await
    }
}

/// Appends operations once the indexing buffer has room for them.
async fn append(
    shard: &IndexShard,
    operations: &[LoggedOperation],
    progress: &RecoveryProgress,
) -> Result<()> {
    let deadline = clock::now() + BATCH_LIMIT;
    let is_full =
        |error: &Error| matches!(error, Error::Rejected { .. }) && clock::now() < deadline;
    retry(
        Backoff::new(PAUSE_FIRST, PAUSE_MAX, Duration::ZERO),
        || shard.append_replicated(operations.to_vec(), deadline),
        is_full,
    )
    .await?;
    progress.add_operations(operations.len() as u64);
    Ok(())
}
