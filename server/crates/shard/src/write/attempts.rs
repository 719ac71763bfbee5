//! The attempts of a batch of writes that its sender repeats, because an answer was lost.
//!
//! A retry first fences the attempts before it, which may still be under way, and then asks what
//! they have written. What it learns therefore stays true: a write that it finds missing is applied
//! by this attempt or a later one, or not at all.

use super::operation_ids::{RETRY_WINDOW, Sequenced};
use crate::operation::{LoggedKind, LoggedOperation, WriteResult};
use crate::{IndexShard, Inner};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Error, Result, blocking};

/// How many retried batches a shard remembers at most.
const FENCES_MAX: usize = 16_384;

/// One attempt to write a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Attempt {
    /// Identifies the batch. Later batches have higher ones, as with operation ids.
    pub batch: u64,
    /// Rises from [`Self::FIRST`] with each retry.
    pub number: u64,
}

impl Attempt {
    /// The number of an attempt that no other has preceded.
    pub const FIRST: u64 = 1;
    /// The attempt of a sender that does not count them, as a node of 0.13.
    pub const UNCOUNTED: Self = Self {
        batch: 0,
        number: 0,
    };

    /// Whether it is known that no attempt has preceded this one.
    pub fn is_first(self) -> bool {
        self.number == Self::FIRST
    }

    /// Whether it is known that one has.
    pub fn is_retry(self) -> bool {
        self.number > Self::FIRST
    }
}

/// The latest retry of a batch. Earlier attempts are refused.
#[derive(Debug)]
struct Fence {
    attempt_number: u64,
    arrived: Instant,
}

/// The fences of the batches that were retried recently.
#[derive(Debug, Default)]
pub(crate) struct Fences {
    by_batch: BTreeMap<u64, Fence>,
}

impl Fences {
    fn raise(&mut self, attempt: Attempt, now: Instant) {
        // Later batches have higher ids, so the first entry is that of the oldest batch.
        while let Some((_, oldest)) = self.by_batch.first_key_value() {
            if self.by_batch.len() < FENCES_MAX && now < oldest.arrived + RETRY_WINDOW {
                break;
            }
            self.by_batch.pop_first();
        }

        let latest = self
            .by_batch
            .get(&attempt.batch)
            .map_or(Attempt::FIRST + 1, |fence| fence.attempt_number);
        let fence = Fence {
            attempt_number: latest.max(attempt.number),
            arrived: now,
        };
        self.by_batch.insert(attempt.batch, fence);
    }

    pub(crate) fn admits(&self, attempt: Attempt) -> bool {
        let is_counted = attempt.number >= Attempt::FIRST;
        !is_counted
            || self
                .by_batch
                .get(&attempt.batch)
                .is_none_or(|fence| attempt.number >= fence.attempt_number)
    }
}

/// A write of a retried batch.
#[derive(Clone, Debug)]
pub struct RetriedWrite {
    /// Its operation id.
    pub operation_id: u64,
    /// The id of its document.
    pub id: String,
    /// Whether its answer needs the source that was written.
    pub wants_source: bool,
}

/// What the earlier attempts have done with a write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EarlierWrite {
    /// One has applied it, and the operation is committed.
    Applied {
        /// The result that it got.
        result: WriteResult,
        /// The document that it wrote, if that was asked for.
        source: Option<Bytes>,
    },
    /// None has.
    NotApplied,
    /// The shard no longer knows the operation ids of that time.
    Forgotten,
}

impl Inner {
    pub(crate) fn superseded(&self) -> Error {
        Error::ShardNotReady {
            reason: format!("{} has received a later attempt of this write", self.shard),
        }
    }

    /// Reads the operation that the retry window has for an operation id. Returns `None` if that
    /// belongs to another document, whose operation id only collides.
    pub(crate) fn read_sequenced(
        &self,
        operation_id: u64,
        id: &str,
        sequenced: Sequenced,
    ) -> Result<Option<Arc<LoggedOperation>>> {
        let logged = self
            .log
            .read(sequenced.seq_no, sequenced.seq_no, 1)?
            .into_iter()
            .next();
        Ok(logged.filter(|logged| {
            logged.operation_id == operation_id
                && logged.id == id
                && logged.op_term == sequenced.op_term
        }))
    }

    fn read_earlier(&self, write: &RetriedWrite, sequenced: Sequenced) -> Result<EarlierWrite> {
        let Some(logged) = self.read_sequenced(write.operation_id, &write.id, sequenced)? else {
            return Ok(EarlierWrite::NotApplied);
        };
        let source = match &logged.kind {
            LoggedKind::Index { source } if write.wants_source => Some(source.clone()),
            LoggedKind::Index { .. } | LoggedKind::Delete => None,
        };
        Ok(EarlierWrite::Applied {
            result: sequenced.result(logged.version),
            source,
        })
    }
}

impl IndexShard {
    /// For an attempt that may not be the first: fences the earlier ones, and returns what they
    /// have done with each of `writes`.
    ///
    /// # Errors
    /// [`Error::ShardNotReady`] if this copy is not the primary, or a later attempt has arrived;
    /// those of waiting for a [write](Self::write).
    #[tandem_common::boxed]
    pub async fn recall(
        &self,
        attempt: Attempt,
        writes: Vec<RetriedWrite>,
        deadline: Instant,
    ) -> Result<Vec<EarlierWrite>> {
        let inner = &self.inner;
        let mut earlier = Vec::with_capacity(writes.len());
        let mut known = Vec::new();
        {
            let mut sequencer = inner.sequencer.lock();
            inner.term_for_writes(&sequencer)?;
            sequencer.fences.raise(attempt, clock::now());
            if !sequencer.fences.admits(attempt) {
                return Err(inner.superseded());
            }

            for (position, write) in writes.into_iter().enumerate() {
                let is_forgotten = attempt.is_retry()
                    && sequencer.operation_ids.may_be_forgotten(write.operation_id);
                earlier.push(if is_forgotten {
                    EarlierWrite::Forgotten
                } else {
                    EarlierWrite::NotApplied
                });
                if let Some(sequenced) = sequencer.operation_ids.get(write.operation_id) {
                    known.push((position, write, sequenced));
                }
            }
        }

        let Some(last) = known
            .iter()
            .map(|(_, _, sequenced)| (sequenced.seq_no, sequenced.op_term))
            .max()
        else {
            return Ok(earlier);
        };
        inner.wait_until_acknowledgeable(last, deadline).await?;

        let inner = Arc::clone(inner);
        blocking::run(move || {
            for (position, write, sequenced) in known {
                earlier[position] = inner.read_earlier(&write, sequenced)?;
            }
            Ok(earlier)
        })
        .await
    }
}
