//! Notices that one node of another cluster has fallen silent, while the others answer.
//!
//! The keep-alive of a connection is patient, because the link may be slow. By the time that it
//! gives up, a leader has stopped waiting for its standby. An answer from another node shows sooner
//! that the link is not the cause.

use super::channels::KEEP_ALIVE_INTERVAL;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::env::net::ByteCounts;

/// How late the reply to a ping may be, beyond two round trips, before other nodes are tried.
const REPLY_MARGIN: Duration = Duration::from_millis(500);
const CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// Watches all connections to one node. While a call is open there, pings make sure that bytes
/// arrive.
pub(super) struct SilenceWatch {
    counts: Arc<ByteCounts>,
    limit: Duration,
    /// Every stream of a shard waits for the verdict, and only the one that holds this lock does
    /// the work.
    seen: tokio::sync::Mutex<Seen>,
    /// Whether the node was given up for another reason.
    is_abandoned: AtomicBool,
}

struct Seen {
    bytes: u64,
    /// When `bytes` was first read.
    since: Instant,
    is_given_up: bool,
}

impl SilenceWatch {
    pub(super) fn new(counts: Arc<ByteCounts>, round_trip: Duration) -> Self {
        let seen = Seen {
            bytes: counts.received(),
            since: clock::now(),
            is_given_up: false,
        };
        Self {
            counts,
            limit: KEEP_ALIVE_INTERVAL + REPLY_MARGIN + 2 * round_trip,
            seen: seen.into(),
            is_abandoned: false.into(),
        }
    }

    /// Gives the node up although it answers.
    pub(super) fn abandon(&self) {
        self.is_abandoned.store(true, Ordering::Relaxed);
    }

    /// Returns once the node was silent for too long, and still is after `another_answers` has
    /// succeeded.
    pub(super) async fn until_given_up<F: Future<Output = bool>>(
        &self,
        another_answers: impl Fn() -> F,
    ) {
        let mut seen = self.seen.lock().await;
        while !seen.is_given_up && !self.is_abandoned.load(Ordering::Relaxed) {
            clock::sleep(CHECK_INTERVAL).await;
            let bytes = self.counts.received();
            if bytes != seen.bytes {
                (seen.bytes, seen.since) = (bytes, clock::now());
            } else if clock::now() >= seen.since + self.limit {
                seen.is_given_up = another_answers().await && self.counts.received() == bytes;
            }
        }
    }
}
