//! Forwarded writes: a follower cluster forwards document writes to the leader of their group, and
//! returns the leader's response.
//!
//! The cluster that the client calls checks permissions, runs ingest pipelines and assigns the
//! operation ids. Only that cluster retries. A retry reuses the ids and goes to the current leader,
//! which may by then be the local cluster. The ids are replicated with the operations, so a new
//! leader recognizes a write that it already received from the old one.

mod attempt;
mod by_query;
mod destination;
mod earlier_attempts;
mod leader;
pub mod leader_watch;
mod left_out;
mod names;

pub(crate) use by_query::report_by_query;
pub(super) use destination::refuse_blocked;
pub use leader::answer;
pub use left_out::is_left_out;
pub(super) use left_out::refuse_left_out;
pub use names::group_for_new;
pub(super) use names::{UnknownNames, create_missing, prepare};

use super::shard_bulk::{Outcome, ShardBulk, ShardItem};
use super::{retries, route};
use crate::Services;
use attempt::Attempt;
use destination::Destination;
use earlier_attempts::EarlierAttempts;
use leader_watch::LeaderStatus;
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_common::context::DEFAULT_TIMEOUT;
use tandem_common::env::clock;
use tandem_common::ids::operation_id;
use tandem_common::{Backoff, Context, Error, ErrorKind, planted};
use tandem_security::forwarded::OUTDATED_USER;
use tandem_state::lead::is_lead_block;
use tandem_state::{ClusterState, IndexMetadata, REPLICATION_BLOCK};

/// The initial backoff, the maximum backoff and the maximum jitter of retries. A newer cluster
/// state ends a backoff early.
const PAUSE_MIN: Duration = Duration::from_millis(50);
const PAUSE_MAX: Duration = Duration::from_millis(500);
const PAUSE_SPREAD: Duration = Duration::from_millis(20);
/// No retry begins later than this, whatever the request's timeout: a shard remembers an operation
/// id for 90 seconds.
const RETRIES_MAX: Duration = Duration::from_secs(80);
/// A retry here counts for this many attempts, so that it fences all the retries that the leader
/// has made of the attempt before.
const ATTEMPTS_OF_A_LEADER: u64 = 1 << 32;
/// How long a write to a regular index waits for the leader lease. Long enough for a switchover,
/// short enough that a partitioned cluster fails fast.
const LEADER_LEASE_WAIT: Duration = Duration::from_secs(2);
/// How long a request waits for a leader in a group with `forward_requests`. The official clients
/// repeat a 503 three times without a pause, so it must not come early. opensearch-py gives up
/// after ten seconds and does not repeat that, so it must not come late either.
pub const CLIENT_PATIENCE: Duration = Duration::from_secs(8);

/// Returns how long a write to `name` waits for a leader, if its group has `forward_requests`. A
/// `timeout` of its own comes first.
fn client_patience(state: &ClusterState, context: &Context, name: &str) -> Option<Duration> {
    let patience = if context.timeout == DEFAULT_TIMEOUT && !context.is_unattended {
        CLIENT_PATIENCE
    } else {
        RETRIES_MAX
    };
    state
        .relaying_group()
        .is_some_and(|group| group.covers_name(name))
        .then_some(patience)
}

/// Returns until when a client's write to `name` is held for a leader that is in doubt, counted
/// from the arrival of its request.
fn hold_until(services: &Services, context: &Context, name: &str) -> Option<clock::Instant> {
    if context.is_unattended {
        return None;
    }
    let patience = client_patience(&services.cluster.state(), context, name)?;
    Some(
        clock::now() + patience.saturating_sub(context.timeout.saturating_sub(context.remaining())),
    )
}

/// Returns how much of the time that a bulk has spent on creating indices counts as held, so that
/// its shards are not held once more.
pub(super) fn counted_hold(services: &Services, context: &Context) -> Duration {
    let is_in_doubt = !matches!(
        services.leader_watch.status(),
        LeaderStatus::Unknown | LeaderStatus::Leading
    );
    if is_in_doubt && context.timeout == DEFAULT_TIMEOUT {
        CLIENT_PATIENCE
    } else {
        Duration::ZERO
    }
}

/// Runs a step of a write to `name` that needs the leader. Fails with the reason if the client
/// should try its other address instead.
async fn guarded<T>(
    services: &Services,
    context: &Context,
    name: &str,
    step: impl Future<Output = T>,
) -> Result<T, &'static str> {
    let step = Box::pin(step);
    match hold_until(services, context, name) {
        Some(until) => services.leader_watch.guard(until, step).await,
        None => Ok(step.await),
    }
}

/// Whether a write to `name` should fail instead of being tried again after `pause`.
fn is_given_up(services: &Services, context: &Context, name: &str, pause: Duration) -> bool {
    match services.leader_watch.status() {
        LeaderStatus::Unknown | LeaderStatus::Leading => false,
        status => hold_until(services, context, name).is_some_and(|until| {
            status == LeaderStatus::Partitioned || clock::now() + pause >= until
        }),
    }
}

/// Whether the index belongs to a group with `forward_writes`, on either side.
pub(super) fn applies(state: &ClusterState, index: &IndexMetadata) -> bool {
    !state.groups.is_empty()
        && state
            .group_of(index)
            .is_some_and(|group| group.options.forward_writes)
}

/// Writes the items of one shard in the cluster that leads its index. Returns one outcome for each,
/// in any order.
#[tandem_common::boxed]
pub(super) async fn execute(
    services: &Services,
    context: &Context,
    mut bulk: ShardBulk,
    wait_for: Option<&str>,
    unknown: &UnknownNames,
) -> Vec<Outcome> {
    let began = clock::now();
    let at_arrival = services.cluster.state();
    let mut waiting: BTreeMap<usize, (ShardItem, EarlierAttempts)> =
        std::mem::take(&mut bulk.items)
            .into_iter()
            .map(|(position, item)| (position, (item, EarlierAttempts::default())))
            .collect();
    let mut done: Vec<Outcome> = Vec::with_capacity(waiting.len());
    let mut backoff = Backoff::new(PAUSE_MIN, PAUSE_MAX, PAUSE_SPREAD);
    let mut was_forwarded = false;
    let mut may_lack_ids = false;

    loop {
        // The destination is decided anew for each attempt, because a failover may have changed it.
        let state = services.cluster.state();
        let destination = Destination::of(&state, &bulk.index, bulk.shard);
        let is_here = destination == Destination::Here;
        if let Destination::Leader(target) = &destination {
            was_forwarded = true;
            may_lack_ids |= target.is_copying;
            waiting.retain(|position, (_, earlier)| {
                let Err(refusal) = unknown.check(&state, *position) else {
                    return true;
                };
                done.push((*position, Err(earlier.error().unwrap_or(refusal))));
                false
            });
        }

        if is_here && may_lack_ids {
            // A write that arrived by bootstrap or delta resync has no operation id here, so a
            // retry would apply it twice.
            for (position, (_, earlier)) in &waiting {
                done.extend(earlier.error().map(|error| (*position, Err(error))));
            }
            waiting.retain(|_, (_, earlier)| earlier.error().is_none());
            may_lack_ids = false;
        }

        if waiting.is_empty() {
            return done;
        }

        let items = waiting
            .iter()
            .map(|(position, (item, _))| (*position, item.clone()))
            .collect();
        let Attempt { outcomes, was_sent } = tokio::select! {
            biased;
            error = stranded(services, &bulk.index.name), if is_here && !context.is_unattended => {
                for (position, (_, earlier)) in &waiting {
                    done.push((*position, Err(earlier.error().unwrap_or_else(|| error.clone()))));
                }
                return done;
            }
            attempt = attempt::make(services, context, &at_arrival, &destination, ShardBulk { items, ..bulk.clone() }, wait_for, &[]) => attempt,
        };

        let patience =
            client_patience(&state, context, &bulk.index.name).unwrap_or(if was_forwarded {
                RETRIES_MAX
            } else {
                LEADER_LEASE_WAIT
            });
        let pause = backoff.step();
        let has_time = context.remaining() > pause
            && clock::now().saturating_duration_since(began) < patience
            && !(is_here && services.leader_watch.has_handed_over())
            && !is_given_up(services, context, &bulk.index.name, pause);

        for (position, outcome) in outcomes {
            let Some((item, mut earlier)) = waiting.remove(&position) else {
                continue;
            };
            match outcome {
                Err(error) if error.is(ErrorKind::IndexAltered) => {
                    done.push((position, Err(earlier.settle(error, false))))
                }
                // A retry here would go to the same retired index. The client's retry goes to the
                // index that has the name now.
                Err(Error::IndexClosed { uuid, .. })
                    if services.cluster.state().retired.contains_key(&uuid) =>
                {
                    let reason = format!(
                        "[{}] was retired while the write was under way",
                        bulk.index.name
                    );
                    done.push((
                        position,
                        Err(earlier.settle(Error::UnavailableShards { reason }, false)),
                    ));
                }
                Err(error)
                    if has_time
                        && should_retry(retries::last_refusal(&error), is_here, was_forwarded) =>
                {
                    if was_sent {
                        earlier.note(error);
                    }
                    waiting.insert(position, (item, earlier));
                }
                Err(error) => done.push((position, Err(earlier.settle(error, was_sent)))),
                Ok(response) => done.push((position, Ok(response))),
            }
        }

        if waiting.is_empty() {
            return done;
        }

        if was_sent {
            bulk.count_attempts(ATTEMPTS_OF_A_LEADER);
        }
        planted!(
            ForwardedUnderNewId,
            bulk.first_operation_id = operation_id()
        );
        clock::timeout(
            pause,
            route::newer_than(services.cluster.watch(), state.version),
        )
        .await;
    }
}

/// Resolves to a 503 once this cluster is a former leader that is too unhealthy to follow its
/// successor. The write would otherwise wait for a lost shard or a stalled disk, while the client's
/// other address could accept it.
async fn stranded(services: &Services, name: &str) -> Error {
    let mut has_waited = false;
    loop {
        if services.leader_watch.is_rejoin_overdue(&services.cluster)
            && let Err(error) = services.cluster.check_still_holds_lead(name)
        {
            return if has_waited {
                Error::UnavailableShards {
                    reason: format!("the write may have been applied, but {error}"),
                }
            } else {
                error
            };
        }

        has_waited = true;
        clock::sleep(clock::TICK).await;
    }
}

/// Whether another attempt may succeed. A write that was never forwarded is retried only while
/// leadership is changing.
fn should_retry(error: &Error, is_here: bool, was_forwarded: bool) -> bool {
    if error.type_name() == OUTDATED_USER {
        return false;
    }
    let became_follower = matches!(error, Error::ClusterBlock { blocks, .. } if blocks.iter().any(|block| block.id == REPLICATION_BLOCK));
    is_lead_block(error)
        || (is_here && became_follower)
        || (was_forwarded && matches!(error.status(), 503 | 504))
}
