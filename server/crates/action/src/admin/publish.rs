//! Commits a change that the client's next request must see, whichever nodes serve that request.

use super::Acknowledged;
use crate::Services;
use crate::ask::ask;
use std::time::Duration;
use tandem_common::{Context, NodeId, Result, poll_until};
use tandem_state::command::Command;
use tandem_state::{ClusterState, DiskFault, resolve};

/// How soon a node is asked again after a failed call.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// Submits the command. It is acknowledged if every node has applied it before the deadline.
pub async fn publish(
    services: &Services,
    context: &Context,
    command: Command,
) -> Result<Acknowledged> {
    resolve::refuse_read_only(&services.cluster.state())?;
    let state = services.cluster.submit(context, command).await?;
    Ok(Acknowledged {
        acknowledged: await_applied(services, context, &state).await,
    })
}

/// Waits until every node has applied `state`, or has left the cluster. Returns `false` if one has
/// done neither by the deadline.
pub async fn await_applied(services: &Services, context: &Context, state: &ClusterState) -> bool {
    let waits = state
        .nodes
        .keys()
        .map(|node| await_node(services, context, node, state.version));
    tandem_common::join_all(waits)
        .await
        .into_iter()
        .all(|is_settled| is_settled)
}

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// Waits until the node has applied this version of the cluster state. Returns whether it has.
    AwaitApplied(version: u64) -> bool, "Applied" => "Flag" {
        Ok(services.cluster.wait_until(context, |state| state.version >= version).await)
    }
}

async fn await_node(services: &Services, context: &Context, node: &NodeId, version: u64) -> bool {
    // Such a node serves nothing until it has caught up.
    let is_out = |state: &ClusterState| {
        let has_stalled = state
            .faulty_disks
            .get(node)
            .is_some_and(|disk| matches!(disk.fault, DiskFault::Stalled | DiskFault::Failing));
        has_stalled || !state.nodes.contains_key(node)
    };
    let has_applied = async {
        let attempt = || {
            ask(
                services,
                context,
                node,
                AwaitApplied(version),
                context.remaining(),
            )
        };
        let is_final = |answer: &Result<bool>| answer.is_ok() || context.remaining().is_zero();
        poll_until(RETRY_INTERVAL, Duration::MAX, attempt, is_final)
            .await
            .unwrap_or(false)
    };

    tokio::select! {
        biased;
        has_applied = has_applied => has_applied,
        Some(()) = services.cluster.wait_for(context, |state| is_out(state).then_some(())) => true,
    }
}
