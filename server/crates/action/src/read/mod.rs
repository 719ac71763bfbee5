//! Reading documents.

pub mod analyze;
pub(crate) mod can_match;
pub mod contexts;
pub(crate) mod copies;
pub mod count;
pub mod execute_script;
pub mod explain;
pub mod field_caps;
pub mod get;
pub mod light;
mod local_query;
mod lookups;
pub mod mget;
pub mod msearch;
mod permission;
pub mod phases;
pub mod point_in_time;
pub mod rank_eval;
pub mod replica_selection;
pub(crate) mod replicated;
pub mod scroll;
pub mod search;
pub mod search_shards;
pub mod shard_read;
mod shards;
pub mod term_vectors;
pub mod validate;
