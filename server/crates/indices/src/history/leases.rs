//! Renews and removes retention leases, and re-creates them while the history is still retained.

use super::confirmations::Link;
use super::deltas::read_lineage;
use super::guard::{self, CHANGES, Need};
use super::{HistoryServices, elsewhere, shard_of};
use crate::IndicesService;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::{clock, rng};
use tandem_common::settings::catalogue::RETENTION_LEASE_PERIOD;
use tandem_common::{Context, Error, Result, SeqNo, log};
use tandem_proto::history as wire;
use tandem_shard::{IndexShard, Lineage};
use tandem_state::{ClusterState, IndexMetadata};

/// From this age on, the next idle response asks for a renewal. That is at most two minutes later;
/// `tandem doctor` warns at ten minutes.
const FRESH_MAX: Duration = Duration::from_secs(7 * 60 + 30);
/// A lease is fresh for at most `1 / FRESH_SHARE` of its period.
const FRESH_SHARE: u32 = 20;
/// How long the renewal of an existing lease waits for the disk.
const STORE_WAIT: Duration = Duration::from_secs(2);

/// The id and the source of the lease that a promoted group holds for its old leader.
pub(crate) const PROMOTION: &str = "promotion";

/// Retains the operations of a shard that was just promoted with its group. The old leader copies
/// them when it follows again, and so can take its own delayed followers across the fork. Without
/// the lease those need a delta resync, so a promotion does not wait for it.
pub(crate) fn retain_from_fork(
    indices: &IndicesService,
    index: &IndexMetadata,
    shard: &Arc<IndexShard>,
) {
    let is_promoted = indices
        .cluster
        .state()
        .group_of_leader(index)
        .is_some_and(|group| group.promotions > 0);
    if !is_promoted {
        return;
    }
    let Some(fork) = shard.history().lineage.forks.pop() else {
        return;
    };
    let shard = Arc::clone(shard);
    indices.tasks.spawn("promotion-lease", async move {
        match shard.add_lease(PROMOTION, fork.fork.next(), PROMOTION).await {
            Ok(_) | Err(Error::RetentionLeaseAlreadyExists { .. }) => {}
            Err(error) => log::warn!(shard = %shard.shard_id(), %error, "the operations after a promotion are not retained"),
        }
    });
}

/// Whether the shard retains operations for an old leader that no longer needs them: it now holds
/// `lease_id`, or the group is not led here.
fn has_rejoined(state: &ClusterState, shard: &IndexShard, lease_id: &str) -> bool {
    let group = || state.group_of_leader(state.index_by_uuid(&shard.shard_id().index_uuid)?);
    shard.leases().iter().any(|lease| lease.id == PROMOTION)
        && group().is_none_or(|group| guard::is_lease_of(lease_id, &group.peer.uuid))
}

/// Returns the age up to which a lease on `shard` may count as fresh.
pub(super) fn fresh_for(state: &ClusterState, shard: &IndexShard) -> Duration {
    let Some(index) = state.index_by_uuid(&shard.shard_id().index_uuid) else {
        return Duration::ZERO;
    };
    RETENTION_LEASE_PERIOD
        .get(&index.settings)
        .map_or(FRESH_MAX, |period| FRESH_MAX.min(period / FRESH_SHARE))
}

/// Whether the follower index `follower_uuid` has a lease.
pub(super) fn is_held(shard: &IndexShard, follower_uuid: &str) -> bool {
    shard
        .leases()
        .iter()
        .any(|lease| lease.id.contains(follower_uuid))
}

/// Whether the follower index `follower_uuid` has a lease from `from` on that needs no renewal yet.
/// Each renewal syncs a file.
pub(super) fn is_fresh(
    state: &ClusterState,
    shard: &IndexShard,
    follower_uuid: &str,
    from: SeqNo,
) -> bool {
    let limit = u64::try_from(fresh_for(state, shard).as_millis()).unwrap_or(0);
    // Leases that were taken together must not all be renewed together.
    let limit = limit - rng::below(limit / 2 + 1);
    shard.leases().iter().any(|lease| {
        let age = u64::try_from(clock::wall_millis() - lease.timestamp);
        lease.id.contains(follower_uuid)
            && lease.retaining_seq_no == from
            && age.is_ok_and(|age| age < limit)
    })
}

/// Returns the first operation after the fork by which `own` has left the history of a follower.
/// Pure.
fn first_after_fork(own: &Lineage, follower: &Lineage) -> Option<SeqNo> {
    let point = own.fork_point(follower)?;
    own.forks
        .iter()
        .any(|fork| fork.fork == point)
        .then(|| point.next())
}

/// Advances a retention lease. An expired one is re-created if all operations from its sequence
/// number on are still retained.
///
/// A delayed follower that has yet to cross a fork needs every operation after it, however far it
/// got in the old history. So its lease does not pass the fork, and moves back to it.
///
/// # Errors
/// `retention_lease_not_found_exception` if the lease has expired and its operations are no longer
/// retained.
#[tandem_common::boxed]
pub async fn renew(
    services: &HistoryServices,
    context: &Context,
    request: wire::RenewLeaseRequest,
) -> Result<wire::RenewLeaseResponse> {
    guard::check_lease(&services.access, context, &request.lease_id)?;
    if let Some(calls) = elsewhere(
        services,
        context,
        request.shard.as_ref(),
        Need::Permission(CHANGES),
    )? {
        return calls.renew_lease(request, context.remaining()).await;
    }
    let shard = shard_of(services, context, request.shard.as_ref()).await?;
    let follower = (!request.lineage.is_empty())
        .then(|| read_lineage(&request.lineage))
        .transpose()?;
    let limit = follower.and_then(|follower| first_after_fork(&shard.history().lineage, &follower));
    let asked = SeqNo(request.retaining_seq_no);
    let retaining = limit.map_or(asked, |limit| limit.min(asked));
    // Serving history must not depend on this node's disk. A lease that cannot be advanced only
    // retains more than it needs to.
    let is_retained = shard
        .leases()
        .iter()
        .any(|lease| lease.id == request.lease_id && lease.retaining_seq_no <= retaining);
    let storing = store(services, &shard, &request, retaining, limit);
    let stored = if is_retained {
        clock::timeout(STORE_WAIT, storing).await.unwrap_or(Ok(()))
    } else {
        storing.await
    };
    unless_disk_is_full(stored)?;
    Ok(wire::RenewLeaseResponse {
        held_at_fork: limit.is_some(),
    })
}

/// Moves the lease of a request to `retaining`. `limit` is the fork that it must not pass.
async fn store(
    services: &HistoryServices,
    shard: &IndexShard,
    request: &wire::RenewLeaseRequest,
    retaining: SeqNo,
    limit: Option<SeqNo>,
) -> Result<()> {
    match shard
        .renew_lease(&request.lease_id, retaining, &request.lease_source)
        .await
    {
        Err(Error::RetentionLeaseNotFound { .. })
            if shard.history().lowest_retained <= retaining =>
        {
            shard
                .add_lease(&request.lease_id, retaining, &request.lease_source)
                .await?;
        }
        Err(Error::RetentionLeaseInvalid { current, .. })
            if limit.is_some_and(|limit| current > limit.0) =>
        {
            shard
                .move_lease_back(&request.lease_id, retaining, &request.lease_source)
                .await?;
        }
        // The lease has already advanced further. This is a late renewal, which is harmless.
        Err(Error::RetentionLeaseInvalid { .. }) => {}
        other => {
            other?;
        }
    }
    if has_rejoined(&services.cluster.state(), shard, &request.lease_id) {
        // If this fails, the next renewal tries again.
        shard.remove_lease(PROMOTION).await.ok();
    }
    Ok(())
}

/// Ignores that a lease could not be stored for lack of space. The next renewal tries again.
pub(super) fn unless_disk_is_full<T>(stored: Result<T>) -> Result<()> {
    match stored {
        Ok(_) | Err(Error::DiskFull { .. }) => Ok(()),
        Err(error) => Err(error),
    }
}

/// Removes a retention lease. A missing one is not an error.
///
/// A removal that has timed out may still arrive, after its follower has begun to follow again. So
/// a follower with an open stream is sent a response, which asks it for a renewal.
#[tandem_common::boxed]
pub async fn remove(
    services: &HistoryServices,
    context: &Context,
    request: wire::RemoveLeaseRequest,
) -> Result<wire::RemoveLeaseResponse> {
    guard::check_lease(&services.access, context, &request.lease_id)?;
    if let Some(calls) = elsewhere(services, context, request.shard.as_ref(), Need::Release)? {
        return calls.remove_lease(request, context.remaining()).await;
    }
    let shard = shard_of(services, context, request.shard.as_ref()).await?;
    match shard.remove_lease(&request.lease_id).await {
        Err(Error::RetentionLeaseNotFound { .. }) => Ok(()),
        other => other,
    }?;
    let links = services.confirmations.of(&shard).watch();
    links
        .borrow()
        .iter()
        .filter(|link| link.is_open && request.lease_id.contains(&link.follower.index_uuid))
        .for_each(Link::ask_for_message);
    Ok(wire::RemoveLeaseResponse {})
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::HistoryId;

    #[test]
    fn a_lease_is_held_only_at_a_fork_that_the_follower_has_not_crossed() {
        let old = Lineage::new(HistoryId("old".into()));
        let mut forked = old.clone();
        forked.fork(HistoryId("new".into()), SeqNo(9));
        let mut twice = forked.clone();
        twice.fork(HistoryId("newer".into()), SeqNo(14));
        let table = [
            (&old, &old, None),
            (&forked, &old, Some(10)),
            (&forked, &forked, None),
            (&twice, &old, Some(10)),
            (&twice, &forked, Some(15)),
            // The leader was put back to a state from before its fork.
            (&old, &forked, None),
        ];
        for (number, (own, follower, expected)) in table.into_iter().enumerate() {
            assert_eq!(
                first_after_fork(own, follower),
                expected.map(SeqNo),
                "case {number}"
            );
        }
    }
}
