//! Settings of logs.

pub(super) const LISTS: &[&[crate::settings::Definition]] = &[];
