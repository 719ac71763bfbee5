//! Restores a primary from a snapshot or an archive. The shard keeps its lineage and forks a new
//! history from it, so that followers can tell what they still share with it.

use super::progress::RecoveryProgress;
use crate::IndicesService;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::blocking::{self, Lane};
use tandem_common::env::clock::{self, Instant};
use tandem_common::env::fs;
use tandem_common::{Backoff, Error, Result, log, retry};
use tandem_repository::layout::{ShardRecord, StoredFile};
use tandem_repository::{Cipher, Download, Key, Repository};
use tandem_shard::{CommitFile, CopiedCommit, IncomingFile, IncomingFiles, IndexShard, OpenShard};
use tandem_state::archive_restores::Replay;
use tandem_state::snapshots::{FileCount, SnapshotSource};
use tandem_state::{ClusterState, ShardMetadata};
use tokio::sync::watch;

/// The pause before a failure is reported. The cluster retries at once, and a short outage should
/// not use up all attempts.
const FAILURE_PAUSE: Duration = Duration::from_millis(250);
/// The longest that a copy of files waits for a repository that has stopped answering.
const OUTAGE_TIMEOUT: Duration = Duration::from_secs(600);
/// The pause between its attempts.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Rebuilds shards from an archive, whose format this crate does not know.
#[tandem_common::boxed]
pub trait ArchiveReader: Send + Sync {
    /// Builds a shard in the empty folder of `open`, and returns it as an active follower that has
    /// exactly the operations up to the mark.
    async fn rebuild(&self, wanted: ArchivedShard<'_>, open: OpenShard) -> Result<Arc<IndexShard>>;
}

/// A shard that an [`ArchiveReader`] is to rebuild.
pub struct ArchivedShard<'a> {
    /// The repository of the archive.
    pub repository: Arc<Repository>,
    /// The id of the restore.
    pub restore: &'a str,
    /// The index and the mark.
    pub replay: &'a Replay,
    /// The cluster states, which tell of the other indices of the restore and of its end.
    pub states: watch::Receiver<Arc<ClusterState>>,
    /// Where the progress is reported.
    pub progress: &'a RecoveryProgress,
}

impl IndicesService {
    /// Sets the reader of archives. Only the first call counts.
    pub fn set_archive_reader(&self, reader: Box<dyn ArchiveReader>) {
        self.archive_reader.get_or_init(|| reader);
    }
}

/// Copies a shard from its repository, verifies the checksums and opens it. A shard that a partial
/// snapshot lacks starts empty.
pub(crate) async fn fill(
    indices: &IndicesService,
    source: &SnapshotSource,
    open: OpenShard,
    metadata: &ShardMetadata,
    progress: &RecoveryProgress,
) -> Result<Arc<IndexShard>> {
    let folder = open.path.clone();
    let restored = attempt(indices, source, open, metadata, progress).await;
    if restored.is_err() {
        // The next attempt may go to another node.
        if let Err(error) = blocking::run(move || Ok(fs::remove_folder(&folder)?)).await {
            log::warn!(%error, "the files of a failed restore were not removed");
        }
        clock::sleep(FAILURE_PAUSE).await;
    }
    restored
}

async fn attempt(
    indices: &IndicesService,
    source: &SnapshotSource,
    open: OpenShard,
    metadata: &ShardMetadata,
    progress: &RecoveryProgress,
) -> Result<Arc<IndexShard>> {
    let repository = indices
        .repositories
        .get(&indices.cluster.state(), &source.repository)
        .await?;
    let history = metadata.history.clone();
    if let Some(replay) = &source.replay {
        let reader = indices
            .archive_reader
            .get()
            .ok_or_else(|| Error::internal("this node cannot read an archive"))?;
        let wanted = ArchivedShard {
            repository,
            restore: &source.restore,
            replay,
            states: indices.cluster.watch(),
            progress,
        };
        let shard = reader.rebuild(wanted, open).await?;
        shard
            .open_for_writes(history, metadata.primary_term, &BTreeSet::new())
            .await?;
        progress.end();
        return Ok(shard);
    }
    let Some(mut record) = repository
        .shard_record(&source.record, open.shard.shard)
        .await?
    else {
        return IndexShard::create(open, history).await;
    };
    record.lineage.fork(history, record.checkpoint);
    indices
        .link_set_aside(&open, commit_files(&record.files))
        .await?;
    let key = indices
        .cluster
        .state()
        .snapshots
        .restore_keys
        .get(&source.restore)
        .map(|text| Key::parse(&text.0))
        .transpose()?;
    let cipher = key.map(|key| key.data_cipher());
    let shard = copy_commit(&repository, record, cipher.as_ref(), open, progress).await?;
    progress.end();
    Ok(shard)
}

fn commit_files(stored: &[StoredFile]) -> Vec<CommitFile> {
    stored
        .iter()
        .map(|file| CommitFile {
            name: file.name.clone(),
            length: file.length,
            crc32: file.crc32,
        })
        .collect()
}

/// Copies and verifies the files of a commit, and opens them as a store. Files that the folder of
/// `open` has already are not fetched.
#[tandem_common::boxed]
pub async fn copy_commit(
    repository: &Repository,
    record: ShardRecord,
    cipher: Option<&Cipher>,
    open: OpenShard,
    progress: &RecoveryProgress,
) -> Result<Arc<IndexShard>> {
    let ShardRecord {
        files: stored,
        checkpoint,
        op_term,
        lineage,
    } = record;
    let files = commit_files(&stored);
    let received = IncomingFiles::default();
    let incoming = blocking::run_in(Lane::Stores, {
        let received = received.clone();
        let path = open.path.clone();
        let files = files.clone();
        move || received.expect(&path, &files)
    })
    .await?;
    let _reservation = progress
        .reserve(
            &open.path,
            files
                .iter()
                .fold(0, |sum, file| file.length.saturating_add(sum)),
        )
        .await?;
    let wanted: Vec<_> = stored.into_iter().zip(incoming).collect();

    // A failure deletes all that has arrived. So a repository that stops answering is waited for as
    // long as the copy has taken so far.
    let began = clock::now();
    let mut outage: Option<(u64, Instant)> = None;
    let should_retry = |error: &Error| {
        let arrived = progress.bytes_recovered();
        let now = clock::now();
        let deadline = match outage {
            Some((arrived_before, deadline)) if arrived <= arrived_before => deadline,
            _ => {
                outage
                    .insert((arrived, now + (now - began).min(OUTAGE_TIMEOUT)))
                    .1
            }
        };
        let is_of_repository =
            error.type_name() == "repository_exception" && now + RETRY_PAUSE < deadline;
        let retries = is_of_repository || matches!(error, Error::ShardNotReady { .. });
        if retries {
            log::warn!(shard = %open.shard, %error, "a restore goes on after an error");
        }
        retries
    };
    retry(
        Backoff::constant(RETRY_PAUSE),
        || fetch_missing(repository, &wanted, cipher, progress),
        should_retry,
    )
    .await?;

    let commit = CopiedCommit {
        files,
        checkpoint,
        op_term,
        history: lineage.history.clone(),
        lineage,
    };
    IndexShard::create_from_files(open, commit, received).await
}

#[tandem_common::boxed]
async fn fetch_missing(
    repository: &Repository,
    wanted: &[(StoredFile, Arc<IncomingFile>)],
    cipher: Option<&Cipher>,
    progress: &RecoveryProgress,
) -> Result<()> {
    progress.begin(
        wanted.len() as u64,
        wanted
            .iter()
            .fold(0, |sum, (file, _)| file.length.saturating_add(sum)),
    );
    let mut missing = Vec::new();
    for (stored, file) in wanted {
        let owned = Arc::clone(file);
        let offset = blocking::run_in(Lane::Stores, move || owned.arrived()).await?;
        progress.add_reused(offset, stored.length);
        if offset < stored.length {
            missing.push(Download {
                stored: stored.clone(),
                target: Arc::clone(file),
                offset,
            });
        }
    }
    let arrived = |count: FileCount| {
        if count.files == 0 {
            progress.add_bytes(count.bytes)
        } else {
            progress.add_file()
        }
    };
    repository.fetch_files(&missing, cipher, &arrived).await
}
