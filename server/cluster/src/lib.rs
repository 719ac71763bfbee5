//! The cluster state, its commands and consensus, shard allocation, and the transport between nodes and clusters.
//!
//! Knows openraft and gRPC clients. Knows nothing of documents, of the engine, or of HTTP.
#![warn(missing_docs)]

pub mod allocation;
pub mod command;
mod coordination;
pub mod document_routing;
mod facts;
pub mod index_names;
mod nesting;
mod raft;
pub mod service;
pub mod settings;
pub mod state;
pub mod transport;

pub use command::Command;
pub use coordination::discovery::is_another_cluster;
pub use coordination::lead;
pub use service::{ClusterConfig, ClusterService, DiscoveryConfig};
pub use state::{ClusterState, IndexMetadata};
