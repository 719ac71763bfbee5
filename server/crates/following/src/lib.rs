//! Cross-cluster replication: one index follows one source.
//!
//! - *What it is*: the API that starts, pauses and promotes follower indices, and the tasks that
//!   pull from their leaders.
//! - *Types to know*: [`CcrServices`], [`Source`], [`api`], [`follower`], [`leader`].
//! - **Invariants**: a follower index takes writes only from its shard tasks. Operations arrive in
//!   the leader's order, with its sequence numbers and op terms. Which node runs a task is derived
//!   from the cluster state, never stored.
//! - *How it fails*: transient errors are retried with backoff; others pause the index with a
//!   reason.
//! - *How it is tested*: pure parts by unit tests, the whole with two clusters in `cluster-tests`.
#![warn(missing_docs)]

pub mod analysis;
pub mod api;
mod autofollow;
pub mod bulk;
mod bulk_tasks;
pub mod calls;
pub mod catch_up;
pub mod changes;
pub mod definitions;
pub mod drain;
pub mod follow_progress;
pub mod follower;
mod inquiry;
pub mod leader;
pub mod lineage;
pub mod mapping_trial;
pub mod names;
mod native;
pub mod overrides;
mod pinned_searcher;
pub mod promote;
mod reports;
pub mod requests;
pub mod resync;
pub mod retired;
pub mod roles;
pub mod rule_progress;
pub mod rules;
pub mod sections;
mod services;
pub mod shard_loop;
pub mod stats;
pub mod status;
pub mod streams;
pub mod verify;
pub mod withheld;
pub mod write_aliases;

pub use native::Native;
pub use services::{
    CcrServices, FailoverHooks, InSyncSet, PromotionSafety, Sink, Source, StatusSections,
    SyncStateCache, SyncStateReports, SynchronousRules,
};

/// Starts the tasks that follow indices and carry out auto-follow rules.
pub fn start(services: &CcrServices) {
    follower::start(services);
    autofollow::start(services);
}
