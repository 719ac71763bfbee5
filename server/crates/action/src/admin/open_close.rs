//! `indices:admin/open`, `indices:admin/close`.

use super::create_index::{wait_for_copies, wanted_copies};
use crate::Services;
use std::sync::Arc;
use tandem_cluster::ClusterService;
use tandem_common::{Context, Result};
use tandem_state::command::{Command, SetIndexState};
use tandem_state::resolve::{self, IndexNames, Purpose};
use tandem_state::{IndexMetadata, IndexState};

/// The outcome of opening or closing indices.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpenCloseResponse {
    /// Whether enough copies were active in time.
    pub shards_acknowledged: bool,
    /// The indices that changed, in the order of their names.
    pub changed: Vec<String>,
}

/// Opens the matching indices, and waits until their shards are active.
///
/// # Errors
/// No such index; an invalid `wait_for_active_shards`.
#[tandem_common::boxed]
pub async fn open(
    services: &Services,
    context: &Context,
    indices: IndexNames,
    wait_for: Option<&str>,
) -> Result<OpenCloseResponse> {
    // A refused request must not have opened anything.
    for index in resolve::indices(&services.cluster.state(), &indices, Purpose::Metadata)? {
        if index.state != IndexState::Open {
            wanted_copies(wait_for, index.number_of_replicas())?;
        }
    }

    let changed = change(&services.cluster, context, &indices, IndexState::Open).await?;
    let mut shards_acknowledged = true;
    for index in &changed {
        let wanted = wanted_copies(wait_for, index.number_of_replicas())?;
        shards_acknowledged &= wait_for_copies(services, context, &index.uuid, wanted).await;
    }
    Ok(OpenCloseResponse {
        shards_acknowledged,
        changed: names(&changed),
    })
}

/// Closes the matching indices. Acknowledged writes are already durable.
///
/// # Errors
/// No such index; a block.
#[tandem_common::boxed]
pub async fn close(
    cluster: &ClusterService,
    context: &Context,
    indices: IndexNames,
) -> Result<OpenCloseResponse> {
    let changed = change(cluster, context, &indices, IndexState::Close).await?;
    Ok(OpenCloseResponse {
        shards_acknowledged: !changed.is_empty(),
        changed: names(&changed),
    })
}

fn names(indices: &[Arc<IndexMetadata>]) -> Vec<String> {
    indices.iter().map(|index| index.name.clone()).collect()
}

async fn change(
    cluster: &ClusterService,
    context: &Context,
    indices: &IndexNames,
    to: IndexState,
) -> Result<Vec<Arc<IndexMetadata>>> {
    let state = cluster.state();
    let purpose = if to == IndexState::Close {
        Purpose::WithoutStreams
    } else {
        Purpose::Metadata
    };
    let mut found = resolve::indices(&state, indices, purpose)?;
    for index in &found {
        resolve::refuse_blocked(&index.name, state.metadata_blocks(index))?;
    }
    let asked = names(&found);
    found.retain(|index| index.state != to);
    if found.is_empty() {
        cluster.wait_until_confirmed(context, asked).await?;
    } else {
        let uuids = found.iter().map(|index| index.uuid.clone()).collect();
        cluster
            .submit(
                context,
                Command::SetIndexState(SetIndexState { uuids, state: to }),
            )
            .await?;
    }
    Ok(found)
}
