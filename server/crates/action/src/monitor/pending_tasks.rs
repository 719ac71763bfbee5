//! `cluster:monitor/task`: the cluster state changes queued on the cluster manager.

use crate::Services;
use crate::ask::{STATS_TIMEOUT, ask};
pub use tandem_cluster::service::PendingChange;
use tandem_common::{Context, Error, Result};
use tandem_security::access;

/// Returns the pending changes in queue order.
///
/// # Errors
/// The cluster manager is not known, or does not answer.
#[tandem_common::boxed]
pub async fn execute(services: &Services, context: &Context) -> Result<Vec<PendingChange>> {
    let manager = services.cluster.manager();
    let manager = manager.ok_or_else(|| Error::ClusterManagerNotDiscovered {
        reason: "the cluster manager is not known".into(),
    })?;
    let changes = ask(
        services,
        context,
        &manager.id,
        GetPendingChanges,
        STATS_TIMEOUT,
    )
    .await?;
    if access::sees_all(&services.access, context) {
        return Ok(changes);
    }
    // Keep only the first word of each source, because the rest may name indices that the user may
    // not see.
    let kind = |change: &PendingChange| {
        change
            .source
            .split([' ', '['])
            .next()
            .unwrap_or_default()
            .to_owned()
    };
    Ok(changes
        .into_iter()
        .map(|change| PendingChange {
            source: kind(&change),
            ..change
        })
        .collect())
}

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// The cluster state changes queued on the node, in their order.
    GetPendingChanges -> Vec<PendingChange>, "PendingChanges" => "PendingChanges" { Ok(services.cluster.pending_changes()) }
}
