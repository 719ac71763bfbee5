//! Settings of replication groups.

pub(super) const LISTS: &[&[crate::settings::Definition]] = &[];
