//! The primary's side of replication: the local checkpoints of the other copies, the in-sync set,
//! and the operations to send.
//!
//! The caller owns the streams: it sends the result of [`IndexShard::operations_for_copy`] and
//! reports the copy's response. It must report only responses from a stream of the current primary
//! term. A response under another term says nothing about the copy's current translog.

use crate::operation::LoggedOperation;
use crate::{IndexShard, Inner, SELF};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{AllocationId, Error, Result, SeqNo, blocking};

/// The size limit of one read for a copy, whatever size was requested.
const COPY_BYTES_MAX: usize = 64 << 20;

/// Guards a provisional in-sync mark. Removes the mark on drop unless `kept` is set, as after a
/// timeout or cancellation.
struct ProvisionalMark<'a> {
    inner: &'a Arc<Inner>,
    copy: &'a str,
    kept: bool,
}

impl Drop for ProvisionalMark<'_> {
    fn drop(&mut self) {
        if !self.kept {
            self.inner.with_tracker(|tracker| tracker.unmark(self.copy));
        }
    }
}

impl IndexShard {
    /// Starts tracking a copy that is not in sync yet and is durable up to `local_checkpoint`. For
    /// a copy that is already tracked, overwrites its local checkpoint, even with a lower one, and
    /// leaves its in-sync status unchanged.
    pub fn track_copy(&self, copy: &AllocationId, local_checkpoint: SeqNo) {
        let held = local_checkpoint.min(self.inner.log.max_seq_no());
        self.inner
            .with_tracker(|tracker| tracker.track(copy.as_str(), held));
    }

    /// Records that a copy is durable up to `local_checkpoint`, advances the global checkpoint and
    /// wakes its waiters. Ignores an untracked copy.
    pub fn update_copy_checkpoint(&self, copy: &AllocationId, local_checkpoint: SeqNo) {
        // A copy cannot be ahead of the primary's translog.
        let held = local_checkpoint.min(self.inner.log.max_seq_no());
        self.inner
            .with_tracker(|tracker| tracker.update_local_checkpoint(copy.as_str(), held));
    }

    /// Marks a tracked copy in sync and waits until it has every acknowledged write; none is
    /// acknowledged without it in the meantime. If `limit` elapses first, removes the mark and
    /// returns false; the copy stays tracked. A copy that was already in sync stays in sync.
    ///
    /// # Cancel safety
    /// Dropping the call removes the mark, unless the copy was already in sync.
    #[tandem_common::boxed]
    pub async fn bring_in_sync(&self, copy: &AllocationId, limit: Duration) -> bool {
        let inner = &self.inner;
        let name = copy.as_str();
        let counted = inner.with_tracker(|tracker| {
            let counted = tracker.is_in_sync(name);
            (tracker.is_active() && tracker.mark_in_sync(name)).then_some(counted)
        });
        let Some(counted) = counted else { return false };
        let mut provisional = ProvisionalMark {
            inner,
            copy: name,
            kept: counted,
        };

        // Read after the mark, because later writes wait for the copy.
        let unsynced = self.acknowledged_unsynced();
        let until = clock::now() + limit;
        loop {
            // Register before checking, so that no notification is missed.
            let news = inner.work.news.notified();
            tokio::pin!(news);
            news.as_mut().enable();
            let (caught_up, counts) = {
                let tracker = inner.tracker.lock();
                let has_unsynced = unsynced.is_none_or(|seq_no| tracker.has_reached(name, seq_no));
                (
                    tracker.has_caught_up(name) && has_unsynced,
                    tracker.is_active() && tracker.is_in_sync(name),
                )
            };
            if caught_up {
                provisional.kept = true;
                return true;
            }

            let left = until.saturating_duration_since(clock::now());
            if !counts || inner.check().is_err() || left.is_zero() {
                return false;
            }
            clock::timeout(left, news).await;
        }
    }

    /// Stops tracking a copy, so that acknowledgements no longer depend on it. The caller must
    /// ensure that the copy can never be promoted with its current translog.
    pub fn remove_copy(&self, copy: &AllocationId) {
        self.inner
            .with_tracker(|tracker| tracker.remove(copy.as_str()));
    }

    /// Returns the in-sync copies, excluding this one.
    pub fn copies_in_sync(&self) -> BTreeSet<AllocationId> {
        let tracker = self.inner.tracker.lock();
        tracker
            .in_sync()
            .filter(|name| *name != SELF)
            .map(|name| AllocationId(name.to_owned()))
            .collect()
    }

    /// Returns operations from `from` to the end of the translog, including those not yet committed
    /// or locally durable, limited to about `bytes_max` bytes. The first operation is returned
    /// whatever its size.
    ///
    /// # Errors
    /// [`Error::HistoryNotAvailable`] if `from` is no longer retained; [`Error::Corrupt`] with file
    /// and offset.
    #[tandem_common::boxed]
    pub async fn operations_for_copy(
        &self,
        from: SeqNo,
        bytes_max: usize,
    ) -> Result<Vec<LoggedOperation>> {
        let inner = &self.inner;
        inner.check()?;
        let bytes_max = bytes_max.min(COPY_BYTES_MAX);
        let lowest = inner.log.lowest();
        if from < lowest {
            return Err(Error::HistoryNotAvailable {
                from: from.0,
                lowest: lowest.0,
            });
        }

        let unwrap = |found: Vec<Arc<LoggedOperation>>| {
            found.into_iter().map(Arc::unwrap_or_clone).collect()
        };
        if let Some(found) = inner.log.read_memory(from, bytes_max) {
            return Ok(unwrap(found));
        }
        let owned = inner.clone();
        blocking::run(move || {
            Ok(unwrap(owned.log.read(
                from,
                owned.log.max_seq_no(),
                bytes_max,
            )?))
        })
        .await
    }

    /// Waits until the translog grows past `end`, the global checkpoint passes `global`, `limit`
    /// elapses, or the shard fails or closes. Returns the max sequence number and the global
    /// checkpoint. An operation ends the wait as soon as it is appended, before it is durable.
    ///
    /// # Cancel safety
    /// Dropping the call changes nothing.
    #[tandem_common::boxed]
    pub async fn wait_for_operations_or_checkpoint(
        &self,
        end: SeqNo,
        global: SeqNo,
        limit: Duration,
    ) -> (SeqNo, SeqNo) {
        let inner = &self.inner;
        let until = clock::now() + limit;
        loop {
            let news = inner.work.news.notified();
            tokio::pin!(news);
            news.as_mut().enable();
            let present = (inner.log.max_seq_no(), inner.global());
            let left = until.saturating_duration_since(clock::now());
            if present.0 > end || present.1 > global || left.is_zero() || inner.check().is_err() {
                return present;
            }
            clock::timeout(left, news).await;
        }
    }
}
