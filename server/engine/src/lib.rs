//! The engine of one shard copy: text analysis, the log, the index, and search.
//!
//! This crate works with tantivy and local files. It does not depend on other nodes, HTTP, gRPC or the cluster state.
#![warn(missing_docs)]

pub mod analysis;
pub mod script;
pub mod search;
pub mod shard;
