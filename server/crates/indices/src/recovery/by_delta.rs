//! Peer recovery by delta resync, for a replica that is too far behind to replay operations but
//! still shares most documents with its primary. The replica fetches only the documents that
//! differ. It also copies the translog held by retention leases, so that it can serve followers if
//! it is promoted.
//!
//! The replica's store is unchanged until the generation switch. After any failure, the next
//! attempt starts from that store or copies files.

use super::copy::copy_log;
use super::peer::{LEASE_SOURCE, Replica, lease_id};
use crate::history::remote_delta::RemoteDelta;
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_cluster::transport::HistoryCalls;
use tandem_common::{Action, Context, Error, Result, blocking, log};
use tandem_mapping::Mapping;
use tandem_proto::history as wire;
use tandem_shard::delta::{DeltaOptions, DeltaRequest, PreparedGeneration};
use tandem_shard::{CopiedLog, IndexShard, OpenShard};

const ACTION: Action = Action("internal:index/shard/recovery/delta");
/// How long to wait for the local cluster state to have the mapping version of the primary's
/// documents.
const MAPPING_WAIT: Duration = Duration::from_secs(10);
/// A placeholder. A follower's delta has a random id, but a replica's delta is never looked up by
/// id.
const DELTA_ID: u64 = 0;

/// Resyncs the stale local copy `own` to the state of the primary.
///
/// If `all_committed` is set, any local operation may have been acknowledged, so all are committed
/// first. Otherwise the operations above the local global checkpoint were never acknowledged and
/// are truncated.
pub(super) async fn resync(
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
    let request = own
        .request_delta(&lease_id(replica.allocation_id), LEASE_SOURCE)
        .await?;
    let request = DeltaRequest {
        whole_log: true,
        is_replica: true,
        ..request
    };
    let pinned = RemoteDelta::begin(calls, shard.clone(), request, replica.progress).await?;
    let prepared = pinned
        .kept_alive(Box::pin(prepare(
            cluster,
            replica,
            (calls, shard),
            own,
            &pinned,
        )))
        .await;
    pinned.end().await;
    let (prepared, mapping) = prepared?;
    let switched = own
        .switch_generation(
            &prepared,
            OpenShard {
                mapping,
                ..(replica.open)()?
            },
        )
        .await?;
    replica.progress.end();
    let index = &replica.index.name;
    let number = replica.shard;
    let report = &prepared.report;
    log::info!(
        index,
        shard = number,
        bytes_moved = report.bytes_moved,
        "delta resync from the primary completed"
    );
    if let Some(saved) = &report.saved {
        let dropped = report.dropped;
        let saved = saved.display();
        log::warn!(index, shard = number, dropped, %saved, "documents that the primary lacks were saved to a file");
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
    let mapping = known.await.ok_or_else(|| Error::ShardNotReady {
        reason: "the mapping of the primary is not known yet".into(),
    })?;
    let (lowest, leases) = pinned.retained()?;
    let folder = (replica.open)()?.path;
    let lineage = begin.lineage.clone();
    let checkpoint = begin.checkpoint;
    let log = blocking::run(move || {
        CopiedLog::beside(&folder, &lineage, lowest.min(checkpoint.next()), leases)
    })
    .await?;
    copy_log(calls, shard, &begin.lineage.history, log, checkpoint).await?;
    let order = DeltaOptions {
        id: DELTA_ID,
        mapping: Arc::clone(&mapping),
        saved: replica.saved.clone(),
        whole_log: true,
    };
    Ok((own.prepare_delta(begin, pinned, order).await?, mapping))
}
