//! Settings of automatic failover.

pub(super) const LISTS: &[&[crate::settings::Definition]] = &[];
