//! The replica's side of peer recovery. The replica reuses its local store if it can catch up by
//! operations or differs little from the primary. Otherwise it copies the primary's files and
//! translog.
//!
//! ```text
//!                   ┌─ its translog can continue ───────────────────┐
//! open the store ─► plan ─ shares most documents ─► delta resync ───┼─► take operations ─► in sync
//!                   └─ otherwise ─► copy the files of a commit ─────┘
//! ```

use super::by_delta;
use super::copy::{Copying, EarlierAttempts};
use super::pace::RecoveryThrottle;
use super::progress::RecoveryProgress;
use crate::delay::Limits;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_common::env::clock;
use tandem_common::json::to_bytes;
use tandem_common::{AllocationId, Backoff, Error, Result, blocking, log};
use tandem_proto::history::ShardRef;
use tandem_proto::shard as wire;
use tandem_shard::{IndexShard, OpenShard, has_store};
use tandem_state::{IndexMetadata, IndexOrigin};

/// The timeout for the primary to return a recovery plan.
const PLAN_LIMIT: Duration = Duration::from_secs(10);
/// The initial and the maximum backoff between attempts. It doubles each time.
const RETRY_FIRST: Duration = Duration::from_millis(20);
const RETRY_MAX: Duration = Duration::from_secs(5);
/// The maximum jitter added to each backoff.
const RETRY_SPREAD: Duration = Duration::from_millis(20);
/// The recovery fails after this many non-transient errors.
const ATTEMPTS_MAX: u32 = 5;

/// After this many failed delta resyncs, the recovery falls back to copying files.
const DELTAS_MAX: u32 = 3;

/// The `source` of peer recovery retention leases.
pub const LEASE_SOURCE: &str = "peer recovery";

/// Returns the id of the retention lease that a recovering replica holds on its primary.
pub fn lease_id(copy: &AllocationId) -> String {
    format!("peer_recovery/{copy}")
}

/// Returns the allocation id in a peer recovery lease id; `None` for other leases.
pub fn copy_of(lease_id: &str) -> Option<AllocationId> {
    lease_id
        .strip_prefix("peer_recovery/")
        .map(|copy| AllocationId(copy.to_owned()))
}

/// A replica to recover.
pub struct Replica<'a> {
    /// Its index.
    pub index: &'a IndexMetadata,
    /// Its shard.
    pub shard: u32,
    /// Its allocation id.
    pub allocation_id: &'a AllocationId,
    /// Returns the parameters for opening its store.
    pub open: &'a (dyn Fn() -> Result<OpenShard> + Sync),
    /// Where the recovery records its progress.
    pub progress: &'a RecoveryProgress,
    /// The recovery throttle.
    pub pace: &'a RecoveryThrottle,
    /// The file for saving documents that the primary does not have.
    pub saved: PathBuf,
    /// The file for saving the operations that a promotion to an earlier moment discards.
    pub cut_file: PathBuf,
}

/// The store left by an earlier copy on this node.
struct ExistingStore {
    shard: Arc<IndexShard>,
    /// The number of delta resyncs attempted on this store.
    deltas: u32,
}

/// Recovers a replica, retrying transient errors. The returned shard is ready for the primary's
/// replication stream.
///
/// # Errors
/// Repeated non-transient errors; the disk has no room.
#[tandem_common::boxed]
pub async fn recover(cluster: &ClusterService, replica: &Replica<'_>) -> Result<Arc<IndexShard>> {
    let mut backoff = Backoff::new(RETRY_FIRST, RETRY_MAX, RETRY_SPREAD);
    let mut failed = 0;
    let mut own = open_own(replica).await?;
    let earlier = EarlierAttempts::default();
    loop {
        let error = match attempt(cluster, replica, &mut own, &earlier).await {
            Ok(shard) => return Ok(shard),
            Err(error) => error,
        };
        log::debug!(index = replica.index.name, shard = replica.shard, %error, "a replica does not come up yet");
        failed += u32::from(!error.is_retryable());
        if failed >= ATTEMPTS_MAX || replica.progress.shortage().is_some() {
            return Err(error);
        }
        clock::sleep(backoff.step()).await;
    }
}

/// Opens the store that an earlier copy left on this node, if possible.
async fn open_own(replica: &Replica<'_>) -> Result<Option<ExistingStore>> {
    let open = (replica.open)()?;
    let folder = open.path.clone();
    // The folder may hold only the files of an interrupted recovery. If that cannot be told, the
    // opening says why.
    if !blocking::run(move || Ok(has_store(&folder).unwrap_or(true))).await? {
        return Ok(None);
    }
    match IndexShard::open(open).await {
        Ok(shard) if predates_restore(replica, &shard) => {
            if let Err(error) = shard.close().await {
                log::debug!(%error, "a store from before a restore did not close cleanly");
            }
            Ok(None)
        }
        Ok(shard) => Ok(Some(ExistingStore { shard, deltas: 0 })),
        Err(error) => {
            log::info!(index = replica.index.name, shard = replica.shard, %error, "the files of an earlier copy cannot be reused");
            Ok(None)
        }
    }
}

/// Returns whether a store is older than the snapshot restore of its index. Such a store may have
/// fields that the restored mapping lacks.
fn predates_restore(replica: &Replica<'_>, store: &IndexShard) -> bool {
    let index = replica.index;
    // The store of a follower has its leader's history.
    let follows = matches!(index.origin, IndexOrigin::Leader { .. });
    index.is_restored()
        && !follows
        && index
            .shards
            .get(replica.shard as usize)
            .is_some_and(|shard| shard.history != store.history().history)
}

async fn attempt(
    cluster: &ClusterService,
    replica: &Replica<'_>,
    own: &mut Option<ExistingStore>,
    earlier: &EarlierAttempts,
) -> Result<Arc<IndexShard>> {
    let state = cluster.state();
    let primary = state.primary(&replica.index.uuid, replica.shard);
    let node = primary
        .filter(|copy| copy.is_started())
        .and_then(|copy| copy.node.as_ref())
        .and_then(|node| state.nodes.get(node));
    let not_yet = || Error::ShardNotReady {
        reason: format!(
            "[{}][{}] primary shard is not active",
            replica.index.name, replica.shard
        ),
    };
    let address = node
        .map(|node| node.transport_address.clone())
        .ok_or_else(not_yet)?;
    let calls = cluster.peers().history(&address)?;
    let shard = ShardRef {
        index: replica.index.name.clone(),
        index_uuid: replica.index.uuid.to_string(),
        shard: replica.shard,
        role: String::new(),
    };
    if let Some(left) = own {
        // Truncate the operations after the fork. Otherwise they would count as acknowledged, and
        // be applied.
        if let Some(seq_no) =
            Limits::of(&state, replica.index, replica.shard).pending_cut(&left.shard)
        {
            left.shard
                .cut_back(seq_no, replica.cut_file.clone())
                .await?;
        }
        let history = left.shard.history();
        let request = wire::PlanRecoveryRequest {
            index_uuid: replica.index.uuid.to_string(),
            shard: replica.shard,
            allocation_id: replica.allocation_id.to_string(),
            lineage: to_bytes(&history.lineage)?,
            end: history.max_seq_no.0,
            global_checkpoint: history.global_checkpoint.0,
            lowest_retained: history.lowest_retained.0,
        };
        let plan = cluster
            .peers()
            .shards(&address)
            .plan_recovery(request, PLAN_LIMIT)
            .await?;
        if plan.by_operations {
            return own.take().map(|left| left.shard).ok_or_else(not_yet);
        }
        // A delta does not carry the origins of its documents.
        if plan.by_delta
            && left.deltas < DELTAS_MAX
            && !state.follows_with_own_history(&replica.index.name)
        {
            left.deltas += 1;
            match Box::pin(by_delta::resync(
                cluster,
                replica,
                (&calls, &shard),
                &left.shard,
                plan.all_committed,
            ))
            .await
            {
                Ok(switched) => return Ok(switched),
                Err(error) if error.is_retryable() && !left.shard.is_closed() => return Err(error),
                Err(error) => {
                    log::info!(index = shard.index, shard = shard.shard, %error, "delta resync is not possible")
                }
            }
        }
        left.shard.close().await?;
        *own = None;
    }
    let copying = Copying {
        earlier,
        calls: &calls,
        shard,
        open: replica.open,
        progress: replica.progress,
        pace: replica.pace,
        feature_level: state.feature_level,
    };
    copying
        .run(
            lease_id(replica.allocation_id),
            LEASE_SOURCE.to_owned(),
            true,
        )
        .await
}
