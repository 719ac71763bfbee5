//! Tests of whole searches on small indices.

mod expansions;
pub(crate) mod fast_paths;
pub(crate) mod field_types;
pub(crate) mod paging;
pub(crate) mod pruning;
mod recorded_searches;
pub(crate) mod searches;
mod skipping;
