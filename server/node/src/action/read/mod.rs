//! Reading documents.

pub mod analyze;
pub(in crate::action) mod contexts;
pub(in crate::action) mod copies;
pub mod count;
pub mod get;
pub mod light;
mod local_query;
pub mod mget;
pub mod phases;
pub mod replica_selection;
pub mod search;
pub mod search_shards;
mod shards;
