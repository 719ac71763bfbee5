//! Bootstraps a follower shard: takes a retention lease on the leader, copies the files of a pinned commit, and opens the shard.

use super::copy::Copying;
use super::pace::Pace;
use super::progress::RecoveryProgress;
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::command::PauseReplication;
use tandem_cluster::state::{ClusterState, ReplicationState};
use tandem_cluster::transport::RemoteClusters;
use tandem_cluster::{ClusterService, Command, IndexMetadata};
use tandem_common::env::clock;
use tandem_common::{Action, Backoff, Context, Error, IndexUuid, Result};
use tandem_engine::shard::{IndexShard, OpenShard};
use tandem_proto::history as wire;

/// The waits between attempts double from here …
const RETRY_FIRST: Duration = Duration::from_millis(500);
/// … up to here.
const RETRY_MAX: Duration = Duration::from_secs(10);
/// Up to this much is added to each.
const RETRY_SPREAD: Duration = Duration::from_millis(250);
/// So often what arrived damaged is copied again before the copy has failed.
const DAMAGED_MAX: usize = 3;
/// How long the leader may take to say whether it has an index.
const DESCRIBE_LIMIT: Duration = Duration::from_secs(10);
const ACTION: Action = Action("indices:data/read/plugins/replication/file_chunk");

/// Where a copy comes from.
pub struct Source<'a> {
    /// The connection.
    pub alias: &'a str,
    /// The leader index.
    pub index: &'a str,
    /// Its identity.
    pub uuid: &'a IndexUuid,
    /// The follower index.
    pub follower: &'a IndexMetadata,
    /// The shard.
    pub shard: u32,
}

/// The id of the lease that a follower shard holds on its leader. It names the follower's cluster and index by identity, so
/// that two followers of equal names do not share one.
pub fn lease_id(state: &ClusterState, follower: &IndexMetadata, shard: u32) -> String {
    format!("replication:{}:{}:[{}/{}][{shard}]", state.cluster_name, state.cluster_uuid, follower.name, follower.uuid)
}

/// The `source` of such a lease.
pub fn lease_source(state: &ClusterState) -> String {
    format!("replication:{}:{}", state.cluster_name, state.cluster_uuid)
}

/// Copies a shard from its leader and opens it. Tries again while the cause may pass; otherwise the replication is marked
/// failed, with which the index goes, and this waits for its end.
#[tandem_common::boxed]
pub async fn copy(
    cluster: &ClusterService,
    remotes: &RemoteClusters,
    source: &Source<'_>,
    open: &(dyn Fn() -> Result<OpenShard> + Sync),
    (progress, pace): (&RecoveryProgress, &Pace),
) -> Result<Arc<IndexShard>> {
    let mut backoff = Backoff::new(RETRY_FIRST, RETRY_MAX, RETRY_SPREAD);
    let mut damaged = 0;
    loop {
        let error = match attempt(cluster, remotes, source, open, (progress, pace)).await {
            Ok(shard) => return Ok(shard),
            Err(error) => error,
        };
        tracing::warn!(index = source.follower.name, shard = source.shard, %error, "copying a shard from its leader failed");
        let state = cluster.state();
        let entry = state.replications.get(&source.follower.name).filter(|entry| entry.follows(source.follower));
        damaged += usize::from(matches!(error, Error::Corrupt { .. }));
        let may_pass = error.is_retryable() || (matches!(error, Error::Corrupt { .. }) && damaged < DAMAGED_MAX);
        if let Some(entry) = entry.filter(|_| !may_pass) {
            let error =
                if leader_is_gone(&state, remotes, source).await { Error::IndexNotFound { index: source.index.to_owned() } } else { error };
            let pause = PauseReplication {
                follower_index: source.follower.name.clone(),
                state: ReplicationState::Failed,
                reason: error.to_string(),
                epoch: Some(entry.epoch),
            };
            match cluster.submit(&Context::background(ACTION), Command::PauseReplication(pause)).await {
                Ok(_) => std::future::pending().await,
                Err(refused) => tracing::warn!(index = source.follower.name, %refused, "the failure could not be recorded"),
            }
        }
        clock::sleep(backoff.step()).await;
    }
}

/// Whether the leader says that it no longer has the index: with one that goes its files go, and then reading them fails in any way.
async fn leader_is_gone(state: &ClusterState, remotes: &RemoteClusters, source: &Source<'_>) -> bool {
    let Ok(remote) = remotes.get(state, source.alias) else { return false };
    let request = wire::DescribeIndexRequest { index: source.index.to_owned() };
    matches!(remote.describe_index(request, DESCRIBE_LIMIT).await, Err(Error::IndexNotFound { .. }))
}

async fn attempt(
    cluster: &ClusterService,
    remotes: &RemoteClusters,
    source: &Source<'_>,
    open: &(dyn Fn() -> Result<OpenShard> + Sync),
    (progress, pace): (&RecoveryProgress, &Pace),
) -> Result<Arc<IndexShard>> {
    let state = cluster.state();
    let remote = remotes.get(&state, source.alias)?;
    let shard = wire::ShardRef { index: source.index.to_owned(), index_uuid: source.uuid.to_string(), shard: source.shard };
    let calls = remote.calls().await?;
    let copying = Copying { calls: &calls, shard, open, progress, pace };
    progress.comes_from_leader();
    let copied = copying.run(lease_id(&state, source.follower, source.shard), lease_source(&state), false).await;
    remote.noted(&calls, copied).await
}
