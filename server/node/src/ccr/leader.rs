//! What a follower cluster may ask of its leader beside the data: what an index is, and what it follows itself.

use crate::action::Services;
use crate::indices::history::check_caller;
use bytes::Bytes;
use std::hash::{Hash as _, Hasher as _};
use std::time::Duration;
use tandem_cluster::state::IndexState;
use tandem_cluster::{ClusterState, IndexMetadata};
use tandem_common::json::to_bytes;
use tandem_common::{Context, Error, Result};
use tandem_proto::history as wire;

/// How long asking one leader up the chain may take.
const CHAIN_LIMIT: Duration = Duration::from_secs(5);
/// The longest a caller may wait for other indices.
const WATCH_MAX: Duration = Duration::from_secs(60);

/// Who this cluster is, and where its nodes are.
pub fn describe_cluster(services: &Services, _context: &Context) -> wire::DescribeClusterResponse {
    let state = services.cluster.state();
    wire::DescribeClusterResponse {
        cluster_uuid: state.cluster_uuid.clone(),
        cluster_name: state.cluster_name.clone(),
        addresses: state.nodes.values().map(|node| node.transport_address.clone()).collect(),
    }
}

/// Describes an index: its metadata, whether it can be read, and the chain of what it follows.
///
/// # Errors
/// `index_not_found_exception`.
#[tandem_common::boxed]
pub async fn describe(services: &Services, context: &Context, request: wire::DescribeIndexRequest) -> Result<wire::DescribeIndexResponse> {
    check_caller(services, context)?;
    let state = services.cluster.state();
    if !state.indices.contains_key(&request.index)
        && let Some(aliased) = state.alias(&request.index).first()
    {
        // A name that is an alias is told apart by the name of what is behind it.
        return describe_index(services, aliased).await;
    }
    let index = state.index(&request.index)?;
    describe_index(services, index).await
}

/// Which indices, and if that is wanted templates, there are, as soon as that is not what the caller knows; after its time in any case.
///
/// # Errors
/// The caller may not follow; no cluster manager confirms an answer that has to be current.
#[tandem_common::boxed]
pub async fn watch(services: &Services, context: &Context, request: wire::WatchIndicesRequest) -> Result<wire::WatchIndicesResponse> {
    check_caller(services, context)?;
    if request.current {
        services.cluster.read_index(context).await?;
    }
    let wait = Duration::from_millis(u64::from(request.wait_millis)).min(WATCH_MAX);
    let waiting = Context::with_timeout(context.subject.clone(), context.action, wait);
    let news = |state: &ClusterState| {
        let (known, indices) = watched(state, request.with_templates);
        (known != request.known).then_some((known, indices))
    };
    let found = services.cluster.wait_for(&waiting, news).await;
    let state = services.cluster.state();
    let (known, indices) = found.unwrap_or_else(|| watched(&state, request.with_templates));
    Ok(wire::WatchIndicesResponse {
        known,
        cluster_uuid: state.cluster_uuid.clone(),
        cluster_name: state.cluster_name.clone(),
        indices,
        templates: if request.with_templates { to_bytes(&*state.templates)? } else { Bytes::new() },
    })
}

/// The indices as a follower cluster sees them, and what stands for exactly these, and for the templates if they count.
fn watched(state: &ClusterState, with_templates: bool) -> (String, Vec<wire::WatchedIndex>) {
    let mut hasher = std::hash::DefaultHasher::new();
    if with_templates {
        // A template that cannot be written is none that could be sent.
        to_bytes(&*state.templates).unwrap_or_default().hash(&mut hasher);
    }
    let indices: Vec<wire::WatchedIndex> = state
        .indices
        .values()
        .map(|index| {
            let is_open = index.state == IndexState::Open;
            let seen = wire::WatchedIndex {
                name: index.name.clone(),
                uuid: index.uuid.to_string(),
                is_open,
                is_hidden: index.is_hidden(),
                primaries_active: primaries_active(state, index),
                leader_cluster: state
                    .replications
                    .get(&index.name)
                    .filter(|entry| entry.follows(index))
                    .map_or_else(String::new, |entry| entry.leader_cluster.clone()),
            };
            (&seen.name, &seen.uuid, seen.is_open, seen.is_hidden, seen.primaries_active, &seen.leader_cluster).hash(&mut hasher);
            seen
        })
        .collect();
    (format!("{:016x}", hasher.finish()), indices)
}

fn primaries_active(state: &ClusterState, index: &IndexMetadata) -> bool {
    let started = |shard| state.primary(&index.uuid, shard).is_some_and(|copy| copy.is_started());
    (0..index.number_of_shards()).all(started)
}

async fn describe_index(services: &Services, index: &IndexMetadata) -> Result<wire::DescribeIndexResponse> {
    let state = services.cluster.state();
    Ok(wire::DescribeIndexResponse {
        metadata: to_bytes(index)?,
        primaries_active: primaries_active(&state, index),
        cluster_uuid: state.cluster_uuid.clone(),
        cluster_name: state.cluster_name.clone(),
        follows: chain(services, index).await,
    })
}

/// What an index follows, nearest first, as `cluster uuid/index uuid`. A leader that cannot be asked ends the chain.
async fn chain(services: &Services, index: &IndexMetadata) -> Vec<String> {
    let state = services.cluster.state();
    let Some(entry) = state.replications.get(&index.name).filter(|entry| entry.follows(index)) else { return Vec::new() };
    let Ok(remote) = services.remotes.get(&state, &entry.leader_alias) else { return Vec::new() };
    let request = wire::DescribeIndexRequest { index: entry.leader_index.clone() };
    match remote.describe_index(request, CHAIN_LIMIT).await {
        Ok(answer) => {
            let mut chain = vec![format!("{}/{}", answer.cluster_uuid, entry.leader_uuid)];
            chain.extend(answer.follows);
            chain
        }
        Err(_) => Vec::new(),
    }
}

/// The metadata inside an answer.
///
/// # Errors
/// An answer that cannot be read.
pub fn metadata_of(answer: &wire::DescribeIndexResponse) -> Result<IndexMetadata> {
    serde_json::from_slice(&answer.metadata)
        .map_err(|error| Error::Corrupt { reason: format!("the leader's index metadata cannot be read: {error}") })
}
