//! The requests of clients and their outcomes, as input for the checkers.
//!
//! Times are microseconds since the run began. Clients record them before and after each request,
//! which gives the real-time order of the requests. If a request gets no response, or an
//! inconclusive one, its outcome is *unknown*: it may be applied now, later or never, but at most
//! once.

use crate::client::SimTransport;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Microseconds since the run began.
pub type Micros = u64;

/// When a request was sent, and when it was answered or timed out.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Span {
    /// Before the first byte went out.
    pub sent: Micros,
    /// After the last byte came in.
    pub answered: Micros,
}

impl Span {
    /// Creates a span from its two timestamps.
    pub const fn new(sent: Micros, answered: Micros) -> Self {
        Self { sent, answered }
    }
}

/// The outcome of a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// It is applied, as this operation.
    Acknowledged(Written),
    /// It is not applied, because of a version conflict.
    Conflict,
    /// It is not applied.
    Refused,
    /// It may or may not be applied.
    Unknown,
}

impl Outcome {
    /// Returns the operation of an acknowledged write.
    pub fn written(&self) -> Option<Written> {
        match self {
            Outcome::Acknowledged(written) => Some(*written),
            _ => None,
        }
    }

    /// Returns the outcome that a status means. Deleting a missing document is still an operation.
    pub fn of(status: u64, written: Option<Written>) -> Self {
        match (status, written) {
            (200 | 201 | 404, Some(written)) => Outcome::Acknowledged(written),
            (409, _) => Outcome::Conflict,
            (400..=499, _) => Outcome::Refused,
            _ => Outcome::Unknown,
        }
    }
}

/// The identity of an operation, and the version that it gave its document.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Written {
    /// Its sequence number.
    pub seq_no: i64,
    /// The term under which it was sequenced.
    pub primary_term: i64,
    /// The version of its document.
    pub version: i64,
}

impl Written {
    /// Reads `_seq_no`, `_primary_term` and `_version` of an answer or a hit.
    pub fn of(answer: &serde_json::Value) -> Option<Self> {
        let number = |name: &str| answer[name].as_i64();
        Some(Self {
            seq_no: number("_seq_no")?,
            primary_term: number("_primary_term")?,
            version: number("_version")?,
        })
    }
}

/// The clock of a run.
#[derive(Clone, Debug)]
pub struct RunClock(Time);

#[derive(Clone, Debug)]
enum Time {
    Real(Instant),
    Simulated(Arc<dyn SimTransport>, Duration),
}

impl RunClock {
    /// Starts the clock.
    pub fn start() -> Self {
        Self(Time::Real(Instant::now()))
    }

    /// Starts the clock, which may be that of a simulation.
    pub fn through(way: Arc<dyn SimTransport>) -> Self {
        let now = way.now();
        Self(Time::Simulated(way, now))
    }

    /// The time since the start.
    pub fn elapsed(&self) -> Duration {
        match &self.0 {
            Time::Real(began) => began.elapsed(),
            Time::Simulated(way, began) => way.now().saturating_sub(*began),
        }
    }

    /// The time since the start, in microseconds.
    pub fn now(&self) -> Micros {
        u64::try_from(self.elapsed().as_micros()).unwrap_or(Micros::MAX)
    }
}
