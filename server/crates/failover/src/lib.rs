//! Failover between clusters: indices that follow as one, and the changes of their leader.
//!
//! - *What it is*: one module for each subject. Each uses only those before it: `peers` (calls
//!   between clusters), [`group`] (following as one, synchronously or delayed), [`election`]
//!   (automatic failover), [`forwarding`], [`recovery`] (lost writes and deleted indices),
//!   [`observe`] (readiness and status), [`drill`], [`admin`] (defining and promoting a group),
//!   [`switchover`], and [`pair`].
//! - *Types to know*: [`admin::GroupRequest`], [`switchover::OperationRequest`], [`wiring::HOOKS`].
//! - **Invariants**: with automatic failover, at most one cluster takes the writes of a group. A
//!   follower is called in sync only on evidence. Every step of a workflow is idempotent.
//! - *How it fails*: a leader that cannot reach a quorum or its synchronous follower refuses
//!   writes. A workflow rolls back at its timeout.
//! - *How it is tested*: decisions by tables, transitions and the assessment by a model checker,
//!   the whole by the simulation and with three clusters in `cluster-tests`.
#![warn(missing_docs)]

pub mod admin;
pub mod drill;
pub mod election;
pub mod forwarding;
pub mod group;
#[cfg(test)]
mod model_check;
pub mod observe;
pub mod pair;
mod peers;
pub mod recovery;
pub mod switchover;
pub mod wiring;

pub use tandem_protection::faults::NodeCondition;
