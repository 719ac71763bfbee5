//! The target side of a file-based recovery: pins a commit on the source, copies its files in parts, and opens a shard on them.

use super::pace::RecoveryThrottle;
use super::progress::RecoveryProgress;
use crate::history::operations::from_wire;
use futures::stream::{self, StreamExt, TryStreamExt};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tandem_cluster::transport::HistoryCalls;
use tandem_common::env::clock;
use tandem_common::env::fs::{self, File};
use tandem_common::{Backoff, Error, HistoryId, PrimaryTerm, Result, SeqNo, blocking, log};
use tandem_proto::history as wire;
use tandem_shard::{CommitFile, CopiedCommit, CopiedLog, IndexShard, Lineage, LoggedOperation, OpenShard, RetentionLease};

/// The timeout of one request to the source.
pub(super) const CALL_LIMIT: Duration = Duration::from_secs(60);
/// The timeout for pinning a commit, for which the source reads and verifies all its files.
const BEGIN_LIMIT: Duration = Duration::from_secs(3_600);
/// How many bytes of translog are requested at once.
const LOG_BYTES: u32 = 4 << 20;
/// On a slow connection, file requests shrink down to this many bytes.
const PIECE_MIN: u64 = 256 << 10;
/// A longer outage fails the attempt. The next attempt may find the files on another node.
const INTERRUPTION_MAX: Duration = Duration::from_secs(10);
/// The initial retry backoff, which doubles on each retry.
const RETRY_FIRST: Duration = Duration::from_millis(100);
/// The maximum retry backoff.
const RETRY_MAX: Duration = Duration::from_secs(1);
/// The maximum jitter added to each backoff.
const RETRY_SPREAD: Duration = Duration::from_millis(50);

/// The source and target of one file-based recovery.
pub(super) struct Copying<'a> {
    pub(super) calls: &'a HistoryCalls,
    pub(super) shard: wire::ShardRef,
    pub(super) open: &'a (dyn Fn() -> Result<OpenShard> + Sync),
    pub(super) progress: &'a RecoveryProgress,
    pub(super) pace: &'a RecoveryThrottle,
    /// The feature level of the target's cluster.
    pub(super) feature_level: u32,
}

impl Copying<'_> {
    /// Takes the retention lease `lease_id`, pins a commit, copies its files, and opens a shard on them.
    pub(super) async fn run(&self, lease_id: String, lease_source: String, whole_log: bool) -> Result<Arc<IndexShard>> {
        let begin =
            wire::BeginRequest { shard: Some(self.shard.clone()), lease_id, lease_source, whole_log, feature_level: self.feature_level };
        let commit = self.calls.begin(begin, BEGIN_LIMIT).await?;
        let copied = self.read_commit(&commit, whole_log).await;
        // Release the commit on success and on failure. If this request is lost, the pin expires on the source.
        let finish = wire::FinishRequest { commit_id: commit.commit_id, shard: Some(self.shard.clone()) };
        if let Err(error) = self.calls.finish(finish, CALL_LIMIT).await {
            log::debug!(%error, "a pinned commit was not released");
        }
        copied
    }

    async fn read_commit(&self, commit: &wire::BeginResponse, whole_log: bool) -> Result<Arc<IndexShard>> {
        let lineage: Lineage = serde_json::from_slice(&commit.lineage)
            .map_err(|error| Error::Corrupt { reason: format!("the lineage of the other copy cannot be read: {error}") })?;
        let folder = (self.open)()?.path.join("index");
        let fresh = folder.clone();
        blocking::run(move || {
            fs::remove_folder(&fresh)?;
            Ok(fs::create_folders(&fresh)?)
        })
        .await?;
        self.progress.begin(commit.files.len() as u64, commit.files.iter().map(|file| file.length).sum());
        self.read_files(commit.commit_id, &commit.files, &folder).await?;
        if whole_log {
            self.read_log(commit, &lineage).await?;
        }
        let files =
            commit.files.iter().map(|file| CommitFile { name: file.name.clone(), length: file.length, crc32: file.crc32 }).collect();
        let copied = CopiedCommit {
            files,
            checkpoint: SeqNo(commit.checkpoint),
            op_term: PrimaryTerm(commit.op_term),
            history: lineage.history.clone(),
            lineage,
        };
        let shard = IndexShard::create_from_files((self.open)()?, copied).await?;
        self.progress.end();
        Ok(shard)
    }

    /// Copies the source's retained translog up to the commit's checkpoint. The operations are stored, not applied.
    async fn read_log(&self, commit: &wire::BeginResponse, lineage: &Lineage) -> Result<()> {
        let leases: Vec<RetentionLease> = serde_json::from_slice(&commit.leases)
            .map_err(|error| Error::Corrupt { reason: format!("the leases of the other copy cannot be read: {error}") })?;
        let path = (self.open)()?.path;
        let (checkpoint, own) = (SeqNo(commit.checkpoint), lineage.clone());
        let from = SeqNo(commit.lowest_retained).min(checkpoint.next());
        let log = blocking::run(move || CopiedLog::create(&path, &own, from, leases)).await?;
        copy_log(self.calls, &self.shard, &lineage.history, log, checkpoint).await
    }

    /// Copies the files in concurrent parts, so a large file does not block the files after it. Data already received is not requested
    /// again after a network interruption.
    async fn read_files(&self, commit_id: u64, files: &[wire::FileInfo], folder: &Path) -> Result<()> {
        let part_bytes = self.pace.part_bytes();
        let piece = Arc::new(AtomicU64::new(u64::from(part_bytes)));
        let mut parts = Vec::new();
        for file in files {
            // The name comes from a remote node and becomes part of a path, so accept only plain file names.
            if file.name.is_empty() || file.name.contains(['/', '\\']) || file.name.starts_with("..") {
                return Err(Error::Corrupt { reason: format!("the other copy names a file [{}] that cannot be written", file.name) });
            }
            let path = folder.join(&file.name);
            blocking::run(move || Ok(File::create(&path).map(drop)?)).await?;
            if file.length == 0 {
                self.progress.add_file();
            }
            let missing = Arc::new(AtomicU64::new(file.length));
            let offsets = (0..file.length).step_by(part_bytes as usize);
            parts.extend(offsets.map(|offset| Part {
                file,
                offset,
                length: u64::from(part_bytes).min(file.length - offset),
                missing: Arc::clone(&missing),
                piece: Arc::clone(&piece),
            }));
        }
        let reads: Vec<_> = parts.into_iter().map(|part| self.read_part(commit_id, part, folder)).collect();
        stream::iter(reads).buffer_unordered(self.pace.parts_in_flight()).try_collect().await
    }

    async fn read_part(&self, commit_id: u64, part: Part<'_>, folder: &Path) -> Result<()> {
        let Part { file, offset, length, missing, piece } = part;
        let path = folder.join(&file.name);
        let mut backoff = Backoff::new(RETRY_FIRST, RETRY_MAX, RETRY_SPREAD);
        let mut interrupted = None;
        let (mut at, end) = (offset, offset + length);
        while at < end {
            let wanted = piece.load(Ordering::Relaxed).min(end - at);
            let began = clock::now();
            self.pace.bytes.admit(wanted).await;
            self.progress.add_throttle(clock::now().saturating_duration_since(began));
            let name = file.name.clone();
            let request = wire::ReadFileRequest { commit_id, name, offset: at, length: wanted as u32, shard: Some(self.shard.clone()) };
            let data = match self.calls.read_file(request, CALL_LIMIT).await {
                Ok(answer) => answer.data,
                Err(error @ Error::Timeout { .. }) if wanted > PIECE_MIN => {
                    log::info!(file = file.name, at, wanted, %error, "slow connection; reducing the chunk size");
                    piece.fetch_min((wanted / 2).max(PIECE_MIN), Ordering::Relaxed);
                    continue;
                }
                Err(error) if error.is_unreachable_or_timeout() => {
                    let since = *interrupted.get_or_insert_with(clock::now);
                    if clock::now().saturating_duration_since(since) >= INTERRUPTION_MAX {
                        return Err(error);
                    }
                    log::info!(file = file.name, at, %error, "retrying a file chunk");
                    clock::sleep(backoff.step()).await;
                    continue;
                }
                Err(error) => return Err(error),
            };
            if data.len() as u64 != wanted {
                return Err(Error::Corrupt { reason: format!("the other copy's file [{}] is cut short at [{at}]", file.name) });
            }
            let path = path.clone();
            blocking::run(move || Ok(File::open(&path)?.write_all_at(&data, at)?)).await?;
            self.progress.add_bytes(wanted);
            (interrupted, at) = (None, at + wanted);
        }
        if missing.fetch_sub(length, Ordering::AcqRel) == length {
            self.progress.add_file();
        }
        Ok(())
    }
}

/// Appends the source's operations up to `checkpoint` to `log`, then finalizes the log.
pub(super) async fn copy_log(
    calls: &HistoryCalls,
    shard: &wire::ShardRef,
    history: &HistoryId,
    log: CopiedLog,
    checkpoint: SeqNo,
) -> Result<()> {
    let mut log = log;
    while log.max_seq_no() < checkpoint {
        let request = wire::ReadOperationsRequest {
            shard: Some(shard.clone()),
            from_seq_no: log.max_seq_no().next().0,
            bytes_max: LOG_BYTES,
            history_id: history.to_string(),
            mapping_version: u64::MAX,
            ..wire::ReadOperationsRequest::default()
        };
        let answer = calls.read_operations(request, CALL_LIMIT).await?;
        let operations: Vec<LoggedOperation> =
            answer.operations.into_iter().map(from_wire).filter(|operation| operation.seq_no <= checkpoint).collect();
        if operations.is_empty() {
            return Err(Error::ShardNotReady { reason: "the other copy's log ended before its index".into() });
        }
        log = blocking::run(move || {
            log.append(operations)?;
            Ok(log)
        })
        .await?;
    }
    blocking::run(move || log.finish()).await
}

/// A byte range of a file to copy.
struct Part<'a> {
    file: &'a wire::FileInfo,
    offset: u64,
    length: u64,
    /// Bytes of the file that have not arrived.
    missing: Arc<AtomicU64>,
    /// The current request size in bytes, shared by all files.
    piece: Arc<AtomicU64>,
}
