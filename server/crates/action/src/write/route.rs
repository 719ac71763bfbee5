//! Routes the documents of one shard to its primary, and retries after transient errors.
//!
//! Every document keeps its operation id over all retries, so a write is not repeated even if its
//! response was lost. The primary [answers a retry](super::retries) as it would have answered the
//! first attempt.

use super::shard_bulk::{self, Outcome, ShardBulk, ShardItem};
use super::{retries, wire};
use crate::Services;
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_common::env::{clock, rng};
use tandem_common::{Context, Error, IndexUuid, Result};
use tandem_proto::shard as message;
use tandem_state::ClusterState;

/// The pause before a retry. A newer cluster state ends it early.
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// The location of a shard's primary in a cluster state.
enum Primary {
    Here,
    At(String),
    /// It has no node, or has not started.
    Nowhere,
}

fn primary_of(
    cluster: &ClusterService,
    state: &ClusterState,
    uuid: &IndexUuid,
    shard: u32,
) -> Primary {
    let copy = state.primary(uuid, shard).filter(|copy| copy.is_started());
    match copy.and_then(|copy| copy.node.as_ref()) {
        None => Primary::Nowhere,
        Some(node) if *node == cluster.local_node().id => Primary::Here,
        Some(node) => state.nodes.get(node).map_or(Primary::Nowhere, |node| {
            Primary::At(node.transport_address.clone())
        }),
    }
}

/// Whether a retry may succeed.
pub(super) fn should_retry(error: &Error) -> bool {
    matches!(
        error,
        Error::ShardNotReady { .. }
            | Error::NoShardAvailable { .. }
            | Error::ConnectTransport { .. }
            | Error::Timeout { .. }
    )
}

/// Writes the items under the operation ids of `bulk`. Returns one outcome for each, in any order.
pub(super) async fn execute(
    services: &Services,
    context: &Context,
    mut bulk: ShardBulk,
    wait_for: Option<&str>,
) -> Vec<Outcome> {
    // A single node never retries on another node, so it need not keep the items.
    if services.cluster.state().nodes.len() <= 1 {
        return shard_bulk::execute(services, context, bulk, wait_for).await;
    }

    let mut waiting: BTreeMap<usize, ShardItem> =
        std::mem::take(&mut bulk.items).into_iter().collect();
    let mut done = Vec::with_capacity(waiting.len());
    let mut is_retry = false;
    loop {
        let state = services.cluster.state();
        if state.index_by_uuid(&bulk.index.uuid).is_none() {
            let gone = Error::IndexNotFound {
                index: bulk.index.name.clone(),
            };
            let gone = if is_retry {
                retries::before_recall(gone)
            } else {
                gone
            };
            done.extend(
                waiting
                    .into_keys()
                    .map(|position| (position, Err(gone.clone()))),
            );
            return done;
        }

        let items = waiting
            .iter()
            .map(|(position, item)| (*position, item.clone()))
            .collect();
        let attempt = ShardBulk {
            items,
            ..bulk.clone()
        };
        let attempted = async {
            match primary_of(&services.cluster, &state, &bulk.index.uuid, bulk.shard) {
                Primary::Here => shard_bulk::execute(services, context, attempt, wait_for).await,
                Primary::At(address) => {
                    let sending = send(&services.cluster, context, &attempt, &address, wait_for);
                    match unless_primary_moves(&services.cluster, &bulk, &address, sending).await {
                        Ok(outcomes) => outcomes,
                        Err(error) => {
                            let error = if is_retry {
                                retries::before_recall(error)
                            } else {
                                error
                            };
                            attempt
                                .items
                                .into_iter()
                                .map(|(position, _)| (position, Err(error.clone())))
                                .collect()
                        }
                    }
                }
                Primary::Nowhere => {
                    let reason = format!(
                        "[{}][{}] primary shard is not active",
                        bulk.index.name, bulk.shard
                    );
                    let error = Error::NoShardAvailable { reason };
                    attempt
                        .items
                        .into_iter()
                        .map(|(position, _)| (position, Err(error.clone())))
                        .collect()
                }
            }
        };
        let outcomes = match services.cluster.unless_withdrawn(Box::pin(attempted)).await {
            Ok(outcomes) => outcomes,
            Err(error) => waiting
                .keys()
                .map(|position| (*position, Err(error.clone())))
                .collect(),
        };

        let time_left = context.remaining();
        for (position, outcome) in outcomes {
            if outcome
                .as_ref()
                .is_err_and(|error| should_retry(error) && !time_left.is_zero())
            {
                continue;
            }

            waiting.remove(&position);
            let outcome = if is_retry {
                outcome.map_err(retries::after_retry)
            } else {
                outcome
            };
            done.push((
                position,
                outcome.map_err(|error| final_error(&services.cluster, &bulk, context, error)),
            ));
        }

        if waiting.is_empty() {
            return done;
        }

        // Once an attempt has gone to a primary, a later error must not claim that nothing was
        // written.
        if !matches!(
            primary_of(&services.cluster, &state, &bulk.index.uuid, bulk.shard),
            Primary::Nowhere
        ) {
            is_retry = true;
            bulk.count_attempts(1);
        }

        let newer = services.cluster.watch();
        let pause = (RETRY_PAUSE + Duration::from_millis(rng::below(10))).min(time_left);
        clock::timeout(pause, newer_than(newer, state.version)).await;
    }
}

/// Waits for a cluster state above `version`.
pub(super) async fn newer_than(
    mut states: tokio::sync::watch::Receiver<std::sync::Arc<ClusterState>>,
    version: u64,
) {
    if states
        .wait_for(|state| state.version > version)
        .await
        .is_err()
    {
        std::future::pending().await
    }
}

/// The error for the client once retries are exhausted.
fn final_error(
    cluster: &ClusterService,
    bulk: &ShardBulk,
    context: &Context,
    error: Error,
) -> Error {
    if !matches!(
        error,
        Error::NoShardAvailable { .. } | Error::ConnectTransport { .. }
    ) {
        return error;
    }

    // Without a cluster manager no replica can be promoted, so report that block instead.
    if let Err(blocked) = cluster.check_lease() {
        return blocked;
    }

    let timeout = tandem_common::units::format_time(context.timeout);
    Error::UnavailableShards {
        reason: format!(
            "[{}][{}] primary shard is not active Timeout: [{timeout}]",
            bulk.index.name, bulk.shard
        ),
    }
}

/// Calls the node of a primary, and aborts the call if the primary moves.
async fn unless_primary_moves<T>(
    cluster: &ClusterService,
    bulk: &ShardBulk,
    address: &str,
    call: impl Future<Output = Result<T>>,
) -> Result<T> {
    let is_still_there = |state: &ClusterState| {
        let primary = primary_of(cluster, state, &bulk.index.uuid, bulk.shard);
        matches!(primary, Primary::At(now) if now == address)
    };
    let moved = || Error::ShardNotReady {
        reason: format!(
            "[{}][{}] primary shard has moved",
            bulk.index.name, bulk.shard
        ),
    };
    cluster.while_holds(call, is_still_there, moved).await
}

async fn send(
    cluster: &ClusterService,
    context: &Context,
    bulk: &ShardBulk,
    address: &str,
    wait_for: Option<&str>,
) -> Result<Vec<Outcome>> {
    let request = wire::bulk_to_wire(context, bulk, wait_for)?;
    let response = cluster
        .peers()
        .shards(address)
        .write(request, context.remaining())
        .await?;
    outcomes_of(context, bulk, response)
}

/// Reads the response to `bulk`.
pub(super) fn outcomes_of(
    context: &Context,
    bulk: &ShardBulk,
    response: message::WriteResponse,
) -> Result<Vec<Outcome>> {
    let outcomes = wire::response_from_wire(context, &bulk.index.name, response)?;
    if outcomes.len() == bulk.items.len() {
        Ok(outcomes)
    } else {
        Err(Error::internal(
            "the primary did not answer for each document",
        ))
    }
}

/// Handles a shard bulk from another node on the primary.
///
/// # Errors
/// The message cannot be read, the index is gone, or the primary is on another node. Failures of
/// documents are in the response.
#[tandem_common::boxed]
pub async fn answer(
    services: &Services,
    context: &Context,
    request: message::WriteRequest,
) -> Result<message::WriteResponse> {
    let state = services.cluster.state();
    let uuid = IndexUuid(request.index_uuid.clone());

    // The sender may have a newer cluster state. This node will then catch up soon, and the sender
    // retries.
    let index = state.index_by_uuid(&uuid).cloned();
    let index = index.ok_or_else(|| Error::ShardNotReady {
        reason: format!("the index [{uuid}] is not known here"),
    })?;
    if !matches!(
        primary_of(&services.cluster, &state, &uuid, request.shard),
        Primary::Here
    ) {
        return Err(Error::ShardNotReady {
            reason: format!(
                "[{}][{}] primary shard is not on this node",
                index.name, request.shard
            ),
        });
    }

    let (context, bulk, wait_for) = wire::bulk_from_wire(context, index, request)?;
    let outcomes = shard_bulk::execute(services, &context, bulk, wait_for.as_deref()).await;
    wire::response_to_wire(&context, outcomes)
}
