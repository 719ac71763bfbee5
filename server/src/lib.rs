//! Tandem: a search cluster with cross-cluster replication.
//!
//! The top crate: the APIs (`rest`, `grpc`), the command line, and [`Server`], a node with its
//! listeners. Below it, `tandem_node` runs the actions, `tandem_cluster` replicates the cluster
//! state with Raft, `tandem_shard` stores the shards, and `tandem_common` has the shared types.
#![warn(missing_docs)]

mod addresses;
mod allocator;
mod container;
mod grpc;
mod identity;
mod invitation;
pub mod logging;
mod run;
mod security;
mod server;

pub use allocator::{ALLOCATOR, Allocator};
pub use run::main;
pub use server::Server;
