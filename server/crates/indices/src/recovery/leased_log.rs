//! The translog that a follower shard keeps through a delta resync for its own followers.
//!
//! A delta moves documents, not operations, so the new generation would start with an empty
//! translog. A delayed follower of this shard could then only resync too, and lose its delay. The
//! translog built here has this copy's operations up to the last shared one, and the leader's after
//! it.

use super::copy::copy_log;
use super::peer;
use crate::history::guard::is_lease_of;
use crate::history::leases::PROMOTION;
use std::path::PathBuf;
use tandem_cluster::transport::HistoryCalls;
use tandem_common::{Error, Result, SeqNo, blocking, log};
use tandem_proto::history as wire;
use tandem_shard::delta::DeltaBegin;
use tandem_shard::{CopiedLog, IndexShard, RetentionLease};

/// How many bytes of the local translog are copied at once.
const STEP_BYTES: usize = 4 << 20;

/// Returns the retention leases of a shard's followers. Those of `leader_cluster` are left over
/// from the time when it followed this one.
pub fn follower_leases(shard: &IndexShard, leader_cluster: &str) -> Vec<RetentionLease> {
    let mut leases = shard.leases();
    leases.retain(|lease| {
        peer::copy_of(&lease.id).is_none()
            && lease.id != PROMOTION
            && !is_lease_of(&lease.id, leader_cluster)
    });
    leases
}

/// Builds the translog for the generation that `begin` describes, beside the store of `own` in
/// `folder`. Returns `false` if the leader no longer has the operations after the shared history.
///
/// # Errors
/// The leader does not answer, or the translog cannot be written.
#[tandem_common::boxed]
pub async fn build(
    (calls, leader): (&HistoryCalls, &wire::ShardRef),
    (own, folder): (&IndexShard, PathBuf),
    begin: &DeltaBegin,
    mut leases: Vec<RetentionLease>,
) -> Result<bool> {
    let shared = begin.shared;
    let lineage = begin.lineage.clone();
    // A follower that has more than the shared history will give that up.
    leases
        .iter_mut()
        .for_each(|lease| lease.retaining_seq_no = lease.retaining_seq_no.min(shared.next()));
    let from = leases
        .iter()
        .map(|lease| lease.retaining_seq_no)
        .fold(shared.next(), SeqNo::min);
    let copied = async {
        let mut log =
            blocking::run(move || CopiedLog::beside(&folder, &lineage, from, leases)).await?;
        while log.max_seq_no() < shared {
            let mut operations = own.operations(log.max_seq_no().next(), STEP_BYTES).await?;
            operations.retain(|operation| operation.seq_no <= shared);
            if operations.is_empty() {
                return Err(Error::ShardNotReady {
                    reason: format!("{} has not committed its shared history", own.shard_id()),
                });
            }
            log = blocking::run(move || log.append(operations).map(|()| log)).await?;
        }
        copy_log(calls, leader, &begin.lineage.history, log, begin.checkpoint).await
    };
    match copied.await {
        Err(error @ Error::HistoryNotAvailable { .. }) => {
            log::warn!(shard = %own.shard_id(), %error, "the followers of a shard will need a delta resync too");
            Ok(false)
        }
        copied => copied.map(|()| true),
    }
}
