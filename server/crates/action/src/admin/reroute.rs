//! `cluster:admin/reroute`: manual allocation of shard copies.

use crate::Services;
use crate::ask::{STATS_TIMEOUT, ask};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::{clock, rng};
use tandem_common::{Backoff, Context, Error, IndexUuid, NodeId, Result, blocking, log, retry};
use tandem_state::command::{Command, Facts, Reroute, RerouteCommand, RerouteExplanation};
use tandem_state::{ClusterState, DiscoveryNode, ShardRouting};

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
    /// Whether to explain the allocation decisions. Rejected commands are then skipped instead of
    /// failing the request.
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
/// A command is rejected and `explain` is not set; the node chosen for a stale primary has no data
/// for the shard; the old primary may still be serving.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    request: RerouteRequest,
) -> Result<RerouteResponse> {
    let state = services.cluster.state();
    refuse_unfenced(&state, &request.commands)?;
    if !request.dry_run {
        for command in &request.commands {
            check_data(services, context, &state, command).await?;
        }
    }
    let reroute = Reroute {
        retry_failed: request.retry_failed,
        commands: request.commands,
        pass_over_refused: request.explain,
    };
    let mut after = (*state).clone();
    let explanations = reroute.run(
        &mut after,
        &mut Facts::new(rng::next_u64(), clock::wall_millis()),
    )?;
    if request.dry_run {
        return Ok(RerouteResponse {
            state: Arc::new(after),
            explanations,
        });
    }
    for command in &reroute.commands {
        if let RerouteCommand::AllocateStalePrimary {
            index,
            shard,
            node,
            accept_data_loss: true,
        }
        | RerouteCommand::AllocateEmptyPrimary {
            index,
            shard,
            node,
            accept_data_loss: true,
        } = command
        {
            let subject = &context.subject;
            let command = command.name();
            log::warn!(
                ?subject,
                command,
                index,
                shard,
                node,
                "an operator accepted data loss"
            );
        }
    }
    wait_until_fenced(services, context, state, &reroute.commands).await?;
    let state = services
        .cluster
        .submit(context, Command::Reroute(reroute))
        .await?;
    Ok(RerouteResponse {
        state,
        explanations,
    })
}

/// Returns the shard whose primary `command` forces.
fn forced_shard(command: &RerouteCommand) -> Option<(&str, u32)> {
    match command {
        RerouteCommand::AllocateStalePrimary { index, shard, .. }
        | RerouteCommand::AllocateEmptyPrimary { index, shard, .. } => Some((index, *shard)),
        _ => None,
    }
}

fn primary_of<'a>(
    state: &'a ClusterState,
    (index, shard): (&str, u32),
) -> Option<&'a ShardRouting> {
    state.primary(&state.indices.get(index)?.uuid, shard)
}

/// Refuses to cancel a primary that may be serving and to force another in one step. No wait could
/// separate the two, so the old one could acknowledge writes that the new one never gets.
fn refuse_unfenced(state: &ClusterState, commands: &[RerouteCommand]) -> Result<()> {
    for command in commands {
        let Some(forced @ (name, number)) = forced_shard(command) else {
            continue;
        };
        let cancels = |other: &RerouteCommand| match other {
            RerouteCommand::Cancel {
                index,
                shard,
                allow_primary: true,
                ..
            } => (index.as_str(), *shard) == forced,
            _ => false,
        };
        let is_initializing =
            primary_of(state, forced).is_some_and(|copy| copy.is_assigned() && !copy.is_started());
        if !is_initializing && commands.iter().any(cancels) {
            return Err(Error::illegal_argument(format!(
                "[{}] cannot replace the primary [{name}][{number}] in the request that cancels it, because its node could go on \
                 acknowledging writes; stop that node first",
                command.name()
            )));
        }
    }
    Ok(())
}

/// Waits until no earlier primary of the forced shards can serve. One that returns and is lost
/// again meanwhile starts the wait anew.
async fn wait_until_fenced(
    services: &Services,
    context: &Context,
    mut state: Arc<ClusterState>,
    commands: &[RerouteCommand],
) -> Result<()> {
    if commands
        .iter()
        .all(|command| forced_shard(command).is_none())
    {
        return Ok(());
    }
    let lost_at = |state: &ClusterState| -> Vec<Option<i64>> {
        commands
            .iter()
            .filter_map(forced_shard)
            .map(|forced| Some(primary_of(state, forced)?.unassigned.as_ref()?.at_millis))
            .collect()
    };
    loop {
        let now = clock::wall_millis();
        let fenced_in = commands
            .iter()
            .map(|command| command.fenced_in(&state, now))
            .max()
            .unwrap_or_default();
        if fenced_in >= context.remaining() {
            return Err(Error::Timeout {
                reason: format!(
                    "the node that had the primary may serve it for another {} ms",
                    fenced_in.as_millis()
                ),
            });
        }
        clock::sleep(fenced_in).await;
        // This node's own state may be too old to show that a primary has started.
        let before = std::mem::replace(&mut state, services.cluster.read_index(context).await?);
        refuse_unfenced(&state, commands)?;
        if lost_at(&before) == lost_at(&state) {
            return Ok(());
        }
    }
}

/// Checks that the target node of `allocate_stale_primary` has data for the shard.
async fn check_data(
    services: &Services,
    context: &Context,
    state: &ClusterState,
    command: &RerouteCommand,
) -> Result<()> {
    let RerouteCommand::AllocateStalePrimary {
        index,
        shard,
        node,
        accept_data_loss: true,
    } = command
    else {
        return Ok(());
    };
    let Some(metadata) = state
        .indices
        .get(index)
        .filter(|metadata| *shard < metadata.number_of_shards())
    else {
        return Ok(());
    };
    let is_meant = |known: &&DiscoveryNode| {
        known.id.as_str() == node || known.name == *node || known.transport_address == *node
    };
    let Some(found) = state.nodes.values().find(is_meant) else {
        return Ok(());
    };
    if state.is_primary_started(&metadata.uuid, *shard) {
        return Ok(());
    }
    if ask_joining(
        services,
        context,
        &found.id,
        HasStore(metadata.uuid.clone(), *shard),
    )
    .await?
    {
        return Ok(());
    }
    Err(Error::illegal_argument(format!(
        "No data for shard [{shard}] of index [{index}] found on node [{node}]"
    )))
}

/// Sends a request, with retries, to a node that may have just rejoined. The cluster state lists a
/// node before the node knows that it has joined, and until then the node rejects requests.
async fn ask_joining(
    services: &Services,
    context: &Context,
    node: &NodeId,
    request: HasStore,
) -> Result<bool> {
    let attempt = || ask(services, context, node, request.clone(), STATS_TIMEOUT);
    let asked = retry(
        Backoff::new(JOINING_FIRST, JOINING_MAX, JOINING_SPREAD),
        attempt,
        |error| matches!(error, Error::ShardNotReady { .. }),
    );
    let limit = STATS_TIMEOUT.min(context.remaining());
    let not_yet = || {
        Err(Error::ShardNotReady {
            reason: format!("the node [{node}] has not joined the cluster yet"),
        })
    };
    clock::timeout(limit, asked).await.unwrap_or_else(not_yet)
}

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// Whether the node has a store of this shard.
    HasStore(uuid: IndexUuid, shard: u32) -> bool, "HasStore" => "Flag" {
        let folder = services.indices.shard_folder(&(uuid, shard));
        blocking::run(move || tandem_shard::has_store(&folder)).await
    }
}
