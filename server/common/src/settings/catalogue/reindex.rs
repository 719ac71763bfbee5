//! Settings of reindex.

pub(super) const LISTS: &[&[crate::settings::Definition]] = &[];
