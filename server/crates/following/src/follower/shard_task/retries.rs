//! What a shard task does after an error: repair its cause, wait for a retry, or pause the index.

use super::ShardTask;
use crate::follower::{auto_resync, fork};
use crate::resync;
use crate::shard_loop::{Retries, ShardWork};
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::transport::RemoteCluster;
use tandem_common::env::clock;
use tandem_common::{Backoff, Error, HistoryId, Result, log};

/// A Tandem leader tells which of its errors are transient, so the rule has no exceptions.
pub(in crate::follower) const RETRIES: Retries = Retries {
    first: Duration::from_secs(1),
    longest: Duration::from_secs(10),
    spread: Duration::from_millis(250),
    also_retries: |_| false,
};
/// Replaces the backoff when a primary is missing and writes on the leader wait for this index.
const URGENT_RETRY_INTERVAL: Duration = Duration::from_millis(200);

#[tandem_common::boxed]
impl ShardWork for ShardTask {
    fn retries(&self) -> Retries {
        RETRIES
    }

    async fn attempt(&mut self, backoff: &mut Backoff) -> Result<ControlFlow<()>> {
        self.attempt_began = clock::now();
        self.history_at_attempt = self.local_history();

        self.follow(backoff).await?;
        Ok(ControlFlow::Break(()))
    }

    async fn recover(&mut self, error: Error) -> Result<()> {
        let Err(error) = self.follow_fork(error).await else {
            return Ok(());
        };

        if let Some(entry) = self.running_entry()
            && auto_resync::applies(self, &entry, &error)
        {
            return auto_resync::request(self, &entry).await;
        }

        // A leader index that is gone waits for no follower.
        if matches!(error, Error::IndexNotFound { .. }) && !self.is_handled_elsewhere(&error) {
            let cache = self.services.failover.sync_state_cache;
            cache.clear(&self.services, &self.index, self.epoch).await;
        }
        Err(error)
    }

    /// A group applies a deletion or a closing in order, with the rest of the metadata.
    fn is_handled_elsewhere(&self, error: &Error) -> bool {
        if !matches!(
            error,
            Error::IndexNotFound { .. } | Error::IndexClosed { .. }
        ) {
            return false;
        }
        self.running_entry().is_none_or(|entry| entry.is_in_group())
    }

    async fn wait_to_retry(&mut self, error: &Error, backoff: &mut Backoff) {
        // An attempt that has lasted was no quick failure, so its error begins a new series.
        let attempt_time = clock::now().saturating_duration_since(self.attempt_began);
        if self.waits_for_resync_turn(error) || attempt_time > RETRIES.longest {
            backoff.reset();
        }

        // Writes on the leader wait for this index, so it retries quickly, and logs only at the
        // pace of the backoff.
        if error.is_absence() && self.leader_waits_for_index() {
            if clock::now() >= self.backoff_ends {
                self.backoff_ends = clock::now() + backoff.step();
                self.log_retry(error, URGENT_RETRY_INTERVAL);
            }
            clock::sleep(URGENT_RETRY_INTERVAL).await;
            return;
        }

        let wait = backoff.step();
        self.backoff_ends = clock::now() + wait;
        self.log_retry(error, wait);
        self.wait_for_leader(error, wait).await;
    }
}

impl ShardTask {
    /// Returns the history of the local copy, if that is active.
    fn local_history(&self) -> Option<HistoryId> {
        let entry = self.running_entry()?;
        let key = (entry.follower_uuid.clone(), self.number);
        let (shard, ..) = self.services.indices.active(&key)?;
        Some(shard.history().history)
    }

    /// Follows the fork of the leader's history that caused `error`; otherwise returns the error.
    /// So when an index is promoted, or fails back and becomes a follower, its own followers come
    /// along.
    async fn follow_fork(&self, error: Error) -> Result<()> {
        if !has_diverged(&error) {
            return Err(error);
        }
        let Some(entry) = self.running_entry() else {
            return Err(error);
        };

        if fork::follow(self, &entry).await? {
            return Ok(());
        }

        // The error is outdated if the copy has crossed a fork meanwhile, by a command whose answer
        // an earlier attempt did not get.
        if self.local_history() != self.history_at_attempt {
            return Ok(());
        }
        Err(error)
    }

    /// Whether the leader has put off the shard's resync. It serves few at a time, and each may be
    /// short, so a shard that waits for its turn does not back off.
    fn waits_for_resync_turn(&self, error: &Error) -> bool {
        if !matches!(error, Error::Rejected { .. }) {
            return false;
        }
        self.running_entry()
            .is_some_and(|entry| resync::waits(&entry, self.number))
    }

    fn log_retry(&self, error: &Error, wait: Duration) {
        let retry_millis = wait.as_millis() as u64;
        if self.is_handled_elsewhere(error) {
            log::debug!(index = self.index, shard = self.number, %error, retry_millis, "following waits for its group");
        } else {
            log::warn!(index = self.index, shard = self.number, %error, retry_millis, "following was interrupted");
        }
    }

    /// Sleeps for `wait`, or less if an unreachable leader becomes reachable again.
    async fn wait_for_leader(&self, error: &Error, wait: Duration) {
        // The first part is never cut short, so that a reachable leader that fails is not flooded.
        clock::sleep(wait.min(RETRIES.first)).await;

        let remaining = wait.saturating_sub(RETRIES.first);
        if error.is_unreachable_or_timeout()
            && let Some(remote) = self.leader_cluster()
        {
            clock::timeout(remaining, remote.reachable()).await;
        } else {
            clock::sleep(remaining).await;
        }
    }

    fn leader_cluster(&self) -> Option<Arc<RemoteCluster>> {
        let entry = self.running_entry()?;
        let state = self.services.cluster.state();
        self.services.remotes.get(&state, &entry.leader_alias).ok()
    }
}

/// Whether the leader cannot continue the history of this shard, which a fork may explain.
fn has_diverged(error: &Error) -> bool {
    matches!(
        error,
        Error::HistoryMismatch { .. }
            | Error::HistoryNotAvailable { .. }
            | Error::RetentionLeaseNotFound { .. }
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shard_loop::OnError;

    #[test]
    fn only_permanent_errors_pause_replication() {
        for (error, expected) in [
            (Error::IndexNotFound { index: "l".into() }, OnError::Pause),
            (
                Error::RetentionLeaseNotFound {
                    id: "x".into(),
                    ended: None,
                },
                OnError::Pause,
            ),
            (
                Error::HistoryMismatch {
                    seq_no: 1,
                    detail: String::new(),
                },
                OnError::Pause,
            ),
            (Error::named("security_exception", 403, ""), OnError::Pause),
            (Error::named("status_exception", 429, ""), OnError::Retry),
            (Error::internal(""), OnError::Retry),
            (Error::unreachable(""), OnError::Retry),
            (
                Error::Timeout {
                    reason: String::new(),
                },
                OnError::Retry,
            ),
        ] {
            assert_eq!(RETRIES.on_error(&error), expected, "{error:?}");
        }
    }
}
