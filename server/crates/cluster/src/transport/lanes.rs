//! Spreads the calls to a node of another cluster over several connections, each opened on first
//! use.
//!
//! Votes have a connection of their own, and bulk copies have others, so that no vote or live
//! operation waits behind a file in a socket's buffer. Copies and streams of operations each use
//! several, because the kernel limits the window of one, by default to about 4 MB. Each follower
//! shard keeps one call open, and HTTP/2 limits the open calls of a connection, so many shards get
//! further ones.

use super::bulk_window::BulkWindow;
use super::silence::SilenceWatch;
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::Result;
use tandem_common::env::net::ByteCounts;
use tonic::transport::Channel;

/// The most long calls on one connection: half of the 1,024 streams that a node of an earlier
/// release allows.
const LONG_CALLS_MAX: usize = 512;
/// Over how many connections concurrent calls of one kind are spread.
const SPREAD: usize = 4;

/// A call holds a clone of its connection's `Arc`, so the reference count is the number of calls
/// plus one.
type Pool = Mutex<Vec<Arc<Channel>>>;
type Connect = Box<dyn Fn() -> Result<Channel> + Send + Sync>;

/// The connections to one address.
pub(super) struct Lanes {
    connect: Connect,
    streams: Pool,
    copies: Pool,
    pub(super) votes: Channel,
    pub(super) window: BulkWindow,
    pub(super) silence: SilenceWatch,
}

impl Lanes {
    /// `first` also carries all short calls, and `round_trip` is that of its handshake. `counts`
    /// has the bytes of all the connections.
    pub(super) fn new(
        first: Channel,
        round_trip: Duration,
        counts: Arc<ByteCounts>,
        connect: Connect,
    ) -> Result<Self> {
        let streams = Mutex::new(vec![Arc::new(first)]);
        let window = BulkWindow::new(round_trip);
        let silence = SilenceWatch::new(counts, round_trip);
        Ok(Self {
            votes: connect()?,
            connect,
            streams,
            copies: Pool::default(),
            window,
            silence,
        })
    }

    /// Returns a connection with room for a long call. The caller keeps the `Arc` until its call
    /// ends.
    pub(super) fn for_stream(&self) -> Result<Arc<Channel>> {
        self.least_used(&self.streams)
    }

    /// The same for a part of a bulk copy.
    pub(super) fn for_copy(&self) -> Result<Arc<Channel>> {
        self.least_used(&self.copies)
    }

    fn least_used(&self, pool: &Pool) -> Result<Arc<Channel>> {
        let mut channels = pool.lock();
        let calls_max = if channels.len() < SPREAD {
            1
        } else {
            LONG_CALLS_MAX
        };
        if let Some(channel) = channels
            .iter()
            .min_by_key(|channel| Arc::strong_count(channel))
            && Arc::strong_count(channel) <= calls_max
        {
            return Ok(Arc::clone(channel));
        }
        let channel = Arc::new((self.connect)()?);
        channels.push(Arc::clone(&channel));
        Ok(channel)
    }
}
