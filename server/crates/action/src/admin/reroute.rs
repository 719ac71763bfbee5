//! `cluster:admin/reroute`: manual allocation of shard copies.

use crate::Services;
use crate::ask::{STATS_TIMEOUT, ask};
use crate::requests::HasStore;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::{clock, rng};
use tandem_common::{Backoff, Context, Error, NodeId, Result, log, retry};
use tandem_state::ClusterState;
use tandem_state::command::{Command, Facts, Reroute, RerouteCommand, RerouteExplanation};

/// The initial backoff for requests to a joining node. It doubles with each retry.
const JOINING_FIRST: Duration = Duration::from_millis(20);
/// The maximum backoff.
const JOINING_MAX: Duration = Duration::from_millis(500);
/// The maximum jitter added to each backoff.
const JOINING_SPREAD: Duration = Duration::from_millis(20);

/// A reroute request.
#[derive(Clone, Debug, Default)]
pub struct RerouteRequest {
    /// The commands, applied in order.
    pub commands: Vec<RerouteCommand>,
    /// Whether to compute the result without applying it.
    pub dry_run: bool,
    /// Whether to explain the allocation decisions. Rejected commands are then skipped instead of failing the request.
    pub explain: bool,
    /// Whether to retry copies whose allocation failed too often.
    pub retry_failed: bool,
}

/// The result of a reroute or a dry run.
#[derive(Clone, Debug)]
pub struct RerouteResponse {
    /// The resulting cluster state.
    pub state: Arc<ClusterState>,
    /// One explanation per command.
    pub explanations: Vec<RerouteExplanation>,
}

/// Applies the commands, or simulates them for a dry run.
///
/// # Errors
/// A command is rejected and `explain` is not set; the node chosen for a stale primary has no data for the shard.
#[tandem_common::boxed]
pub async fn execute(services: &Services, context: &Context, request: RerouteRequest) -> Result<RerouteResponse> {
    let state = services.cluster.state();
    if !request.dry_run {
        for command in &request.commands {
            check_data(services, context, &state, command).await?;
        }
    }
    let reroute = Reroute { retry_failed: request.retry_failed, commands: request.commands, pass_over_refused: request.explain };
    let mut after = (*state).clone();
    let explanations = reroute.run(&mut after, &mut Facts::new(rng::next_u64(), clock::wall_millis()))?;
    if request.dry_run {
        return Ok(RerouteResponse { state: Arc::new(after), explanations });
    }
    for command in &reroute.commands {
        if let RerouteCommand::AllocateStalePrimary { index, shard, node, accept_data_loss: true }
        | RerouteCommand::AllocateEmptyPrimary { index, shard, node, accept_data_loss: true } = command
        {
            let (subject, command) = (&context.subject, command.name());
            log::warn!(?subject, command, index, shard, node, "an operator accepted data loss");
        }
    }
    let now = clock::wall_millis();
    let fenced_in = reroute.commands.iter().map(|command| command.fenced_in(&state, now)).max().unwrap_or_default();
    if fenced_in >= context.remaining() {
        return Err(Error::Timeout {
            reason: format!("the node that had the primary may serve it for another {} ms", fenced_in.as_millis()),
        });
    }
    clock::sleep(fenced_in).await;
    let state = services.cluster.submit(context, Command::Reroute(reroute)).await?;
    Ok(RerouteResponse { state, explanations })
}

/// Checks that the target node of `allocate_stale_primary` has data for the shard.
async fn check_data(services: &Services, context: &Context, state: &ClusterState, command: &RerouteCommand) -> Result<()> {
    let RerouteCommand::AllocateStalePrimary { index, shard, node, accept_data_loss: true } = command else { return Ok(()) };
    let Some(metadata) = state.indices.get(index).filter(|metadata| *shard < metadata.number_of_shards()) else { return Ok(()) };
    let assigned = state.primary(&metadata.uuid, *shard).is_some_and(|copy| copy.is_assigned());
    let Some(found) = state.nodes.values().find(|known| known.id.as_str() == node || known.name == *node).filter(|_| !assigned) else {
        return Ok(());
    };
    if ask_joining(services, context, &found.id, HasStore(metadata.uuid.clone(), *shard)).await? {
        return Ok(());
    }
    Err(Error::illegal_argument(format!("No data for shard [{shard}] of index [{index}] found on node [{node}]")))
}

/// Sends a request, with retries, to a node that may have just rejoined. The cluster state lists a node before the node knows that it has
/// joined, and until then the node rejects requests.
async fn ask_joining(services: &Services, context: &Context, node: &NodeId, request: HasStore) -> Result<bool> {
    let attempt = || ask(services, context, node, request.clone(), STATS_TIMEOUT);
    let asked =
        retry(Backoff::new(JOINING_FIRST, JOINING_MAX, JOINING_SPREAD), attempt, |error| matches!(error, Error::ShardNotReady { .. }));
    let limit = STATS_TIMEOUT.min(context.remaining());
    let not_yet = || Err(Error::ShardNotReady { reason: format!("the node [{node}] has not joined the cluster yet") });
    clock::timeout(limit, asked).await.unwrap_or_else(not_yet)
}
