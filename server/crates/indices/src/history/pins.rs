//! A registry of values pinned for remote readers. Each value is held under an id until it is released or idle for too long.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::env::rng;
use tandem_common::{Error, Result};

/// The limits and error messages of a registry.
pub(super) struct PinLimits {
    /// The maximum number of pins.
    pub(super) max: usize,
    /// A pin expires after this long without an access.
    pub(super) idle: Duration,
    /// The error message for a full registry, after the prefix `[max]`.
    pub(super) many: &'static str,
    /// The error message for an unknown or expired pin.
    pub(super) gone: &'static str,
}

/// Pinned values by id, each with the time of its last access.
pub struct Pins<T> {
    limits: PinLimits,
    inner: Mutex<BTreeMap<u64, (T, Instant)>>,
}

impl<T: Clone> Pins<T> {
    pub(super) fn new(limits: PinLimits) -> Self {
        Self { limits, inner: Mutex::default() }
    }

    /// Releases the pins that have reached the idle timeout.
    pub(crate) fn expire(&self) {
        self.expire_at(clock::now());
    }

    fn expire_at(&self, now: Instant) {
        self.inner.lock().retain(|_, (_, last)| now.saturating_duration_since(*last) < self.limits.idle);
    }

    /// Checks that the registry can take one more pin.
    ///
    /// # Errors
    /// [`Error::Rejected`] if the registry is full.
    pub(super) fn check_room(&self) -> Result<()> {
        self.expire();
        self.room_in(&self.inner.lock())
    }

    fn room_in(&self, inner: &BTreeMap<u64, (T, Instant)>) -> Result<()> {
        let PinLimits { max, many, .. } = self.limits;
        if inner.len() < max { Ok(()) } else { Err(Error::Rejected { reason: format!("[{max}] {many}") }) }
    }

    /// Pins a value and returns its id.
    ///
    /// # Errors
    /// [`Error::Rejected`] if the registry is full.
    pub(super) fn add(&self, value: T) -> Result<u64> {
        self.expire();
        let mut inner = self.inner.lock();
        self.room_in(&inner)?;
        let id = rng::next_u64();
        inner.insert(id, (value, clock::now()));
        Ok(id)
    }

    /// Returns a pinned value and resets its idle timer.
    ///
    /// # Errors
    /// [`Error::ShardNotReady`] if the value is no longer pinned.
    pub(super) fn get(&self, id: u64) -> Result<T> {
        let mut inner = self.inner.lock();
        let (value, last) = inner.get_mut(&id).ok_or_else(|| Error::ShardNotReady { reason: self.limits.gone.into() })?;
        *last = clock::now();
        Ok(value.clone())
    }

    /// Releases a pin.
    pub(super) fn remove(&self, id: u64) {
        self.inner.lock().remove(&id);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pins(max: usize) -> Pins<u32> {
        Pins::new(PinLimits { max, idle: Duration::from_secs(60), many: "things are kept", gone: "the thing is gone" })
    }

    #[test]
    fn an_idle_pin_expires() {
        let pins = pins(2);
        let before = clock::now();
        let id = pins.add(1).unwrap();
        pins.expire_at(before + Duration::from_secs(59));
        assert_eq!(pins.get(id).unwrap(), 1);
        pins.expire_at(clock::now() + Duration::from_secs(60));
        assert!(matches!(pins.get(id), Err(Error::ShardNotReady { reason }) if reason == "the thing is gone"));
    }

    #[test]
    fn a_full_registry_rejects_new_pins() {
        let pins = pins(1);
        let first = pins.add(1).unwrap();
        for refused in [pins.check_room(), pins.add(2).map(drop)] {
            assert!(matches!(refused, Err(Error::Rejected { reason }) if reason == "[1] things are kept"));
        }
        pins.remove(first);
        pins.check_room().unwrap();
        pins.add(2).unwrap();
    }
}
