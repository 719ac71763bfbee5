//! `cluster:monitor/state`: the requested parts of the cluster state.

use crate::Services;
use std::sync::Arc;
use tandem_cluster::service::Coordination;
use tandem_common::{Context, NodeId, Result};
use tandem_security::access;
use tandem_state::resolve::{self, IndexNames, Purpose};
use tandem_state::{ClusterState, IndexMetadata};

/// A snapshot of the cluster state.
#[derive(Clone, Debug)]
pub struct ClusterStateView {
    /// The complete state.
    pub state: Arc<ClusterState>,
    /// The indices that were asked for, in the order of their names.
    pub indices: Vec<Arc<IndexMetadata>>,
    /// Whether only some indices were asked for.
    pub only_some: bool,
    /// The cluster manager, if it is known.
    pub manager: Option<NodeId>,
    /// The voting configuration.
    pub coordination: Coordination,
    /// Whether the caller may see every index. Otherwise `indices` has only those that it may see.
    pub sees_all: bool,
}

/// Returns a view of `state` with every index that the caller may see.
pub fn whole(services: &Services, context: &Context, state: Arc<ClusterState>) -> ClusterStateView {
    let indices = state
        .indices
        .values()
        .filter(|index| !state.is_retired(index) && !index.is_staged())
        .cloned()
        .collect();
    view(services, context, state, indices)
}

fn view(
    services: &Services,
    context: &Context,
    state: Arc<ClusterState>,
    mut indices: Vec<Arc<IndexMetadata>>,
) -> ClusterStateView {
    let sees_all = access::sees_all(&services.access, context);
    indices.retain(|index| sees_all || access::sees(&services.access, context, &index.name));
    let manager = services.cluster.manager().map(|manager| manager.id);
    ClusterStateView {
        state,
        indices,
        only_some: false,
        manager,
        coordination: services.cluster.coordination(),
        sees_all,
    }
}

/// Waits until the version of the state is at least `min_version`, and returns the state. Returns
/// `None` if the deadline passes first.
///
/// # Errors
/// An index is missing and the options do not allow that.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    indices: IndexNames,
    min_version: Option<u64>,
) -> Result<Option<ClusterStateView>> {
    if let Some(version) = min_version
        && !services
            .cluster
            .wait_until(context, |state| state.version >= version)
            .await
    {
        return Ok(None);
    }
    let state = services.cluster.state();
    let only_some = !indices.names.is_empty() && indices.names.iter().any(|name| name != "_all");
    let indices = resolve::indices(&state, &indices, Purpose::Metadata)?;
    Ok(Some(ClusterStateView {
        only_some,
        ..view(services, context, state, indices)
    }))
}
