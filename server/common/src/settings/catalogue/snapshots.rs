//! Settings of snapshots.

pub(super) const LISTS: &[&[crate::settings::Definition]] = &[];
