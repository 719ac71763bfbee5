//! The index of a shard. It consumes the translog, and is the only state that searches see.
//!
//! - *What it is*: tantivy behind a small, blocking interface.
//! - *Types to know*: [`Engine`], [`CommitPayload`], [`VersionMap`], [`OpenSegment`], [`Removal`] and [`Writers`].
//! - **Invariants**: operations are applied in translog order, and only up to the global checkpoint. A commit records its last operation.
//!   The schema only grows. No call is made from a network thread.
//! - *How it fails*: any tantivy error fails the shard, except a full disk or a record that cannot be indexed. These roll the index
//!   back to its last commit. The translog holds everything that the index could lose.
//! - *How it is tested*: unit tests with explicitly built schemas.

mod apply;
mod commit;
mod draining;
mod force_merge;
mod merge;
mod merge_limits;
mod open_segment;
mod removal;
mod segment_memory;
mod trial;

fn vectors_plugin(directory: &NrtDirectory, graph_threshold: &Arc<AtomicUsize>) -> VectorsPlugin {
    let directory = directory.clone();
    VectorsPlugin::new(move || directory.can_write(), graph_threshold)
}

#[cfg(test)]
mod tests;
mod version_map;
mod writers;

pub(crate) use apply::{Record, find_superseded};
pub(crate) use commit::CommitPayload;
pub(crate) use force_merge::ForceMerge;
pub(crate) use merge_limits::{FAILURES_MAX, is_disk_error};
pub(crate) use version_map::{Version, VersionMap};
pub(crate) use writers::Writers;

use super::stats::MergeCounts;
use super::store::codec::Codec;
use super::store::directory::{FilesLease, NrtDirectory, SegmentEntry, segments_of};
use super::store::known_schema;
use merge::CountingMergePolicy;
use merge_limits::MergeLimits;
use open_segment::OpenSegment;
use removal::{Ages, Removal};
use std::collections::HashSet;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use tandem_analysis::AnalyzerRegistry;
use tandem_common::env::simulation;
use tandem_common::{Error, Result, SeqNo, ShardId, log};
use tandem_index::columns::SegmentViews;
use tandem_index::index_document::IndexDocument;
use tandem_index::schema::ShardSchema;
use tandem_index::searcher::{STORED_BLOCKS_CACHED, ShardSearcher};
use tandem_index::vectors::{self, VectorsPlugin};
use tandem_mapping::Mapping;
use tantivy::indexer::IndexWriterOptions;
use tantivy::merge_policy::NoMergePolicy;
use tantivy::{Index, IndexReader, IndexWriter, ReloadPolicy};
use tokio::sync::watch;
use writers::Share;

/// The minimum memory budget of tantivy's writer, which indexes no documents here: see [`OpenSegment`].
const WRITER_BYTES: usize = 15_000_000;

/// How often in a row a searcher is opened again because a merge has ended.
const RELOADS_MAX: usize = 16;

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
    writer: Option<IndexWriter<IndexDocument>>,
    share: Share,
    /// The documents applied since the last commit. `removal` holds the pending deletes for earlier segments.
    open: Option<OpenSegment>,
    removal: Removal,
    /// The records that [`Engine::screen`] has found, until they are applied.
    unindexable: HashSet<SeqNo>,
    /// The release in whose name documents are set aside.
    pub(crate) release: &'static str,
    /// Which segments are older than which removals.
    ages: Ages,
    /// The document bytes added since the open segment's memory usage was last checked.
    unseen: usize,
    /// The last operation that the translog had when the store was opened. No backlog counts the sources up to it.
    pub(crate) replay_end: SeqNo,
    merge_limits: MergeLimits,
    graph_threshold: Arc<AtomicUsize>,
    /// Without a codec, that of the last commit stays.
    codec: Option<Codec>,
    /// The cached per-segment readers, shared by all searchers.
    views: Arc<SegmentViews>,
    applied: SeqNo,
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
    /// Whether the writer was kept for a merge since the last refresh.
    merging: bool,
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
        Index::create(directory.clone(), schema.tantivy().clone(), Codec::Lz4.index_settings()).map_err(failed)?;
        set_in_meta(&directory, "payload", payload.to_text()?.into())?;
        directory.flush()?;
        let (directory, schema) = Self::extend(directory, schema.mapping(), analysis)?;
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
        let meta = directory.meta().ok_or_else(|| Error::Corrupt { reason: format!("[{}/meta.json] is missing", root.display()) })?;
        directory.load_checksums()?;
        let payload = CommitPayload::of_meta(&meta)?;
        let (directory, schema) = Self::extend(directory, mapping, analysis)?;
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
        Ok(Engine {
            shard: shard.clone(),
            commits: directory.commits(),
            merge_limits: MergeLimits::new(shard, &index),
            directory,
            index,
            reader,
            schema,
            analysis: analysis.clone(),
            writer: None,
            share: Share::default(),
            open: None,
            removal: Removal::default(),
            unindexable: HashSet::new(),
            release: RELEASE,
            ages: Ages::default(),
            unseen: 0,
            replay_end: SeqNo::NONE,
            graph_threshold,
            codec: None,
            views: Arc::default(),
            applied: payload.checkpoint,
            operation_id_max: payload.operation_id_max,
            uncommitted: false,
            unrefreshed: false,
            unflushed: false,
            merging: false,
            halfway: false,
        })
    }

    /// Adds the fields of `mapping` that the current commit's schema lacks. Returns a new directory handle and the schema.
    fn extend(directory: NrtDirectory, mapping: &Arc<Mapping>, analysis: &AnalyzerRegistry) -> Result<(NrtDirectory, Arc<ShardSchema>)> {
        let present = directory.schema()?;
        let directory = directory.next_epoch()?;
        let mut schema = ShardSchema::derive_with(mapping.clone(), Some(&present), analysis);
        if schema.tantivy().num_fields() > present.num_fields() {
            set_in_meta(&directory, "schema", serde_json::to_value(schema.tantivy()).map_err(failed)?)?;
            // The schema of the commit is the one that shards share.
            schema = ShardSchema::derive_with(mapping.clone(), Some(&directory.schema()?), analysis);
        }
        Ok((directory, Arc::new(schema)))
    }

    /// Updates the schema to `mapping`. Reopens the index if there are new fields.
    pub(crate) fn ensure_schema(&mut self, mapping: &Arc<Mapping>, payload: impl FnOnce(SeqNo) -> CommitPayload) -> Result<()> {
        if mapping.version == self.schema.mapping().version && Arc::ptr_eq(mapping, self.schema.mapping()) {
            return Ok(());
        }
        self.unrefreshed = true;
        let schema = Arc::new(ShardSchema::derive_with(mapping.clone(), Some(self.schema.tantivy()), &self.analysis));
        if schema.tantivy().num_fields() == self.schema.tantivy().num_fields() {
            if mapping.compact_vectors() {
                // The open segment keeps only the vectors of the mapping that it began with.
                self.commit(payload)?;
            }
            self.schema = schema;
            return Ok(());
        }
        self.commit(payload)?;
        self.writer = None;
        (self.directory, self.schema) = Self::extend(self.directory.clone(), mapping, &self.analysis)?;
        self.reopen_index()?;
        self.unflushed = true;
        Ok(())
    }

    fn reopen_index(&mut self) -> Result<()> {
        (self.index, self.reader) = open_index(&self.directory, &self.schema, &self.analysis, &self.graph_threshold)?;
        self.merge_limits = MergeLimits::new(&self.shard, &self.index);
        if let Some(codec) = self.codec {
            self.set_codec(codec);
        }
        Ok(())
    }

    /// Whether the schema was derived from this `mapping`.
    pub(crate) fn knows(&self, mapping: &Arc<Mapping>) -> bool {
        Arc::ptr_eq(mapping, self.schema.mapping())
    }

    fn merge_policy(&self) -> CountingMergePolicy {
        CountingMergePolicy::new(self.merges(), self.merge_limits.clone())
    }

    /// Lowers the number of values that a merged column may have.
    #[cfg(test)]
    pub(crate) fn limit_values(&mut self, values_max: u64) {
        self.merge_limits.values_max = values_max;
    }

    fn writer(&mut self) -> Result<&mut IndexWriter<IndexDocument>> {
        if self.writer.is_none() {
            let options =
                IndexWriterOptions::builder().num_worker_threads(1).num_merge_threads(1).memory_budget_per_thread(WRITER_BYTES).build();
            let writer: IndexWriter<IndexDocument> = self.index.writer_with_options(options).map_err(failed)?;
            self.share.is_brief = !self.share.try_keep();
            if self.share.is_brief {
                writer.set_merge_policy(Box::new(NoMergePolicy));
            } else {
                writer.set_merge_policy(Box::new(self.merge_policy()));
            }
            // A new writer's first opstamp equals that of the last commit. A delete with this opstamp counts as already applied to segments
            // whose deletes that commit wrote, so a merge that starts before the next commit would lose it. Consume the opstamp here.
            writer.run(std::iter::empty()).map_err(failed)?;
            self.writer = Some(writer);
        }
        self.writer.as_mut().ok_or_else(|| Error::internal("no index writer"))
    }

    /// Flushes the index with `payload`, which ties it to another translog. Running merges are abandoned: one can take minutes.
    pub(crate) fn adopt(&mut self, payload: CommitPayload) -> Result<ShardSearcher> {
        self.applied = payload.checkpoint;
        self.operation_id_max = payload.operation_id_max;
        self.unflushed = true;
        self.commit(|_| payload.clone())?;
        self.writer = None;
        self.directory = self.directory.next_epoch()?;
        self.reopen_index()?;
        self.flush(payload)?;
        self.reopen_searcher()
    }

    /// Starts a change that must run to completion. Fails if an earlier change did not: the in-memory state then matches no point in the
    /// translog, and a commit would persist it.
    fn begin(&mut self) -> Result<()> {
        if std::mem::replace(&mut self.halfway, true) { Err(Error::internal("the index has failed before")) } else { Ok(()) }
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
        CommitPayload { operation_id_max: self.operation_id_max, ..payload }
    }

    fn commit(&mut self, payload: impl FnOnce(SeqNo) -> CommitPayload) -> Result<()> {
        self.begin()?;
        if !self.uncommitted {
            self.halfway = false;
            return Ok(());
        }
        let text = self.complete(payload(self.applied)).to_text()?;
        self.end_segment()?;
        let mut prepared = self.writer()?.prepare_commit().map_err(failed)?;
        prepared.set_payload(&text);
        prepared.commit().map_err(failed)?;
        self.uncommitted = false;
        self.halfway = false;
        if self.ages.are_many() {
            self.ages.retain(&self.index.searchable_segment_ids().map_err(failed)?);
        }
        self.merge_limits.prune().map_err(failed)?;
        if simulation::is_active() {
            return self.merge_at_once(u32::MAX);
        }
        self.share.has_postponed = self.share.is_brief;
        if self.share.is_brief { self.merge_at_once(merge::LEVEL_FLOOR_DOCS) } else { Ok(()) }
    }

    /// Runs the merges that are due among the segments of fewer than `docs_max` documents, and waits for them.
    fn merge_at_once(&mut self, docs_max: u32) -> Result<()> {
        let mut segments = self.index.searchable_segment_metas().map_err(failed)?;
        segments.retain(|segment| segment.max_doc() < docs_max);
        // tantivy's segment order is not deterministic.
        segments.sort_by_key(|segment| (segment.max_doc(), segment.id()));
        for candidate in self.merge_policy().start(&segments) {
            match self.writer()?.merge(&candidate.0).wait() {
                Ok(_) => {}
                Err(error) if is_disk_error(&error) || self.directory.has_disk_trouble() => return Err(failed(error)),
                // The segments are intact. Failing the copy would repeat the merge after every opening.
                Err(error) => log::warn!(shard = %self.shard, %error, "a merge failed"),
            }
        }
        Ok(())
    }

    /// Commits, not durably, and opens a searcher on everything applied.
    pub(crate) fn refresh(&mut self, payload: impl FnOnce(SeqNo) -> CommitPayload) -> Result<ShardSearcher> {
        self.unflushed |= self.has_merged();
        self.commit(payload)?;
        self.reopen_searcher()
    }

    fn reopen_searcher(&mut self) -> Result<ShardSearcher> {
        let mut searcher = self.reload_searcher()?;
        // A merge that has ended meanwhile may have deleted a vector file before the searcher held it, and sources need that file.
        for _ in 0..RELOADS_MAX {
            if !self.schema.mapping().compact_vectors() || !self.has_merged() {
                break;
            }
            self.unflushed = true;
            searcher = self.reload_searcher()?;
        }
        Ok(searcher)
    }

    fn reload_searcher(&mut self) -> Result<ShardSearcher> {
        self.commits.mark_unchanged();
        self.merging = false;
        self.reader.reload().map_err(failed)?;
        self.unrefreshed = false;
        Ok(self.searcher())
    }

    /// A searcher on the last commit that was refreshed.
    pub(crate) fn searcher(&self) -> ShardSearcher {
        let (shard, schema) = (self.shard.clone(), self.schema.clone());
        let kept = (self.analysis.clone(), self.views.clone());
        ShardSearcher::new(shard, self.reader.searcher(), schema, self.applied, kept)
    }

    /// Makes the refreshed state durable with `payload`, even if only the payload has changed. Returns whether anything was written.
    pub(crate) fn flush(&mut self, payload: CommitPayload) -> Result<bool> {
        let payload = self.complete(payload);
        let meta = self.directory.meta().unwrap_or_default();
        let same = CommitPayload::of_meta(&meta).is_ok_and(|present| present == payload);
        if !self.unflushed && same {
            return Ok(false);
        }
        if !same && self.writer.is_none() && !self.uncommitted {
            set_in_meta(&self.directory, "payload", payload.to_text()?.into())?;
        } else if !same {
            self.uncommitted = true;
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
        let Some(durable) = self.directory.durable() else { return Ok(HashSet::new()) };
        Ok(segments_of(durable.meta())?.iter().map(SegmentEntry::stem).collect())
    }

    /// Whether tantivy has hit a full disk since the last call.
    pub(crate) fn ran_out_of_space(&self) -> bool {
        self.directory.ran_out_of_space()
    }

    /// Returns the last operation of the current commit, to which [`Self::rewind`] returns.
    pub(crate) fn committed(&self) -> Result<SeqNo> {
        Ok(CommitPayload::of_meta(&self.directory.meta().unwrap_or_default())?.checkpoint)
    }

    /// Rolls back to the last commit and drops the writer, which is unusable after an error. The translog still has the operations.
    pub(crate) fn rewind(&mut self) -> Result<()> {
        self.writer = None;
        self.open = None;
        self.removal = Removal::default();
        // Clear the old writer's disk-full flag: that error has been reported.
        self.directory.ran_out_of_space();
        let committed = self.committed()?;
        self.directory = self.directory.next_epoch()?;
        self.reopen_index()?;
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

    /// Releases the writer with its threads and buffers, which aborts merges. All applied operations must have been refreshed.
    pub(crate) fn release_writer(&mut self) {
        if !self.uncommitted {
            self.writer = None;
            self.share.give_back();
        }
    }

    /// Releases the writer unless a merge is due. A running merge still counts as due: its segments stay in the commit until it ends.
    pub(crate) fn release_idle_writer(&mut self) -> Result<()> {
        if self.writer.is_some() {
            let segments = self.index.searchable_segment_metas().map_err(failed)?;
            self.merging = !self.merge_policy().due(&segments).is_empty();
            if !self.merging {
                self.release_writer();
            }
        }
        Ok(())
    }

    pub(crate) fn has_writer(&self) -> bool {
        self.writer.is_some()
    }

    /// Whether [`Self::release_idle_writer`] might release the writer.
    pub(crate) fn may_release_writer(&self) -> bool {
        self.has_writer() && !self.uncommitted && !self.merging
    }

    /// Drops the writer and closes the directory. The folder may be deleted afterwards.
    pub(crate) fn close(&mut self) {
        self.writer = None;
        self.share.give_back();
        self.directory.close();
    }

    /// Sets the number of vectors from which a new segment gets a graph.
    pub(crate) fn set_graph_threshold(&self, vectors: usize) {
        self.graph_threshold.store(vectors, Ordering::Relaxed);
    }

    /// Sets the codec of new segments. Merges take it with the next writer.
    pub(crate) fn set_codec(&mut self, codec: Codec) {
        self.codec = Some(codec);
        *self.index.settings_mut() = codec.index_settings();
    }

    /// Returns the statistics of merges.
    pub(crate) fn merges(&self) -> Arc<MergeCounts> {
        self.directory.merges()
    }

    /// Records a finished merge, which changes the current commit but not its documents.
    pub(crate) fn note_merged(&mut self) {
        self.unflushed = true;
        self.unrefreshed = true;
    }
}

fn open_index(
    directory: &NrtDirectory,
    schema: &ShardSchema,
    analysis: &AnalyzerRegistry,
    graph_threshold: &Arc<AtomicUsize>,
) -> Result<(Index, IndexReader)> {
    directory.set_schema(schema.tantivy());
    // Only an index with vectors names the plugin, so that earlier releases can still open the others.
    if vectors::has_vectors(schema) {
        set_in_meta(directory, "persisted_custom_extensions", vectors::EXTENSIONS.to_vec().into())?;
    }
    let mut index = known_schema::open(directory, schema.tantivy()).map_err(failed)?;
    if !index.load_metas().map_err(failed)?.persisted_custom_extensions.is_empty() {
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

fn set_in_meta(directory: &NrtDirectory, key: &str, value: serde_json::Value) -> Result<()> {
    let mut meta: serde_json::Value = serde_json::from_slice(&directory.meta().unwrap_or_default()).map_err(failed)?;
    match meta.as_object_mut() {
        Some(fields) => fields.insert(key.to_owned(), value),
        None => return Err(Error::Corrupt { reason: "meta.json is no object".into() }),
    };
    directory.replace_meta(&serde_json::to_vec_pretty(&meta).map_err(failed)?)
}
