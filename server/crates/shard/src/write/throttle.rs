//! Slows writes down while merges or indexing are behind.

use crate::Inner;
use crate::operation::ParsedOperation;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};

/// The longest time that a throttled write waits.
const THROTTLE_WAIT_MAX: Duration = Duration::from_secs(10);

impl Inner {
    /// Throttles a write for a limited time while merges are behind, or the indexing backlog is
    /// large. If that is still too large, `sequence` rejects the write.
    pub(super) async fn throttle(&self, operations: &[ParsedOperation], deadline: Instant) {
        let now = clock::now();
        let limit = deadline.min(now + THROTTLE_WAIT_MAX);
        // The write needs the rest of its time to be committed.
        let for_merges = now + limit.saturating_duration_since(now) / 2;
        self.merges
            .admit_write(
                || operations.iter().map(ParsedOperation::bytes).sum(),
                for_merges,
            )
            .await;

        let mut progress = self.progress.subscribe();
        loop {
            // Register before checking, so that no notification is missed.
            let buffer_changed = self.buffer.changed();
            tokio::pin!(buffer_changed);
            buffer_changed.as_mut().enable();
            if !self.sequencer.lock().backlog.slowed()
                || progress.borrow_and_update().failed.is_some()
            {
                return;
            }

            let any_change = async {
                tokio::select! {
                    changed = progress.changed() => changed.is_ok(),
                    () = &mut buffer_changed => true,
                }
            };
            let left = limit.saturating_duration_since(clock::now());
            if left.is_zero() || !clock::timeout(left, any_change).await.unwrap_or(false) {
                return;
            }
        }
    }
}
