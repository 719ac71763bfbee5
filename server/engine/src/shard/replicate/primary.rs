//! The other copies as the primary sees them: what they hold, which of them count, and what is there to send to them.
//!
//! The streams themselves are not here: somebody else moves [`IndexShard::operations_for_copy`] over a wire and brings back
//! what the copy answers. What comes back must belong to a stream of the present term: what a copy answered under another
//! term says nothing about the log that it has now.

use crate::shard::operation::LoggedOperation;
use crate::shard::{IndexShard, Inner, SELF};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{AllocationId, Error, Result, SeqNo, blocking};

/// One read for a copy never takes more than this, whatever was asked for.
const COPY_BYTES_MAX: usize = 64 << 20;

/// A copy that counts until it is known whether it comes; one that did not, or whose marking was given up, counts no more.
struct Trial<'a> {
    inner: &'a Arc<Inner>,
    copy: &'a str,
    kept: bool,
}

impl Drop for Trial<'_> {
    fn drop(&mut self) {
        if !self.kept {
            self.inner.with_tracker(|tracker| tracker.unmark(self.copy));
        }
    }
}

impl IndexShard {
    /// Watches a copy that does not count yet, and holds everything up to `local_checkpoint` durably. Of one that is known
    /// already this corrects what it holds, downwards too; whether it counts stays as it is.
    pub fn track_copy(&self, copy: &AllocationId, local_checkpoint: SeqNo) {
        let held = local_checkpoint.min(self.inner.log.max_seq_no());
        self.inner.with_tracker(|tracker| tracker.track(copy.as_str(), held));
    }

    /// A copy has made everything up to `local_checkpoint` durable. Moves the global checkpoint, with all that follows. Of a
    /// copy that is not tracked nothing is noted.
    pub fn note_copy(&self, copy: &AllocationId, local_checkpoint: SeqNo) {
        // A copy cannot hold more of this log than there is.
        let held = local_checkpoint.min(self.inner.log.max_seq_no());
        self.inner.with_tracker(|tracker| tracker.update_local_checkpoint(copy.as_str(), held));
    }

    /// Lets a tracked copy count: the global checkpoint stands still while it is behind. When it has not reached the global
    /// checkpoint after `limit`, it is let go again, still tracked, and the answer is false. A copy that counted before stays.
    ///
    /// # Cancel safety
    /// When the call is dropped, a copy that did not count before is let go.
    #[tandem_common::boxed]
    pub async fn bring_in_sync(&self, copy: &AllocationId, limit: Duration) -> bool {
        let inner = &self.inner;
        let name = copy.as_str();
        let counted = inner.with_tracker(|tracker| {
            let counted = tracker.is_in_sync(name);
            (tracker.is_active() && tracker.mark_in_sync(name)).then_some(counted)
        });
        let Some(counted) = counted else { return false };
        let mut trial = Trial { inner, copy: name, kept: counted };
        let until = clock::now() + limit;
        loop {
            // Listened to before the look, so that nothing is missed in between.
            let news = inner.work.news.notified();
            tokio::pin!(news);
            news.as_mut().enable();
            let (caught_up, counts) = {
                let tracker = inner.tracker.lock();
                (tracker.has_caught_up(name), tracker.is_active() && tracker.is_in_sync(name))
            };
            if caught_up {
                trial.kept = true;
                return true;
            }
            let left = until.saturating_duration_since(clock::now());
            if !counts || inner.check().is_err() || left.is_zero() {
                return false;
            }
            clock::timeout(left, news).await;
        }
    }

    /// Forgets a copy: from here on nothing is acknowledged on its word, nor waits for it. Whoever calls this knows that it
    /// can never be the primary with the log it has.
    pub fn remove_copy(&self, copy: &AllocationId) {
        self.inner.with_tracker(|tracker| tracker.remove(copy.as_str()));
    }

    /// The copies that count, without this one.
    pub fn copies_in_sync(&self) -> BTreeSet<AllocationId> {
        let tracker = self.inner.tracker.lock();
        tracker.in_sync().filter(|name| *name != SELF).map(|name| AllocationId(name.to_owned())).collect()
    }

    /// Operations from `from` up to the very end of the log, also what is neither committed nor durable here: at least one if
    /// there is one, then no more than about `bytes_max` bytes.
    ///
    /// # Errors
    /// [`Error::HistoryNotAvailable`] below what is retained; [`Error::Corrupt`] with file and offset.
    #[tandem_common::boxed]
    pub async fn operations_for_copy(&self, from: SeqNo, bytes_max: usize) -> Result<Vec<LoggedOperation>> {
        let inner = &self.inner;
        inner.check()?;
        let bytes_max = bytes_max.min(COPY_BYTES_MAX);
        let lowest = inner.log.lowest();
        if from < lowest {
            return Err(Error::HistoryNotAvailable { from: from.0, lowest: lowest.0 });
        }
        let unwrap = |found: Vec<Arc<LoggedOperation>>| found.into_iter().map(Arc::unwrap_or_clone).collect();
        if let Some(found) = inner.log.read_memory(from, bytes_max) {
            return Ok(unwrap(found));
        }
        let owned = inner.clone();
        blocking::run(move || Ok(unwrap(owned.log.read(from, owned.log.max_seq_no(), bytes_max)?))).await
    }

    /// Waits until the log ends above `end` or the global checkpoint lies above `global`, or `limit` is over, or the shard has
    /// failed or is closed. Returns where both are. An operation counts from when it is in the log, before it is durable.
    ///
    /// # Cancel safety
    /// Dropping the call changes nothing.
    #[tandem_common::boxed]
    pub async fn wait_for_copy_news(&self, end: SeqNo, global: SeqNo, limit: Duration) -> (SeqNo, SeqNo) {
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
