//! The leader lease, and the two checks that a request has to pass.

use tandem_common::env::clock::Instant;
use tandem_common::planted;
use tandem_state::lead::{Blocked, Candidacy};

/// A leader lease, timed by the local node's clock. A later epoch or expiry compares greater.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Held {
    /// The epoch in which it is valid.
    pub epoch: u64,
    /// When it expires.
    pub until: Instant,
}

/// Checks that a node holds the leader lease, and returns its epoch.
///
/// # Errors
/// The reason why the node does not hold the leader lease.
pub fn may_serve(
    candidacy: Candidacy<'_>,
    held: Option<Held>,
    now: Instant,
) -> Result<u64, Blocked> {
    let epoch = candidacy.open_epoch()?;
    match held.filter(|held| held.epoch == epoch) {
        None => Err(Blocked::Opening),
        Some(held) if now >= held.until => Err(Blocked::Expired),
        Some(_) => Ok(epoch),
    }
}

/// Checks that a write may be acknowledged. Call it after the write's last wait. `is_complete`
/// means that the other candidate is known to have the write.
///
/// # Errors
/// The leader lease is not held, or the other candidate could take over without the write.
pub fn may_acknowledge(
    candidacy: Candidacy<'_>,
    held: Option<Held>,
    now: Instant,
    is_complete: bool,
) -> Result<u64, Blocked> {
    let mut serves = may_serve(candidacy, held, now);
    planted!(LeadCheckedBeforeWait, serves = Ok(candidacy.record().epoch));
    let epoch = serves?;
    if is_complete || !candidacy.other_may_be_in_sync() {
        Ok(epoch)
    } else {
        Err(Blocked::StandbyInSync)
    }
}
