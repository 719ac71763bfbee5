//! The cluster state, its commands and consensus, shard allocation, and the transport between nodes and clusters.
//!
//! This crate depends on openraft and the gRPC clients. It does not deal with documents, the engine or HTTP.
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
pub use coordination::discovery::{is_another_cluster, is_first_initial_node};
pub use coordination::lead;
pub use service::{ClusterConfig, ClusterService, DiscoveryConfig};
pub use state::{ClusterState, IndexMetadata};
