//! Limits the bytes of file copies that are in flight from another cluster, by the delay that they cause, as LEDBAT does (RFC 6817).
//!
//! TCP fills the queue of the slowest hop, and votes and live operations wait in that queue even on connections of their own. So the window
//! grows only while responses take little longer than they do on an idle link.

use parking_lot::Mutex;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tokio::sync::Notify;

/// The queueing delay that bulk transfers may cause.
const QUEUE_DELAY: Duration = Duration::from_millis(100);
const WINDOW_MIN: u32 = 128 << 10;
const WINDOW_MAX: u32 = 128 << 20;
/// A window is requested in this many pieces, so that the link stays busy while one is read from disk.
const PIECES: u32 = 4;
/// A read up to this size does not wait. Writes to a new index wait for the copy of its few small files.
const SMALL_READ: u32 = 16 << 10;
/// After this long without a response, the window starts small again.
const IDLE_RESET: Duration = Duration::from_secs(10);

/// The window of one node for one remote cluster.
pub(super) struct BulkWindow {
    state: Mutex<WindowState>,
    /// Makes the waiting reads take turns.
    turn: tokio::sync::Mutex<()>,
    released: Notify,
}

struct WindowState {
    size: u32,
    in_flight: u32,
    shortest_round_trip: Duration,
    last_response: Instant,
}

/// A part of the window, which is released when this is dropped.
pub(super) struct Piece<'a> {
    window: &'a BulkWindow,
    pub(super) bytes: u32,
    began: Instant,
}

impl WindowState {
    fn growth(&mut self, round_trip: Duration) -> f64 {
        self.shortest_round_trip = self.shortest_round_trip.min(round_trip);
        let target = self.shortest_round_trip + QUEUE_DELAY.max(self.shortest_round_trip / 2);
        // The root damps the correction, whose effect shows only a round trip later.
        target.div_duration_f64(round_trip).sqrt().clamp(0.5, 2.0)
    }
}

impl BulkWindow {
    /// `round_trip` is that of the handshake.
    pub(super) fn new(round_trip: Duration) -> Self {
        let state = WindowState { size: WINDOW_MIN, in_flight: 0, shortest_round_trip: round_trip, last_response: clock::now() };
        Self { state: Mutex::new(state), turn: tokio::sync::Mutex::default(), released: Notify::new() }
    }

    /// Returns the factor by which a window should change after a call that took `round_trip`.
    pub(super) fn growth(&self, round_trip: Duration) -> f64 {
        self.state.lock().growth(round_trip)
    }

    /// Waits for room for up to `wanted` bytes. The wait is bounded by the timeouts of the calls in flight.
    pub(super) async fn reserve(&self, wanted: u32) -> Piece<'_> {
        let _turn = if wanted > SMALL_READ { Some(self.turn.lock().await) } else { None };
        loop {
            if let Some(piece) = self.try_reserve(wanted) {
                return piece;
            }
            self.released.notified().await;
        }
    }

    fn try_reserve(&self, wanted: u32) -> Option<Piece<'_>> {
        let began = clock::now();
        let mut state = self.state.lock();
        if began > state.last_response + IDLE_RESET {
            state.size = WINDOW_MIN;
        }
        if wanted > SMALL_READ && state.in_flight >= state.size {
            return None;
        }
        let bytes = wanted.min(state.size / PIECES);
        state.in_flight += bytes;
        Some(Piece { window: self, bytes, began })
    }
}

impl Piece<'_> {
    /// Adjusts the window to the time that the response has taken.
    pub(super) fn arrived(self) {
        let now = clock::now();
        let mut state = self.window.state.lock();
        state.last_response = now;
        let growth = state.growth(now.saturating_duration_since(self.began));
        // A window that is not used says nothing about the link.
        if growth < 1.0 || state.in_flight >= state.size / 2 {
            let size = f64::from(state.size) + f64::from(self.bytes) * (growth - 1.0);
            state.size = (size as u32).clamp(WINDOW_MIN, WINDOW_MAX);
        }
    }
}

impl Drop for Piece<'_> {
    fn drop(&mut self) {
        self.window.state.lock().in_flight -= self.bytes;
        self.window.released.notify_one();
    }
}
