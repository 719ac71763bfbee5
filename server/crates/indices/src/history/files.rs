//! The source side of a file-based recovery: pins a commit under a retention lease, lists and serves its files, and releases it.

use super::guard::{self, FILE_CHUNK, Need};
use super::pins::{Holder, PinLimits, Pins};
use super::{HistoryServices, elsewhere, pinned_for, shard_key, shard_of};
use crate::ShardKey;
use bytes::Bytes;
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::blocking;
use tandem_common::env::clock::{self, Instant};
use tandem_common::json::to_bytes;
use tandem_common::{Context, Error, Result, Subject, feature_level};
use tandem_proto::history as wire;
use tandem_shard::CommitLease;
use tandem_state::ClusterState;

/// The maximum number of file bytes in one response.
pub(crate) const PART_BYTES_MAX: u32 = 16 << 20;

/// A pinned commit is released after this long without a read.
const IDLE_LIMIT: Duration = Duration::from_secs(180);
/// How often the target's retention lease is renewed while the target reads files.
const RENEW_INTERVAL: Duration = Duration::from_secs(60);
/// How many commits may be pinned at once.
const PINNED_MAX: usize = 256;

/// The commits pinned on this node while recovery targets copy them.
pub type PinnedCommits = Pins<Arc<PinnedCommit>>;

/// A pinned commit, and the retention lease on the operations after it.
pub struct PinnedCommit {
    files: CommitLease,
    shard: ShardKey,
    lease_id: String,
    renewed: Mutex<Instant>,
}

impl PinnedCommit {
    /// Renews the retention lease when due, so that it does not expire however long the transfer takes.
    async fn keep_lease(&self, services: &HistoryServices) -> Result<()> {
        let now = clock::now();
        {
            let mut renewed = self.renewed.lock();
            if now.saturating_duration_since(*renewed) < RENEW_INTERVAL {
                return Ok(());
            }
            *renewed = now;
        }
        let (shard, _) = services.indices.active_primary(&self.shard)?;
        match shard.leases().into_iter().find(|lease| lease.id == self.lease_id) {
            Some(lease) => shard.renew_lease(&lease.id, lease.retaining_seq_no, &lease.source).await.map(drop),
            None => Ok(()),
        }
    }
}

/// Creates an empty registry of pinned commits.
pub(crate) fn pinned_commits() -> PinnedCommits {
    let (many, gone) = ("copies of shards are being made", "the commit is no longer pinned");
    Pins::new(PinLimits { max: PINNED_MAX, idle: IDLE_LIMIT, many, gone })
}

/// Takes a retention lease on all retained history, pins a commit and lists its files. Unless `whole_log` is set, the lease then advances
/// to the first operation after the commit.
#[tandem_common::boxed]
pub async fn begin(services: &HistoryServices, context: &Context, request: wire::BeginRequest) -> Result<wire::BeginResponse> {
    guard::check_lease(&services.access, context, &request.lease_id)?;
    let (uuid, _) = shard_key(request.shard.as_ref());
    let index = request.shard.as_ref().map(|shard| shard.index.clone()).unwrap_or_default();
    // Verifying the files takes long, and a deleted index may keep them. Only a recovery within this cluster still needs them then.
    let is_watched = context.subject != Subject::Node && services.cluster.state().live_index(&uuid).is_some();
    let is_wanted = |state: &ClusterState| !is_watched || state.live_index(&uuid).is_some();
    let pinning = Box::pin(pin(services, context, request));
    let mut answer = services.cluster.while_holds(pinning, is_wanted, || Error::IndexNotFound { index }).await?;
    if guard::hides_leases(&services.access, context) {
        answer.leases = Bytes::from_static(b"[]");
    }
    Ok(answer)
}

async fn pin(services: &HistoryServices, context: &Context, request: wire::BeginRequest) -> Result<wire::BeginResponse> {
    let primary = elsewhere(services, context, request.shard.as_ref(), Need::Permission(FILE_CHUNK))?;
    if request.feature_level < feature_level::OLDEST_PEER {
        // Followers of every release try again after this error.
        return Err(Error::ShardNotReady { reason: feature_level::too_old("the follower") });
    }
    // Checked before a relay, which hides who asks.
    if context.subject != Subject::Node
        && let Some(index) = services.cluster.state().index_by_uuid(&shard_key(request.shard.as_ref()).0)
    {
        index.check_copy_level(request.feature_level)?;
    }
    if let Some(calls) = primary {
        return calls.begin(request, context.remaining()).await;
    }
    let shard = shard_of(services, context, request.shard.as_ref()).await?;
    let id = &request.lease_id;
    if shard.leases().iter().any(|lease| lease.id == *id) {
        shard.remove_lease(id).await?;
    }
    shard.add_lease(id, shard.history().lowest_retained, &request.lease_source).await?;
    let commit = shard.acquire_commit().await?;
    if !request.whole_log {
        shard.renew_lease(id, commit.checkpoint.next(), &request.lease_source).await?;
    }
    let files =
        commit.files.iter().map(|file| wire::FileInfo { name: file.name.clone(), length: file.length, crc32: file.crc32 }).collect();
    let (lineage, leases) = (to_bytes(&commit.lineage)?, to_bytes(&shard.leases())?);
    let lowest_retained = shard.history().lowest_retained.0;
    let (checkpoint, op_term) = (commit.checkpoint.0, commit.op_term.0);
    let pinned = PinnedCommit {
        files: commit,
        shard: shard_key(request.shard.as_ref()),
        lease_id: request.lease_id,
        renewed: Mutex::new(clock::now()),
    };
    let holder = Holder { id: (pinned.shard.clone(), pinned.lease_id.clone()), keeps_alive: false };
    let commit_id = services.indices.pinned().add(Arc::new(pinned), Some(holder))?;
    Ok(wire::BeginResponse { commit_id, files, checkpoint, op_term, lineage, lowest_retained, leases })
}

/// Returns a chunk of a file in a pinned commit.
#[tandem_common::boxed]
pub async fn read(services: &HistoryServices, context: &Context, request: wire::ReadFileRequest) -> Result<wire::ReadFileResponse> {
    if let Some(calls) = elsewhere(services, context, request.shard.as_ref(), Need::Permission(FILE_CHUNK))? {
        return calls.read_file(request, context.remaining()).await;
    }
    let commit = services.indices.pinned().get(request.commit_id)?;
    let commit = pinned_for((commit.shard.clone(), commit), request.shard.as_ref())?;
    commit.keep_lease(services).await?;
    let length = request.length.min(PART_BYTES_MAX) as usize;
    let data = blocking::run(move || commit.files.read(&request.name, request.offset, length)).await?;
    Ok(wire::ReadFileResponse { data })
}

/// Releases a pinned commit.
#[tandem_common::boxed]
pub async fn finish(services: &HistoryServices, context: &Context, request: wire::FinishRequest) -> Result<wire::FinishResponse> {
    if let Some(calls) = elsewhere(services, context, request.shard.as_ref(), Need::Release)? {
        return calls.finish(request, context.remaining()).await;
    }
    services.indices.pinned().remove(request.commit_id);
    Ok(wire::FinishResponse {})
}
