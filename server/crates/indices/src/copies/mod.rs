//! The replication streams from a primary to its replicas.
//!
//! One task runs for each replica that is assigned to a node or is in the in-sync set. The task
//! finds the last operation that both translogs share, sends the later operations in order, and
//! passes the replica's local checkpoint to the primary. One request is in flight at a time;
//! operations that arrive meanwhile go into the next.
//!
//! A replica that has nearly caught up is marked in sync, refreshed to the global checkpoint, and
//! reported as started. An in-sync replica that blocks a write and does not respond is reported as
//! failed. The primary continues without it only after the cluster manager has committed the
//! failure.

mod replica;
mod stream;

pub use replica::{append_to_copy, match_copy};

use crate::delay::Limits;
use crate::reconcile::Scope;
use crate::recovery::peer;
use crate::{IndicesService, ShardKey};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;
use stream::Stream;
use tandem_common::env::clock;
use tandem_common::tasks::CancellationToken;
use tandem_common::{AllocationId, Error, HistoryId, PrimaryTerm, SessionId, log};
use tandem_shard::{IndexShard, RetentionLease};
use tandem_state::command::PrimaryClaim;
use tandem_state::{ClusterState, ShardRouting};
use tokio::sync::Mutex;

/// The grace period before the retention lease of a replica that is not in the cluster state is
/// removed.
const LEASE_GRACE: Duration = Duration::from_secs(60);

/// The streams of a node, by shard and copy.
pub(crate) type Streams = BTreeMap<(ShardKey, AllocationId), Handle>;

/// The locks under which replicas are brought in sync. Like reports, they outlive their streams.
pub(crate) type InSyncLocks = BTreeMap<(ShardKey, AllocationId), Weak<Mutex<()>>>;

/// A running stream.
pub(crate) struct Handle {
    identity: StreamIdentity,
    cancelled: CancellationToken,
}

/// The primary term and history that a stream runs under. A change of either restarts the stream.
#[derive(Clone, PartialEq, Eq)]
struct StreamIdentity {
    primary_term: PrimaryTerm,
    /// A replica learns of a fork when the restarted stream matches the translogs again.
    history: HistoryId,
}

/// Starts missing streams and cancels obsolete ones.
///
/// The primary and its term are taken from the cluster state, even if the local copy is not yet
/// active under that term. A follower that is being promoted first waits for its replicas, and they
/// accept only the new term.
pub(crate) fn reconcile(indices: &Arc<IndicesService>, state: &ClusterState, scope: &Scope) {
    let mut wanted: BTreeMap<
        (ShardKey, AllocationId),
        (StreamIdentity, AllocationId, Arc<IndexShard>),
    > = BTreeMap::new();
    // The shards whose primary is on this node. Only these may drop a replica based on the cluster
    // state.
    let mut present: BTreeMap<ShardKey, Arc<IndexShard>> = BTreeMap::new();
    for (key, me, session, shard) in active_primaries(indices, state, scope) {
        let is_this_copy = |copy: &ShardRouting| {
            copy.is_started()
                && copy.allocation_id.as_ref() == Some(&me)
                && copy.session == Some(session)
        };
        let Some(index) = state.index_by_uuid(&key.0) else {
            continue;
        };
        if !state.primary(&key.0, key.1).is_some_and(is_this_copy) {
            continue;
        }
        let Some(metadata) = index.shards.get(key.1 as usize) else {
            continue;
        };

        let copies = state.copies(&key.0, key.1);
        let assigned = copies
            .iter()
            .filter(|copy| copy.is_assigned())
            .filter_map(|copy| copy.allocation_id.clone());
        let mut others: BTreeSet<AllocationId> =
            assigned.chain(metadata.in_sync.iter().cloned()).collect();
        others.remove(&me);
        end_leases(indices, &shard, &others);

        let identity = StreamIdentity {
            primary_term: metadata.primary_term,
            history: shard.history().history,
        };
        present.insert(key.clone(), Arc::clone(&shard));
        for id in others {
            wanted.insert(
                (key.clone(), id),
                (identity.clone(), me.clone(), Arc::clone(&shard)),
            );
        }
    }

    let mut streams = indices.streams.lock();
    streams.retain(|place, handle| {
        if !scope.has(&place.0.0) {
            return true;
        }
        let stays = wanted
            .get(place)
            .is_some_and(|(identity, ..)| *identity == handle.identity);
        if !stays {
            handle.cancelled.cancel();
            // The cluster state shows the replica as neither in sync nor assigned. Only now may the
            // primary continue without it.
            if let Some(shard) = present.get(&place.0)
                && !wanted.contains_key(place)
            {
                shard.remove_copy(&place.1);
            }
        }
        stays
    });

    for ((key, id), (identity, me, shard)) in wanted {
        if streams.contains_key(&(key.clone(), id.clone())) {
            continue;
        }
        let cancelled = CancellationToken::new();
        let claim = PrimaryClaim {
            allocation_id: me,
            primary_term: identity.primary_term,
        };
        streams.insert(
            (key.clone(), id.clone()),
            Handle {
                identity,
                cancelled: cancelled.clone(),
            },
        );
        let stream = Arc::new(Stream {
            indices: Arc::clone(indices),
            key,
            id,
            claim,
            shard,
            cancelled: cancelled.clone(),
        });
        indices.tasks.spawn("copy-stream", async move {
            tokio::select! {
                biased;
                () = cancelled.cancelled() => {}
                () = stream.run() => {}
            }
        });
    }
}

/// Removes the retention leases of abandoned peer recoveries. Recent leases stay, because this node
/// may not know their replica yet.
fn end_leases(indices: &IndicesService, shard: &Arc<IndexShard>, copies: &BTreeSet<AllocationId>) {
    let young = clock::wall_millis() - i64::try_from(LEASE_GRACE.as_millis()).unwrap_or(0);
    let is_over = |lease: &RetentionLease| {
        lease.timestamp < young
            && peer::copy_of(&lease.id).is_some_and(|copy| !copies.contains(&copy))
    };
    for lease in shard.leases().into_iter().filter(is_over) {
        let shard = Arc::clone(shard);
        indices.tasks.spawn("end-lease", async move {
            match shard.remove_lease(&lease.id).await {
                Ok(()) | Err(Error::RetentionLeaseNotFound { .. }) => {}
                Err(error) => log::info!(lease = lease.id, %error, "the retention lease of a failed recovery was not removed"),
            }
        });
    }
}

/// The copies on this node that are, or were until just now, primaries. Omits a copy that still has
/// to truncate its translog for a promotion or a fork: a replica is matched only once per term, and
/// would keep the truncated operations.
fn active_primaries(
    indices: &IndicesService,
    state: &ClusterState,
    scope: &Scope,
) -> Vec<(ShardKey, AllocationId, SessionId, Arc<IndexShard>)> {
    let slots = indices.slots.lock();
    let active = scope.slots(&slots).into_iter().filter_map(|(key, slot)| {
        let (_, role) = slot.active?;
        if slot.leaving || !role.is_primary() {
            return None;
        }

        let shard = slot.shard.as_ref()?;
        let cut = state
            .index_by_uuid(&key.0)
            .and_then(|index| Limits::of(state, index, key.1).pending_cut(shard));
        (cut.is_none() || slot.is_cut_back).then(|| {
            (
                key.clone(),
                slot.allocation_id.clone(),
                slot.session,
                Arc::clone(shard),
            )
        })
    });
    active.collect()
}

/// Returns the routing entry for an allocation id, if that copy is assigned.
fn routing_of(state: &ClusterState, key: &ShardKey, id: &AllocationId) -> Option<ShardRouting> {
    let mut copies = state.copies(&key.0, key.1).iter();
    copies
        .find(|copy| copy.allocation_id.as_ref() == Some(id) && copy.is_assigned())
        .cloned()
}
