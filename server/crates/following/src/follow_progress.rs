//! The replication progress of a follower shard. The shard task writes it and the status API reads
//! it.

use crate::reports::ShardProgress;
use parking_lot::Mutex;
use std::time::Duration;
use tandem_cluster::transport::REMOTE_SILENCE_MAX;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Error, ErrorClass, SeqNo};
use tokio::sync::watch;

/// The progress of one follower shard during its time on this node.
#[derive(Debug, Default)]
pub struct FollowProgress {
    inner: Mutex<Progress>,
    /// While set, operations above this sequence number are held back.
    held: watch::Sender<Option<SeqNo>>,
    /// The last error and its time; `None` once the leader responds again.
    failure: Mutex<Option<(Error, i64)>>,
    /// How far the latest comparison with the leader has come.
    pub(crate) compared: Mutex<ShardProgress>,
}

/// The statistics of a follower shard.
#[derive(Clone, Copy, Debug, Default)]
pub struct Progress {
    /// The leader's last reported global checkpoint.
    pub(crate) leader_checkpoint: Option<SeqNo>,
    /// When that checkpoint was first reported, or the present primary last confirmed that it has
    /// nothing later.
    checkpoint_heard: Option<Instant>,
    /// When the follower fell behind; `None` while it is caught up.
    pub(crate) behind_since: Option<Instant>,
    /// Operations received.
    pub(crate) operations_read: u64,
    /// Operations written.
    pub(crate) operations_written: u64,
    /// Pulls that failed.
    pub(crate) failed_reads: u64,
    /// Failed pulls that the leader rejected with status 429.
    pub(crate) throttled_reads: u64,
    /// Batches that could not be written.
    pub(crate) failed_writes: u64,
    /// How long writing took, in milliseconds.
    pub(crate) write_millis: u64,
    /// The approximate lag in bytes, as last reported by the leader.
    pub(crate) bytes_behind: u64,
    /// When the leader last answered, in epoch milliseconds.
    pub answered_millis: Option<i64>,
    /// The time of the last response, on the monotonic clock.
    answered: Option<Instant>,
    /// When contact with the leader was lost, if replication is interrupted.
    silent_since: Option<Instant>,
}

impl Progress {
    /// Returns the lag in seconds. An unreachable leader may have new writes, so the time since the
    /// last contact counts as lag.
    pub(crate) fn seconds_behind(&self) -> f64 {
        let since = [self.behind_since, self.silent_since]
            .into_iter()
            .flatten()
            .min();
        since.map_or(0.0, |since| {
            clock::now().saturating_duration_since(since).as_secs_f64()
        })
    }

    /// Returns the greatest age of a write that the stream has not heard of. A response without a
    /// new checkpoint is no evidence, because a deposed primary keeps answering while its successor
    /// takes writes.
    pub(crate) fn seconds_since_new_checkpoint(&self) -> f64 {
        self.checkpoint_heard.map_or(0.0, |heard| {
            clock::now().saturating_duration_since(heard).as_secs_f64()
        })
    }
}

impl FollowProgress {
    /// Returns the current statistics.
    pub fn get(&self) -> Progress {
        *self.inner.lock()
    }

    /// Holds back all further operations, unless a hold is already set. Returns whether this call
    /// set the hold.
    pub fn hold(&self) -> bool {
        self.held.send_if_modified(|held| {
            let free = held.is_none();
            held.get_or_insert(SeqNo::NONE);
            free
        })
    }

    /// Allows operations up to `checkpoint`. `None` releases the hold.
    pub(crate) fn hold_at(&self, checkpoint: Option<SeqNo>) {
        self.held.send_replace(checkpoint);
    }

    /// Waits until operation `first` may be written. Returns the highest sequence number that may
    /// be written.
    ///
    /// # Cancel safety
    /// The future may be dropped and the call repeated at any time.
    pub(crate) async fn wait_until_writable(&self, first: SeqNo) -> SeqNo {
        let mut held = self.held.subscribe();
        let open = held
            .wait_for(|held| held.is_none_or(|last| last >= first))
            .await;
        // The wait cannot fail, because `self` owns the sender.
        open.ok().and_then(|last| *last).unwrap_or(SeqNo(i64::MAX))
    }

    /// Records the leader's checkpoint and whether the follower is behind it.
    pub fn note(&self, leader: SeqNo, follower: SeqNo) {
        let mut inner = self.inner.lock();
        if inner.leader_checkpoint.replace(leader) != Some(leader) {
            inner.checkpoint_heard = Some(clock::now());
        }
        if follower >= leader {
            inner.behind_since = None;
        } else if inner.behind_since.is_none() {
            // Writes made while the leader was unreachable may date back to the loss of contact.
            inner.behind_since = inner.silent_since.or_else(|| Some(clock::now()));
        }
    }

    /// Records that the leader's present primary had nothing that the follower lacks when it was
    /// asked.
    pub(crate) fn note_in_step(&self, asked: Instant) {
        let mut inner = self.inner.lock();
        inner.checkpoint_heard = inner.checkpoint_heard.max(Some(asked));
    }

    /// Counts operations that arrived.
    pub fn count_read(&self, operations: usize) {
        self.inner.lock().operations_read += operations as u64;
    }

    /// Records a response from the leader and clears the last failure.
    pub fn note_answer(&self, bytes_behind: u64) {
        let mut inner = self.inner.lock();
        inner.bytes_behind = bytes_behind;
        inner.answered_millis = Some(clock::wall_millis());
        inner.answered = Some(clock::now());
        inner.silent_since = None;
        drop(inner);
        *self.failure.lock() = None;
    }

    /// Records an error that interrupted replication.
    pub(crate) fn note_failure(&self, error: &Error) {
        let mut inner = self.inner.lock();
        let now = clock::now();
        // Time spent in a long poll on a live connection is not lag: the leader would have
        // responded to any write.
        let stood = if matches!(error, Error::Timeout { .. }) {
            None
        } else {
            now.checked_sub(REMOTE_SILENCE_MAX)
        };
        let heard = inner.answered.map_or(now, |answered| {
            stood.map_or(answered, |stood| stood.max(answered))
        });
        inner.silent_since.get_or_insert(heard);
        drop(inner);
        *self.failure.lock() = Some((error.clone(), clock::wall_millis()));
    }

    /// Clears the last failure, which is that of an earlier replication of this shard.
    pub(crate) fn forget_failure(&self) {
        *self.failure.lock() = None;
    }

    /// Returns the last error and its time in epoch milliseconds, unless the leader has responded
    /// since.
    pub fn failure(&self) -> Option<(Error, i64)> {
        self.failure.lock().clone()
    }

    /// Counts operations that were written.
    pub fn count_written(&self, operations: usize, took: Duration) {
        let mut inner = self.inner.lock();
        inner.operations_written += operations as u64;
        inner.write_millis += u64::try_from(took.as_millis()).unwrap_or(u64::MAX);
    }

    /// Counts a pull that failed.
    pub fn count_failed_read(&self, error: &Error) {
        let mut inner = self.inner.lock();
        inner.failed_reads += 1;
        inner.throttled_reads += u64::from(error.class() == ErrorClass::Overloaded);
    }

    /// Counts a batch that could not be written.
    pub fn count_failed_write(&self) {
        self.inner.lock().failed_writes += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_without_contact_to_the_leader_counts_as_lag() {
        let progress = FollowProgress::default();
        progress.note(SeqNo(3), SeqNo(3));
        progress.note_answer(0);
        assert_eq!(progress.get().seconds_behind(), 0.0);
        let answered = progress.get().answered;
        progress.note_failure(&Error::unreachable("x"));
        progress.note_failure(&Error::Timeout { reason: "x".into() });
        assert_eq!(progress.get().silent_since, answered);
        assert!(progress.get().seconds_behind() > 0.0);
        progress.note(SeqNo(9), SeqNo(3));
        progress.note_answer(6);
        assert_eq!(
            (progress.get().behind_since, progress.get().silent_since),
            (answered, None)
        );
        progress.note(SeqNo(9), SeqNo(9));
        assert_eq!(progress.get().seconds_behind(), 0.0);
    }

    #[tokio::test(start_paused = true)]
    async fn answers_of_a_deposed_primary_do_not_shorten_the_time_of_a_loss() {
        let progress = FollowProgress::default();
        for _ in 0..4 {
            progress.note(SeqNo(3), SeqNo(3));
            progress.note_answer(0);
            clock::sleep(Duration::from_secs(1)).await;
        }
        assert!(progress.get().seconds_since_new_checkpoint() >= 4.0);
        progress.note(SeqNo(4), SeqNo(3));
        assert!(progress.get().seconds_since_new_checkpoint() < 1.0);
    }

    #[tokio::test]
    async fn no_operation_above_a_hold_is_written() {
        let progress = FollowProgress::default();
        assert_eq!(
            progress.wait_until_writable(SeqNo(3)).await,
            SeqNo(i64::MAX)
        );
        assert!(progress.hold() && !progress.hold());
        assert!(
            clock::timeout(
                Duration::from_millis(5),
                progress.wait_until_writable(SeqNo(3))
            )
            .await
            .is_none()
        );
        progress.hold_at(Some(SeqNo(4)));
        assert_eq!(progress.wait_until_writable(SeqNo(3)).await, SeqNo(4));
        assert!(
            clock::timeout(
                Duration::from_millis(5),
                progress.wait_until_writable(SeqNo(5))
            )
            .await
            .is_none()
        );
        progress.hold_at(None);
        assert!(progress.hold());
    }
}
