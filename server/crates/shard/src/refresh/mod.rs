//! From the translog to the searcher: when operations are indexed, and when they become searchable.

pub(crate) mod backlog;
pub(crate) mod freshness;
mod idle;
mod indexing;
mod read_barrier;
mod schedule;
mod set_aside;
