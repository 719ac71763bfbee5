//! Serves `FollowOperations`: sends a follower each operation as soon as it is committed, and
//! records what the follower confirms.
//!
//! The follower immediately reopens a stream that ends without an error. The leader ends the stream
//! of an idle asynchronous follower, so that idle followers take turns on a connection and hold no
//! buffers.

use super::confirmations::{Connection, ShardFollowers};
use super::guard::{self, CHANGES, Need};
use super::heartbeats::{Member, Route};
use super::operations::{batch, bytes_of, check_position, has_metadata_changed};
use super::packed_vectors::{self, operation_sources};
use super::window::{BATCHES_MAX, Credit, Window};
use super::{HistoryServices, active_shard, elsewhere, leases, require_followable, shard_of};
use futures::StreamExt as _;
use futures::stream::BoxStream;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;
use tandem_cluster::transport::HistoryCalls;
use tandem_common::env::clock;
use tandem_common::tasks::CancellationToken;
use tandem_common::{Context, Error, IndexUuid, Result, SeqNo, Subject};
use tandem_proto::history as wire;
use tandem_shard::IndexShard;
use tandem_state::ClusterState;
use tandem_state::synchronous::{FollowerIndex, FollowerPart, NotedPart, PartState};
use tokio::sync::{mpsc, oneshot, watch};

/// The longest time between two responses.
pub const IDLE_MAX: Duration = Duration::from_secs(30);
/// The same after a response that tells the follower to omit its heartbeats, if it accepts that.
/// The carriers watch the route meanwhile.
pub const QUIET_MAX: Duration = Duration::from_secs(120);
/// The maximum number of responses queued for sending or applying. It exceeds the flow control
/// window, so that both ends can always read: unread data would stall the other calls on the
/// connection.
pub const QUEUE_MAX: usize = 2 * BATCHES_MAX;
/// How long the first message, and the opening of a relayed stream, may take.
const OPEN_TIMEOUT: Duration = Duration::from_secs(10);
/// While a batch is in flight, the next one collects operations for this long if writes wait for
/// the follower.
const PACE_AWAITED: Duration = Duration::from_millis(1);
/// The same interval if writes do not wait. Fewer, larger batches cost both sides less.
const PACE: Duration = Duration::from_millis(10);
/// The longest name or UUID of a follower. It may end up in the cluster state.
const NAME_BYTES_MAX: usize = 255;

type Requests = BoxStream<'static, wire::FollowRequest>;
type Responses = mpsc::Sender<Result<wire::ReadOperationsResponse>>;

/// Serves a stream in the background until the follower goes away or `stopping` is cancelled. An
/// error is the last response. `connection` identifies the connection of the call.
pub fn open(
    services: &HistoryServices,
    context: Context,
    connection: u64,
    requests: BoxStream<'static, wire::FollowRequest>,
    stopping: CancellationToken,
) -> mpsc::Receiver<Result<wire::ReadOperationsResponse>> {
    let (responses, receiver) = mpsc::channel(QUEUE_MAX);
    let owned = services.clone();
    services.tasks.spawn("follow-operations", async move {
        let outcome = tokio::select! {
            biased;
            () = stopping.cancelled() => Err(Error::ShardNotReady { reason: "the node is stopping".into() }),
            () = responses.closed() => Ok(()),
            // A replica may have replaced this primary. The follower reopens the stream, at another
            // node if it has switched to one.
            () = owned.cluster.until_long_out_of_touch() => Ok(()),
            // A node with a stalled disk never learns that a replica has replaced its primary, and
            // would go on reporting that nothing is new.
            outcome = owned.cluster.as_gateway(serve(&owned, &context, connection, requests, &responses)) => outcome,
        };
        if let Err(error) = outcome {
            // If the queue is full, the follower gets the error on its next stream.
            responses.try_send(Err(error)).ok();
        }
    });
    receiver
}

#[tandem_common::boxed]
async fn serve(
    services: &HistoryServices,
    context: &Context,
    connection: u64,
    mut requests: Requests,
    responses: &Responses,
) -> Result<()> {
    let first = clock::timeout(OPEN_TIMEOUT, requests.next()).await;
    let first = first
        .ok_or_else(|| Error::Timeout {
            reason: "the follower did not say where to begin".into(),
        })?
        .unwrap_or_default();
    let begin = first.begin.clone().unwrap_or_default();

    let calls = elsewhere(
        services,
        context,
        begin.shard.as_ref(),
        Need::Permission(CHANGES),
    )?;
    let follower = follower_of(context, first.follower.clone().unwrap_or_default())?;
    services
        .indices
        .follower_levels()
        .record(context, begin.feature_level);
    let outlet = Outlet {
        services,
        context,
        shard: begin.shard.clone(),
        responses,
    };

    if let Some(calls) = calls {
        let FollowerIndex {
            cluster_uuid,
            cluster_name,
            index,
            index_uuid,
        } = follower;
        let follower = Some(wire::FollowerRef {
            index,
            index_uuid,
            cluster_uuid,
            cluster_name,
            connection,
        });
        let begin = Some(wire::ReadOperationsRequest {
            relayed: true,
            ..begin
        });
        return relay(
            &outlet,
            &calls,
            wire::FollowRequest {
                begin,
                follower,
                ..first
            },
            requests,
        )
        .await;
    }

    let shard = shard_of(services, context, begin.shard.as_ref()).await?;
    let index = shard.shard_id().index_uuid.clone();
    let incarnation = first.incarnation;
    services
        .cluster
        .wait_until_counted(context, &|state| {
            counts(state, &index, &follower, incarnation)
        })
        .await?;
    // Looked up before the check, so that the confirmations can never go to a later history than
    // the one that was checked.
    let followers = services.confirmations.of(&shard);
    check_position(&shard, &begin)?;
    let sent = AtomicI64::new(begin.from_seq_no - 1);
    let stream = Stream {
        outlet,
        shard,
        followers,
        follower,
        incarnation,
        sent,
        credit: watch::channel(Credit::of(&first)).0,
    };

    let before_relay = if begin.relayed {
        first.follower.as_ref().map(|follower| follower.connection)
    } else {
        None
    };
    let heartbeat = services.confirmations.heartbeats.of(Route {
        connection,
        before_relay,
    });
    let connection = stream.followers.connect(
        stream.follower.clone(),
        stream.confirmed(&first)?,
        heartbeat,
    )?;
    tokio::select! {
        biased;
        () = connection.wait_until_replaced() => Ok(()),
        outcome = stream.listen(&connection, requests) => outcome,
        outcome = stream.send(&connection, begin, first.accepts_silence) => outcome,
    }
}

/// Whether the confirmations of this incarnation of a follower count. Those of a clone must not be
/// taken for those of the original.
fn counts(
    state: &ClusterState,
    index: &IndexUuid,
    follower: &FollowerIndex,
    incarnation: u64,
) -> bool {
    state.leads.groups.is_empty()
        || state.index_by_uuid(index).is_none_or(|index| {
            state.counts_confirmations(&index.name, &follower.cluster_uuid, incarnation)
        })
}

/// Returns the identity of the follower. Only a node of this cluster may relay a request on behalf
/// of another cluster.
fn follower_of(context: &Context, named: wire::FollowerRef) -> Result<FollowerIndex> {
    let (cluster_uuid, cluster_name) = match &context.subject {
        Subject::RemoteCluster { uuid, name } => (uuid.clone(), name.clone()),
        _ => (named.cluster_uuid, named.cluster_name),
    };
    let names = [
        &cluster_uuid,
        &cluster_name,
        &named.index,
        &named.index_uuid,
    ];
    if named.index_uuid.is_empty() || names.iter().any(|name| name.len() > NAME_BYTES_MAX) {
        return Err(Error::illegal_argument(
            "a stream of operations must name its follower index",
        ));
    }
    Ok(FollowerIndex {
        cluster_uuid,
        cluster_name,
        index: named.index,
        index_uuid: named.index_uuid,
    })
}

/// The sender of a stream's responses.
struct Outlet<'a> {
    services: &'a HistoryServices,
    context: &'a Context,
    shard: Option<wire::ShardRef>,
    responses: &'a Responses,
}

impl Outlet<'_> {
    async fn send(&self, response: wire::ReadOperationsResponse) -> Result<()> {
        // Check before each response: an open stream must not deliver operations written after its
        // role was revoked.
        guard::check(
            &self.services.access,
            self.context,
            self.shard.as_ref(),
            Need::Permission(CHANGES),
        )?;
        self.responses
            .send(Ok(response))
            .await
            .map_err(|_| Error::unreachable("the follower has gone"))
    }
}

/// Relays the stream to the node of the primary.
async fn relay(
    outlet: &Outlet<'_>,
    calls: &HistoryCalls,
    first: wire::FollowRequest,
    requests: Requests,
) -> Result<()> {
    // The connection polls the request stream, and must drop it when this function returns.
    let (_relaying, ended) = oneshot::channel::<()>();
    let requests = futures::stream::iter([first])
        .chain(requests)
        .take_until(ended)
        .boxed();
    let mut responses = calls
        .follow_operations(requests, OPEN_TIMEOUT)
        .await
        .map_err(relay_failure)?;
    while let Some(response) = responses.next().await {
        outlet.send(response.map_err(relay_failure)?).await?;
    }
    Ok(())
}

/// Converts a failure to reach the primary's node, so that the follower does not mistake it for a
/// failure of its own connection, which other shards share.
fn relay_failure(error: Error) -> Error {
    if error.is_unreachable_or_timeout() {
        Error::ShardNotReady {
            reason: format!("the primary shard is unreachable: {error}"),
        }
    } else {
        error
    }
}

/// A stream from the local primary.
struct Stream<'a> {
    outlet: Outlet<'a>,
    shard: Arc<IndexShard>,
    followers: Arc<ShardFollowers>,
    follower: FollowerIndex,
    /// The id of the incarnation of its cluster.
    incarnation: u64,
    /// The last operation that the follower has or was sent.
    sent: AtomicI64,
    credit: watch::Sender<Credit>,
}

impl Stream<'_> {
    /// Reads the messages of the follower until it ends the stream.
    async fn listen(&self, connection: &Connection, mut requests: Requests) -> Result<()> {
        while let Some(request) = requests.next().await {
            if !self.counts(&self.outlet.services.cluster.state()) {
                break;
            }
            connection.confirm(self.confirmed(&request)?);
            self.credit.send_if_modified(|credit| {
                std::mem::replace(credit, Credit::of(&request)) != *credit
            });
        }
        Ok(())
    }

    fn counts(&self, state: &ClusterState) -> bool {
        counts(
            state,
            &self.shard.shard_id().index_uuid,
            &self.follower,
            self.incarnation,
        )
    }

    fn confirmed(&self, request: &wire::FollowRequest) -> Result<SeqNo> {
        if request.confirmed > self.sent.load(Ordering::Relaxed) {
            return Err(Error::illegal_argument(format!(
                "the follower confirms [{}], which it was not sent",
                request.confirmed
            )));
        }
        Ok(SeqNo(request.confirmed))
    }

    /// Sends operations and metadata changes. `position` tracks the request that a polling follower
    /// would send next.
    async fn send(
        &self,
        connection: &Connection,
        mut position: wire::ReadOperationsRequest,
        accepts_silence: bool,
    ) -> Result<()> {
        let Outlet {
            services, context, ..
        } = self.outlet;
        let mut states = services.cluster.watch();
        let mut credit = self.credit.subscribe();
        let mut window = Window::default();
        let mut sent_sync_state = None;
        let mut last_sent = clock::now();
        // The lease may have been removed between the follower's renewal and this stream.
        let mut member = None::<Member>;
        let mut is_prompted = !leases::is_held(&self.shard, &self.follower.index_uuid);
        let mut idle_max = Duration::from_millis(u64::from(position.wait_millis)).min(IDLE_MAX);

        loop {
            let state = states.borrow_and_update().clone();
            if !self.is_current(&state)? || !self.counts(&state) {
                return Ok(());
            }

            let sync_state = state
                .synchronous
                .part_of(&self.shard.shard_id().index_uuid, &self.follower)
                .map(part_to_wire);
            if sync_state.is_some() != member.is_some() {
                member = sync_state
                    .is_some()
                    .then(|| connection.heartbeat.join(&connection.prompt));
            }

            let room = window.room(*credit.borrow_and_update());
            let from = SeqNo(position.from_seq_no);
            let checkpoint = self.shard.history().global_checkpoint;
            let quiet = clock::now().saturating_duration_since(last_sent);
            let is_ready = room.is_some() && checkpoint >= from;

            // Prompts and changes of metadata or sync state go out at once. Operations are paced
            // only while an earlier batch is in flight.
            let patience = match is_ready {
                _ if is_prompted
                    || sync_state != sent_sync_state
                    || has_metadata_changed(&state, &position) =>
                {
                    Duration::ZERO
                }
                true if window.is_empty() => Duration::ZERO,
                true if sync_state.is_some() || self.followers.stats().waiting > 0 => PACE_AWAITED,
                true => PACE,
                false => idle_max,
            };

            if quiet < patience {
                tokio::select! {
                    biased;
                    _ = self.shard.wait_global_checkpoint(from, QUIET_MAX), if room.is_some() && !is_ready => {}
                    _ = credit.changed(), if room.is_none() || is_ready => {}
                    changed = states.changed() => if changed.is_err() { return Ok(()) },
                    () = connection.prompt.notified() => is_prompted = true,
                    () = clock::sleep(patience - quiet) => {}
                }
                continue;
            }

            (position.bytes_max, position.operations_max) = room.unwrap_or_default();
            let mut response = batch(services, context, &self.shard, &position, checkpoint).await?;
            if let Some(last) = response.operations.last() {
                window.sent(
                    last.seq_no,
                    bytes_of(&response.operations),
                    response.operations.len(),
                );
                position.from_seq_no = last.seq_no + 1;
                position.previous_op_term = Some(last.op_term);
                self.sent.store(last.seq_no, Ordering::Relaxed);
                if position.accepts_packed_vectors {
                    packed_vectors::pack(
                        &state,
                        position.shard.as_ref(),
                        operation_sources(&mut response),
                    )
                    .await?;
                }
            }

            position.mapping_version = response.mapping_version;
            position.settings_version =
                position.settings_version.map(|_| response.settings_version);
            position.aliases_version = position.aliases_version.map(|_| response.aliases_version);

            let is_idle =
                quiet >= IDLE_MAX && response.operations.is_empty() && sync_state.is_none();
            let omit_heartbeats = member.as_ref().is_some_and(|member| !member.is_carrier());
            let lease_is_fresh = response.operations.is_empty()
                && leases::is_fresh(&state, &self.shard, &self.follower.index_uuid, from);
            self.outlet
                .send(wire::ReadOperationsResponse {
                    synchronous: sync_state,
                    omit_heartbeats,
                    lease_is_fresh,
                    ..response
                })
                .await?;

            // Ending an idle asynchronous stream lets other followers use the connection. The
            // follower reopens it.
            if is_idle {
                return Ok(());
            }

            sent_sync_state = sync_state;
            last_sent = clock::now();
            is_prompted = false;
            let is_quiet = accepts_silence
                && omit_heartbeats
                && leases::fresh_for(&state, &self.shard) >= QUIET_MAX;
            idle_max = if is_quiet { QUIET_MAX } else { IDLE_MAX };
            if member.is_some() {
                idle_max = connection.heartbeat.aligned(last_sent, idle_max);
            }
        }
    }

    /// Whether the copy that the stream reads is still the primary.
    ///
    /// # Errors
    /// The index is closed or gone, or has no working primary on this node.
    fn is_current(&self, state: &ClusterState) -> Result<bool> {
        if let Some(shard) = &self.outlet.shard {
            require_followable(state, shard)?;
        }
        let active = active_shard(
            &self.outlet.services.indices,
            state,
            self.outlet.shard.as_ref(),
        )?;
        if active.is_closed() || active.failure().is_some() {
            return Err(Error::ShardNotReady {
                reason: format!("{} has been closed or has failed", active.shard_id()),
            });
        }
        Ok(Arc::ptr_eq(&active, &self.shard))
    }
}

/// The sync states, by their numbers on the wire.
const STATES: [PartState; 4] = [
    PartState::Joining,
    PartState::Awaited,
    PartState::Complete,
    PartState::Alone,
];

/// Converts the synchronous state of a follower to its wire message.
pub fn part_to_wire(sync_state: &FollowerPart) -> wire::SynchronousPart {
    let state = (0..)
        .zip(STATES)
        .find(|(_, state)| *state == sync_state.state)
        .map_or(0, |(number, _)| number);
    wire::SynchronousPart {
        state,
        since_millis: sync_state.since_millis,
    }
}

/// Parses the synchronous state from its wire message. An unknown state from a later release is
/// treated as one in which writes wait.
pub fn part_from_wire(sync_state: wire::SynchronousPart) -> NotedPart {
    let state = STATES
        .get(sync_state.state as usize)
        .copied()
        .unwrap_or(PartState::Awaited);
    NotedPart::new(state, sync_state.since_millis)
}
