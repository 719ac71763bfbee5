//! The API for recovering from an outage or a mistake: promoting followers, verifying them, and
//! getting back what replication has set aside.

pub(super) mod deleted;
pub(super) mod lost_writes;
pub(super) mod metrics;
pub(super) mod promote;
pub(super) mod promotions;
pub(super) mod retired;
pub(super) mod verify;
