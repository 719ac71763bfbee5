//! Rebuilds one shard: copies its base, and then takes the operations from the packs as a follower takes them from its leader.

use super::READS_MAX;
use super::logs::{Logs, ShardWay, Step, range_of};
use crate::format::{Base, StoredBase, damaged};
use bytes::Bytes;
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::blocking::{self, Lane};
use tandem_common::env::{clock, fs};
use tandem_common::{Backoff, Error, PrimaryTerm, Result, SeqNo, join_all, log, retry};
use tandem_indices::ShardKey;
use tandem_indices::recovery::progress::RecoveryProgress;
use tandem_indices::recovery::restore::copy_commit;
use tandem_repository::layout::StoredFile;
use tandem_shard::{IndexShard, LoggedKind, LoggedOperation, OpenShard};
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

/// The key of a pack in the cache: its place in the list.
#[derive(PartialEq, Eq, Hash)]
struct PackKey(usize);

impl Logs {
    /// Builds a shard in the empty folder of `open`, up to the operation `up_to` or else to the mark. It is then an active follower in the
    /// history that it had. On error it is closed, and the caller removes the folder.
    ///
    /// # Errors
    /// `Error::Corrupt` with the key of an object that is missing, damaged or foreign; `up_to` is not between the base and the mark.
    #[tandem_common::boxed]
    pub async fn rebuild(
        &self,
        key: &ShardKey,
        up_to: Option<SeqNo>,
        open: OpenShard,
        progress: &RecoveryProgress,
    ) -> Result<Arc<IndexShard>> {
        let reachable = |way: &&ShardWay| up_to.is_none_or(|up_to| (way.start..=way.end.seq_no).contains(&up_to));
        let way = self.shards.get(key).filter(reachable);
        let way =
            way.ok_or_else(|| Error::IllegalState { reason: format!("the restore point does not have {} at that operation", open.shard) })?;
        let shard = match &way.log.base {
            Base::Stored(base) => self.copy_base(way, base, open, progress).await?,
            Base::Empty | Base::Awaited(_) => {
                progress.begin(0, 0);
                IndexShard::create(open, way.log.history.clone()).await?
            }
        };
        if let Err(error) = self.replay(way, up_to.unwrap_or(way.end.seq_no), &shard, progress).await {
            if let Err(error) = shard.close().await {
                log::debug!(shard = %shard.shard_id(), %error, "a shard that was not rebuilt did not close cleanly");
            }
            return Err(error);
        }
        Ok(shard)
    }

    #[tandem_common::boxed]
    async fn copy_base(&self, way: &ShardWay, base: &StoredBase, open: OpenShard, progress: &RecoveryProgress) -> Result<Arc<IndexShard>> {
        let record = self.shelf.base(base).await?;
        if record.checkpoint != base.checkpoint || record.lineage.history != way.log.history {
            return Err(damaged(&base.record, "is not the base that its restore point names"));
        }
        let (folder, files) = (open.path.join("index"), record.files.clone());
        let commit = copy_commit(&self.shelf.repository, record, &open.path, progress).await?;
        match IndexShard::create_from_files(open, commit).await {
            // That error names the copy, which is about to be removed.
            Err(error @ Error::Corrupt { .. }) => {
                let wrong = blocking::run_in(Lane::Stores, move || Ok(files.into_iter().find(|file| differs(&folder, file)))).await?;
                Err(wrong.map_or(error, |file| damaged(&file.key, "is damaged, or belongs elsewhere")))
            }
            opened => opened,
        }
    }

    #[tandem_common::boxed]
    async fn replay(&self, way: &ShardWay, up_to: SeqNo, shard: &IndexShard, progress: &RecoveryProgress) -> Result<()> {
        // The term of a follower only fences, and nobody else knows of this copy.
        shard.activate_follower(PrimaryTerm(1), &BTreeSet::new()).await?;
        let needed = way.steps.partition_point(|step| self.packs[step.pack].blocks[step.block].spans[step.span].first <= up_to);
        let by_pack: Vec<&[Step]> = way.steps[..needed].chunk_by(|one, other| one.pack == other.pack).collect();
        let largest = self.packs.iter().map(range_of).map(|range| range.end - range.start).max().unwrap_or(0);
        let ahead = ((AHEAD_BYTES / largest.max(1)) as usize).clamp(1, READS_MAX);
        let (mut batch, mut bytes, mut last) = (Vec::new(), 0, way.start);
        let mapping_version = shard.mapping().version;
        for packs in by_pack.chunks(ahead) {
            let reads: Vec<_> = packs.iter().map(|steps| self.fetch(steps[0].pack)).collect();
            for (steps, fetched) in packs.iter().zip(join_all(reads).await) {
                for step in *steps {
                    for operation in self.operations(*step, fetched.as_ref()).await? {
                        if operation.seq_no <= last || operation.seq_no > up_to {
                            continue;
                        }
                        if operation.mapping_version > mapping_version {
                            return Err(damaged(&self.packs[step.pack].key, "needs a later mapping than its restore point has"));
                        }
                        (last, bytes) = (operation.seq_no, bytes + operation.bytes());
                        batch.push(operation);
                    }
                    if bytes >= BATCH_BYTES {
                        append(shard, &std::mem::take(&mut batch), progress).await?;
                        bytes = 0;
                    }
                }
            }
        }
        append(shard, &batch, progress).await?;
        let is_same_operation = up_to == way.start || up_to < way.end.seq_no || shard.op_term_at(up_to) == Some(way.end.op_term);
        if shard.max_seq_no() != up_to || !is_same_operation {
            return Err(Error::Corrupt {
                reason: format!("the packs do not lead {} to operation [{up_to}] of the restore point", shard.shard_id()),
            });
        }
        Ok(())
    }

    /// Returns the needed part of a pack. The first shard that asks reads it for all. `None` if that has failed.
    async fn fetch(&self, place: usize) -> Option<Bytes> {
        let (key, range) = (&self.packs[place].key, range_of(&self.packs[place]));
        let length = range.end - range.start;
        let cell = self.fetched.get(PackKey(place), |_| length as usize, || Ok::<_, Error>(OnceCell::<Bytes>::new())).ok()?;
        cell.get_or_try_init(|| self.shelf.repository.get_range(key, range.start, length.max(1))).await.ok().cloned()
    }

    /// Returns the operations of a span, from what [`Self::fetch`] has read if that is good.
    #[tandem_common::boxed]
    async fn operations(&self, step: Step, fetched: Option<&Bytes>) -> Result<Vec<LoggedOperation>> {
        let pack = &self.packs[step.pack];
        let block = &pack.blocks[step.block];
        let start = block.offset.saturating_sub(range_of(pack).start) as usize;
        let frame = fetched.and_then(|part| Some(part.slice_ref(part.get(start..)?.get(..block.length as usize)?))).unwrap_or_default();
        let (key, table) = (pack.key.clone(), block.clone());
        let mut spans = match blocking::run(move || table.decode(&key, &frame)).await {
            Ok(spans) => spans,
            // A read of its own mends a failed transfer, or says what is wrong with the object.
            Err(_) => self.shelf.block(&pack.key, block).await?,
        };
        let mut operations = spans.swap_remove(step.span);
        if !spans.is_empty() {
            // A few sources must not keep the whole block in memory, which no limit would count.
            for operation in &mut operations {
                if let LoggedKind::Index { source } = &mut operation.kind {
                    *source = Bytes::copy_from_slice(source);
                }
            }
        }
        Ok(operations)
    }
}

/// Appends operations once the indexing buffer has room for them.
async fn append(shard: &IndexShard, operations: &[LoggedOperation], progress: &RecoveryProgress) -> Result<()> {
    let deadline = clock::now() + BATCH_LIMIT;
    let is_full = |error: &Error| matches!(error, Error::Rejected { .. }) && clock::now() < deadline;
    retry(Backoff::new(PAUSE_FIRST, PAUSE_MAX, Duration::ZERO), || shard.append_replicated(operations.to_vec(), deadline), is_full).await?;
    progress.add_operations(operations.len() as u64);
    Ok(())
}

/// Whether the copy of a file in `folder` has another checksum than its record. Blocking.
fn differs(folder: &Path, file: &StoredFile) -> bool {
    fs::contents(&folder.join(&file.name)).is_ok_and(|contents| crc32fast::hash(&contents) != file.crc32)
}
