//! Restores a primary from a snapshot. The shard keeps the snapshot's lineage and forks a new history from it, so that followers can
//! tell what they still share with it.

use super::progress::RecoveryProgress;
use crate::IndicesService;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::{clock, fs};
use tandem_common::{HistoryId, Result, blocking, log};
use tandem_shard::{CommitFile, CopiedCommit, IndexShard, OpenShard};
use tandem_state::snapshots::{FileCount, SnapshotSource};

/// The pause before a failure is reported. The cluster retries at once, and a short outage should not use up all attempts.
const FAILURE_PAUSE: Duration = Duration::from_millis(250);

/// Copies a shard from its repository, verifies the checksums and opens it. A shard that a partial snapshot lacks starts empty.
pub(crate) async fn fill(
    indices: &IndicesService,
    source: &SnapshotSource,
    open: OpenShard,
    history: HistoryId,
    progress: &RecoveryProgress,
) -> Result<Arc<IndexShard>> {
    let folder = open.path.clone();
    let restored = attempt(indices, source, open, history, progress).await;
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
    history: HistoryId,
    progress: &RecoveryProgress,
) -> Result<Arc<IndexShard>> {
    let repository = indices.repositories.get(&indices.cluster.state(), &source.repository).await?;
    let Some(record) = repository.shard_record(&source.record, open.shard.shard).await? else {
        return IndexShard::create(open, history).await;
    };
    let folder = open.path.join("index");
    let fresh = folder.clone();
    blocking::run(move || Ok(fs::create_folders(&fresh)?)).await?;
    progress.begin(record.files.len() as u64, record.files.iter().fold(0, |sum, file| file.length.saturating_add(sum)));
    let arrived = |count: FileCount| if count.files == 0 { progress.add_bytes(count.bytes) } else { progress.add_file() };
    repository.fetch_shard(&record, &folder, &arrived).await?;
    let files = record.files.into_iter().map(|file| CommitFile { name: file.name, length: file.length, crc32: file.crc32 }).collect();
    let mut lineage = record.lineage;
    lineage.fork(history.clone(), record.checkpoint);
    let commit = CopiedCommit { files, checkpoint: record.checkpoint, op_term: record.op_term, history, lineage };
    let shard = IndexShard::create_from_files(open, commit).await?;
    progress.end();
    Ok(shard)
}
