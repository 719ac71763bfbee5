//! Limits on one kind of memory for a whole node, such as request bodies or aggregations.
//!
//! A [`super::Budget`] notices memory after it is allocated, and ends with its request. A breaker
//! refuses memory before it is allocated, and counts it for as long as its [`Reservation`] lives.
//! It never unwinds, and needs no counting allocator.

use crate::error::Error;
use crate::units::format_bytes;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

/// The sum of the reservations of one kind. Each call names the limit, since that may be a dynamic
/// setting.
#[derive(Debug, Default)]
pub struct Breaker {
    used: AtomicU64,
    taken: AtomicU64,
    refused: AtomicU64,
}

/// The statistics of a [`Breaker`]. All fields except `refused` are in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemoryUse {
    /// In use now.
    pub used: u64,
    /// The cumulative total of all reservations.
    pub taken: u64,
    /// The limit; `u64::MAX` if unlimited.
    pub limit: u64,
    /// How many requests were refused.
    pub refused: u64,
}

/// Memory that would exceed a limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Excess {
    /// The bytes that would be in use.
    pub wanted: u64,
    /// The bytes that may be.
    pub limit: u64,
}

impl Breaker {
    /// Returns the bytes that are reserved now.
    pub fn used(&self) -> u64 {
        self.used.load(Relaxed)
    }

    /// Fails as [`Reservation::grow`] would now, but reserves nothing.
    ///
    /// # Errors
    /// The bytes do not fit.
    pub fn check(&self, bytes: u64, limit: u64) -> Result<(), Excess> {
        let wanted = self.used().saturating_add(bytes);
        if wanted <= limit {
            Ok(())
        } else {
            Err(self.refuse(wanted, limit))
        }
    }

    /// Returns the statistics, with the limit that is in force.
    pub fn stats(&self, limit: u64) -> MemoryUse {
        MemoryUse {
            used: self.used(),
            taken: self.taken.load(Relaxed),
            limit,
            refused: self.refused.load(Relaxed),
        }
    }

    fn refuse(&self, wanted: u64, limit: u64) -> Excess {
        self.refused.fetch_add(1, Relaxed);
        Excess { wanted, limit }
    }
}

/// Bytes that count against a [`Breaker`] until this is dropped.
#[derive(Debug)]
pub struct Reservation {
    breaker: Arc<Breaker>,
    bytes: AtomicU64,
}

impl Reservation {
    /// Creates an empty reservation.
    pub fn new(breaker: &Arc<Breaker>) -> Self {
        Self {
            breaker: Arc::clone(breaker),
            bytes: AtomicU64::new(0),
        }
    }

    /// Returns the breaker that it counts against.
    pub fn breaker(&self) -> &Arc<Breaker> {
        &self.breaker
    }

    /// Returns the bytes that are reserved.
    pub fn bytes(&self) -> u64 {
        self.bytes.load(Relaxed)
    }

    /// Reserves `bytes` more.
    ///
    /// # Errors
    /// The breaker would exceed `limit`. Nothing is reserved.
    pub fn grow(&self, bytes: u64, limit: u64) -> Result<(), Excess> {
        let fits = |used: u64| used.checked_add(bytes).filter(|wanted| *wanted <= limit);
        self.breaker
            .used
            .fetch_update(Relaxed, Relaxed, fits)
            .map_err(|used| self.breaker.refuse(used.saturating_add(bytes), limit))?;
        self.breaker.taken.fetch_add(bytes, Relaxed);
        self.bytes.fetch_add(bytes, Relaxed);
        Ok(())
    }

    /// Releases up to `bytes`.
    pub fn shrink(&mut self, bytes: u64) {
        let bytes = bytes.min(self.bytes());
        *self.bytes.get_mut() -= bytes;
        self.breaker.used.fetch_sub(bytes, Relaxed);
    }

    /// Takes over the bytes of another reservation of the same breaker.
    pub fn join(&mut self, mut other: Reservation) {
        *self.bytes.get_mut() += std::mem::take(other.bytes.get_mut());
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.shrink(u64::MAX);
    }
}

impl Excess {
    /// Returns OpenSearch's `circuit_breaking_exception`. `data` is what the memory was for, and
    /// `setting` what raises the limit.
    pub fn error(self, breaker: &str, data: &str, setting: Option<&str>) -> Error {
        let [wanted, limit] =
            [self.wanted, self.limit].map(|bytes| format!("{bytes}/{}", format_bytes(bytes)));
        let advice = setting
            .map(|key| format!(". This limit can be set by changing the [{key}] setting."))
            .unwrap_or_default();
        let reason = format!(
            "[{breaker}] Data too large, data for [<{data}>] would be [{wanted}], which is larger than the limit of [{limit}]{advice}"
        );
        Error::CircuitBreaking {
            reason,
            bytes_wanted: self.wanted,
            bytes_limit: self.limit,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_reserves_nothing_and_a_drop_releases_everything() {
        let breaker = Arc::new(Breaker::default());
        let mut first = Reservation::new(&breaker);
        let second = Reservation::new(&breaker);
        assert_eq!(
            (first.grow(60, 100), second.grow(40, 100)),
            (Ok(()), Ok(()))
        );
        assert_eq!(
            second.grow(1, 100),
            Err(Excess {
                wanted: 101,
                limit: 100
            })
        );
        first.join(second);
        assert_eq!((first.bytes(), breaker.used()), (100, 100));
        drop(first);
        assert_eq!(
            breaker.stats(100),
            MemoryUse {
                used: 0,
                taken: 100,
                limit: 100,
                refused: 1
            }
        );
    }
}
