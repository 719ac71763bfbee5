//! The translog of a shard: every operation, in order, without gaps. It alone makes writes durable.
//!
//! - *What it is*: an append-only in-memory queue, a writer that drains it, and files that can be
//!   read back.
//! - *Types to know*: [`Translog`] (the entry point), `LogWriter` (writes the newest file),
//!   `FrameReader` (reads any file), `Checkpoint` (lists the files).
//! - **Invariants**: sequence numbers are contiguous. Operations not yet written to a file are
//!   always in the in-memory tail. No write or sync follows a failed one, except a write that hit a
//!   full disk. A file is deleted only after the checkpoint stops listing it. One group commit is
//!   one `fdatasync`, and includes a *mark*, a record that carries the global checkpoint.
//! - *How it fails*: opening truncates a torn tail. Damage before the tail is [`Error::Corrupt`]
//!   with file and offset. On a full disk the file is unchanged and operations stay queued.
//! - *How it is tested*: crash-point and corruption tests beside the code, and property tests for
//!   records.

mod checkpoint;
mod lookup;
mod open;
mod reader;
mod record;
#[cfg(test)]
mod tests;
mod trim;
mod truncate;
mod writer;

pub(crate) use record::RECORD_BYTES_MAX;

use super::operation::LoggedOperation;
use super::seqno::Lineage;
use checkpoint::{Checkpoint, GenerationRange};
use parking_lot::Mutex;
use reader::Position;
use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Error, HistoryId, PrimaryTerm, Result, SeqNo, planted};
use writer::{LogWriter, Written};

/// The size limit of the in-memory tail of unrefreshed operations, which serves realtime gets,
/// indexing, replicas and followers.
const TAIL_BYTES_MAX: usize = 16 << 20;

/// Opening rereads fully flushed files to restore tombstones, but only within this many bytes of
/// the end of the translog.
const REREAD_BYTES_MAX: u64 = 64 << 20;

/// A position at which a read can start is kept at least this often, so that a read never scans
/// further.
const POSITION_SPACING: u64 = 64 << 10;

/// The translog of one shard copy.
pub(crate) struct Translog {
    folder: PathBuf,
    queue: Mutex<Queue>,
    /// Held over I/O, on the blocking pool only. Taken before `queue` where both are needed.
    writer: Mutex<LogWriter>,
    /// Trimmed files that are not deleted yet. Locked after `writer`.
    doomed: Mutex<Vec<u64>>,
    syncs: AtomicU64,
    /// The number of truncations. Changed under the `writer` lock.
    cuts: AtomicU64,
}

struct Queue {
    pending: Vec<Arc<LoggedOperation>>,
    tail: VecDeque<Arc<LoggedOperation>>,
    tail_bytes: usize,
    written: SeqNo,
    max_seq_no: SeqNo,
    generations: VecDeque<Generation>,
    lineage: Lineage,
    highest_term: PrimaryTerm,
    /// The highest primary term in the checkpoint file.
    stored_term: PrimaryTerm,
    matched_term: Option<PrimaryTerm>,
    global_checkpoint: SeqNo,
}

/// Files that were trimmed in memory and still have to be deleted.
#[must_use]
pub(crate) struct TrimmedFiles(Vec<u64>);

struct Generation {
    range: GenerationRange,
    positions: Vec<(SeqNo, Position)>,
    /// When the translog rolled to the next file. Until then, when this file was created or opened.
    closed_at: Instant,
}

/// The result of one group commit.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Committed {
    /// Everything up to here is in the file.
    pub(crate) written: SeqNo,
    /// Everything up to here is durable.
    pub(crate) durable: Option<SeqNo>,
    /// The truncation count at the time of the commit. A later truncation invalidates `written` and
    /// `durable`.
    pub(crate) cuts: u64,
    /// Whether the disk had no space for the queued operations.
    pub(crate) full: bool,
}

impl Translog {
    /// Queues operations in memory. They must directly follow the last one, and the caller must
    /// hold the sequencer lock.
    pub(crate) fn append(&self, operations: impl IntoIterator<Item = Arc<LoggedOperation>>) {
        let mut queue = self.queue.lock();
        for operation in operations {
            debug_assert_eq!(
                operation.seq_no,
                queue.max_seq_no.next(),
                "a log has no gaps"
            );
            queue.max_seq_no = operation.seq_no;
            queue.lineage.note(operation.seq_no, operation.op_term);
            queue.tail_bytes += operation.bytes();
            queue.tail.push_back(operation.clone());
            queue.pending.push(operation);
        }
    }

    /// Whether any queued operation is waiting to be written.
    pub(crate) fn has_pending(&self) -> bool {
        !self.queue.lock().pending.is_empty()
    }

    /// Writes all queued operations, and syncs the file if `sync` is set. On a full disk the
    /// operations stay queued for a retry. Any returned error is permanent. Blocking.
    pub(crate) fn commit(&self, sync: bool, roll_at: u64) -> Result<Committed> {
        let mut writer = self.writer.lock();
        let (pending, global) = {
            let mut queue = self.queue.lock();
            (std::mem::take(&mut queue.pending), queue.global_checkpoint)
        };

        let mut late = false;
        planted!(
            AcknowledgedBeforeSync,
            &self.folder,
            late = !pending.is_empty()
        );
        let (written, full) = match if pending.is_empty() {
            Ok(None)
        } else {
            writer.write(&pending).map(Some)
        } {
            Ok(written) => (written, false),
            Err(Error::DiskFull { .. }) => {
                // The batch returns to the front of the queue, ahead of what was appended
                // meanwhile.
                let mut queue = self.queue.lock();
                let later = std::mem::replace(&mut queue.pending, pending);
                planted!(FullDiskForgets, &self.folder, queue.pending.clear());
                queue.pending.extend(later);
                // Earlier writes are still synced below, which needs no space.
                (None, true)
            }
            Err(error) => return Err(error),
        };

        if sync && writer.needs_sync() && !late {
            writer.mark(global)?;
            writer.sync()?;
            self.syncs.fetch_add(1, Ordering::Relaxed);
        }

        let up_to = {
            let mut queue = self.queue.lock();
            if let Some(written) = written {
                queue.note_written(written);
            }
            queue.note_length(&writer);
            queue.trim_tail(TAIL_BYTES_MAX);
            queue.written
        };
        let durable = (!writer.needs_sync() || late).then_some(up_to);
        let cuts = self.cuts();

        if writer.length() >= roll_at && !full {
            return match self.roll_with(&mut writer) {
                // Keep using the current file; the next commit retries the roll.
                Err(Error::DiskFull { .. }) => Ok(Committed {
                    written: up_to,
                    durable,
                    cuts,
                    full,
                }),
                rolled => rolled.map(|()| Committed {
                    written: up_to,
                    durable: Some(up_to),
                    cuts,
                    full,
                }),
            };
        }
        Ok(Committed {
            written: up_to,
            durable,
            cuts,
            full,
        })
    }

    /// Writes a mark with the global checkpoint if the translog is idle. Does not sync. Blocking.
    pub(crate) fn mark_quiet(&self) -> Result<()> {
        let mut writer = self.writer.lock();
        let (global, pending) = {
            let queue = self.queue.lock();
            (queue.global_checkpoint, !queue.pending.is_empty())
        };
        if pending || writer.needs_sync() {
            return Ok(());
        }
        writer.mark(global)?;
        self.queue.lock().note_length(&writer);
        Ok(())
    }

    /// Rolls to a new file if the newest contains operations. Blocking.
    pub(crate) fn roll(&self) -> Result<()> {
        let mut writer = self.writer.lock();
        if writer.holds_operations() {
            self.roll_with(&mut writer)
        } else {
            Ok(())
        }
    }

    fn roll_with(&self, writer: &mut LogWriter) -> Result<()> {
        let (ended, next) = writer.begin_next()?;
        // The checkpoint must list the new file before operations go into it, because opening
        // deletes unlisted files.
        let mut lists_first = true;
        planted!(CheckpointAfterRoll, &self.folder, lists_first = false);
        if lists_first {
            self.write_checkpoint(writer, &[ended, next.durable_range()])?;
        }

        let mut queue = self.queue.lock();
        let now = clock::now();
        if let Some(newest) = queue.generations.back_mut() {
            newest.range = ended;
            newest.closed_at = now;
        }
        queue.generations.push_back(Generation {
            range: next.durable_range(),
            positions: Vec::new(),
            closed_at: now,
        });
        *writer = next;
        Ok(())
    }

    /// Durably writes the checkpoint with the current lineage, terms and file ranges. Blocking.
    pub(crate) fn store_checkpoint(&self) -> Result<()> {
        let mut writer = self.writer.lock();
        let newest = writer.durable_range();
        self.write_checkpoint(&mut writer, &[newest])
    }

    /// Like [`Self::store_checkpoint`], but first releases the preallocated space of the newest
    /// file. Call it after the last write, or when the disk has no other room for the checkpoint.
    pub(crate) fn finish(&self) -> Result<()> {
        let mut writer = self.writer.lock();
        writer.trim()?;
        let newest = writer.durable_range();
        self.write_checkpoint(&mut writer, &[newest])
    }

    /// Waits for the write in progress and rejects all later ones. This keeps a stale writer, such
    /// as one waiting for disk space, from touching the folder after it is reopened. Blocking.
    pub(crate) fn close(&self) {
        self.writer.lock().close();
    }

    /// Writes the checkpoint, with `newest` replacing the entry of the newest file. A full disk
    /// leaves the previous checkpoint intact. Any other error also makes the writer unusable.
    fn write_checkpoint(&self, writer: &mut LogWriter, newest: &[GenerationRange]) -> Result<()> {
        let checkpoint = {
            let queue = self.queue.lock();
            let mut generations: Vec<GenerationRange> = queue
                .generations
                .iter()
                .map(|generation| generation.range)
                .collect();
            generations.pop();
            generations.extend_from_slice(newest);
            Checkpoint {
                generations,
                lineage: queue.lineage.clone(),
                highest_term: queue.highest_term,
                matched_term: queue.matched_term,
                global_checkpoint: queue.global_checkpoint,
            }
        };

        writer.guarded(|_| checkpoint::write(&self.folder, &checkpoint))?;
        self.queue.lock().stored_term = checkpoint.highest_term;
        Ok(())
    }

    /// Evicts the operations up to `refreshed` from the in-memory tail, so that the node's index
    /// buffer, which no longer counts them, bounds the tails of all shards. Not even a few are
    /// kept: a source is a slice of its batch, and keeps all of that in memory.
    pub(crate) fn evict_refreshed(&self, refreshed: SeqNo) {
        let mut queue = self.queue.lock();
        let last = refreshed.min(queue.written);
        let count = queue
            .tail
            .partition_point(|operation| operation.seq_no <= last);
        let kept = queue.tail.split_off(count);
        queue.tail_bytes = kept.iter().map(|operation| operation.bytes()).sum();
        let evicted = std::mem::replace(&mut queue.tail, kept);
        // Writers must not wait while the operations are freed.
        drop(queue);
        drop(evicted);
    }

    /// Shrinks the in-memory tail to `bytes`. Never evicts operations that are not yet written to
    /// the file.
    pub(crate) fn shrink_tail(&self, bytes: usize) {
        let mut queue = self.queue.lock();
        queue.trim_tail(bytes);
        if bytes == 0 {
            queue.tail.shrink_to_fit();
            queue.pending.shrink_to_fit();
        }
    }

    /// Returns the last operation in the translog, durable or not.
    pub(crate) fn max_seq_no(&self) -> SeqNo {
        self.queue.lock().max_seq_no
    }

    /// Returns the global checkpoint that the next mark will carry.
    pub(crate) fn global_checkpoint(&self) -> SeqNo {
        self.queue.lock().global_checkpoint
    }

    /// Sets the global checkpoint that the next mark will carry.
    pub(crate) fn set_global_checkpoint(&self, global: SeqNo) {
        let mut queue = self.queue.lock();
        queue.global_checkpoint = queue.global_checkpoint.max(global);
    }

    /// Returns the lowest retained operation.
    pub(crate) fn lowest(&self) -> SeqNo {
        let queue = self.queue.lock();
        queue
            .generations
            .front()
            .map_or(queue.max_seq_no.next(), |oldest| oldest.range.first_seq_no)
    }

    /// Returns the first operation to reread for tombstones, using the same size limit as `open`.
    pub(crate) fn recent_from(&self) -> SeqNo {
        let queue = self.queue.lock();
        let mut bytes = 0;
        let recent = queue.generations.iter().rev().take_while(|generation| {
            bytes += generation.range.length;
            bytes <= REREAD_BYTES_MAX
        });
        recent
            .last()
            .map_or(queue.max_seq_no.next(), |oldest| oldest.range.first_seq_no)
    }

    /// Returns the lineage of the translog.
    pub(crate) fn lineage(&self) -> Lineage {
        self.queue.lock().lineage.clone()
    }

    /// Returns the lineage and the max sequence number, read atomically.
    pub(crate) fn identity(&self) -> (Lineage, SeqNo) {
        let queue = self.queue.lock();
        (queue.lineage.clone(), queue.max_seq_no)
    }

    /// Returns the op term of an operation, or `None` past the end of the translog.
    pub(crate) fn op_term_at(&self, seq_no: SeqNo) -> Option<PrimaryTerm> {
        let queue = self.queue.lock();
        if seq_no > queue.max_seq_no {
            None
        } else {
            queue.lineage.op_term_at(seq_no)
        }
    }

    /// Returns the highest primary term that this copy has seen.
    pub(crate) fn highest_term(&self) -> PrimaryTerm {
        self.queue.lock().highest_term
    }

    /// Whether the checkpoint file has this primary term or a higher one.
    pub(crate) fn stores_term(&self, primary_term: PrimaryTerm) -> bool {
        primary_term <= self.queue.lock().stored_term
    }

    /// Records a primary term. It is persisted with the next checkpoint.
    pub(crate) fn note_term(&self, primary_term: PrimaryTerm) {
        let mut queue = self.queue.lock();
        queue.highest_term = queue.highest_term.max(primary_term);
    }

    /// Returns the last primary term under which this translog was matched. Within that term it
    /// stays a prefix of the primary's, which only grows.
    pub(crate) fn matched_term(&self) -> Option<PrimaryTerm> {
        self.queue.lock().matched_term
    }

    /// Records that this translog is a prefix of the primary's under `primary_term`, and adopts the
    /// primary's history and forks. Both are persisted with the next checkpoint.
    pub(crate) fn note_match(&self, primary_term: PrimaryTerm, primary: &Lineage) {
        let mut queue = self.queue.lock();
        queue.matched_term = Some(primary_term);
        queue.lineage.follow(primary);
    }

    /// Adopts the history and forks of `other`, of which this translog must be a prefix. They are
    /// persisted with the next checkpoint.
    pub(crate) fn follow(&self, other: &Lineage) {
        self.queue.lock().lineage.follow(other);
    }

    /// Starts a new history at `fork`. It is persisted with the next checkpoint.
    pub(crate) fn fork(&self, history: HistoryId, fork: SeqNo) {
        self.queue.lock().lineage.fork(history, fork);
    }

    /// Returns the number of operations, including queued ones, and the size of the files.
    pub(crate) fn extent(&self) -> (u64, u64) {
        let queue = self.queue.lock();
        let first = queue
            .generations
            .front()
            .map_or(0, |oldest| oldest.range.first_seq_no.0);
        let operations = u64::try_from(queue.max_seq_no.0 + 1 - first).unwrap_or(0);
        (
            operations,
            queue
                .generations
                .iter()
                .map(|generation| generation.range.length)
                .sum(),
        )
    }

    /// Returns the size of the files that contain operations above `seq_no`.
    pub(crate) fn bytes_above(&self, seq_no: SeqNo) -> u64 {
        let queue = self.queue.lock();
        queue
            .generations
            .iter()
            .filter(|generation| generation.range.last_seq_no > seq_no)
            .map(|generation| generation.range.length)
            .sum()
    }

    /// Returns the size of the operations above `seq_no`. It may include up to 64 kB of those
    /// before.
    pub(crate) fn bytes_after(&self, seq_no: SeqNo) -> u64 {
        let queue = self.queue.lock();
        let start = |generation: &Generation| {
            generation
                .position_before(seq_no.next())
                .map_or(0, |position| position.offset)
        };
        let later = queue
            .generations
            .iter()
            .filter(|generation| generation.range.last_seq_no > seq_no);
        later
            .map(|generation| generation.range.length.saturating_sub(start(generation)))
            .sum()
    }

    /// Returns the number of syncs so far.
    #[cfg(test)]
    pub(crate) fn syncs(&self) -> u64 {
        self.syncs.load(Ordering::Relaxed)
    }
}

impl Generation {
    /// Returns the last indexed file position at or before an operation.
    fn position_before(&self, seq_no: SeqNo) -> Option<Position> {
        let after = self
            .positions
            .partition_point(|(first, _)| *first <= seq_no);
        after
            .checked_sub(1)
            .and_then(|at| self.positions.get(at))
            .map(|(_, position)| *position)
    }
}

impl Queue {
    fn note_written(&mut self, written: Written) {
        if let Some(newest) = self.generations.back_mut() {
            newest.range = written.range;
            newest.positions.extend(written.positions);
            self.written = written.range.last_seq_no;
        }
    }

    /// Updates the length of the newest file, which also grows when a mark is written.
    fn note_length(&mut self, writer: &LogWriter) {
        if let Some(newest) = self.generations.back_mut() {
            newest.range.length = writer.length();
        }
    }

    fn trim_tail(&mut self, bytes_max: usize) {
        while self.tail_bytes > bytes_max
            && let Some(oldest) = self.tail.front()
            && oldest.seq_no <= self.written
        {
            self.tail_bytes = self.tail_bytes.saturating_sub(oldest.bytes());
            self.tail.pop_front();
        }
    }
}

impl Lineage {
    /// Records the op term of a replayed operation, unless the lineage already has it.
    fn record_if_newer(&mut self, operation: &LoggedOperation) {
        if self.op_term_at(operation.seq_no) != Some(operation.op_term) {
            self.truncate(SeqNo(operation.seq_no.0 - 1));
            self.note(operation.seq_no, operation.op_term);
        }
    }
}
