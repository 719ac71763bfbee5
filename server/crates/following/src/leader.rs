//! Serves the metadata requests of follower clusters: the cluster's nodes, its indices, and the
//! upstream leaders of an index.

use super::{lineage, roles};
use bytes::Bytes;
use std::hash::{Hash as _, Hasher as _};
use std::sync::Arc;
use std::time::Duration;
use tandem_action::Services;
use tandem_cluster::ClusterService;
use tandem_common::json::to_bytes;
use tandem_common::settings::catalogue::RESIZE_SOURCE_UUID;
use tandem_common::{Context, Error, Result};
use tandem_indices::history::guard::{Follower, VALIDATE};
use tandem_proto::history as wire;
use tandem_state::definitions::KeptDefinitions;
use tandem_state::{ClusterState, IndexMetadata, IndexState, ReplicationEntry};

/// The timeout for a request to an upstream leader.
const CHAIN_LIMIT: Duration = Duration::from_secs(5);
/// The maximum wait of a long poll for index changes.
const WATCH_MAX: Duration = Duration::from_secs(60);

/// Returns this cluster's UUID, name and transport addresses.
pub fn describe_cluster(
    cluster: &ClusterService,
    _context: &Context,
) -> wire::DescribeClusterResponse {
    let state = cluster.state();
    wire::DescribeClusterResponse {
        cluster_uuid: state.cluster_uuid.clone(),
        cluster_name: state.cluster_name.clone(),
        addresses: state
            .nodes
            .values()
            .map(|node| node.transport_address.clone())
            .collect(),
        feature_level: state.feature_level,
    }
}

/// Returns the metadata of an index, whether its primaries are active, and its chain of upstream
/// leaders.
///
/// # Errors
/// `index_not_found_exception`.
#[tandem_common::boxed]
pub async fn describe(
    services: &Services,
    context: &Context,
    request: wire::DescribeIndexRequest,
) -> Result<wire::DescribeIndexResponse> {
    Follower::of(&services.access, context, &request.role, &request.user)?
        .require(VALIDATE, &request.index)?;
    services
        .indices
        .follower_levels()
        .record(context, request.feature_level);
    lineage::require_known(&services.cluster, context, &request.position).await?;
    let state = services.cluster.state();
    if state.drill_over(&request.index).is_some() {
        return Err(Error::IndexNotFound {
            index: request.index,
        });
    }
    if !state.indices.contains_key(&request.index)
        && let Some(aliased) = state.alias(&request.index).first()
    {
        // The caller detects an alias because the returned index has a different name.
        return describe_index(services, aliased).await;
    }
    let index = state.index(&request.index)?;
    state.check_follower_level(index, request.feature_level)?;
    describe_index(services, index).await
}

/// Serves a long poll for the indices that the caller may follow and, if requested, the templates
/// and other definitions. Responds once their fingerprint differs from `request.known`, or when the
/// wait expires.
///
/// # Errors
/// The caller is not authorized to follow, or `request.current` is set and no cluster manager
/// confirms the state.
#[tandem_common::boxed]
pub async fn watch(
    services: &Services,
    context: &Context,
    request: wire::WatchIndicesRequest,
) -> Result<wire::WatchIndicesResponse> {
    let follower = watcher(services, context, &request)?;
    services
        .indices
        .follower_levels()
        .record(context, request.feature_level);
    lineage::require_known(&services.cluster, context, &request.position).await?;
    if request.current {
        services.cluster.read_index(context).await?;
    }
    let wait = Duration::from_millis(u64::from(request.wait_millis)).min(WATCH_MAX);
    let roles = services.cluster.state().security.clone();
    let news = |state: &ClusterState| {
        let roles_changed =
            state.security.as_ref().map(Arc::as_ptr) != roles.as_ref().map(Arc::as_ptr);
        roles_changed || watched(state, &follower, &request).0 != request.known
    };
    services
        .cluster
        .wait_until(&context.within(wait), news)
        .await;
    let state = services.cluster.state();
    let (known, indices) = watched(&state, &watcher(services, context, &request)?, &request);
    Ok(wire::WatchIndicesResponse {
        known,
        cluster_uuid: state.cluster_uuid.clone(),
        cluster_name: state.cluster_name.clone(),
        position: lineage::write(state.position().as_ref()),
        indices,
        templates: if request.with_templates {
            to_bytes(&*state.templates)?
        } else {
            Bytes::new()
        },
        definitions: if request.with_definitions {
            to_bytes(&KeptDefinitions::of(&state))?
        } else {
            Bytes::new()
        },
    })
}

/// Checks the caller of a watch.
fn watcher<'a>(
    services: &Services,
    context: &'a Context,
    request: &wire::WatchIndicesRequest,
) -> Result<Follower<'a>> {
    let follower = Follower::of(&services.access, context, &request.role, &request.user)?;
    follower.require_listing()?;
    if request.with_templates || request.with_definitions {
        follower.require_definitions()?;
    }
    Ok(follower)
}

/// Returns a fingerprint and the list of indices for a follower cluster. The fingerprint covers all
/// that the request asks for.
fn watched(
    state: &ClusterState,
    follower: &Follower<'_>,
    request: &wire::WatchIndicesRequest,
) -> (String, Vec<wire::WatchedIndex>) {
    let mut hasher = std::hash::DefaultHasher::new();
    if request.with_definitions {
        to_bytes(&KeptDefinitions::of(state))
            .unwrap_or_default()
            .hash(&mut hasher);
    }
    if request.with_templates {
        // Ignore serialization errors here: such templates could not be sent either.
        to_bytes(&*state.templates)
            .unwrap_or_default()
            .hash(&mut hasher);
    }
    let indices: Vec<wire::WatchedIndex> = state
        .indices
        .values()
        .filter(|index| {
            !state.is_retired(index) && !index.is_branch() && follower.lists(state, &index.name)
        })
        .map(|index| {
            let is_open = index.state == IndexState::Open;
            let mut seen = wire::WatchedIndex {
                name: index.name.clone(),
                uuid: index.uuid.to_string(),
                is_open,
                is_hidden: index.is_hidden() && !index.stays_replicated,
                primaries_active: primaries_active(state, index),
                leader_cluster: state
                    .replications
                    .get(&index.name)
                    .filter(|entry| entry.follows(index))
                    .map_or_else(String::new, |entry| entry.leader_cluster.clone()),
                ..Default::default()
            };
            if request.current {
                let written = index
                    .aliases
                    .iter()
                    .filter(|(_, alias)| alias.is_write_index == Some(true));
                seen.write_aliases = written.map(|(name, _)| name.clone()).collect();
                seen.aliases = index.aliases.keys().cloned().collect();
                RESIZE_SOURCE_UUID
                    .text(&index.settings)
                    .clone_into(&mut seen.resized_from);
            }
            (
                &seen.name,
                &seen.uuid,
                seen.is_open,
                seen.is_hidden,
                seen.primaries_active,
                &seen.leader_cluster,
            )
                .hash(&mut hasher);
            seen
        })
        .collect();
    (format!("{:016x}", hasher.finish()), indices)
}

fn primaries_active(state: &ClusterState, index: &IndexMetadata) -> bool {
    (0..index.number_of_shards()).all(|shard| state.is_primary_started(&index.uuid, shard))
}

async fn describe_index(
    services: &Services,
    index: &IndexMetadata,
) -> Result<wire::DescribeIndexResponse> {
    let state = services.cluster.state();
    Ok(wire::DescribeIndexResponse {
        metadata: to_bytes(&index.without_overrides())?,
        primaries_active: primaries_active(&state, index),
        cluster_uuid: state.cluster_uuid.clone(),
        cluster_name: state.cluster_name.clone(),
        position: lineage::write(state.position().as_ref()),
        follows: chain(services, index).await,
        policy: state
            .lifecycle
            .managed
            .get(&index.uuid)
            .map(|managed| managed.policy.id.clone())
            .unwrap_or_default(),
    })
}

/// Returns the upstream leaders of an index, nearest first, as `cluster uuid/index uuid`. The chain
/// ends before an unreachable leader.
async fn chain(services: &Services, index: &IndexMetadata) -> Vec<String> {
    let state = services.cluster.state();
    let Some(entry) = state
        .replications
        .get(&index.name)
        .filter(|entry| entry.follows(index))
    else {
        return Vec::new();
    };
    let Ok(remote) = services.remotes.get(&state, &entry.leader_alias) else {
        return Vec::new();
    };
    match remote
        .describe_index(describe_request(&state, entry), CHAIN_LIMIT)
        .await
    {
        Ok(response) => {
            let mut chain = vec![format!("{}/{}", response.cluster_uuid, entry.leader_uuid)];
            chain.extend(response.follows);
            chain
        }
        Err(_) => Vec::new(),
    }
}

/// Returns the request for the metadata of the leader index.
pub(crate) fn describe_request(
    state: &ClusterState,
    entry: &ReplicationEntry,
) -> wire::DescribeIndexRequest {
    let index = entry.leader_index.clone();
    let role = roles::leader_role(entry.roles.as_ref());
    wire::DescribeIndexRequest {
        index,
        role,
        feature_level: state.feature_level,
        ..Default::default()
    }
}

/// Parses the index metadata in a response.
///
/// # Errors
/// The metadata cannot be parsed.
pub fn metadata_of(response: &wire::DescribeIndexResponse) -> Result<IndexMetadata> {
    read_metadata(&response.metadata)
}

/// Parses the metadata of a leader index.
pub fn read_metadata(json: &[u8]) -> Result<IndexMetadata> {
    let unreadable = |error| Error::Corrupt {
        reason: format!("the leader's index metadata cannot be read: {error}"),
    };
    serde_json::from_slice(json).map_err(unreadable)
}
