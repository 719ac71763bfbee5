//! The retention leases that keep operations until a mark covers them.
//!
//! A lease only spares a base: if its operations are gone, the shard gets a new one. So a node may
//! give it up at any time.

use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{IndexUuid, Result, SeqNo, log};
use tandem_following::CcrServices;
use tandem_indices::ShardKey;
use tandem_shard::{IndexShard, RetentionLease};

/// The id and the source of the lease.
const LEASE: &str = "archive";
/// A lease is moved at this age. Each change syncs a file on every copy.
const MOVED_AFTER: Duration = Duration::from_secs(50);
/// A lease that need not move is renewed at this age.
const RENEWED_AFTER: Duration = Duration::from_secs(600);
/// A lease that has not moved for this long, besides two intervals, is stuck.
const STUCK_AFTER: Duration = Duration::from_secs(120);
/// The most operations that the stuck leases of a node retain. Bases are quicker to restore than
/// more of them.
const STUCK_OPERATIONS_MAX: i64 = 1_000_000;
/// How often a node looks for leases to give up.
const WATCH_INTERVAL: Duration = Duration::from_secs(5);

/// Adds or moves the leases of local primaries. A failure waits for the next time.
pub(super) async fn retain(services: &CcrServices, shards: &[(ShardKey, SeqNo)]) {
    for (key, from) in shards {
        if let Ok((shard, _)) = services.indices.active_primary(key)
            && let Err(error) = retain_from(&shard, *from).await
        {
            log::debug!(shard = %shard.shard_id(), %error, "the lease of the archive was not moved");
        }
    }
}

/// The same, but only moves leases forward.
pub(super) async fn advance(services: &CcrServices, shards: &[(ShardKey, SeqNo)]) {
    let mut leased = shards.to_vec();
    leased.retain(|(key, from)| {
        let lease = services
            .indices
            .active_primary(key)
            .ok()
            .and_then(|(shard, _)| lease_of(&shard));
        lease.is_some_and(|lease| lease.retaining_seq_no < *from)
    });
    retain(services, &leased).await;
}

async fn retain_from(shard: &IndexShard, from: SeqNo) -> Result<()> {
    match lease_of(shard) {
        Some(lease) if lease.retaining_seq_no <= from => {
            let due = if lease.retaining_seq_no == from {
                RENEWED_AFTER
            } else {
                MOVED_AFTER
            };
            if clock::wall_since(lease.timestamp) >= due {
                shard.renew_lease(LEASE, from, LEASE).await?;
            }
            return Ok(());
        }
        // It is of a history that the shard has left.
        Some(_) => shard.remove_lease(LEASE).await?,
        None => {}
    }
    shard.add_lease(LEASE, from, LEASE).await?;
    Ok(())
}

fn lease_of(shard: &IndexShard) -> Option<RetentionLease> {
    shard.leases().into_iter().find(|lease| lease.id == LEASE)
}

/// Gives up the leases of this node when the cluster does not archive, or when the writer has left
/// too much behind. It needs neither the cluster manager nor the repository.
pub(super) async fn watch(services: CcrServices) {
    let mut states = services.cluster.watch();
    while states
        .wait_for(|state| state.archive.config.is_some())
        .await
        .is_ok()
    {
        clock::sleep(WATCH_INTERVAL).await;
        for shard in to_give_up(&services) {
            if let Err(error) = shard.remove_lease(LEASE).await {
                log::debug!(shard = %shard.shard_id(), %error, "the lease of the archive was not removed");
            }
        }
    }
}

fn to_give_up(services: &CcrServices) -> Vec<Arc<IndexShard>> {
    let state = services.cluster.state();
    let uuids: Vec<IndexUuid> = state.routing.keys().cloned().collect();
    let primaries = services
        .indices
        .open_copies(&uuids)
        .into_iter()
        .filter(|(_, shard)| shard.primary_term().is_some());
    let leased = primaries.filter_map(|(_, shard)| Some((lease_of(&shard)?, shard)));
    let Some(config) = state.written_archive() else {
        return leased.map(|(_, shard)| shard).collect();
    };
    let stuck = leased.filter(|(lease, _)| {
        clock::wall_since(lease.timestamp) > STUCK_AFTER + 2 * config.interval
    });
    let backlogs = stuck
        .map(|(lease, shard)| {
            (
                shard.max_seq_no().next().0 - lease.retaining_seq_no.0,
                shard,
            )
        })
        .collect();
    let given_up = largest_beyond(backlogs, STUCK_OPERATIONS_MAX);
    for shard in &given_up {
        log::warn!(shard = %shard.shard_id(), "operations are no longer retained for the archive; a base will close the gap");
    }
    given_up
}

/// Returns the largest backlogs, without which the others sum to at most `limit`. Pure.
fn largest_beyond<T>(mut backlogs: Vec<(i64, T)>, limit: i64) -> Vec<T> {
    backlogs.sort_by_key(|(operations, _)| *operations);
    let mut sum = 0i64;
    backlogs.retain(|(operations, _)| {
        sum = sum.saturating_add(*operations);
        sum > limit
    });
    backlogs.into_iter().map(|(_, shard)| shard).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_largest_backlogs_are_given_up_until_the_others_fit() {
        for (limit, expected) in [(111, ""), (110, "a"), (10, "ca"), (0, "bca")] {
            let given_up = largest_beyond(vec![(100, 'a'), (1, 'b'), (10, 'c'), (0, 'd')], limit);
            assert_eq!(String::from_iter(given_up), expected, "{limit}");
        }
    }
}
