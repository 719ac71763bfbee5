//! How the nodes of a cluster find each other, agree on the cluster state, and call each other.
//!
//! - *What it is*: `transport` connects, `raft` wraps openraft, `coordination` discovers, joins and
//!   detects faults, and `service` is the handle to all of it.
//! - *Types to know*: [`ClusterService`], [`transport::RemoteClusters`].
//! - **Invariants**: only a command that Raft has committed changes the state. Nothing here knows
//!   documents, shards' files or HTTP.
//! - *How it fails*: a call without a cluster manager waits until its deadline, and then says so.
//! - *How it is tested*: unit tests, and whole clusters in the simulation.
#![warn(missing_docs)]

mod coordination;
mod disk_health;
mod overload;
mod raft;
pub mod service;
pub mod transport;

pub use coordination::discovery::{is_another_cluster, is_first_initial_node};
pub use coordination::lead;
pub use disk_health::DiskHealth;
pub use raft::offline;
pub use service::{ClusterConfig, ClusterService, DiscoveryConfig};
