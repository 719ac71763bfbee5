//! Fills a primary of a shrunk, split or cloned index from the primaries of its source.
//!
//! The files of a source shard are linked if its primary is on this node, and copied otherwise. The
//! target can therefore be on any node. If a node dies, the recovery restarts from the new
//! primaries.

use super::copy::{CALL_LIMIT, Copying, EarlierAttempts};
use super::progress::RecoveryProgress;
use crate::disk_usage::bytes_under;
use crate::{IndicesService, ShardKey};
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::{clock, fs};
use tandem_common::settings::catalogue::GC_DELETES;
use tandem_common::{Backoff, Error, IndexUuid, Result, blocking, log};
use tandem_proto::history as wire;
use tandem_shard::{IndexShard, OpenShard};
use tandem_state::allocation::sizes::{shard_bytes, source_shards};
use tandem_state::command::DiskShortage;
use tandem_state::{DiskUsage, IndexMetadata, document_routing};

/// The initial backoff while a source shard is unavailable. It doubles each time.
const RETRY_FIRST: Duration = Duration::from_millis(50);
/// The maximum backoff.
const RETRY_MAX: Duration = Duration::from_secs(2);
/// The maximum jitter added to each backoff.
const RETRY_SPREAD: Duration = Duration::from_millis(50);
/// The recovery fails after this many non-transient errors. One example is a source primary that
/// relocates and so loses its pinned commit.
const FAILURES_MAX: u32 = 3;

/// The subfolder of the new copy that holds the source shard being read.
const SCRATCH: &str = "resize-source";

/// Returns the parameters for opening a store.
type Open<'a> = &'a (dyn Fn() -> Result<OpenShard> + Sync);

/// Builds the store of the primary `key` of `target` in its empty folder, and opens it. Waits while
/// the source is unavailable.
///
/// # Errors
/// The source is gone or damaged, or its documents do not fit into one shard.
pub(crate) async fn fill(
    indices: &IndicesService,
    key: &ShardKey,
    target: &IndexMetadata,
    source: &IndexUuid,
    open: Open<'_>,
) -> Result<Arc<IndexShard>> {
    let built = Box::pin(build(indices, key, target, source, open)).await;
    // The next attempt starts anew, so allocation must not take these files for a part of it.
    if built.is_err()
        && let Err(error) = remove(&indices.shard_folder(key)).await
    {
        log::warn!(index = target.name, shard = key.1, %error, "the files of a failed resize were not removed");
    }
    built
}

async fn build(
    indices: &IndicesService,
    key: &ShardKey,
    target: &IndexMetadata,
    source: &IndexUuid,
    open: Open<'_>,
) -> Result<Arc<IndexShard>> {
    let state = indices.cluster.state();
    let source = state
        .index_by_uuid(source)
        .ok_or_else(|| Error::IndexNotFound {
            index: source.to_string(),
        })?;
    let progress = indices.recovery_progress(key).unwrap_or_default();
    let filling = Filling {
        indices,
        source,
        target,
        shard: key.1,
        progress: &progress,
    };
    let without_tombstones = || -> Result<OpenShard> {
        let mut opened = open()?;
        // The documents that a split deletes belong to other shards, so they need no tombstones
        // here.
        Arc::make_mut(&mut opened.settings).set(GC_DELETES.key, "0s");
        Ok(opened)
    };
    let mut shards = source_shards(key.1, target.number_of_shards(), source.number_of_shards());
    let store = Box::pin(filling.fetch(shards.next().unwrap_or(0), &without_tombstones)).await?;
    let reshaped = Box::pin(filling.reshape(&store, shards, open)).await;
    // Closing flushes, so the copy is on disk before it is reported.
    let closed = store.close().await;
    reshaped.and(closed)?;
    progress.end();
    IndexShard::open(open()?).await
}

/// The source and the target of one recovery.
struct Filling<'a> {
    indices: &'a IndicesService,
    source: &'a IndexMetadata,
    target: &'a IndexMetadata,
    shard: u32,
    progress: &'a RecoveryProgress,
}

impl Filling<'_> {
    /// Turns the store of the first source shard into the target's, adding the documents of the
    /// `others`.
    async fn reshape(&self, store: &IndexShard, others: Range<u32>, open: Open<'_>) -> Result<()> {
        let metadata = self
            .target
            .shards
            .get(self.shard as usize)
            .ok_or_else(|| Error::internal("a shard without metadata"))?;
        store
            .begin_resize(metadata.history.clone(), metadata.primary_term)
            .await?;
        if self.target.number_of_shards() > self.source.number_of_shards() {
            let target = self.target.clone();
            let shard = self.shard;
            let belongs = move |id: &str, routing: Option<&str>| {
                document_routing::shard_of(&target, id, routing) == shard
            };
            self.progress
                .add_operations(store.keep_only(Arc::new(belongs)).await?);
        }
        let folder = open()?.path.join(SCRATCH);
        let in_scratch = || {
            open().map(|opened| OpenShard {
                path: folder.clone(),
                ..opened
            })
        };
        for number in others {
            let other = self.fetch(number, &in_scratch).await?;
            let absorbed = store.absorb(other.searcher()).await;
            other.close().await?;
            remove(&folder).await?;
            self.progress.add_operations(absorbed?);
        }
        Ok(())
    }

    /// Builds a store from the files of a source shard.
    async fn fetch(&self, number: u32, open: Open<'_>) -> Result<Arc<IndexShard>> {
        let mut backoff = Backoff::new(RETRY_FIRST, RETRY_MAX, RETRY_SPREAD);
        let mut failures = 0;
        let mut earlier = EarlierAttempts::default();
        loop {
            let local = self
                .indices
                .active_primary(&(self.source.uuid.clone(), number));
            // If linking fails, the files are copied, which also works across file systems.
            let fetched = match local {
                Ok((primary, _)) if failures == 0 => {
                    earlier = EarlierAttempts::default();
                    remove(&open()?.path).await?;
                    self.progress.begin(0, 0);
                    primary.link_store(open()?).await
                }
                _ => self.copy(number, open, &earlier).await,
            };
            let error = match fetched {
                Ok(store) => return Ok(store),
                Err(error) => error,
            };
            if let Some(shortage) = self.progress.shortage() {
                // This is measured before the store is closed, which frees space that the next
                // attempt would take again.
                let folder = self
                    .indices
                    .shard_folder(&(self.target.uuid.clone(), self.shard));
                let built_bytes = blocking::run(move || Ok(bytes_under(&folder))).await?;
                let expected_bytes = shard_bytes(
                    self.indices
                        .cluster
                        .state()
                        .copies(&self.target.uuid, self.shard),
                );
                self.progress.set_shortage(shortage_of_target(
                    shortage,
                    built_bytes,
                    expected_bytes,
                ));
                return Err(error);
            }
            failures += u32::from(!error.is_retryable());
            if failures >= FAILURES_MAX {
                return Err(error);
            }
            log::info!(index = self.target.name, shard = self.shard, %error, "retrying the source shard of a resize");
            clock::sleep(backoff.step()).await;
        }
    }

    async fn copy(
        &self,
        number: u32,
        open: Open<'_>,
        earlier: &EarlierAttempts,
    ) -> Result<Arc<IndexShard>> {
        let cluster = &self.indices.cluster;
        let source = self.source;
        let state = cluster.state();
        let primary = state
            .primary(&source.uuid, number)
            .filter(|copy| copy.is_started());
        let Some(node) = primary.and_then(|copy| state.nodes.get(copy.node.as_ref()?)) else {
            return Err(Error::ShardNotReady {
                reason: format!("[{}][{number}] primary shard is not active", source.name),
            });
        };
        let calls = cluster.peers().history(&node.transport_address)?;
        let shard = wire::ShardRef {
            index: source.name.clone(),
            index_uuid: source.uuid.to_string(),
            shard: number,
            ..Default::default()
        };
        let lease_id = format!("resize/{}/{}", self.target.uuid, self.shard);
        let copying = Copying {
            earlier,
            calls: &calls,
            shard: shard.clone(),
            open,
            progress: self.progress,
            pace: &self.indices.pace,
            feature_level: state.feature_level,
        };
        let copied = copying
            .run(lease_id.clone(), "resize".to_owned(), false)
            .await;
        // Only the commit was needed. A lease that is not removed expires.
        if let Err(error) = calls
            .remove_lease(
                wire::RemoveLeaseRequest {
                    shard: Some(shard),
                    lease_id,
                },
                CALL_LIMIT,
            )
            .await
        {
            log::debug!(%error, "the lease of a resize was not removed");
        }
        copied
    }
}

/// Turns the shortage for one source shard into that for the whole target, once the `built_bytes`
/// in its folder are removed.
fn shortage_of_target(source: DiskShortage, built_bytes: u64, expected_bytes: u64) -> DiskShortage {
    let needed_bytes = source
        .shard_bytes
        .saturating_sub(source.present_bytes)
        .saturating_add(built_bytes);
    let disk = DiskUsage {
        available: source.disk.available.saturating_add(built_bytes),
        ..source.disk
    };
    DiskShortage {
        shard_bytes: needed_bytes.max(expected_bytes),
        present_bytes: 0,
        disk,
    }
}

async fn remove(folder: &Path) -> Result<()> {
    let folder = folder.to_owned();
    blocking::run(move || Ok(fs::remove_folder(&folder)?)).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_counts_what_was_built_and_never_lowers_the_expected_size() {
        let shortage = |shard_bytes, present_bytes, available| DiskShortage {
            shard_bytes,
            present_bytes,
            disk: DiskUsage {
                available,
                ..DiskUsage::default()
            },
        };
        for (source, built_bytes, expected_bytes, target) in [
            (shortage(60, 0, 50), 120, 0, shortage(180, 0, 170)),
            (shortage(60, 5, 50), 125, 0, shortage(180, 0, 175)),
            (shortage(60, 0, 50), 0, 240, shortage(240, 0, 50)),
        ] {
            assert_eq!(
                shortage_of_target(source, built_bytes, expected_bytes),
                target
            );
        }
    }

    #[test]
    fn a_target_shard_reads_the_source_shards_with_its_slots() {
        for (shard, targets, sources, expected) in [
            (1, 2, 6, 3..6),
            (0, 1, 4, 0..4),
            (2, 3, 3, 2..3),
            (5, 8, 2, 1..2),
            (4, 5, 1, 0..1),
        ] {
            assert_eq!(
                source_shards(shard, targets, sources),
                expected,
                "{shard} of {targets} from {sources}"
            );
        }
    }
}
