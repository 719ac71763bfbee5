//! Group commit of the translog: one sync serves every write that arrived during the previous sync.
//!
//! The loop runs only while there is something to write. No copy indexes an operation before it is
//! durable on all. So under `async` durability the loop syncs not only at the interval and on
//! request, but also when a refresh is due, when the replicas have synced, and when unsynced
//! operations take much memory.

use crate::retry_pause::RetryPause;
use crate::settings::RefreshInterval;
use crate::{Inner, SELF};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Error, Result, blocking};

/// The translog is idle after this long without a write.
const QUIET_PAUSE: Duration = Duration::from_millis(20);
/// Under `async` durability, the longest time between two syncs of a primary with replicas. They
/// sync every batch, and a refresh or a get there waits for the global checkpoint.
const REPLICATED_SYNC_INTERVAL: Duration = Duration::from_millis(250);
/// The same without a `refresh_interval`, where OpenSearch shows a write after a second.
const ADAPTIVE_SYNC_INTERVAL: Duration = Duration::from_secs(1);

/// Whether a group commit syncs what it writes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Syncing {
    Always,
    IfDue,
}

impl Inner {
    /// Wakes the group commit loop, or starts it if it is not running.
    pub(crate) fn wake_log(self: &Arc<Self>) {
        self.work.log_wake.notify_one();
        if !self.stopped() && !self.work.log_running.swap(true, Ordering::AcqRel) {
            self.tasks.spawn("shard-log", run_log(self.clone()));
        }
    }

    /// Requests a translog sync, which under `async` durability does not follow each write by
    /// itself.
    pub(crate) fn want_sync(self: &Arc<Self>) {
        self.work.sync_wanted.store(true, Ordering::Release);
        self.wake_log();
    }

    /// Whether replicas have operations that only this primary's sync keeps above the global
    /// checkpoint.
    pub(crate) fn is_behind_replicas(&self) -> bool {
        let progress = self.progress.borrow();
        progress.local < progress.copied && progress.copied <= progress.written
    }

    /// Returns when unsynced operations are synced at the latest.
    fn sync_due(&self) -> Instant {
        let settings = self.settings.load();
        let times = *self.work.times.lock();

        let for_refresh = match settings.refresh_interval {
            RefreshInterval::Never => None,
            RefreshInterval::Adaptive => Some(times.synced + ADAPTIVE_SYNC_INTERVAL),
            // Counted from the last refresh, so that the next one follows the sync at once.
            RefreshInterval::Every(pause) => Some(times.synced.max(times.refreshed) + pause),
        };
        let for_replicas = self
            .is_behind_replicas()
            .then(|| times.synced + REPLICATED_SYNC_INTERVAL);

        for_refresh
            .into_iter()
            .chain(for_replicas)
            .fold(times.synced + settings.sync_interval, Ord::min)
    }

    /// Runs one group commit. Returns whether written data is still unsynced.
    async fn commit_log(self: &Arc<Self>, syncing: Syncing) -> Result<bool> {
        let settings = self.settings.load_full();
        let now = clock::now();
        let due = settings.asynchronous && now >= self.sync_due();
        // Always clear the flag; otherwise it would keep the loop spinning.
        let wanted = self.work.sync_wanted.swap(false, Ordering::AcqRel);
        let sync = !settings.asynchronous || {
            let backlog = &mut self.sequencer.lock().backlog;
            let sync = syncing == Syncing::Always || due || wanted || backlog.needs_sync();
            if sync {
                backlog.note_synced();
            }
            sync
        };

        let owned = self.clone();
        let committed = self
            .syncs
            .run(move || owned.log.commit(sync, settings.generation_threshold_bytes))
            .await;
        let committed = committed?;
        self.note_space(committed.full, &self.work.log_full);
        if sync {
            self.work.times.lock().synced = now;
        }

        let checkpoints = committed.durable.map(|durable| {
            let mut tracker = self.tracker.lock();
            // Check under the tracker lock: a truncation first cuts the translog, then lowers the
            // local checkpoint under this lock.
            let valid = self.log.cuts() == committed.cuts;
            let global = if valid {
                tracker.update_local_checkpoint(SELF, durable)
            } else {
                tracker.global_checkpoint()
            };
            let confirmed = tracker.confirmed_checkpoint();
            drop(tracker);
            self.log.set_global_checkpoint(global);
            (global, confirmed)
        });
        self.progress.send_modify(|progress| {
            // A truncation since this commit has invalidated its positions.
            if progress.cuts != committed.cuts {
                return;
            }
            progress.written = progress.written.max(committed.written);
            progress.local = progress
                .local
                .max(committed.durable.unwrap_or(progress.local));
            if let Some((global, confirmed)) = checkpoints {
                if global > progress.global {
                    self.buffer.events().count_checkpoint();
                    progress.global = global;
                }
                progress.confirmed = progress.confirmed.max(confirmed);
            }
            progress.assert_ordered();
        });

        if checkpoints.is_some() {
            self.wake_index();
            self.work.news.notify_waiters();
        }

        if committed.full {
            // Keep the sync request, since the queued operations are still not durable.
            self.work.sync_wanted.fetch_or(sync, Ordering::AcqRel);
            return Err(Error::DiskFull {
                reason: format!("{} has no space for its log", self.shard),
            });
        }
        Ok(committed.durable.is_none())
    }

    /// Waits briefly for more work and returns whether any arrived. A client that writes
    /// sequentially then finds the loop still running, and its next operation is not delayed by an
    /// idle mark.
    async fn more_to_log(&self) -> bool {
        let until = clock::now() + QUIET_PAUSE;
        loop {
            if self.log.has_pending() || self.work.sync_wanted.load(Ordering::Acquire) {
                return true;
            }
            let left = until.saturating_duration_since(clock::now());
            if self.stopped()
                || clock::timeout(left, self.work.log_wake.notified())
                    .await
                    .is_none()
            {
                return false;
            }
        }
    }

    /// Waits until all operations now in the translog are locally durable. If this is the only
    /// in-sync copy, they are then committed.
    pub(crate) async fn sync_log(self: &Arc<Self>, deadline: Instant) -> Result<()> {
        let cuts = self.log.cuts();
        let end = self.log.max_seq_no();
        if self.progress.borrow().local < end {
            // Commit directly, because this also runs during node shutdown, after the loop has
            // ended.
            self.commit_log(Syncing::Always)
                .await
                .inspect_err(|error| {
                    self.judge(error);
                    self.wake_log();
                })?;
        }

        self.wait(deadline, "the log", |progress| {
            progress.cuts > cuts || progress.local >= end
        })
        .await
    }
}

async fn run_log(inner: Arc<Inner>) {
    let pause = RetryPause::new();
    loop {
        // Subscribe before the commit checks the memory pressure, so that no notification is
        // missed.
        let pressure = inner.buffer.changed();
        let has_unsynced = match inner.commit_log(Syncing::IfDue).await {
            Ok(has_unsynced) => has_unsynced,
            Err(Error::DiskFull { .. }) if !inner.stopped() => {
                pause.wait().await;
                continue;
            }
            Err(error) => return inner.judge(&error),
        };
        pause.reset();

        if inner.log.has_pending() {
            continue;
        }

        if has_unsynced && inner.stopped() {
            return;
        }

        // Written data is still unsynced: wait until its sync is due, more work arrives, or the
        // memory pressure changes.
        if has_unsynced {
            let left = inner.sync_due().saturating_duration_since(clock::now());
            let woken = async {
                tokio::select! {
                    biased;
                    () = inner.work.log_wake.notified() => {}
                    () = pressure => {}
                }
            };
            clock::timeout(left, woken).await;
            continue;
        }

        if inner.more_to_log().await {
            continue;
        }

        // The translog is idle, so no further commit will record the current global checkpoint.
        let owned = inner.clone();
        if let Err(error) = blocking::run(move || owned.log.mark_quiet()).await {
            return inner.judge(&error);
        }

        if inner.stopped() {
            return;
        }

        // A swap, so that the check below sees the changes of each caller of `wake_log` that found
        // the loop running.
        inner.work.log_running.swap(false, Ordering::AcqRel);
        let more = inner.log.has_pending() || inner.work.sync_wanted.load(Ordering::Acquire);
        if !more || inner.work.log_running.swap(true, Ordering::AcqRel) {
            return;
        }
    }
}
