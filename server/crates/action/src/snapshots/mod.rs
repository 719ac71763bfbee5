//! Snapshots: the actions behind `_snapshot`, and the background work that carries them out.
//!
//! An action validates its request, commits a command and waits for the outcome. `jobs` derives the
//! work from the cluster state, so the work continues if the coordinating node or the cluster
//! manager dies.

mod copy_shard;
pub mod create;
pub mod delete;
mod encryption;
mod finish;
pub mod get;
mod jobs;
pub mod listings;
pub mod policies;
pub mod repositories;
pub mod restore;
pub mod restore_plan;
pub mod restrictions;
pub mod status;
pub mod verify;

pub use create::start_for_index;
pub use get::{SnapshotState, state_of};

use super::Services;
use super::ask::{STATS_TIMEOUT, ask};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::{Context, Error, NodeId, Result};
use tandem_indices::ShardKey;
use tandem_security::audit::{AuditedChange, ChangeOutcome};
use tandem_state::command::Command;
use tandem_state::command::snapshots::SnapshotCommand;
use tandem_state::snapshots::{Outcome, RepositoryMetadata, ShardSnapshotStats};
use tandem_state::{ClusterState, IndexOrigin};

/// The `version_id` of every snapshot: that of the OpenSearch version whose API is served.
pub const VERSION_ID: u32 = super::admin::create_index::VERSION_CREATED;

/// How long a request waits for the end of a snapshot, restore or deletion. The work goes on
/// afterwards.
const COMPLETION_LIMIT: Duration = Duration::from_secs(7 * 24 * 3_600);

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// Opens a repository and, if it is writable, reads the probe at this key.
    VerifyRepository(name: String, metadata: RepositoryMetadata, probe: Option<String>) -> (), "Snapshot/Verify" => "Snapshot/Done" {
        let repository = services.repositories.open(&services.cluster.state(), &name, &metadata).await?;
        if let Some(key) = probe {
            Box::pin(repository.check_probe(&key)).await?;
        }
        Ok(())
    }
    /// The statistics of the shards that the node is copying, by snapshot UUID, index name and
    /// shard.
    GetProgress -> Vec<((String, String, u32), ShardSnapshotStats)>, "Snapshot/Progress" => "Snapshot/Progress" {
        Ok(services.repositories.copies.lock().iter().map(|(shard, progress)| (shard.clone(), *progress.lock())).collect())
    }
    /// The snapshot or index from which the node's copy of a shard was recovered.
    GetOrigin(key: ShardKey) -> Option<IndexOrigin>, "Snapshot/Origin" => "Snapshot/Origin" {
        Ok(services.indices.recovery_progress(&key).and_then(|found| found.origin()))
    }
}

/// Starts the background work, once the node has joined its cluster.
pub fn start(services: &Services) {
    jobs::start(services);
    listings::start(services);
}

/// Asks a node from which snapshot or index its copy of a shard was recovered.
#[tandem_common::boxed]
pub async fn origin_of(
    services: &Services,
    context: &Context,
    node: &NodeId,
    key: ShardKey,
) -> Option<IndexOrigin> {
    ask(services, context, node, GetOrigin(key), STATS_TIMEOUT)
        .await
        .ok()?
}

/// Commits a command with a fresh timeout, because reading the repository may have used up the
/// request's.
async fn submit(
    services: &Services,
    context: &Context,
    command: SnapshotCommand,
) -> Result<Arc<ClusterState>> {
    services
        .cluster
        .submit(
            &with_time(context, context.timeout),
            Command::Snapshot(Box::new(command)),
        )
        .await
}

fn with_time(context: &Context, limit: Duration) -> Context {
    Context {
        warnings: context.warnings.clone(),
        ..context.within(limit)
    }
}

/// Waits until the snapshot, restore or deletion with this id has ended. This node must have
/// applied its start.
async fn completion(services: &Services, context: &Context, id: &str) -> Result<Outcome> {
    let ended = |state: &ClusterState| {
        let all = &state.snapshots;
        let runs = all.running.contains_key(id)
            || all.restores.contains_key(id)
            || all.deletions.contains_key(id);
        (!runs).then(|| all.outcome(id).cloned())
    };
    let outcome = services
        .cluster
        .wait_for(&with_time(context, COMPLETION_LIMIT), ended)
        .await
        .flatten();
    outcome.ok_or_else(|| Error::Timeout {
        reason: format!("the outcome of the snapshot operation [{id}] is not known on this node"),
    })
}

/// Audits the start of a restore that this node has applied, and its end when that comes.
pub fn audit_restore(services: &Services, context: &Context, id: &str) {
    let state = services.cluster.state();
    if state.security.is_none() {
        return;
    }
    context.audit.add_subject("restore", id);
    AuditedChange::begin(&state, context).end(ChangeOutcome::Started);
    let mut change = AuditedChange::begin(&state, context);
    let owned = services.clone();
    let context = context.clone();
    let id = id.to_owned();
    services.tasks.spawn("audit-restore", async move {
        let Ok(ended) = completion(&owned, &context, &id).await else {
            return;
        };
        change.add_number("audit_failed_shards", ended.failed_shards.into());
        change.end(if ended.error.is_none() && ended.failed_shards == 0 {
            ChangeOutcome::Success
        } else {
            ChangeOutcome::Failure
        });
    });
}

fn missing(repository: &str, snapshot: &str) -> Error {
    Error::named(
        "snapshot_missing_exception",
        404,
        format!("[{repository}:{snapshot}] is missing"),
    )
}
