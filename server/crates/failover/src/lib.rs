//! Failover between clusters: indices that follow as one, and the moves of their writes.
//!
//! - *What it is*: groups and their moments, delayed and synchronous followers, standbys, leads, readiness, and the workflows of switchover,
//!   failback and rejoin.
//! - *Types to know*: [`groups`], [`group_api`], [`lead`], [`workflow`], [`wiring`].
//! - **Invariants**: with automatic failover, at most one cluster takes the writes of a group. A follower is called complete only on
//!   evidence. Every step of a workflow bears being repeated.
//! - *How it fails*: a leader that cannot reach a quorum or its synchronous follower refuses writes. A workflow retreats at its timeout.
//! - *How it is tested*: decisions by tables, transitions and the assessment by a model checker, the whole by the simulation and with three clusters in `cluster-tests`.
#![warn(missing_docs)]

mod activity;
mod allowlists;
mod assessment;
mod consents;
pub mod delay;
pub mod deleted;
pub mod followers;
pub mod force_merge;
pub mod group_api;
pub mod groups;
mod late_writes;
pub mod lead;
pub mod lost_writes;
#[cfg(test)]
mod model_check;
mod node_condition;
pub mod operations;
pub mod pair_operations;
pub mod pair_status;
mod peers;
pub mod promotions;
pub mod protect;
pub mod readiness;
pub mod rehearsal;
pub mod relay;
mod replaced_leader;
pub mod requests;
mod revocation;
pub mod shutdown;
pub mod standby;
pub mod synchronous;
mod two_leaders;
pub mod wiring;
pub mod workflow;

pub use assessment::faults::NodeCondition;
pub use peers::peer_feature_level;
