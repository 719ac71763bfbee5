//! A registry of values pinned for remote readers. Each value is held under an id until it is
//! released or idle for too long.
//!
//! A reader that is cancelled, killed or cut off releases nothing, and its pins must not keep
//! others out until they expire. So a new pin replaces the earlier one of its holder, and in a full
//! registry that of a holder which has stopped keeping it alive.

use crate::ShardKey;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::env::rng;
use tandem_common::{Error, Result};

/// How often a holder that keeps its pin alive accesses it.
pub(super) const KEEP_ALIVE: Duration = Duration::from_secs(2);
/// After this long without an access, such a pin gives way to a new one.
const SILENCE_MAX: Duration = Duration::from_secs(10);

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

/// The recovery target that a value is pinned for.
#[derive(Clone, Debug)]
pub(super) struct Holder {
    /// The shard, and the id of the target's retention lease. A target makes one attempt at a time.
    pub(super) id: (ShardKey, String),
    /// Whether it accesses its pin every [`KEEP_ALIVE`].
    pub(super) keeps_alive: bool,
}

struct Pin<T> {
    value: T,
    accessed: Instant,
    holder: Option<Holder>,
}

/// Pinned values by id.
pub struct Pins<T> {
    limits: PinLimits,
    inner: Mutex<BTreeMap<u64, Pin<T>>>,
}

impl<T: Clone> Pins<T> {
    pub(super) fn new(limits: PinLimits) -> Self {
        Self {
            limits,
            inner: Mutex::default(),
        }
    }

    /// Releases the pins that have reached the idle timeout.
    pub(crate) fn expire(&self) {
        self.expire_at(clock::now());
    }

    fn expire_at(&self, now: Instant) {
        self.inner
            .lock()
            .retain(|_, pin| now.saturating_duration_since(pin.accessed) < self.limits.idle);
    }

    /// Makes room for a pin of `holder`, before its value is built.
    ///
    /// # Errors
    /// [`Error::Rejected`] if the registry is full.
    pub(super) fn make_room(&self, holder: &Holder) -> Result<()> {
        self.expire();
        self.make_room_in(&mut self.inner.lock(), Some(holder), clock::now())
    }

    fn make_room_in(
        &self,
        inner: &mut BTreeMap<u64, Pin<T>>,
        holder: Option<&Holder>,
        now: Instant,
    ) -> Result<()> {
        let PinLimits { max, many, .. } = self.limits;
        inner.retain(|_, pin| {
            pin.holder
                .as_ref()
                .zip(holder)
                .is_none_or(|(earlier, holder)| earlier.id != holder.id)
        });
        if inner.len() < max {
            return Ok(());
        }
        let kept_alive = inner
            .iter()
            .filter(|(_, pin)| pin.holder.as_ref().is_some_and(|holder| holder.keeps_alive));
        let quietest = kept_alive.map(|(id, pin)| (pin.accessed, *id)).min();
        let abandoned = quietest
            .filter(|(accessed, _)| now.saturating_duration_since(*accessed) >= SILENCE_MAX);
        let (_, id) = abandoned.ok_or_else(|| Error::Rejected {
            reason: format!("[{max}] {many}"),
        })?;
        inner.remove(&id);
        Ok(())
    }

    /// Pins a value and returns its id.
    ///
    /// # Errors
    /// [`Error::Rejected`] if the registry is full.
    pub(super) fn add(&self, value: T, holder: Option<Holder>) -> Result<u64> {
        self.expire();
        let mut inner = self.inner.lock();
        let accessed = clock::now();
        self.make_room_in(&mut inner, holder.as_ref(), accessed)?;
        let id = rng::next_u64();
        inner.insert(
            id,
            Pin {
                value,
                accessed,
                holder,
            },
        );
        Ok(id)
    }

    /// Returns a pinned value and resets its idle timer.
    ///
    /// # Errors
    /// [`Error::ShardNotReady`] if the value is no longer pinned.
    pub(super) fn get(&self, id: u64) -> Result<T> {
        let mut inner = self.inner.lock();
        let pin = inner.get_mut(&id).ok_or_else(|| Error::ShardNotReady {
            reason: self.limits.gone.into(),
        })?;
        pin.accessed = clock::now();
        Ok(pin.value.clone())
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
        Pins::new(PinLimits {
            max,
            idle: Duration::from_secs(60),
            many: "things are kept",
            gone: "the thing is gone",
        })
    }

    fn holder(lease: &str, keeps_alive: bool) -> Holder {
        Holder {
            id: ((tandem_common::IndexUuid("u".into()), 0), lease.to_owned()),
            keeps_alive,
        }
    }

    #[test]
    fn an_idle_pin_expires() {
        let pins = pins(2);
        let before = clock::now();
        let id = pins.add(1, None).unwrap();
        pins.expire_at(before + Duration::from_secs(59));
        assert_eq!(pins.get(id).unwrap(), 1);
        pins.expire_at(clock::now() + Duration::from_secs(60));
        assert!(
            matches!(pins.get(id), Err(Error::ShardNotReady { reason }) if reason == "the thing is gone")
        );
    }

    #[test]
    fn a_full_registry_rejects_new_pins() {
        let pins = pins(1);
        let first = pins.add(1, None).unwrap();
        for refused in [
            pins.make_room(&holder("a", true)),
            pins.add(2, None).map(drop),
        ] {
            assert!(
                matches!(refused, Err(Error::Rejected { reason }) if reason == "[1] things are kept")
            );
        }
        pins.remove(first);
        pins.add(2, None).unwrap();
    }

    #[test]
    fn a_new_attempt_replaces_the_pin_of_the_last() {
        let pins = pins(2);
        let [first, other, second] =
            ["a", "b", "a"].map(|lease| pins.add(1, Some(holder(lease, false))).unwrap());
        assert_eq!(
            [first, other, second].map(|id| pins.get(id).is_ok()),
            [false, true, true]
        );
    }

    #[test]
    fn a_pin_gives_way_only_when_its_holder_has_stopped_keeping_it_alive() {
        let pins = pins(2);
        let before = clock::now();
        let [files, delta] = [holder("files", false), holder("delta", true)]
            .map(|holder| pins.add(1, Some(holder)).unwrap());
        let make_room =
            |now| pins.make_room_in(&mut pins.inner.lock(), Some(&holder("next", true)), now);
        assert!(make_room(before + SILENCE_MAX / 2).is_err());
        make_room(clock::now() + SILENCE_MAX).unwrap();
        assert_eq!([files, delta].map(|id| pins.get(id).is_ok()), [true, false]);
    }
}
