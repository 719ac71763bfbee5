//! Forgets and deletes the oldest files of a translog, once nothing needs their operations.

use super::checkpoint::{self, GenerationRange};
use super::{Generation, Translog, TrimmedFiles};
use std::time::Duration;
use tandem_common::env::clock::Instant;
use tandem_common::env::fs;
use tandem_common::{Result, SeqNo};

impl Translog {
    /// Returns the size of the files that are kept only to retain operations from `from` on. Such a
    /// file ends at or below `durable` and has been closed for at least `window`.
    pub(crate) fn bytes_kept(
        &self,
        from: SeqNo,
        durable: SeqNo,
        window: Duration,
        now: Instant,
    ) -> u64 {
        let queue = self.queue.lock();
        let kept = |generation: &&Generation| {
            let GenerationRange { last_seq_no, .. } = generation.range;
            last_seq_no >= from
                && last_seq_no <= durable
                && now.saturating_duration_since(generation.closed_at) >= window
        };
        // The newest file is never trimmed.
        let closed = queue.generations.len().saturating_sub(1);
        queue
            .generations
            .iter()
            .take(closed)
            .filter(kept)
            .map(|generation| generation.range.length)
            .sum()
    }

    /// Returns when the oldest file was closed, or `None` if there is only one file.
    pub(crate) fn oldest_closed_at(&self) -> Option<Instant> {
        let queue = self.queue.lock();
        if queue.generations.len() > 1 {
            queue.generations.front().map(|oldest| oldest.closed_at)
        } else {
            None
        }
    }

    /// Trims, in memory only, the files that end below `keep_from` and have been closed for at
    /// least `window`. The caller must hold the retention lease lock, and afterwards pass the
    /// result to `remove`.
    pub(crate) fn forget(&self, keep_from: SeqNo, window: Duration, now: Instant) -> TrimmedFiles {
        let mut queue = self.queue.lock();
        let mut forgotten = Vec::new();
        while queue.generations.len() > 1 {
            let is_expired = queue.generations.front().is_some_and(|oldest| {
                oldest.range.last_seq_no < keep_from
                    && now.saturating_duration_since(oldest.closed_at) >= window
            });
            if !is_expired {
                break;
            }
            forgotten.extend(
                queue
                    .generations
                    .pop_front()
                    .map(|oldest| oldest.range.generation),
            );
        }
        TrimmedFiles(forgotten)
    }

    /// Writes a checkpoint without the trimmed files, then deletes them. Blocking.
    pub(crate) fn remove(&self, forgotten: TrimmedFiles) -> Result<()> {
        let mut writer = self.writer.lock();
        let mut doomed = self.doomed.lock();
        doomed.extend(forgotten.0);
        if doomed.is_empty() {
            return Ok(());
        }

        let newest = writer.durable_range();
        self.write_checkpoint(&mut writer, &[newest])?;
        while let Some(generation) = doomed.last() {
            fs::remove_file_if_exists(&checkpoint::generation_path(&self.folder, *generation))?;
            doomed.pop();
        }
        Ok(())
    }
}
