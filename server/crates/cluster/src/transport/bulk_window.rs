//! Limits the bytes of bulk copies that are in flight from another cluster, by the delay that they
//! cause, as LEDBAT does (RFC 6817).
//!
//! TCP fills the queue of the slowest hop, and votes and live operations wait in that queue even on
//! connections of their own. So the window grows only while responses take little longer than they
//! do on an idle link.

use parking_lot::Mutex;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tokio::sync::Notify;

/// The queueing delay that bulk transfers may cause.
const QUEUE_DELAY: Duration = Duration::from_millis(100);
/// After this long without a sample near the target, the round trip of the idle link is measured
/// anew.
const RELEARN_AFTER: Duration = Duration::from_secs(2);
/// The longest round trip that is learnt that way. Nodes that share a link must not keep adding to
/// each other's queue.
const RELEARNT_MAX: Duration = Duration::from_millis(300);
const WINDOW_MIN: u32 = 128 << 10;
const WINDOW_MAX: u32 = 128 << 20;
/// A window is requested in this many pieces, so that the link stays busy while one is read from
/// disk.
const PIECES: u32 = 4;
/// The time to read and compress a larger piece would pass for queueing delay.
const PIECE_MAX: u32 = 512 << 10;
/// A read up to this size does not wait. Writes to a new index wait for the copy of its few small
/// files.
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
    base: BaseDelay,
    last_response: Instant,
}

/// A part of the window, which is released when this is dropped.
pub(super) struct Piece<'a> {
    window: &'a BulkWindow,
    pub(super) bytes: u32,
    began: Instant,
}

/// Estimates the round trip of the idle link. That changes with the route, also under an open
/// connection.
struct BaseDelay {
    round_trip: Duration,
    /// When a sample was last near the target or below it.
    last_on_target: Option<Instant>,
}

impl BaseDelay {
    /// Takes a sample, and returns the factor by which a window should change. Pure.
    fn growth(&mut self, sample: Duration, now: Instant) -> f64 {
        // No queue of ours is left after a pause, or after the windows have been shrinking for so
        // long.
        if self
            .last_on_target
            .is_none_or(|last| now > last + RELEARN_AFTER)
        {
            self.round_trip = self.round_trip.max(RELEARNT_MAX);
        }
        self.round_trip = self.round_trip.min(sample);
        let target = self.round_trip + QUEUE_DELAY.max(self.round_trip / 2);
        if sample <= target + target / 8 {
            self.last_on_target = Some(now);
        }
        // The root damps the correction, whose effect shows only a round trip later.
        target.div_duration_f64(sample).sqrt().clamp(0.5, 2.0)
    }
}

impl BulkWindow {
    /// `round_trip` is that of the handshake.
    pub(super) fn new(round_trip: Duration) -> Self {
        let now = clock::now();
        let base = BaseDelay {
            round_trip,
            last_on_target: None,
        };
        let state = WindowState {
            size: WINDOW_MIN,
            in_flight: 0,
            base,
            last_response: now,
        };
        Self {
            state: Mutex::new(state),
            turn: tokio::sync::Mutex::default(),
            released: Notify::new(),
        }
    }

    /// Returns the factor by which a window should change after a call that took `round_trip`.
    pub(super) fn growth(&self, round_trip: Duration) -> f64 {
        self.state.lock().base.growth(round_trip, clock::now())
    }

    /// Waits for room for up to `wanted` bytes. The wait is bounded by the timeouts of the calls in
    /// flight.
    pub(super) async fn reserve(&self, wanted: u32) -> Piece<'_> {
        let _turn = if wanted > SMALL_READ {
            Some(self.turn.lock().await)
        } else {
            None
        };
        loop {
            if let Some(piece) = self.try_reserve(wanted) {
                return piece;
            }
            self.released.notified().await;
        }
    }

    /// Waits for any room, and takes all of `bytes`. It is for a response that cannot be split.
    pub(super) async fn reserve_whole(&self, bytes: u32) -> Piece<'_> {
        let mut piece = self.reserve(bytes).await;
        self.state.lock().in_flight += bytes - piece.bytes;
        piece.bytes = bytes;
        piece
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
        let bytes = wanted.min(state.size / PIECES).min(PIECE_MAX);
        state.in_flight += bytes;
        Some(Piece {
            window: self,
            bytes,
            began,
        })
    }
}

impl Piece<'_> {
    /// Adjusts the window to the time that the response has taken.
    pub(super) fn arrived(self) {
        self.adjust(0.0);
    }

    /// The same for a response that may have taken long to compute, which is no reason to shrink
    /// the window.
    pub(super) fn arrived_after_work(self) {
        self.adjust(1.0);
    }

    fn adjust(self, growth_min: f64) {
        let now = clock::now();
        let mut state = self.window.state.lock();
        state.last_response = now;
        let growth = state
            .base
            .growth(now.saturating_duration_since(self.began), now)
            .max(growth_min);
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
