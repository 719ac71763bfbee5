//! The source side of a file-based recovery: pins a commit under a retention lease, lists and
//! serves its files, and releases it.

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
use tandem_shard::{CommitLease, IndexShard};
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
    /// Renews the retention lease when due, so that it does not expire however long the transfer
    /// takes.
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
        match shard
            .leases()
            .into_iter()
            .find(|lease| lease.id == self.lease_id)
        {
            Some(lease) => super::leases::unless_disk_is_full(
                shard
                    .renew_lease(&lease.id, lease.retaining_seq_no, &lease.source)
                    .await,
            ),
            None => Ok(()),
        }
    }
}

/// Creates an empty registry of pinned commits.
pub(crate) fn pinned_commits() -> PinnedCommits {
    let many = "copies of shards are being made";
    let gone = "the commit is no longer pinned";
    Pins::new(PinLimits {
        max: PINNED_MAX,
        idle: IDLE_LIMIT,
        many,
        gone,
    })
}

/// Pins a commit and lists its files. A retention lease keeps the operations after the commit, or
/// all retained history with `whole_log`.
#[tandem_common::boxed]
pub async fn begin(
    services: &HistoryServices,
    context: &Context,
    request: wire::BeginRequest,
) -> Result<wire::BeginResponse> {
    guard::check_lease(&services.access, context, &request.lease_id)?;
    let (uuid, _) = shard_key(request.shard.as_ref());
    let index = request
        .shard
        .as_ref()
        .map(|shard| shard.index.clone())
        .unwrap_or_default();
    // Verifying the files takes long, and a deleted index may keep them. Only a recovery within
    // this cluster still needs them then.
    let is_watched =
        context.subject != Subject::Node && services.cluster.state().live_index(&uuid).is_some();
    let is_wanted = |state: &ClusterState| !is_watched || state.live_index(&uuid).is_some();
    let pinning = Box::pin(pin(services, context, request));
    let mut answer = services
        .cluster
        .while_holds(pinning, is_wanted, || Error::IndexNotFound { index })
        .await?;
    if guard::hides_leases(&services.access, context) {
        answer.leases = Bytes::from_static(b"[]");
    }
    Ok(answer)
}

async fn pin(
    services: &HistoryServices,
    context: &Context,
    request: wire::BeginRequest,
) -> Result<wire::BeginResponse> {
    let primary = elsewhere(
        services,
        context,
        request.shard.as_ref(),
        Need::Permission(FILE_CHUNK),
    )?;
    if request.feature_level < feature_level::OLDEST_PEER {
        // Followers of every release try again after this error.
        return Err(Error::ShardNotReady {
            reason: feature_level::too_old("the follower"),
        });
    }
    if let Some(calls) = primary {
        return calls.begin(request, context.remaining()).await;
    }
    let shard = shard_of(services, context, request.shard.as_ref()).await?;
    let commit = lease_and_acquire(&shard, &request).await?;
    let files = commit
        .files
        .iter()
        .map(|file| wire::FileInfo {
            name: file.name.clone(),
            length: file.length,
            crc32: file.crc32,
        })
        .collect();
    let lineage = to_bytes(&commit.lineage)?;
    let leases = to_bytes(&shard.leases())?;
    let lowest_retained = shard.history().lowest_retained.0;
    let log_bytes = if request.whole_log {
        shard.history_bytes()
    } else {
        0
    };
    let checkpoint = commit.checkpoint.0;
    let op_term = commit.op_term.0;
    let pinned = PinnedCommit {
        files: commit,
        shard: shard_key(request.shard.as_ref()),
        lease_id: request.lease_id,
        renewed: Mutex::new(clock::now()),
    };
    let holder = Holder {
        id: (pinned.shard.clone(), pinned.lease_id.clone()),
        keeps_alive: false,
    };
    let commit_id = services
        .indices
        .pinned()
        .add(Arc::new(pinned), Some(holder))?;
    Ok(wire::BeginResponse {
        commit_id,
        files,
        checkpoint,
        op_term,
        lineage,
        lowest_retained,
        leases,
        log_bytes,
    })
}

/// Takes the retention lease of `request`, and then a commit that the lease covers.
async fn lease_and_acquire(
    shard: &IndexShard,
    request: &wire::BeginRequest,
) -> Result<CommitLease> {
    let id = &request.lease_id;
    if shard.leases().iter().any(|lease| lease.id == *id) {
        shard.remove_lease(id).await?;
    }
    // The commit will reach the global checkpoint. A follower must lease no more than it needs,
    // even briefly: each copy trims on its own, and a replica that lacks the history of a
    // follower's lease is failed.
    let history = shard.history();
    let from = if request.whole_log {
        history.lowest_retained
    } else {
        history
            .global_checkpoint
            .next()
            .max(history.lowest_retained)
    };
    shard.add_lease(id, from, &request.lease_source).await?;
    let commit = shard.acquire_commit().await?;
    if !request.whole_log {
        if commit.checkpoint < history.global_checkpoint {
            return Err(Error::ShardNotReady {
                reason: format!("{} is closing, and did not flush", shard.shard_id()),
            });
        }
        shard
            .renew_lease(id, commit.checkpoint.next(), &request.lease_source)
            .await?;
    }
    Ok(commit)
}

/// Returns a chunk of a file in a pinned commit.
#[tandem_common::boxed]
pub async fn read(
    services: &HistoryServices,
    context: &Context,
    request: wire::ReadFileRequest,
) -> Result<wire::ReadFileResponse> {
    if let Some(calls) = elsewhere(
        services,
        context,
        request.shard.as_ref(),
        Need::Permission(FILE_CHUNK),
    )? {
        return calls.read_file(request, context.remaining()).await;
    }
    let commit = services.indices.pinned().get(request.commit_id)?;
    let commit = pinned_for((commit.shard.clone(), commit), request.shard.as_ref())?;
    commit.keep_lease(services).await?;
    let length = request.length.min(PART_BYTES_MAX) as usize;
    let data =
        blocking::run(move || commit.files.read(&request.name, request.offset, length)).await?;
    Ok(wire::ReadFileResponse { data })
}

/// Releases a pinned commit.
#[tandem_common::boxed]
pub async fn finish(
    services: &HistoryServices,
    context: &Context,
    request: wire::FinishRequest,
) -> Result<wire::FinishResponse> {
    if let Some(calls) = elsewhere(services, context, request.shard.as_ref(), Need::Release)? {
        return calls.finish(request, context.remaining()).await;
    }
    services.indices.pinned().remove(request.commit_id);
    Ok(wire::FinishResponse {})
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;
    use std::future::poll_fn;
    use tandem_analysis::AnalyzerRegistry;
    use tandem_common::{HistoryId, IndexUuid, PrimaryTerm, Settings, ShardId, Tasks};
    use tandem_mapping::Mapping;
    use tandem_shard::{Condition, IndexBuffer, OpenShard, WriteKind, WriteOperation};

    const LIMIT: Duration = Duration::from_secs(60);

    #[tokio::test]
    async fn a_bootstrap_never_leases_acknowledged_operations_unless_it_copies_the_translog() {
        let folder = tempfile::tempdir().unwrap();
        let open = OpenShard {
            shard: ShardId {
                index: "books".into(),
                index_uuid: IndexUuid("uuid".into()),
                shard: 0,
            },
            path: folder.path().join("shard"),
            mapping: Arc::new(Mapping::default()),
            analysis: Arc::new(AnalyzerRegistry::default()),
            settings: Arc::new(Settings::new()),
            tasks: Tasks::new(),
            buffer: IndexBuffer::default(),
            ceiling: None,
        };
        let shard = IndexShard::create(open, HistoryId("history".into()))
            .await
            .unwrap();
        shard
            .activate_primary(PrimaryTerm(1), &BTreeSet::new())
            .await
            .unwrap();
        for id in ["a", "b", "c"] {
            let kind = WriteKind::Index {
                source: Bytes::from_static(b"{}"),
            };
            let operation = WriteOperation {
                id: id.to_owned(),
                routing: None,
                kind,
                condition: Condition::None,
                operation_id: 0,
            };
            let results = shard
                .write(vec![shard.parse(operation).unwrap()], clock::now() + LIMIT)
                .await
                .unwrap();
            assert!(results.iter().all(Result::is_ok));
        }
        for (id, whole_log, expected) in [("follower", false, 3), ("replica", true, 0)] {
            let request = wire::BeginRequest {
                lease_id: id.to_owned(),
                whole_log,
                ..Default::default()
            };
            let mut acquiring = Box::pin(lease_and_acquire(&shard, &request));
            // A replication stream may send the leases to a replica whenever the call waits.
            let mut seen = BTreeSet::new();
            let watched = poll_fn(|context| {
                let polled = acquiring.as_mut().poll(context);
                seen.extend(
                    shard
                        .leases()
                        .iter()
                        .filter(|lease| lease.id == id)
                        .map(|lease| lease.retaining_seq_no.0),
                );
                polled
            });
            let commit = clock::timeout(LIMIT, watched).await.unwrap().unwrap();
            assert_eq!(
                (commit.checkpoint.0, seen),
                (2, BTreeSet::from([expected])),
                "{id}"
            );
        }
        shard.close().await.unwrap();
    }
}
