//! A shard made of another copy's files: a pinned commit, its files in parts, and a shard opened on them.

use super::pace::RecoveryThrottle;
use super::progress::RecoveryProgress;
use crate::indices::history::operations::from_wire;
use futures::stream::{self, StreamExt, TryStreamExt};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tandem_cluster::transport::HistoryCalls;
use tandem_common::env::clock;
use tandem_common::env::fs::{self, File};
use tandem_common::{Backoff, Error, HistoryId, PrimaryTerm, Result, SeqNo, blocking};
use tandem_engine::shard::{CommitFile, CopiedCommit, CopiedLog, IndexShard, Lineage, LoggedOperation, OpenShard, RetentionLease};
use tandem_proto::history as wire;

/// How long one call may take.
pub(super) const CALL_LIMIT: Duration = Duration::from_secs(60);
/// How many bytes of the log are asked for at once.
const LOG_BYTES: u32 = 4 << 20;
/// The least of a file that is asked for at once when the connection is slow.
const PIECE_MIN: u64 = 256 << 10;
/// An interruption that takes longer ends the attempt: the next may find the files somewhere else.
const INTERRUPTION_MAX: Duration = Duration::from_secs(10);
/// The waits between tries double from here …
const RETRY_FIRST: Duration = Duration::from_millis(100);
/// … up to here.
const RETRY_MAX: Duration = Duration::from_secs(1);
/// Up to this much is added to each.
const RETRY_SPREAD: Duration = Duration::from_millis(50);

/// Where the files come from, and where they go.
pub(super) struct Copying<'a> {
    pub(super) calls: &'a HistoryCalls,
    pub(super) shard: wire::ShardRef,
    pub(super) open: &'a (dyn Fn() -> Result<OpenShard> + Sync),
    pub(super) progress: &'a RecoveryProgress,
    pub(super) pace: &'a RecoveryThrottle,
}

impl Copying<'_> {
    /// Takes a lease under this name, pins a commit, copies it, and opens a shard on it.
    pub(super) async fn run(&self, lease_id: String, lease_source: String, whole_log: bool) -> Result<Arc<IndexShard>> {
        let begin = wire::BeginRequest { shard: Some(self.shard.clone()), lease_id, lease_source, whole_log };
        let commit = self.calls.begin(begin, CALL_LIMIT).await?;
        let copied = self.read_commit(&commit, whole_log).await;
        // Whatever came of it, the other side need not keep the commit any longer; it lets go by itself if this is lost.
        let finish = wire::FinishRequest { commit_id: commit.commit_id, shard: Some(self.shard.clone()) };
        if let Err(error) = self.calls.finish(finish, CALL_LIMIT).await {
            tracing::debug!(%error, "a pinned commit was not released");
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

    /// Copies everything that the other log retains up to the commit: stored here, not applied.
    async fn read_log(&self, commit: &wire::BeginResponse, lineage: &Lineage) -> Result<()> {
        let leases: Vec<RetentionLease> = serde_json::from_slice(&commit.leases)
            .map_err(|error| Error::Corrupt { reason: format!("the leases of the other copy cannot be read: {error}") })?;
        let path = (self.open)()?.path;
        let (checkpoint, own) = (SeqNo(commit.checkpoint), lineage.clone());
        let from = SeqNo(commit.lowest_retained).min(checkpoint.next());
        let log = blocking::run(move || CopiedLog::create(&path, &own, from, leases)).await?;
        copy_log(self.calls, &self.shard, &lineage.history, log, checkpoint).await
    }

    /// Copies the files, part by part. A large file does not hold up those behind it, and what has arrived is not asked for
    /// again when the way there was interrupted.
    async fn read_files(&self, commit_id: u64, files: &[wire::FileInfo], folder: &Path) -> Result<()> {
        let part_bytes = self.pace.part_bytes();
        let piece = Arc::new(AtomicU64::new(u64::from(part_bytes)));
        let mut parts = Vec::new();
        for file in files {
            // A name from elsewhere is used as a file name: only plain ones are taken.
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
            self.pace.admit(wanted).await;
            let name = file.name.clone();
            let request = wire::ReadFileRequest { commit_id, name, offset: at, length: wanted as u32, shard: Some(self.shard.clone()) };
            let data = match self.calls.read_file(request, CALL_LIMIT).await {
                Ok(answer) => answer.data,
                Err(error @ Error::Timeout { .. }) if wanted > PIECE_MIN => {
                    tracing::info!(file = file.name, at, wanted, %error, "a slow connection: less is asked for at once");
                    piece.fetch_min((wanted / 2).max(PIECE_MIN), Ordering::Relaxed);
                    continue;
                }
                Err(error) if error.is_unreachable_or_timeout() => {
                    let since = *interrupted.get_or_insert_with(clock::now);
                    if clock::now().saturating_duration_since(since) >= INTERRUPTION_MAX {
                        return Err(error);
                    }
                    tracing::info!(file = file.name, at, %error, "a part of a file is asked for again");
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

/// Fills a log with what the other copy has, up to a checkpoint, and makes it complete.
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

/// A part of a file that is to be copied.
struct Part<'a> {
    file: &'a wire::FileInfo,
    offset: u64,
    length: u64,
    /// Bytes of the file that have not arrived.
    missing: Arc<AtomicU64>,
    /// How much is asked for at once, of any file.
    piece: Arc<AtomicU64>,
}
