//! The target side of a file-based recovery: pins a commit on the source, copies its files in
//! parts, and opens a shard on them.
//!
//! An attempt that fails leaves its files, and the next one asks only for what is missing. After an
//! outage it goes on with the same commit if the source still has that pinned. Otherwise it takes a
//! new one, which has the same files unless they were merged meanwhile.

use super::pace::RecoveryThrottle;
use super::progress::RecoveryProgress;
use crate::history::operations::from_wire;
use bytes::Bytes;
use futures::stream::{self, StreamExt, TryStreamExt};
use parking_lot::Mutex;
use std::cmp::Reverse;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tandem_cluster::transport::HistoryCalls;
use tandem_common::blocking::{self, Lane};
use tandem_common::env::clock;
use tandem_common::{Backoff, Error, HistoryId, PrimaryTerm, Result, SeqNo, log};
use tandem_proto::history as wire;
use tandem_shard::{
    CommitFile, CopiedCommit, CopiedLog, IncomingFile, IncomingFiles, IndexShard, Lineage,
    LoggedOperation, OpenShard, RetentionLease,
};
use tokio::sync::watch;

/// The timeout of one request to the source.
pub(super) const CALL_LIMIT: Duration = Duration::from_secs(60);
/// The timeout for pinning a commit.
const BEGIN_LIMIT: Duration = Duration::from_secs(3_600);
/// How many bytes of translog are requested at once.
const LOG_BYTES: u32 = 4 << 20;
/// On a slow connection, file requests shrink down to this many bytes.
const PIECE_MIN: u64 = 256 << 10;
/// The source holds each requested piece twice, and may have less memory than this node. Between
/// clusters, the link's window splits them.
const LOCAL_PIECE_MAX: u64 = 1 << 20;
/// A longer outage fails the attempt. The next attempt may find the files on another node.
const INTERRUPTION_MAX: Duration = Duration::from_secs(10);
/// How often the source is told that its commit is in use, while no file is read.
const KEEP_ALIVE: Duration = Duration::from_secs(10);
/// The initial retry backoff, which doubles on each retry.
const RETRY_FIRST: Duration = Duration::from_millis(100);
/// The maximum retry backoff.
const RETRY_MAX: Duration = Duration::from_secs(1);
/// The maximum jitter added to each backoff.
const RETRY_SPREAD: Duration = Duration::from_millis(50);

/// What the attempts of one recovery leave to each other.
#[derive(Default)]
pub(super) struct EarlierAttempts {
    files: IncomingFiles,
    /// The commit whose copy an outage has interrupted.
    interrupted: Mutex<Option<wire::BeginResponse>>,
}

/// The source and target of one attempt of a file-based recovery.
pub(super) struct Copying<'a> {
    pub(super) earlier: &'a EarlierAttempts,
    pub(super) calls: &'a HistoryCalls,
    pub(super) shard: wire::ShardRef,
    pub(super) open: &'a (dyn Fn() -> Result<OpenShard> + Sync),
    pub(super) progress: &'a RecoveryProgress,
    pub(super) pace: &'a RecoveryThrottle,
    /// The feature level of the target's cluster.
    pub(super) feature_level: u32,
}

impl Copying<'_> {
    /// Takes the retention lease `lease_id`, pins a commit, copies its files, and opens a shard on
    /// them.
    pub(super) async fn run(
        &self,
        lease_id: String,
        lease_source: String,
        whole_log: bool,
    ) -> Result<Arc<IndexShard>> {
        let commit = match self.interrupted_commit().await? {
            Some(commit) => commit,
            None => {
                let shard = Some(self.shard.clone());
                let begin = wire::BeginRequest {
                    shard,
                    lease_id,
                    lease_source,
                    whole_log,
                    feature_level: self.feature_level,
                };
                self.calls.begin(begin, BEGIN_LIMIT).await?
            }
        };

        let copied = self.read_commit(&commit, whole_log).await;
        if copied.as_ref().is_err_and(Error::is_unreachable_or_timeout) {
            *self.earlier.interrupted.lock() = Some(commit);
            return copied;
        }

        // If this request is lost, the pin expires on the source.
        let finish = wire::FinishRequest {
            commit_id: commit.commit_id,
            shard: Some(self.shard.clone()),
        };
        if let Err(error) = self.calls.finish(finish, CALL_LIMIT).await {
            log::debug!(%error, "a pinned commit was not released");
        }
        copied
    }

    /// Returns the commit of the last attempt, if that met an outage and the source still has the
    /// commit pinned.
    async fn interrupted_commit(&self) -> Result<Option<wire::BeginResponse>> {
        let Some(commit) = self.earlier.interrupted.lock().clone() else {
            return Ok(None);
        };
        match self.keep_pinned(&commit).await {
            Err(error) if error.is_unreachable_or_timeout() => Err(error),
            Err(_) => {
                *self.earlier.interrupted.lock() = None;
                Ok(None)
            }
            Ok(()) => Ok(self.earlier.interrupted.lock().take()),
        }
    }

    /// Reads nothing from a commit, which tells the source that it is still in use.
    async fn keep_pinned(&self, commit: &wire::BeginResponse) -> Result<()> {
        let name = commit
            .files
            .first()
            .map(|file| file.name.clone())
            .unwrap_or_default();
        let request = wire::ReadFileRequest {
            commit_id: commit.commit_id,
            name,
            offset: 0,
            length: 0,
            shard: Some(self.shard.clone()),
        };
        self.calls.read_file(request, CALL_LIMIT).await?;
        Ok(())
    }

    async fn read_commit(
        &self,
        commit: &wire::BeginResponse,
        whole_log: bool,
    ) -> Result<Arc<IndexShard>> {
        let lineage: Lineage =
            serde_json::from_slice(&commit.lineage).map_err(|error| Error::Corrupt {
                reason: format!("the lineage of the other copy cannot be read: {error}"),
            })?;
        let mut files: Vec<CommitFile> = commit
            .files
            .iter()
            .map(|file| CommitFile {
                name: file.name.clone(),
                length: file.length,
                crc32: file.crc32,
            })
            .collect();
        // Large segments are merged last, so they are the most likely to be of use to a later
        // attempt.
        files.sort_by_key(|file| Reverse(file.length));

        let path = (self.open)()?.path;
        let received = self.earlier.files.clone();
        let expected = files.clone();
        let folder = path.clone();
        let incoming = blocking::run_in(Lane::Stores, move || {
            IncomingFiles::clear_store(&folder)?;
            received.expect(&folder, &expected)
        })
        .await?;
        let file_bytes = files
            .iter()
            .fold(0, |sum, file| file.length.saturating_add(sum));
        let _reservation = self
            .progress
            .reserve(&path, file_bytes.saturating_add(commit.log_bytes))
            .await?;
        self.progress.begin(files.len() as u64, file_bytes);
        self.read_files(commit, &incoming).await?;
        if whole_log {
            self.read_log(commit, &lineage).await?;
        }

        let copied = CopiedCommit {
            files,
            checkpoint: SeqNo(commit.checkpoint),
            op_term: PrimaryTerm(commit.op_term),
            history: lineage.history.clone(),
            lineage,
        };
        let shard =
            IndexShard::create_from_files((self.open)()?, copied, self.earlier.files.clone())
                .await?;
        self.progress.end();
        Ok(shard)
    }

    /// Copies the source's retained translog up to the commit's checkpoint. The operations are
    /// stored, not applied.
    async fn read_log(&self, commit: &wire::BeginResponse, lineage: &Lineage) -> Result<()> {
        let leases: Vec<RetentionLease> =
            serde_json::from_slice(&commit.leases).map_err(|error| Error::Corrupt {
                reason: format!("the leases of the other copy cannot be read: {error}"),
            })?;
        let path = (self.open)()?.path;
        let checkpoint = SeqNo(commit.checkpoint);
        let own = lineage.clone();
        let from = SeqNo(commit.lowest_retained).min(checkpoint.next());
        let log = blocking::run(move || CopiedLog::create(&path, &own, from, leases)).await?;
        copy_log(self.calls, &self.shard, &lineage.history, log, checkpoint).await
    }

    /// Copies what is missing of the files, in concurrent parts.
    async fn read_files(
        &self,
        commit: &wire::BeginResponse,
        files: &[Arc<IncomingFile>],
    ) -> Result<()> {
        let mut targets = Vec::new();
        let mut pinned_at = clock::now();
        for file in files {
            // After a restart this reads what has arrived, which may take longer than the source
            // keeps an unused pin.
            let owned = Arc::clone(file);
            let arrived = blocking::run_in(Lane::Stores, move || owned.arrived()).await?;
            if clock::now() >= pinned_at + KEEP_ALIVE {
                self.keep_pinned(commit).await?;
                pinned_at = clock::now();
            }
            self.progress.add_reused(arrived, file.wanted().length);
            targets.push(TargetFile {
                file: Arc::clone(file),
                first_missing: arrived,
                written: watch::Sender::new(arrived),
            });
        }

        let part_bytes = u64::from(self.pace.part_bytes());
        let piece_bytes = AtomicU64::new(if self.calls.is_remote() {
            part_bytes
        } else {
            part_bytes.min(LOCAL_PIECE_MAX)
        });
        let mut reads = Vec::new();
        for target in &targets {
            let length = target.file.wanted().length;
            for start in (target.first_missing..length).step_by(part_bytes as usize) {
                reads.push(self.copy_part(
                    commit.commit_id,
                    target,
                    start..length.min(start + part_bytes),
                    &piece_bytes,
                ));
            }
        }
        stream::iter(reads)
            .buffer_unordered(self.pace.parts_in_flight())
            .try_collect()
            .await
    }

    /// Copies a range of a file. Parts arrive in any order, and are written in that of the file, so
    /// that its checksums need no second pass.
    #[tandem_common::boxed]
    async fn copy_part(
        &self,
        commit_id: u64,
        target: &TargetFile,
        part: Range<u64>,
        piece_bytes: &AtomicU64,
    ) -> Result<()> {
        let wanted = target.file.wanted();
        let mut unwritten: Vec<(u64, Bytes)> = Vec::new();
        let mut next = part.start;
        while next < part.end {
            let piece = self
                .read_piece(commit_id, &wanted.name, next..part.end, piece_bytes)
                .await?;
            let offset = next;
            next += piece.len() as u64;
            unwritten.push((offset, piece));

            // Parts begin in order, so the one that is awaited here is running. If it fails, this
            // one is dropped with it.
            if next == part.end {
                drop(
                    target
                        .written
                        .subscribe()
                        .wait_for(|written| *written >= part.start)
                        .await,
                );
            }
            if *target.written.borrow() >= part.start {
                for (offset, piece) in unwritten.drain(..) {
                    let length = piece.len() as u64;
                    let file = Arc::clone(&target.file);
                    blocking::run_in(Lane::Stores, move || file.write(offset, &piece)).await?;
                    self.progress.add_bytes(length);
                    target.written.send_replace(offset + length);
                }
            }
        }
        if part.end == wanted.length {
            self.progress.add_file();
        }
        Ok(())
    }

    /// Returns the first bytes of a range: at most `piece_bytes`, which all files share and a slow
    /// connection lowers.
    async fn read_piece(
        &self,
        commit_id: u64,
        name: &str,
        range: Range<u64>,
        piece_bytes: &AtomicU64,
    ) -> Result<Bytes> {
        let mut backoff = Backoff::new(RETRY_FIRST, RETRY_MAX, RETRY_SPREAD);
        let mut interrupted = None;
        let at = range.start;
        loop {
            let wanted = piece_bytes.load(Ordering::Relaxed).min(range.end - at);
            let began = clock::now();
            self.pace.bytes.admit(wanted).await;
            self.progress
                .add_throttle(clock::now().saturating_duration_since(began));

            let shard = Some(self.shard.clone());
            let request = wire::ReadFileRequest {
                commit_id,
                name: name.to_owned(),
                offset: at,
                length: wanted as u32,
                shard,
            };
            match self.calls.read_file(request, CALL_LIMIT).await {
                Ok(answer) if answer.data.len() as u64 == wanted => return Ok(answer.data),
                Ok(_) => {
                    return Err(Error::Corrupt {
                        reason: format!("the other copy's file [{name}] is cut short at [{at}]"),
                    });
                }
                Err(error @ Error::Timeout { .. }) if wanted > PIECE_MIN => {
                    log::info!(file = name, at, wanted, %error, "slow connection; reducing the chunk size");
                    piece_bytes.fetch_min((wanted / 2).max(PIECE_MIN), Ordering::Relaxed);
                }
                Err(error) if error.is_unreachable_or_timeout() => {
                    let since = *interrupted.get_or_insert_with(clock::now);
                    if clock::now().saturating_duration_since(since) >= INTERRUPTION_MAX {
                        return Err(error);
                    }
                    log::info!(file = name, at, %error, "retrying a file chunk");
                    clock::sleep(backoff.step()).await;
                }
                Err(error) => return Err(error),
            }
        }
    }
}

/// A file during one attempt.
struct TargetFile {
    file: Arc<IncomingFile>,
    /// Where this attempt begins.
    first_missing: u64,
    /// How much of it has been written.
    written: watch::Sender<u64>,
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
        let operations: Vec<LoggedOperation> = answer
            .operations
            .into_iter()
            .map(from_wire)
            .filter(|operation| operation.seq_no <= checkpoint)
            .collect();
        if operations.is_empty() {
            return Err(Error::ShardNotReady {
                reason: "the other copy's log ended before its index".into(),
            });
        }
        log = blocking::run(move || {
            log.append(operations)?;
            Ok(log)
        })
        .await?;
    }
    blocking::run(move || log.finish()).await
}
