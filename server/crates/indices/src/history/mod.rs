//! Serves a shard's history to replicas and followers: the files of a pinned commit, operations and
//! retention leases.
//!
//! - *What it is*: the serving side, with one function per RPC.
//! - *Types to know*: [`pins::Pins`], [`confirmations::ShardFollowers`].
//! - **Invariants**: only operations at or below the global checkpoint leave the shard. A retention
//!   lease is on disk before it is acknowledged.
//! - *How it fails*: with distinct errors for history that is not retained, a history mismatch and
//!   a missing index.
//! - *How it is tested*: with two clusters.

pub mod confirmations;
pub mod deltas;
pub mod digests;
pub mod files;
pub mod follower_levels;
pub mod guard;
mod heartbeats;
pub mod leases;
pub mod operations;
pub mod packed_vectors;
mod pins;
pub mod reads;
pub mod remote_delta;
pub mod stream;
mod window;

use super::IndicesService;
use guard::Need;
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_cluster::transport::HistoryCalls;
use tandem_common::env::clock;
use tandem_common::{Context, Error, Result, Subject, Tasks, ids};
use tandem_proto::history as wire;
use tandem_security::access::AccessControl;
use tandem_shard::IndexShard;
use tandem_state::ClusterState;

/// How long a request waits for a primary that has started but is not active yet.
const ACTIVATION_WAIT: Duration = Duration::from_secs(5);

/// What a node needs to serve history. Cheap to clone.
#[derive(Clone)]
pub struct HistoryServices {
    /// Tells where a primary is.
    pub cluster: ClusterService,
    /// The shard copies of this node.
    pub indices: Arc<IndicesService>,
    /// The checkpoints that follower clusters have confirmed to the primaries of this node.
    pub confirmations: Arc<confirmations::Confirmations>,
    /// Checks the permissions of followers.
    pub access: AccessControl,
    /// Runs the streams.
    pub tasks: Tasks,
}

/// Checks the caller's permission. Then returns a client for forwarding the request, if the shard's
/// primary is on another node. Requests from nodes of this cluster are never forwarded, because
/// those nodes do their own routing.
fn elsewhere(
    services: &HistoryServices,
    context: &Context,
    shard: Option<&wire::ShardRef>,
    need: Need,
) -> Result<Option<HistoryCalls>> {
    guard::check(&services.access, context, shard, need)?;
    if context.subject == Subject::Node {
        return Ok(None);
    }
    let Some(shard) = shard else { return Ok(None) };
    let state = services.cluster.state();
    require_followable(&state, shard)?;
    let uuid = ids::IndexUuid(shard.index_uuid.clone());
    let primary = state
        .primary(&uuid, shard.shard)
        .filter(|copy| copy.is_started());
    let node = primary
        .and_then(|copy| copy.node.as_ref())
        .filter(|node| **node != services.cluster.local_node().id);
    match node.and_then(|node| state.nodes.get(node)) {
        Some(node) => services
            .cluster
            .peers()
            .history(&node.transport_address)
            .map(Some),
        None => Ok(None),
    }
}

/// Refuses an index whose history other clusters must not get, although its stores may be open.
fn require_followable(state: &ClusterState, shard: &wire::ShardRef) -> Result<()> {
    let uuid = ids::IndexUuid(shard.index_uuid.clone());
    if state.retired.contains_key(&uuid) {
        return Err(Error::IndexNotFound {
            index: shard.index.clone(),
        });
    }
    if let Some(index) = state
        .index_by_uuid(&uuid)
        .filter(|index| !state.is_replicable(index))
    {
        return Err(Error::IndexClosed {
            index: index.name.clone(),
            uuid,
        });
    }
    Ok(())
}

/// Returns the key of the shard in a request, using the index UUID.
fn shard_key(shard: Option<&wire::ShardRef>) -> super::ShardKey {
    shard.map_or_else(
        || (ids::IndexUuid(String::new()), 0),
        |shard| (ids::IndexUuid(shard.index_uuid.clone()), shard.shard),
    )
}

/// Returns a pinned value only if it was pinned for the shard in the request, because permissions
/// were checked for that shard.
fn pinned_for<T>((key, value): (super::ShardKey, T), shard: Option<&wire::ShardRef>) -> Result<T> {
    if shard.is_some() && shard_key(shard) != key {
        return Err(Error::illegal_argument("the pin belongs to another shard"));
    }
    Ok(value)
}

/// As [`active_shard`], but waits for a primary that the cluster state already shows as started on
/// this node.
#[tandem_common::boxed]
async fn shard_of(
    services: &HistoryServices,
    context: &Context,
    shard: Option<&wire::ShardRef>,
) -> Result<Arc<IndexShard>> {
    match active_shard(&services.indices, &services.cluster.state(), shard) {
        Err(Error::ShardNotReady { .. }) => {}
        found => return found,
    }
    let waiting = Context {
        deadline: context.deadline.min(clock::now() + ACTIVATION_WAIT),
        ..context.clone()
    };
    // If the wait fails, the lookup that follows reports the reason.
    services
        .indices
        .serving(&waiting, &shard_key(shard))
        .await
        .ok();
    active_shard(&services.indices, &services.cluster.state(), shard)
}

/// Returns the active local primary of the shard in a request, looked up by index UUID.
fn active_shard(
    indices: &IndicesService,
    state: &ClusterState,
    shard: Option<&wire::ShardRef>,
) -> Result<Arc<IndexShard>> {
    let shard = shard.ok_or_else(|| Error::illegal_argument("the shard is missing"))?;
    let uuid = ids::IndexUuid(shard.index_uuid.clone());
    let Some(index) = state.index_by_uuid(&uuid) else {
        return Err(Error::IndexNotFound {
            index: shard.index.clone(),
        });
    };
    if !state.needs_open_stores(index, shard.shard) && state.is_retired(index) {
        return Err(Error::IndexNotFound {
            index: shard.index.clone(),
        });
    } else if !state.needs_open_stores(index, shard.shard) {
        return Err(Error::IndexClosed {
            index: index.name.clone(),
            uuid,
        });
    }
    if shard.shard >= index.number_of_shards() {
        return Err(Error::illegal_argument(format!(
            "index [{}] has no shard [{}]",
            index.name, shard.shard
        )));
    }
    match indices.active_primary(&(uuid, shard.shard)) {
        Ok((found, _)) => Ok(found),
        Err(_) => Err(Error::ShardNotReady {
            reason: format!(
                "[{}][{}] primary shard is not active",
                index.name, shard.shard
            ),
        }),
    }
}
