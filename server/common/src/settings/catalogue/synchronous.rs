//! Settings of synchronous followers.

pub(super) const LISTS: &[&[crate::settings::Definition]] = &[];
