//! Settings of forwarded writes.

pub(super) const LISTS: &[&[crate::settings::Definition]] = &[];
