//! Cluster coordination: discovery, bootstrap, joining, fault detection and node leases.
//!
//! - *What it is*: the background tasks of [`crate::ClusterService`].
//! - *Types to know*: [`formation`] and [`voters`], which are pure decisions; [`lease::Lease`].
//! - **Invariants**: only the first configured node bootstraps a cluster, and only while no peer
//!   knows of one. A node never joins a cluster that its data does not belong to. The voters change
//!   one committed step at a time.
//! - *How it fails*: tasks retry; a request that needs a cluster manager is told that there is
//!   none.
//! - *How it is tested*: decisions by tables, the rest with several processes.

pub(crate) mod contacts;
mod departure;
pub(crate) mod discovery;
pub(crate) mod duties;
pub(crate) mod fault_detection;
pub(crate) mod formation;
pub mod lead;
pub(crate) mod lease;
pub(crate) mod quorum;
pub(crate) mod rejoin;
mod rollback_check;
pub(crate) mod voters;
