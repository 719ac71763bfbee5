//! Limits the connections of a port to a share of the file descriptors, so that shards and peers
//! always find one.
//!
//! A full port makes room by closing the connection whose client has kept it waiting longest, as
//! nginx does. Only if all wait for the node is the oldest request given up, so that long polls
//! cannot lock others out either.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::env::machine;
use tandem_common::tasks::CancellationToken;
use tokio::sync::Notify;

/// A port takes this many connections however few descriptors are left, so that an operator gets
/// through.
const CONNECTIONS_MIN: usize = 32;
/// One in this many descriptors stays free, in addition to those that shards and peers have open.
const RESERVE_SHARE: usize = 8;
/// How often the open descriptors are counted while a port is busy.
const COUNT_INTERVAL: Duration = Duration::from_secs(1);
/// A connection is closed only after this long without progress. Its request may be on the way.
const WAITED_MIN: Duration = Duration::from_millis(250);
/// The same for a connection whose request is being served.
const SERVED_MIN: Duration = Duration::from_secs(10);
/// The traffic that counts as progress. A trickle of single bytes does not.
const PROGRESS_BYTES: usize = 1 << 10;
/// How often a full port looks for a connection to close.
const RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// The open connections of one port.
pub struct Connections {
    shared: Arc<Shared>,
    next_id: u64,
    /// The port's share of the descriptors.
    most: usize,
    /// As much of that share as the rest of the process leaves, and when that was counted.
    capacity: (usize, Instant),
}

#[derive(Default)]
struct Shared {
    open: Mutex<BTreeMap<u64, Usage>>,
    closed: Notify,
}

/// The right of one connection to be open. Released on drop.
pub struct Slot {
    shared: Arc<Shared>,
    id: u64,
    usage: Usage,
}

/// What a connection is doing. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Usage {
    state: Arc<Mutex<State>>,
    evicted: CancellationToken,
}

struct State {
    requests: usize,
    /// How many of the requests wait for more of their body.
    awaited_bodies: usize,
    progressed: Instant,
    /// The traffic since then.
    bytes: usize,
}

/// Returns one in `share` of the descriptors that the process may open, but at most `most`.
pub fn share_of_descriptors(share: usize, most: usize) -> usize {
    (machine::open_files_limit() / share).clamp(CONNECTIONS_MIN, most)
}

impl Connections {
    /// Allows at most this many connections.
    pub fn new(most: usize) -> Self {
        Self {
            shared: Arc::default(),
            next_id: 0,
            most,
            capacity: (most, clock::now()),
        }
    }

    /// Returns the slot for a new connection, once there is room for it.
    pub async fn admit(&mut self) -> Slot {
        while self.is_full() {
            self.evict();
            clock::timeout(RETRY_INTERVAL, self.shared.closed.notified()).await;
        }
        let state = State {
            requests: 0,
            awaited_bodies: 0,
            progressed: clock::now(),
            bytes: 0,
        };
        let usage = Usage {
            state: Arc::new(Mutex::new(state)),
            evicted: CancellationToken::new(),
        };
        self.next_id += 1;
        self.shared.open.lock().insert(self.next_id, usage.clone());
        Slot {
            shared: Arc::clone(&self.shared),
            id: self.next_id,
            usage,
        }
    }

    fn is_full(&mut self) -> bool {
        let open = self.shared.open.lock().len();
        if open < CONNECTIONS_MIN {
            return false;
        }
        if clock::now().saturating_duration_since(self.capacity.1) >= COUNT_INTERVAL {
            let limit = machine::open_files_limit();
            let others = machine::open_files().saturating_sub(open);
            self.capacity = (
                (limit - limit / RESERVE_SHARE)
                    .saturating_sub(others)
                    .min(self.most),
                clock::now(),
            );
        }
        open >= self.capacity.0
    }

    /// A connection that is still closing is chosen again, so that only one is closed for each new
    /// one.
    fn evict(&self) {
        let open = self.shared.open.lock();
        let first = open
            .values()
            .map(|usage| (usage.patience(), usage))
            .min_by_key(|(patience, _)| *patience);
        if let Some((_, usage)) =
            first.filter(|((patience, since), _)| clock::now() >= *since + *patience)
        {
            usage.evicted.cancel();
        }
    }
}

impl Slot {
    pub(crate) fn usage(&self) -> Usage {
        self.usage.clone()
    }

    /// Returns the token that is cancelled when the connection must close.
    pub fn eviction(&self) -> CancellationToken {
        self.usage.evicted.clone()
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        self.shared.open.lock().remove(&self.id);
        self.shared.closed.notify_one();
    }
}

impl Usage {
    /// Records bytes that were read or written.
    pub(crate) fn transferred(&self, bytes: usize) {
        let mut state = self.state.lock();
        state.bytes += bytes;
        if state.bytes >= PROGRESS_BYTES {
            (state.progressed, state.bytes) = (clock::now(), 0);
        }
    }

    /// Counts a request as being served while the guard lives.
    pub(crate) fn request(&self) -> Serving {
        let mut state = self.state.lock();
        (state.requests, state.progressed) = (state.requests + 1, clock::now());
        Serving(self.clone())
    }

    /// Counts a request as waiting for its body while the guard lives.
    pub(crate) fn await_body(&self) -> AwaitingBody {
        self.state.lock().awaited_bodies += 1;
        AwaitingBody(self.clone())
    }

    /// Returns how long the connection is safe from eviction, and since when.
    fn patience(&self) -> (Duration, Instant) {
        let state = self.state.lock();
        (
            if state.requests <= state.awaited_bodies {
                WAITED_MIN
            } else {
                SERVED_MIN
            },
            state.progressed,
        )
    }
}

/// See [`Usage::request`].
pub(crate) struct Serving(Usage);

impl Drop for Serving {
    fn drop(&mut self) {
        let mut state = self.0.state.lock();
        (state.requests, state.progressed) = (state.requests - 1, clock::now());
    }
}

/// See [`Usage::await_body`].
pub(crate) struct AwaitingBody(Usage);

impl Drop for AwaitingBody {
    fn drop(&mut self) {
        self.0.state.lock().awaited_bodies -= 1;
    }
}
