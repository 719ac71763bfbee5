//! Serves the metadata requests of follower clusters: the cluster's nodes, its indices, and the upstream leaders of an index.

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

/// The timeout for a request to an upstream leader.
const CHAIN_LIMIT: Duration = Duration::from_secs(5);
/// The maximum wait of a long poll for index changes.
const WATCH_MAX: Duration = Duration::from_secs(60);

/// Returns this cluster's UUID, name and transport addresses.
pub fn describe_cluster(services: &Services, _context: &Context) -> wire::DescribeClusterResponse {
    let state = services.cluster.state();
    wire::DescribeClusterResponse {
        cluster_uuid: state.cluster_uuid.clone(),
        cluster_name: state.cluster_name.clone(),
        addresses: state.nodes.values().map(|node| node.transport_address.clone()).collect(),
    }
}

/// Returns the metadata of an index, whether its primaries are active, and its chain of upstream leaders.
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
        // The caller detects an alias because the returned index has a different name.
        return describe_index(services, aliased).await;
    }
    let index = state.index(&request.index)?;
    describe_index(services, index).await
}

/// Serves a long poll for the indices and, if requested, the templates. Responds once their fingerprint differs from `request.known`, or
/// when the wait expires.
///
/// # Errors
/// The caller is not authorized to follow, or `request.current` is set and no cluster manager confirms the state.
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

/// Returns a fingerprint and the list of indices for a follower cluster. With `with_templates`, the fingerprint also covers the templates.
fn watched(state: &ClusterState, with_templates: bool) -> (String, Vec<wire::WatchedIndex>) {
    let mut hasher = std::hash::DefaultHasher::new();
    if with_templates {
        // Ignore serialization errors here: such templates could not be sent either.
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

/// Returns the upstream leaders of an index, nearest first, as `cluster uuid/index uuid`. The chain ends before an unreachable leader.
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

/// Parses the index metadata in a response.
///
/// # Errors
/// The metadata cannot be parsed.
pub fn metadata_of(answer: &wire::DescribeIndexResponse) -> Result<IndexMetadata> {
    serde_json::from_slice(&answer.metadata)
        .map_err(|error| Error::Corrupt { reason: format!("the leader's index metadata cannot be read: {error}") })
}
