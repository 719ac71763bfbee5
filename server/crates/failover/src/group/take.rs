//! Takes a consistent point in the cluster that leads its indices.
//!
//! Every primary holds (freezes) its global checkpoint. When all have responded, the cluster state
//! is read linearizably. The point is valid if that state names the same primaries, and either the
//! read finished before any hold could expire or no checkpoint has moved. Then there was an instant
//! at which the state was current, and no operation above these checkpoints was acknowledged or
//! visible.

use super::requests::{GetCheckpoints, ReleaseHold};
use crate::group::GroupMemory;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_action::ask::ask;
use tandem_common::env::{clock, rng};
use tandem_common::{Action, Context, Error, NodeId, PrimaryTerm, Result, SeqNo, Subject, planted};
use tandem_following::CcrServices;
use tandem_indices::ShardKey;
use tandem_shard::{CheckpointHold, HOLD_MAX};
use tandem_state::{ClusterState, IndexMetadata, IndexState};

const ACTION: Action = Action("internal:replication/moment");
/// The time from the first request within which a consistent point must be complete. It is below
/// [`HOLD_MAX`] by a margin for clock drift.
const WINDOW: Duration = Duration::from_millis(45);
/// The timeout of the requests to other nodes. It is longer than the window, because a quiet group
/// needs no holds.
const ASK_LIMIT: Duration = Duration::from_secs(2);
/// The most consistent points for which a node holds checkpoints at once.
const HOLDS_MAX: usize = 256;

/// The held checkpoint and the primary term of each shard.
type Held = BTreeMap<ShardKey, (SeqNo, PrimaryTerm)>;

/// Shards by the node of their primary.
type Primaries = BTreeMap<NodeId, Vec<ShardKey>>;

/// The holds on a node's primaries, by the id of their consistent point.
#[derive(Default)]
pub(super) struct Holds(Mutex<BTreeMap<u64, Vec<CheckpointHold>>>);

impl Holds {
    pub(super) fn release(&self, id: u64) {
        // The holds are dropped after the lock.
        let holds = self.0.lock().remove(&id);
        drop(holds);
    }
}

/// The result of holding the primaries.
pub(super) struct Taken {
    /// The cluster state of the consistent point.
    pub(super) state: Arc<ClusterState>,
    /// The wall clock time while all checkpoints were held.
    pub(super) at_millis: i64,
    held: Held,
}

/// The context of the requests within the cluster that a consistent point needs.
pub(super) fn context() -> Context {
    Context::with_timeout(Subject::Node, ACTION, ASK_LIMIT)
}

/// Holds the primaries of `indices`, which are indices of `state`, and reads the cluster state
/// meanwhile.
///
/// # Errors
/// A primary is not active, or it all took too long.
pub(super) async fn take(
    services: &CcrServices,
    state: &ClusterState,
    indices: &[&Arc<IndexMetadata>],
) -> Result<Taken> {
    let by_node = primaries(state, indices)?;
    let context = context();
    planted!(
        MomentWithoutHold,
        return take_one_by_one(services, &context, &by_node).await
    );

    let id = rng::next_u64();
    let began = clock::now();
    let taken = async {
        let held = ask_all(services, &context, &by_node, Some(id)).await?;
        // The quorum read comes after the checkpoints are held, so that a deposed cluster manager
        // cannot confirm its stale state.
        Ok::<_, Error>(Taken {
            state: services.cluster.read_index(&context).await?,
            at_millis: clock::wall_millis(),
            held,
        })
    }
    .await;
    let took = clock::now().saturating_duration_since(began);

    // Release the holds even if taking the point has failed, because they delay acknowledgements.
    for node in by_node.keys() {
        let services = services.clone();
        let context = context.clone();
        let node = node.clone();
        // If this request is lost, the holds expire.
        services.tasks.clone().spawn("moment-release", async move {
            drop(ask(&services, &context, &node, ReleaseHold(id), ASK_LIMIT).await);
        });
    }

    let taken = taken?;
    // A checkpoint never decreases, so one that is still the same has not moved, even if its hold
    // has expired.
    if took > WINDOW && ask_all(services, &context, &by_node, None).await? != taken.held {
        let took = took.as_millis();
        let window = WINDOW.as_millis();
        return Err(Error::Timeout {
            reason: format!(
                "the primaries and the quorum took [{took}ms] for a moment of at most [{window}ms]"
            ),
        });
    }
    Ok(taken)
}

/// Returns the global checkpoint of each shard of `indices`, each read at a time of its own.
///
/// # Errors
/// A primary is not active, or does not answer.
#[tandem_common::boxed]
pub(crate) async fn checkpoints(
    services: &CcrServices,
    state: &ClusterState,
    indices: &[&Arc<IndexMetadata>],
) -> Result<Vec<(ShardKey, SeqNo)>> {
    let by_node = primaries(state, indices)?;
    let context = context();
    let read = ask_all(services, &context, &by_node, None).await?;
    Ok(read
        .into_iter()
        .map(|(shard, (checkpoint, _))| (shard, checkpoint))
        .collect())
}

/// Reads the checkpoints of all primaries. With the id of a consistent point, they are held.
async fn ask_all(
    services: &CcrServices,
    context: &Context,
    by_node: &Primaries,
    hold: Option<u64>,
) -> Result<Held> {
    let asked = by_node
        .iter()
        .map(|(node, shards)| ask_one(services, context, node, shards, hold));
    Ok(futures::future::try_join_all(asked)
        .await?
        .into_iter()
        .flatten()
        .collect())
}

async fn ask_one(
    services: &CcrServices,
    context: &Context,
    node: &NodeId,
    shards: &[ShardKey],
    hold: Option<u64>,
) -> Result<Held> {
    let checkpoints = ask(
        services,
        context,
        node,
        GetCheckpoints {
            shards: shards.to_vec(),
            hold,
        },
        ASK_LIMIT,
    )
    .await?;
    Ok(shards.iter().cloned().zip(checkpoints).collect())
}

/// The planted bug: each checkpoint is read at a different time, and is not held.
async fn take_one_by_one(
    services: &CcrServices,
    context: &Context,
    by_node: &Primaries,
) -> Result<Taken> {
    let mut held = Held::new();
    for (node, shards) in by_node {
        for shard in shards.chunks(1) {
            clock::sleep(HOLD_MAX).await;
            held.extend(ask_one(services, context, node, shard, None).await?);
        }
    }
    Ok(Taken {
        state: services.cluster.read_index(context).await?,
        at_millis: clock::wall_millis(),
        held,
    })
}

/// Groups the shards of the open indices by the node of their primary. Leaves out shards that have
/// never started. Pure.
fn primaries(state: &ClusterState, indices: &[&Arc<IndexMetadata>]) -> Result<Primaries> {
    let mut by_node = Primaries::new();
    for index in indices
        .iter()
        .filter(|index| index.state == IndexState::Open)
    {
        for (number, _) in (0u32..)
            .zip(&index.shards)
            .filter(|(_, shard)| !shard.in_sync.is_empty())
        {
            let node = state.primary_node(&index.uuid, number).cloned();
            let inactive = || Error::UnavailableShards {
                reason: format!("[{}][{number}] primary shard is not active", index.name),
            };
            by_node
                .entry(node.ok_or_else(inactive)?)
                .or_default()
                .push((index.uuid.clone(), number));
        }
    }
    Ok(by_node)
}

impl Taken {
    /// Returns the held checkpoints of an index in the consistent point's cluster state; none if
    /// the index is closed.
    ///
    /// # Errors
    /// A shard has a primary that was not held, which may have acknowledged writes meanwhile.
    pub(super) fn seq_nos(&self, index: &IndexMetadata) -> Result<Vec<SeqNo>> {
        let open_shards = if index.state == IndexState::Open {
            &index.shards[..]
        } else {
            &[]
        };
        let shards = (0u32..).zip(open_shards);
        let of_shards =
            shards.map(
                |(number, shard)| match self.held.get(&(index.uuid.clone(), number)) {
                    Some((checkpoint, primary_term)) if *primary_term == shard.primary_term => {
                        Ok(*checkpoint)
                    }
                    None if shard.in_sync.is_empty() => Ok(SeqNo::NONE),
                    _ => Err(Error::ShardNotReady {
                        reason: format!(
                            "[{}][{number}] got a new primary while a consistent point was taken",
                            index.name
                        ),
                    }),
                },
            );
        of_shards.collect()
    }
}

/// Returns the global checkpoints of primaries on this node. Given the id of a consistent point,
/// holds them until they are released or [`HOLD_MAX`] expires.
pub(super) fn checkpoints_here(
    services: &CcrServices,
    shards: &[ShardKey],
    id: Option<u64>,
) -> Result<Vec<(SeqNo, PrimaryTerm)>> {
    if services.memory::<GroupMemory>().holds.0.lock().len() >= HOLDS_MAX {
        return Err(Error::Rejected {
            reason: format!("more than [{HOLDS_MAX}] consistent points are being taken at once"),
        });
    }

    let hold = |shard: &ShardKey| services.indices.active_primary(shard)?.0.hold_checkpoint();
    let holds: Vec<CheckpointHold> = shards.iter().map(hold).collect::<Result<_>>()?;
    let seq_nos = holds
        .iter()
        .map(|hold| (hold.checkpoint, hold.primary_term))
        .collect();
    let Some(id) = id else { return Ok(seq_nos) };

    services
        .memory::<GroupMemory>()
        .holds
        .0
        .lock()
        .insert(id, holds);
    let owned = services.clone();
    services.tasks.spawn("moment-hold", async move {
        clock::sleep(HOLD_MAX).await;
        owned.memory::<GroupMemory>().holds.release(id);
    });
    Ok(seq_nos)
}

#[cfg(test)]
mod tests {
    use super::super::common::tests::index;
    use super::*;

    #[test]
    fn a_point_counts_only_if_every_started_shard_was_held_under_its_current_term() {
        let mut index = index("a", 2);
        let held = Held::from([((index.uuid.clone(), 0), (SeqNo(7), PrimaryTerm(1)))]);
        let taken = Taken {
            state: Arc::default(),
            at_millis: 0,
            held,
        };
        assert!(
            taken.seq_nos(&index).is_err(),
            "shard 1 has started meanwhile"
        );
        index.shards[1].in_sync.clear();
        assert_eq!(taken.seq_nos(&index), Ok(vec![SeqNo(7), SeqNo::NONE]));
        index.shards[0].primary_term = PrimaryTerm(2);
        assert!(taken.seq_nos(&index).is_err(), "shard 0 has failed over");
        index.state = IndexState::Close;
        assert_eq!(taken.seq_nos(&index), Ok(Vec::new()));
    }
}
