//! Spreads the long calls to a node of another cluster over several connections.
//!
//! Each follower shard keeps one call open, and HTTP/2 limits the open calls of a connection. Votes, forwarded writes and searches use the
//! first connection, so that one must never fill up. Further connections are opened only when there are that many shards.

use super::channels::connect_remote_when_called;
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::Result;
use tandem_common::env::net::ByteCounts;
use tandem_tls::Dialer;
use tonic::transport::Channel;

/// The most long calls on one connection: half of the 1,024 streams that a node of an earlier release allows.
const LONG_CALLS_MAX: usize = 512;

/// The connections to one address.
pub(super) struct Lanes {
    address: String,
    ping_schedule: Option<Duration>,
    dialer: Dialer,
    counts: Arc<ByteCounts>,
    /// A call holds a clone of its connection's `Arc`, so the reference count is the number of calls plus one.
    channels: Mutex<Vec<Arc<Channel>>>,
}

impl Lanes {
    pub(super) fn new(first: Channel, address: String, ping_schedule: Option<Duration>, dialer: Dialer, counts: Arc<ByteCounts>) -> Self {
        Self { address, ping_schedule, dialer, counts, channels: Mutex::new(vec![Arc::new(first)]) }
    }

    /// Returns a connection with room for a long call. The caller keeps the `Arc` until its call ends.
    pub(super) fn take(&self) -> Result<Arc<Channel>> {
        let mut channels = self.channels.lock();
        if let Some(channel) = channels.iter().find(|channel| Arc::strong_count(channel) <= LONG_CALLS_MAX) {
            return Ok(Arc::clone(channel));
        }
        let channel =
            Arc::new(connect_remote_when_called(&self.address, self.ping_schedule, self.dialer.clone(), Arc::clone(&self.counts))?);
        channels.push(Arc::clone(&channel));
        Ok(channel)
    }
}
