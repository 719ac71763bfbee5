//! Settings of data streams, resizing and workload management.

pub(super) const LISTS: &[&[crate::settings::Definition]] = &[];
