//! Reads the operations of a live shard from any archived time up to the present, across new bases
//! and failovers.
//!
//! The packs have the older ones, and the translog of the primary has those that are not archived
//! yet. A packed operation counts only if the primary's lineage has its op term, because a former
//! leader may have archived operations that its successor never had. Both may have reached the same
//! term, so a timeline's packs also count only up to where the primary's history forks from theirs.

use super::reach::Extent;
use super::trace::spans_back;
use super::{READS_MAX, refusal};
use crate::format::pack::read_span;
use crate::format::{BlockLocation, Key, SpanLocation, TimelineStore, damaged};
use std::sync::Arc;
use tandem_common::{Error, Result, SeqNo, blocking, join_all};
use tandem_shard::{IndexShard, LoggedOperation};

/// About how many compressed bytes of packs are read at once.
const PACK_BYTES_MAX: u64 = 2 << 20;
/// The same for the translog, which is not compressed.
const TRANSLOG_BYTES_MAX: usize = 8 << 20;

/// A timeline with operations of the shard.
pub(crate) struct SourceTimeline {
    pub(crate) store: TimelineStore,
    /// Set if it is encrypted.
    pub(crate) key: Option<Key>,
    /// No mark below this number is read.
    pub(crate) first_mark: u64,
}

struct PackedSpan {
    /// The position of its timeline.
    timeline: usize,
    block: BlockLocation,
    span: SpanLocation,
    /// Where the primary has left the history of that timeline.
    fork: Option<SeqNo>,
}

impl PackedSpan {
    fn last(&self) -> SeqNo {
        SeqNo(self.span.first.0 + i64::from(self.span.count) - 1)
    }
}

/// The operations of one shard. It keeps where they are, and none of their contents.
pub(crate) struct OperationReader {
    primary: Arc<IndexShard>,
    /// Oldest first.
    timelines: Vec<SourceTimeline>,
    /// Oldest first.
    spans: Vec<PackedSpan>,
}

impl OperationReader {
    /// Finds the packed operations above `after`.
    #[tandem_common::boxed]
    pub(crate) async fn open(
        primary: Arc<IndexShard>,
        timelines: Vec<SourceTimeline>,
        after: SeqNo,
    ) -> Result<Self> {
        let mut reader = Self {
            primary,
            timelines,
            spans: Vec::new(),
        };
        reader.trace(after).await?;
        Ok(reader)
    }

    /// Returns consecutive operations from `from` on: at least one, if that is not above the
    /// primary's global checkpoint.
    ///
    /// # Errors
    /// Neither the archive nor the primary has `from`; a pack is damaged.
    #[tandem_common::boxed]
    pub(crate) async fn read(&mut self, from: SeqNo) -> Result<Vec<LoggedOperation>> {
        let mut operations = self.read_packs(from).await?;
        if operations.is_empty() {
            operations = match self.primary.operations(from, TRANSLOG_BYTES_MAX).await {
                // The translog lets go of what was archived since the last trace.
                Err(Error::HistoryNotAvailable { .. }) => {
                    self.trace(SeqNo(from.0 - 1)).await?;
                    self.read_packs(from).await?
                }
                read => read?,
            };
        }
        if operations.is_empty() {
            return Err(refusal(format!(
                "the archive lacks operation [{from}] of {}, so it cannot tell which documents were written since the deletion. Restore \
                 the index under another name",
                self.primary.shard_id()
            )));
        }
        Ok(operations)
    }

    /// Goes back from the newest mark to the operation `after`, or to a hole.
    #[tandem_common::boxed]
    async fn trace(&mut self, after: SeqNo) -> Result<()> {
        let shard = self.primary.shard_id().clone();
        let lineage = self.primary.history().lineage;
        let mut missing = None;
        let mut spans = Vec::new();
        for (
            timeline,
            SourceTimeline {
                store, first_mark, ..
            },
        ) in self.timelines.iter().enumerate().rev()
        {
            let Some(extent) = Extent::of(store).await? else {
                continue;
            };
            let (_, catalogue) = store.open(extent.newest).await?;
            // The clusters of a pair have different UUIDs for one index.
            let Some(index) = catalogue
                .indices
                .values()
                .find(|index| index.name == shard.index)
            else {
                continue;
            };
            let Some(end) = catalogue
                .positions
                .get(&index.uuid)
                .and_then(|all| all.shards.get(shard.shard as usize))
            else {
                continue;
            };

            let Some(log) = catalogue
                .logs
                .get(&index.uuid)
                .and_then(|logs| logs.get(shard.shard as usize))
            else {
                continue;
            };
            let fork = lineage
                .forks
                .iter()
                .find(|fork| fork.parent == log.history)
                .map(|fork| fork.fork);
            // Nothing says how much the primary shares with a history that it does not know.
            if fork.is_none() && log.history != lineage.history {
                continue;
            }

            let last = *missing.get_or_insert(end.seq_no);
            if last <= after || last > end.seq_no {
                break;
            }
            let marks = (extent.oldest.number.max(*first_mark), extent.newest);
            for (block, span) in
                spans_back(store, marks, (index.uuid.clone(), shard.shard), after, last).await?
            {
                missing = Some(SeqNo(span.first.0 - 1));
                spans.push(PackedSpan {
                    timeline,
                    block,
                    span,
                    fork,
                });
            }
        }

        self.spans.retain(|known| {
            known.span.first <= after && spans.last().is_none_or(|new| known.last() < new.last())
        });
        self.spans.extend(spans.into_iter().rev());
        Ok(())
    }

    /// Returns nothing if no pack has `from` as the primary knows it.
    #[tandem_common::boxed]
    async fn read_packs(&self, from: SeqNo) -> Result<Vec<LoggedOperation>> {
        let rest = &self.spans[self.spans.partition_point(|packed| packed.last() < from)..];
        let mut reads = Vec::new();
        let mut bytes = 0;
        for packed in rest.iter().take(READS_MAX) {
            if bytes >= PACK_BYTES_MAX {
                break;
            }
            bytes += packed.block.length;
            reads.push(self.read_span(packed));
        }

        let history = self.primary.history();
        let mut operations = Vec::new();
        let mut next = from;
        for (packed, span) in rest.iter().zip(join_all(reads).await) {
            for operation in span? {
                if operation.seq_no < next {
                    continue;
                }
                let is_own = next <= history.global_checkpoint
                    && history.lineage.op_term_at(next) == Some(operation.op_term);
                if operation.seq_no > next || !is_own || packed.fork.is_some_and(|fork| next > fork)
                {
                    return Ok(operations);
                }
                next = next.next();
                operations.push(operation);
            }
        }
        Ok(operations)
    }

    #[tandem_common::boxed]
    async fn read_span(&self, packed: &PackedSpan) -> Result<Vec<LoggedOperation>> {
        let timeline = &self.timelines[packed.timeline];
        let block = packed.block.clone();
        let span = packed.span;
        let cipher = timeline.key.as_ref().map(Key::data_cipher);
        let stored = timeline
            .store
            .pack_range(&block.key, block.offset, block.length)
            .await?;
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
