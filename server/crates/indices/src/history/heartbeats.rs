//! Shares one heartbeat among the streams that take the same route from a follower node, so that an
//! idle shard costs no messages.
//!
//! A message on any of these streams shows that the node and the route are alive. A stream that
//! ends alone is closed, which is noticed at once. The oldest synchronous streams are the
//! *carriers*; the others are told to omit their heartbeats.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tokio::sync::Notify;

/// More than one, because a successor may hear of its duty late, behind a large batch.
const CARRIERS: usize = 2;
/// The idle responses of a route are sent at multiples of this interval. Many share a packet and a
/// wake-up then.
const IDLE_GRID: Duration = Duration::from_secs(5);

/// The connections that a stream arrives on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Route {
    /// The connection to this node.
    pub(super) connection: u64,
    /// For a relayed stream, the connection to the relaying node; 0 if that node's release does not
    /// name it.
    pub(super) before_relay: Option<u64>,
}

/// The heartbeats of a node, by route.
#[derive(Default)]
pub(super) struct Heartbeats(Mutex<BTreeMap<Route, Weak<Heartbeat>>>);

/// The heartbeat of one route.
#[derive(Debug)]
pub(super) struct Heartbeat {
    began: Instant,
    heard: Mutex<Instant>,
    /// The synchronous streams, oldest first, each with the signal that makes it send a response.
    members: Mutex<BTreeMap<u64, Arc<Notify>>>,
}

/// A synchronous stream's place in a heartbeat. Dropping it hands its duty on.
pub(super) struct Member {
    heartbeat: Arc<Heartbeat>,
    number: u64,
}

impl Heartbeats {
    /// Returns the heartbeat of a route. A stream whose route is not fully known gets its own.
    pub(super) fn of(&self, route: Route) -> Arc<Heartbeat> {
        let mut routes = self.0.lock();
        if let Some(heartbeat) = routes.get(&route).and_then(Weak::upgrade) {
            return heartbeat;
        }
        let heartbeat = Arc::<Heartbeat>::default();
        if route.before_relay != Some(0) {
            routes.retain(|_, heartbeat| heartbeat.strong_count() > 0);
            routes.insert(route, Arc::downgrade(&heartbeat));
        }
        heartbeat
    }
}

impl Default for Heartbeat {
    fn default() -> Self {
        let now = clock::now();
        Self {
            began: now,
            heard: Mutex::new(now),
            members: Mutex::default(),
        }
    }
}

impl Heartbeat {
    /// Records a message, and returns its time.
    pub(super) fn hear(&self) -> Instant {
        let mut heard = self.heard.lock();
        *heard = clock::now();
        *heard
    }

    /// When the last message arrived on any of the streams.
    pub(super) fn heard(&self) -> Instant {
        *self.heard.lock()
    }

    /// Adds a synchronous stream. `prompt` is notified when it becomes a carrier later.
    pub(super) fn join(self: &Arc<Self>, prompt: &Arc<Notify>) -> Member {
        let mut members = self.members.lock();
        let number = members.last_key_value().map_or(0, |(last, _)| last + 1);
        members.insert(number, Arc::clone(prompt));
        Member {
            heartbeat: Arc::clone(self),
            number,
        }
    }

    /// Shortens a wait that begins at `now`, so that it ends on the grid. `wait` must be a multiple
    /// of [`IDLE_GRID`].
    pub(super) fn aligned(&self, now: Instant, wait: Duration) -> Duration {
        let past = now.saturating_duration_since(self.began).as_micros() % IDLE_GRID.as_micros();
        wait.saturating_sub(Duration::from_micros(u64::try_from(past).unwrap_or(0)))
    }
}

impl Member {
    pub(super) fn is_carrier(&self) -> bool {
        self.heartbeat
            .members
            .lock()
            .keys()
            .take(CARRIERS)
            .any(|number| *number == self.number)
    }
}

impl Drop for Member {
    fn drop(&mut self) {
        let mut members = self.heartbeat.members.lock();
        members.remove(&self.number);
        if let Some((_, successor)) = members
            .iter()
            .nth(CARRIERS - 1)
            .filter(|(number, _)| **number > self.number)
        {
            successor.notify_one();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt as _;

    #[test]
    fn only_streams_of_one_known_route_share_a_heartbeat() {
        let all = Heartbeats::default();
        let of = |(connection, before_relay)| {
            all.of(Route {
                connection,
                before_relay,
            })
        };
        let shares = |one, other| Arc::ptr_eq(&of(one), &of(other));
        assert!(shares((1, None), (1, None)) && shares((1, Some(7)), (1, Some(7))));
        assert!(
            !shares((1, None), (2, None))
                && !shares((1, Some(7)), (1, Some(8)))
                && !shares((1, Some(0)), (1, Some(0)))
        );
    }

    #[test]
    fn the_next_stream_is_prompted_when_a_carrier_ends() {
        let heartbeat = Arc::<Heartbeat>::default();
        let prompts: [Arc<Notify>; 5] = Default::default();
        let [first, second, third, fourth, fifth] =
            prompts.each_ref().map(|prompt| heartbeat.join(prompt));
        let prompted = || {
            prompts
                .each_ref()
                .map(|prompt| prompt.notified().now_or_never().is_some())
        };
        assert!(first.is_carrier() && second.is_carrier() && !third.is_carrier());
        drop(third);
        assert_eq!(prompted(), [false; 5]);
        drop(first);
        assert_eq!(prompted(), [false, false, false, true, false]);
        assert!(fourth.is_carrier() && !fifth.is_carrier());
    }
}
