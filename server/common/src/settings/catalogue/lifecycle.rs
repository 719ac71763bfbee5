//! Settings of index state management.

pub(super) const LISTS: &[&[crate::settings::Definition]] = &[];
