//! Settings of ingest pipelines.

pub(super) const LISTS: &[&[crate::settings::Definition]] = &[];
