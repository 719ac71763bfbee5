//! Commits a change that the client's next request must see, whichever nodes serve that request.

use super::Acknowledged;
use crate::Services;
use crate::ask::ask;
use crate::requests::AwaitApplied;
use tandem_common::{Context, Result};
use tandem_state::command::Command;
use tandem_state::{ClusterState, resolve};

/// Submits the command. It is acknowledged if every node has applied it before the deadline.
pub async fn publish(services: &Services, context: &Context, command: Command) -> Result<Acknowledged> {
    resolve::refuse_read_only(&services.cluster.state())?;
    let state = services.cluster.submit(context, command).await?;
    Ok(Acknowledged { acknowledged: await_applied(services, context, &state).await })
}

/// Waits until every node has applied `state`. Returns `false` if one has not by the deadline.
pub async fn await_applied(services: &Services, context: &Context, state: &ClusterState) -> bool {
    let asked: Vec<_> =
        state.nodes.keys().map(|node| ask(services, context, node, AwaitApplied(state.version), context.remaining())).collect();
    let responses = tandem_common::join_all(asked).await;
    responses.iter().all(|response| matches!(response, Ok(true)))
}
