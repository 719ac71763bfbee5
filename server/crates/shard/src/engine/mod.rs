//! The index of a shard. It consumes the translog, and is the only state that searches see.
//!
//! - *What it is*: segments in tantivy's format behind a small, blocking interface. Tandem writes,
//!   commits and merges them itself.
//! - *Types to know*: [`Engine`], [`Lane`], [`Removal`], [`Segments`], [`CommitPayload`],
//!   [`VersionMap`] and [`Writers`].
//! - **Invariants**: operations are applied in translog order, and only up to the global
//!   checkpoint. A commit records its last operation. The schema only grows. No call is made from a
//!   network thread.
//! - *How it fails*: any tantivy error fails the shard, except a full disk or a record that cannot
//!   be indexed. These roll the index back to its last commit. The translog holds everything that
//!   the index could lose.
//! - *How it is tested*: unit tests with explicitly built schemas.

mod apply;
mod commit;
mod draining;
mod force_merge;
mod lane;
mod merge;
mod merge_limits;
mod merge_threads;
mod merging;
mod open_segment;
mod removal;
mod segment_memory;
mod segments;
#[cfg(test)]
mod tests;
mod trial;
mod version_map;
mod writers;

pub(crate) use apply::Record;
pub(crate) use commit::CommitPayload;
pub use force_merge::ONLY_DELETES;
pub(crate) use merge::QUIET_SEGMENTS_MIN;
pub(crate) use merging::MergeFailure;
pub(crate) use version_map::{Version, VersionMap};
pub(crate) use writers::{Helpers, Writers};

use super::settings::ShardSettings;
use super::stats::MergeCounts;
use super::store::codec::Codec;
use super::store::directory::{FilesLease, NrtDirectory, SegmentEntry, segments_of};
use super::store::known_schema;
use lane::Lane;
use removal::Removal;
use segments::Segments;
use std::collections::HashSet;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use tandem_analysis::AnalyzerRegistry;
use tandem_common::{Error, Result, SeqNo, ShardId};
use tandem_index::columns::SegmentViews;
use tandem_index::schema::ShardSchema;
use tandem_index::searcher::{STORED_BLOCKS_CACHED, ShardSearcher};
use tandem_index::vectors::{self, VectorsPlugin};
use tandem_mapping::Mapping;
use tantivy::{Index, IndexReader, ReloadPolicy};
use tokio::sync::watch;

/// The version of this program.
pub(crate) const RELEASE: &str = env!("CARGO_PKG_VERSION");

/// The index of one shard copy.
pub(crate) struct Engine {
    shard: ShardId,
    directory: NrtDirectory,
    index: Index,
    reader: IndexReader,
    schema: Arc<ShardSchema>,
    analysis: Arc<AnalyzerRegistry>,
    writers: Writers,
    segments: Arc<Segments>,
    /// The documents applied since the last commit. `removal` holds the pending deletes for the
    /// committed segments.
    lanes: Vec<Lane>,
    removal: Removal,
    /// The records that [`Engine::screen`] has found, until they are applied.
    unindexable: HashSet<SeqNo>,
    /// The release in whose name documents are set aside.
    pub(crate) release: &'static str,
    /// The last operation that the translog had when the store was opened. No backlog counts the
    /// sources up to it.
    pub(crate) replay_end: SeqNo,
    graph_threshold: Arc<AtomicUsize>,
    /// Without a codec, that of the last commit stays.
    codec: Option<Codec>,
    /// The cached per-segment readers, shared by all searchers.
    views: Arc<SegmentViews>,
    applied: SeqNo,
    /// The end of the last batch, also if that has failed.
    attempted: SeqNo,
    /// The highest operation id applied.
    operation_id_max: u64,
    /// Whether there are changes since the last commit.
    uncommitted: bool,
    /// Whether there are changes since the last refresh.
    unrefreshed: bool,
    /// Marked as changed when a merge has finished since the last refresh.
    commits: watch::Receiver<()>,
    /// Whether the current commit differs from the durable one.
    unflushed: bool,
    /// See [`Engine::begin`].
    halfway: bool,
}

fn failed(error: impl std::fmt::Display) -> Error {
    Error::internal(format!("the index failed: {error}"))
}

impl Engine {
    /// Creates an empty index with a durable commit.
    pub(crate) fn create(
        root: &Path,
        shard: &ShardId,
        schema: ShardSchema,
        analysis: &Arc<AnalyzerRegistry>,
        payload: &CommitPayload,
    ) -> Result<Engine> {
        let directory = NrtDirectory::open(root)?;
        Index::create(
            directory.clone(),
            schema.tantivy().clone(),
            Codec::Lz4.index_settings(),
        )
        .map_err(failed)?;
        directory.set_in_meta([("payload", payload.to_text()?.into())])?;
        directory.flush()?;
        let directory = directory.next_epoch()?;
        let schema = Self::extend(&directory, schema.mapping(), analysis)?;
        Self::open_at(directory, shard, schema, analysis, payload)
    }

    /// Opens the durable commit.
    pub(crate) fn open(
        root: &Path,
        shard: &ShardId,
        mapping: &Arc<Mapping>,
        analysis: &Arc<AnalyzerRegistry>,
    ) -> Result<(Engine, CommitPayload)> {
        let directory = NrtDirectory::open(root)?;
        let meta = directory.meta().ok_or_else(|| Error::Corrupt {
            reason: format!("[{}/meta.json] is missing", root.display()),
        })?;
        directory.load_checksums()?;
        let payload = CommitPayload::of_meta(&meta)?;
        let directory = directory.next_epoch()?;
        let schema = Self::extend(&directory, mapping, analysis)?;
        let engine = Self::open_at(directory.clone(), shard, schema, analysis, &payload);
        Ok((directory.damage().unless_found(engine)?, payload))
    }

    fn open_at(
        directory: NrtDirectory,
        shard: &ShardId,
        schema: Arc<ShardSchema>,
        analysis: &Arc<AnalyzerRegistry>,
        payload: &CommitPayload,
    ) -> Result<Engine> {
        let graph_threshold = Arc::new(AtomicUsize::new(usize::MAX));
        let (index, reader) = open_index(&directory, &schema, analysis, &graph_threshold)?;
        let writers = Writers::new(usize::MAX);
        Ok(Engine {
            shard: shard.clone(),
            commits: directory.commits(),
            segments: Segments::open(shard, &directory, &index, &graph_threshold, &writers)?,
            directory,
            index,
            reader,
            schema,
            analysis: analysis.clone(),
            writers,
            lanes: Vec::new(),
            removal: Removal::default(),
            unindexable: HashSet::new(),
            release: RELEASE,
            replay_end: SeqNo::NONE,
            graph_threshold,
            codec: None,
            views: Arc::default(),
            applied: payload.checkpoint,
            attempted: payload.checkpoint,
            operation_id_max: payload.operation_id_max,
            uncommitted: false,
            unrefreshed: false,
            unflushed: false,
            halfway: false,
        })
    }

    /// Adds the fields of `mapping` that the current commit's schema lacks, and returns the schema.
    fn extend(
        directory: &NrtDirectory,
        mapping: &Arc<Mapping>,
        analysis: &AnalyzerRegistry,
    ) -> Result<Arc<ShardSchema>> {
        let present = directory.schema()?;
        let mut schema = ShardSchema::derive_with(mapping.clone(), Some(&present), analysis);
        if schema.tantivy().num_fields() > present.num_fields() {
            directory.set_in_meta([(
                "schema",
                serde_json::to_value(schema.tantivy()).map_err(failed)?,
            )])?;
            // The schema of the commit is the one that shards share.
            schema =
                ShardSchema::derive_with(mapping.clone(), Some(&directory.schema()?), analysis);
        }
        Ok(Arc::new(schema))
    }

    /// Updates the schema to `mapping`. Reopens the index if there are new fields. Running merges
    /// go on: their sources lack those fields.
    pub(crate) fn ensure_schema(
        &mut self,
        mapping: &Arc<Mapping>,
        payload: impl FnOnce(SeqNo) -> CommitPayload,
    ) -> Result<()> {
        if mapping.version == self.schema.mapping().version
            && Arc::ptr_eq(mapping, self.schema.mapping())
        {
            return Ok(());
        }
        self.unrefreshed = true;
        let schema = Arc::new(ShardSchema::derive_with(
            mapping.clone(),
            Some(self.schema.tantivy()),
            &self.analysis,
        ));
        if schema.tantivy().num_fields() == self.schema.tantivy().num_fields() {
            if mapping.compact_vectors() {
                // The open segment keeps only the vectors of the mapping that it began with.
                self.commit(payload)?;
            }
            self.schema = schema;
            return Ok(());
        }
        self.commit(payload)?;
        self.schema = Self::extend(&self.directory, mapping, &self.analysis)?;
        self.reopen_index()?;
        self.unflushed = true;
        Ok(())
    }

    fn reopen_index(&mut self) -> Result<()> {
        // No merge may delete a file between the reading of the commit and the opening of its
        // segments.
        let mut state = self.segments.state.lock();
        (self.index, self.reader) = open_index(
            &self.directory,
            &self.schema,
            &self.analysis,
            &self.graph_threshold,
        )?;
        if let Some(codec) = self.codec {
            *self.index.settings_mut() = codec.index_settings();
        }
        state.index = self.index.clone();
        state.has_vectors |= vectors::has_vectors(&self.schema);
        Ok(())
    }

    /// Abandons all merges, deletes the files that are in no commit, and goes on from the current
    /// one.
    fn begin_epoch(&mut self) -> Result<()> {
        self.segments.close();
        self.directory = self.directory.next_epoch()?;
        self.reopen_index()?;
        let bytes_max = self.segments.state.lock().policy.limits.bytes_max;
        self.segments = Segments::open(
            &self.shard,
            &self.directory,
            &self.index,
            &self.graph_threshold,
            &self.writers,
        )?;
        self.segments.state.lock().policy.limits.bytes_max = bytes_max;
        Ok(())
    }

    /// Whether the schema was derived from this `mapping`.
    pub(crate) fn knows(&self, mapping: &Arc<Mapping>) -> bool {
        Arc::ptr_eq(mapping, self.schema.mapping())
    }

    /// Makes the work and the segments of this index count against the limits of its node.
    pub(crate) fn limit_by(&mut self, writers: &Writers) {
        self.writers = writers.clone();
        self.segments.state.lock().writers = writers.clone();
    }

    /// Reserves up to `wanted` further threads for [`Self::apply`].
    pub(crate) fn helpers(&self, wanted: usize) -> Helpers {
        self.writers.helpers(wanted)
    }

    /// Lowers the number of values that a merged column may have.
    #[cfg(test)]
    pub(crate) fn limit_values(&mut self, values_max: u64) {
        self.segments.state.lock().policy.limits.values_max = values_max;
    }

    /// Flushes the index with `payload`, which ties it to another translog. Running merges are
    /// abandoned: one can take minutes.
    pub(crate) fn adopt(&mut self, payload: CommitPayload) -> Result<ShardSearcher> {
        self.applied = payload.checkpoint;
        self.operation_id_max = payload.operation_id_max;
        self.unflushed = true;
        self.commit(|_| payload.clone())?;
        self.begin_epoch()?;
        let searcher = self.reopen_searcher()?;
        self.flush(payload)?;
        Ok(searcher)
    }

    /// Starts a change that must run to completion. Fails if an earlier change did not: the
    /// in-memory state then matches no point in the translog, and a commit would persist it.
    fn begin(&mut self) -> Result<()> {
        if std::mem::replace(&mut self.halfway, true) {
            Err(Error::internal("the index has failed before"))
        } else {
            Ok(())
        }
    }

    /// Completes the change started by [`Engine::begin`] and marks the index dirty.
    fn changed(&mut self) {
        self.halfway = false;
        self.uncommitted = true;
        self.unrefreshed = true;
        self.unflushed = true;
    }

    /// Returns the version of the mapping that the schema was derived from.
    pub(crate) fn mapping_version(&self) -> u64 {
        self.schema.mapping().version
    }

    /// The last operation in the index.
    pub(crate) fn applied(&self) -> SeqNo {
        self.applied
    }

    /// The last operation that can have made indexing fail.
    pub(crate) fn attempted(&self) -> SeqNo {
        self.attempted.max(self.applied)
    }

    /// Whether there are changes or finished merges since the last refresh.
    pub(crate) fn has_unrefreshed(&self) -> bool {
        self.unrefreshed || self.has_merged()
    }

    /// Whether the durable commit lacks operations, or still has segments that were merged.
    pub(crate) fn needs_flush(&self) -> bool {
        self.unflushed || self.has_unrefreshed()
    }

    /// Whether a merge has finished since the last refresh.
    pub(crate) fn has_merged(&self) -> bool {
        self.commits.has_changed().unwrap_or(false)
    }

    /// Adds the highest applied operation id to `payload`.
    fn complete(&self, payload: CommitPayload) -> CommitPayload {
        CommitPayload {
            operation_id_max: self.operation_id_max,
            ..payload
        }
    }

    fn commit(&mut self, payload: impl FnOnce(SeqNo) -> CommitPayload) -> Result<()> {
        self.commit_with(&self.helpers(self.lanes.len().saturating_sub(1)), payload)
    }

    fn commit_with(
        &mut self,
        helpers: &Helpers,
        payload: impl FnOnce(SeqNo) -> CommitPayload,
    ) -> Result<()> {
        self.begin()?;
        if self.uncommitted {
            let payload = self.complete(payload(self.applied));
            let written = helpers
                .map(std::mem::take(&mut self.lanes), Lane::finish)
                .into_iter()
                .collect::<Result<Vec<_>>>()?;
            let removal = std::mem::take(&mut self.removal);
            self.segments.commit(
                written.into_iter().flatten().collect(),
                &payload,
                |segments| self.find_removed(removal, segments),
            )?;
            self.uncommitted = false;
        }
        self.halfway = false;
        Ok(())
    }

    /// Commits, not durably, and opens a searcher on everything applied.
    pub(crate) fn refresh(
        &mut self,
        payload: impl FnOnce(SeqNo) -> CommitPayload,
    ) -> Result<ShardSearcher> {
        self.commit(payload)?;
        self.reopen_searcher()
    }

    fn reopen_searcher(&mut self) -> Result<ShardSearcher> {
        // No merge may delete a file before the searcher holds it.
        let _no_merge_ends = self.segments.state.lock();
        self.unflushed |= self.has_merged();
        self.commits.mark_unchanged();
        self.reader.reload().map_err(failed)?;
        self.unrefreshed = false;
        Ok(self.searcher())
    }

    /// A searcher on the last commit that was refreshed.
    pub(crate) fn searcher(&self) -> ShardSearcher {
        let shard = self.shard.clone();
        let schema = self.schema.clone();
        let kept = (self.analysis.clone(), self.views.clone());
        ShardSearcher::new(shard, self.reader.searcher(), schema, self.applied, kept)
    }

    /// Makes the refreshed state durable with `payload`, even if only the payload has changed.
    /// Returns whether anything was written.
    pub(crate) fn flush(&mut self, payload: CommitPayload) -> Result<bool> {
        let payload = self.complete(payload);
        let meta = self.directory.meta().unwrap_or_default();
        let same = CommitPayload::of_meta(&meta).is_ok_and(|present| present == payload);
        if !self.unflushed && same {
            return Ok(false);
        }
        if !same && !self.uncommitted {
            self.directory
                .set_in_meta([("payload", payload.to_text()?.into())])?;
        } else if !same {
            self.commit(|_| payload)?;
        }
        self.directory.flush()?;
        self.unflushed = false;
        Ok(true)
    }

    /// Returns the directory, for file operations that run concurrently with indexing.
    pub(crate) fn directory(&self) -> NrtDirectory {
        self.directory.clone()
    }

    /// The names of the segments that the durable commit holds.
    pub(crate) fn durable_segments(&self) -> Result<HashSet<String>> {
        let Some(durable) = self.directory.durable() else {
            return Ok(HashSet::new());
        };
        Ok(segments_of(durable.meta())?
            .iter()
            .map(SegmentEntry::stem)
            .collect())
    }

    /// Whether indexing has hit a full disk since the last call.
    pub(crate) fn ran_out_of_space(&self) -> bool {
        self.directory.ran_out_of_space()
    }

    /// Returns the last operation of the current commit, to which [`Self::rewind`] returns.
    pub(crate) fn committed(&self) -> Result<SeqNo> {
        Ok(CommitPayload::of_meta(&self.directory.meta().unwrap_or_default())?.checkpoint)
    }

    /// Rolls back to the last commit, after an error. The translog still has the operations.
    pub(crate) fn rewind(&mut self) -> Result<()> {
        self.lanes.clear();
        self.removal = Removal::default();
        // That error has been reported.
        self.directory.ran_out_of_space();
        let committed = self.committed()?;
        self.begin_epoch()?;
        self.applied = committed;
        self.halfway = false;
        self.uncommitted = false;
        self.unrefreshed = true;
        self.unflushed = true;
        Ok(())
    }

    /// Protects the files of the durable commit from deletion while the lease is held.
    pub(crate) fn lease(&self) -> Option<FilesLease> {
        self.directory.lease()
    }

    /// Starts the merges that are due although nothing was committed. Returns whether any is under
    /// way or put off.
    pub(crate) fn resume_merges(&self) -> Result<bool> {
        self.segments.start_merges()?;
        Ok(self.segments.has_merges_left())
    }

    /// Merges the small segments of a shard that is only searched, if that is worth its cost and no
    /// other merge is under way.
    pub(crate) fn start_quiet_merge(&self) -> Result<()> {
        self.segments.start_quiet_merge()
    }

    /// Whether a merge is under way, or has ended since the last refresh.
    pub(crate) fn is_merging(&self) -> bool {
        !self.segments.state.lock().merges.is_empty() || self.has_merged()
    }

    /// Abandons all merges and closes the directory. The folder may be deleted afterwards.
    pub(crate) fn close(&mut self) {
        self.segments.close();
        self.directory.close();
    }

    /// Takes the settings for the segments and merges that begin from now on.
    pub(crate) fn configure(&mut self, settings: &ShardSettings, codec: Codec) {
        self.graph_threshold
            .store(settings.graph_threshold, Ordering::Relaxed);
        let mut state = self.segments.state.lock();
        state.policy.limits.bytes_max = settings.merged_segment_bytes_max;
        if self.codec.replace(codec) != Some(codec) {
            *self.index.settings_mut() = codec.index_settings();
            state.index = self.index.clone();
        }
    }

    /// Returns the statistics of merges.
    pub(crate) fn merges(&self) -> Arc<MergeCounts> {
        self.directory.merges()
    }
}

impl Drop for Engine {
    /// A merge must not go on in a folder that may be opened again.
    fn drop(&mut self) {
        self.segments.close();
    }
}

fn vectors_plugin(directory: &NrtDirectory, graph_threshold: &Arc<AtomicUsize>) -> VectorsPlugin {
    let directory = directory.clone();
    VectorsPlugin::new(move || directory.can_write(), graph_threshold)
}

fn open_index(
    directory: &NrtDirectory,
    schema: &ShardSchema,
    analysis: &AnalyzerRegistry,
    graph_threshold: &Arc<AtomicUsize>,
) -> Result<(Index, IndexReader)> {
    directory.set_schema(schema.tantivy());
    // Only an index with vectors names the plugin, so that earlier releases can still open the
    // others.
    if vectors::has_vectors(schema) {
        directory.set_in_meta([(
            "persisted_custom_extensions",
            vectors::EXTENSIONS.to_vec().into(),
        )])?;
    }
    let mut index = known_schema::open(directory, schema.tantivy()).map_err(failed)?;
    if !index
        .load_metas()
        .map_err(failed)?
        .persisted_custom_extensions
        .is_empty()
    {
        index.register_plugin(Arc::new(vectors_plugin(directory, graph_threshold)));
    }
    analysis.register(index.tokenizers());
    analysis.register_for_mapping(schema.mapping(), index.tokenizers())?;
    index.set_fast_field_tokenizers(index.tokenizers().clone());
    let reader: IndexReader = index
        .reader_builder()
        .reload_policy(ReloadPolicy::Manual)
        .doc_store_cache_num_blocks(STORED_BLOCKS_CACHED)
        .try_into()
        .map_err(failed)?;
    Ok((index, reader))
}
