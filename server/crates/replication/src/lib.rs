//! Cross-cluster replication.
//!
//! - *What it is*: the API that starts, pauses and promotes follower indices, and the tasks that pull from their leaders.
//! - *Types to know*: [`CcrServices`], [`api`], [`follower`], [`leader`].
//! - **Invariants**: a follower index takes writes only from its shard tasks. Operations arrive in the leader's order, with its sequence
//!   numbers and op terms. Which node runs a task is derived from the cluster state, never stored.
//! - *How it fails*: transient errors are retried with backoff; others pause the index with a reason.
//! - *How it is tested*: pure parts by unit tests, the whole with two clusters in `cluster-tests`.
#![warn(missing_docs)]

mod activity;
mod analysis;
pub mod api;
pub mod bridge;
pub mod bulk;
mod bulk_tasks;
mod definitions;
pub mod delay;
pub mod deleted;
mod drain;
mod follow_progress;
pub mod follower;
pub mod followers;
pub mod groups;
pub mod lead;
pub mod leader;
mod lineage;
mod mapping_trial;
mod names;
pub mod operations;
mod overrides;
pub mod promote;
pub mod readiness;
pub mod requests;
mod resync;
pub mod retired;
mod roles;
pub mod rule_progress;
pub mod rules;
pub mod sections;
mod services;
pub mod standby;
pub mod stats;
pub mod status;
pub mod synchronous;
pub mod verify;
mod workflow;
mod write_aliases;

pub use services::CcrServices;

use std::sync::Arc;
use std::time::Duration;
use tandem_action::Services;
use tandem_common::{Action, Context, Error, IndexUuid, Result, Subject};
use tandem_shard::IndexShard;
use tandem_state::ClusterState;

/// How long a shard-level request waits for the primary to become active.
const PRIMARY_WAIT: Duration = Duration::from_secs(10);

/// Waits until the local primary of a shard is active, and returns it. This node may learn of the assignment later than the requester.
///
/// # Errors
/// The primary is not active in time, or the index is gone.
async fn primary_here(services: &Services, state: &ClusterState, uuid: &IndexUuid, shard: u32) -> Result<Arc<IndexShard>> {
    let index = state.index_by_uuid(uuid).ok_or_else(|| Error::IndexNotFound { index: uuid.to_string() })?;
    let context = Context::with_timeout(Subject::Node, Action("internal:replication/primary"), PRIMARY_WAIT);
    services.indices.primary(&context, index, shard).await
}
