//! A replica that was away for so long that its log cannot go on, but that shares most documents with its primary: only what
//! differs comes, and the log that leases keep, so that it owes followers nothing when it becomes the primary.
//!
//! Until the switch its store is as it was; whatever goes wrong, the next attempt begins from there, or from files.

use super::copy::copy_log;
use super::peer::{LEASE_SOURCE, Replica, lease_id};
use crate::indices::history::remote_delta::RemoteDelta;
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_cluster::transport::HistoryCalls;
use tandem_common::mapping::Mapping;
use tandem_common::{Action, Context, Error, Result, blocking};
use tandem_engine::shard::delta::{DeltaOptions, DeltaRequest, PreparedGeneration};
use tandem_engine::shard::{CopiedLog, IndexShard, OpenShard};
use tandem_proto::history as wire;

const ACTION: Action = Action("internal:index/shard/recovery/delta");
/// How long the mapping that the documents were written under may take to come here.
const MAPPING_WAIT: Duration = Duration::from_secs(10);
/// Deltas of a follower have numbers that are drawn; nobody asks for this one by its number.
const DELTA_ID: u64 = 0;

/// Brings what is left of an earlier copy to the state of the primary. `all_committed`: what it has may have been acknowledged up to
/// the end, else what it does not know to be committed never was.
pub(super) async fn come(
    cluster: &ClusterService,
    replica: &Replica<'_>,
    (calls, shard): (&HistoryCalls, &wire::ShardRef),
    own: &IndexShard,
    all_committed: bool,
) -> Result<Arc<IndexShard>> {
    match all_committed {
        true => own.commit_all().await?,
        false => own.truncate_above(own.history().global_checkpoint).await?,
    }
    let request = own.request_delta(&lease_id(replica.allocation_id), LEASE_SOURCE).await?;
    let request = DeltaRequest { whole_log: true, ..request };
    let pinned = RemoteDelta::begin(calls, shard.clone(), request, replica.progress).await?;
    let prepared = prepare(cluster, replica, (calls, shard), own, &pinned).await;
    pinned.end().await;
    let (prepared, mapping) = prepared?;
    let switched = own.switch_generation(&prepared, OpenShard { mapping, ..(replica.open)()? }).await?;
    replica.progress.end();
    let (index, number, report) = (&replica.index.name, replica.shard, &prepared.report);
    tracing::info!(index, shard = number, bytes_moved = report.bytes_moved, "a replica has come to its primary's state by a delta");
    if let Some(saved) = &report.saved {
        let (dropped, saved) = (report.dropped, saved.display());
        tracing::warn!(index, shard = number, dropped, %saved, "documents that the primary does not have are in a file");
    }
    Ok(switched)
}

async fn prepare(
    cluster: &ClusterService,
    replica: &Replica<'_>,
    (calls, shard): (&HistoryCalls, &wire::ShardRef),
    own: &IndexShard,
    pinned: &RemoteDelta<'_>,
) -> Result<(PreparedGeneration, Arc<Mapping>)> {
    let begin = pinned.described()?;
    let context = Context::with_timeout(tandem_common::Subject::Node, ACTION, MAPPING_WAIT);
    let known = cluster.wait_for(&context, |state| {
        let index = state.index_by_uuid(&replica.index.uuid)?;
        (index.mapping.version >= begin.mapping_version).then(|| Arc::clone(&index.mapping))
    });
    let mapping = known.await.ok_or_else(|| Error::ShardNotReady { reason: "the mapping of the primary is not known yet".into() })?;
    let (lowest, leases) = pinned.retained()?;
    let (folder, lineage, checkpoint) = ((replica.open)()?.path, begin.lineage.clone(), begin.checkpoint);
    let log = blocking::run(move || CopiedLog::beside(&folder, &lineage, lowest.min(checkpoint.next()), leases)).await?;
    copy_log(calls, shard, &begin.lineage.history, log, checkpoint).await?;
    let order = DeltaOptions { id: DELTA_ID, mapping: Arc::clone(&mapping), saved: replica.saved.clone(), whole_log: true };
    Ok((own.prepare_delta(begin, pinned, order).await?, mapping))
}
