//! The target side of a delta resync: builds a new generation of the store beside the current one.
//!
//! This order of steps makes it safe:
//!
//! 1. All operations of this copy are committed and durable. Its files are hard-linked or read,
//!    never modified.
//! 2. Documents above the shared history are written to the saved file before they are dropped.
//! 3. The whole generation is durable before it is marked complete.
//! 4. The switch writes one small file. A crash before it leaves the current generation, a crash
//!    after it the new one.

use super::messages::{DeltaBegin, DeltaDocument, DeltaPeer, Tombstone};
use super::rebuild::Rebuild;
use super::saved::{Reason, SavedFile};
use super::source::{document_at, find_operations};
use super::{ALL_OPERATIONS, FETCH_DOCUMENTS, SeqNoSet};
use crate::engine::{CommitPayload, Engine, Record};
use crate::replicate::copied_log;
use crate::store::directory::FilesLease;
use crate::store::generation;
use crate::store::open::{OpenedStore, index_folder, log_folder, tombstones_file};
use crate::translog::Translog;
use crate::{IndexShard, Inner, LoggedKind, OpenShard, Role};
use serde::{Deserialize, Serialize};
use std::collections::{HashMap, HashSet};
use std::hash::BuildHasher as _;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tandem_common::blocking::{self, Lane};
use tandem_common::env::fs;
use tandem_common::{Checkpoint, Error, PrimaryTerm, Result, SeqNo, checked_file, log, planted};
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::Mapping;
use tantivy::DocAddress;

/// The translog is read in batches of this size.
const READ_STEP_BYTES: usize = 4 << 20;

/// The parameters of a delta resync that come from the caller rather than from the source.
#[derive(Clone, Debug)]
pub struct DeltaOptions {
    /// Identifies the resync, so that a generation can be matched to it.
    pub id: u64,
    /// The source's mapping, at the version that the source reports or later.
    pub mapping: Arc<Mapping>,
    /// The file that receives dropped and restored documents. It must be unique per attempt, and
    /// outside the copy's folder, which is deleted when the copy relocates.
    pub saved: PathBuf,
    /// Whether the new generation adopts the translog copied with
    /// [`CopiedLog::beside`](crate::CopiedLog::beside). Otherwise it gets an empty translog that
    /// starts after the checkpoint.
    pub whole_log: bool,
}

/// The statistics of a delta resync.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeltaReport {
    /// Document versions above the shared history that this copy discarded.
    pub dropped: u64,
    /// Documents that this copy had deleted above the shared history and that were restored.
    pub brought_back: u64,
    /// Documents of the shared history that the source has since deleted or overwritten.
    pub removed: u64,
    /// Documents of the shared history that this copy lacked.
    pub fetched: u64,
    /// Documents that the source wrote above the shared history.
    pub added: u64,
    /// The approximate number of bytes transferred.
    pub bytes_moved: u64,
    /// The file with all dropped and restored documents, if there were any.
    pub saved: Option<PathBuf>,
}

/// A complete generation that waits for the switch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PreparedGeneration {
    /// The id of the delta resync that built the generation.
    pub id: u64,
    /// The generation number.
    pub generation: u64,
    /// The last operation that both sides shared.
    pub shared: SeqNo,
    /// The source's checkpoint that the generation reflects.
    pub checkpoint: SeqNo,
    /// This copy's max sequence number at preparation. Any later operation invalidates the
    /// generation.
    pub replaces: SeqNo,
    /// The statistics of the resync.
    pub report: DeltaReport,
}

/// The new generation under construction.
struct Work {
    id: u64,
    begin: DeltaBegin,
    base: PathBuf,
    generation: u64,
    whole_log: bool,
    engine: Engine,
    /// Set if `engine` has begun empty.
    rebuild: Option<Rebuild>,
    /// Whether documents are tried before they are indexed.
    screens: bool,
    /// The live documents of the current generation: `live` within the shared history, `above`
    /// after it.
    live: SeqNoSet,
    above: Vec<(SeqNo, DocAddress)>,
    present: ShardSearcher,
    /// The hashed ids of the documents above the shared history.
    dropped_ids: HashSet<u64>,
    hasher: foldhash::quality::RandomState,
    /// The ids whose last operation above the shared history is a delete, as far as the retained
    /// translog shows.
    deleted: HashSet<String>,
    /// The hashed ids that an operation above the shared history has created, as far as the
    /// retained translog shows.
    created_ids: HashSet<u64>,
    saved: SavedFile,
    tombstones: Vec<Tombstone>,
    report: DeltaReport,
    highest_term: PrimaryTerm,
}

fn inconsistent_response(detail: impl std::fmt::Display) -> Error {
    Error::Corrupt {
        reason: format!("inconsistent response from the source of a delta resync: {detail}"),
    }
}

impl Work {
    /// Links the files of the durable commit and opens them as the next generation. If their schema
    /// does not fit, it begins empty.
    fn open(
        inner: &Inner,
        begin: DeltaBegin,
        order: DeltaOptions,
        files: &FilesLease,
    ) -> Result<Work> {
        let DeltaOptions {
            id,
            mapping,
            saved,
            whole_log,
        } = order;
        let base = inner.base.clone();
        let abandoned: Option<PreparedGeneration> = generation::waiting(&base)?;
        generation::discard_next(&base)?;
        // The abandoned generation never took effect, so no document was dropped and its saved file
        // is obsolete.
        if let Some(saved) = abandoned.and_then(|abandoned| abandoned.report.saved) {
            fs::remove_file_if_exists(&saved)?;
        }
        let number = generation::present(&base)? + 1;
        let store = generation::store(&base, number);
        let to = index_folder(&store);
        let present = ShardSearcher::clone(&inner.searcher.load());
        let replacement = present.schema.replacement_for(&mapping, &inner.analysis);
        let rebuild = replacement.is_some().then(Rebuild::new);
        let mut engine = if let Some(schema) = replacement {
            log::info!(shard = %inner.shard, "the mapping has dropped or changed a field, so the documents are indexed again");
            let payload = CommitPayload::new(SeqNo::NONE, mapping.version, begin.lineage.clone());
            Engine::create(&to, &inner.shard, schema, &inner.analysis, &payload)?
        } else {
            files.link_into(&to)?;
            Engine::open(&to, &inner.shard, &mapping, &inner.analysis)?.0
        };
        engine.limit_by(inner.buffer.writers());
        engine.configure(&inner.settings.load(), inner.codec());
        let mut work = Work {
            id,
            base,
            generation: number,
            whole_log,
            engine,
            rebuild,
            screens: inner.screens(),
            live: SeqNoSet::default(),
            above: Vec::new(),
            present,
            dropped_ids: HashSet::new(),
            hasher: foldhash::quality::RandomState::default(),
            deleted: HashSet::new(),
            created_ids: HashSet::new(),
            saved: SavedFile::begin(
                saved,
                Checkpoint {
                    history: begin.lineage.history_at(begin.shared).clone(),
                    seq_no: begin.shared,
                },
            )?,
            tombstones: Vec::new(),
            report: DeltaReport::default(),
            highest_term: inner.log.highest_term(),
            begin,
        };
        work.report.bytes_moved += work.begin.bytes() as u64;
        work.scan_local_state(inner)?;
        Ok(work)
    }

    /// Fills `live`, `above`, `deleted` and `created_ids` from this copy's index and translog.
    fn scan_local_state(&mut self, inner: &Inner) -> Result<()> {
        let shared = self.begin.shared;
        let live = &mut self.live;
        let above = &mut self.above;
        self.present.visit_live(ALL_OPERATIONS, |seq_no, address| {
            if seq_no <= shared {
                live.insert(seq_no)
            } else {
                above.push((seq_no, address))
            }
            Ok(())
        })?;
        let end = inner.log.max_seq_no();
        let mut next = inner.log.lowest().max(shared.next());
        let mut last_is_deletion: HashMap<String, bool> = HashMap::new();
        while next <= end {
            let operations = inner.log.read(next, end, READ_STEP_BYTES)?;
            let Some(last) = operations.last().map(|operation| operation.seq_no) else {
                break;
            };
            for operation in operations {
                let deletion = operation.kind == LoggedKind::Delete;
                if !deletion && operation.version == 1 {
                    self.created_ids.insert(self.hasher.hash_one(&operation.id));
                }
                if deletion || last_is_deletion.contains_key(&operation.id) {
                    last_is_deletion.insert(operation.id.clone(), deletion);
                }
            }
            next = last.next();
        }
        self.deleted = last_is_deletion
            .into_iter()
            .filter(|(_, deletion)| *deletion)
            .map(|(id, _)| id)
            .collect();
        Ok(())
    }

    /// Saves and drops the documents above the shared history.
    fn drop_above(&mut self) -> Result<()> {
        for (seq_no, address) in std::mem::take(&mut self.above) {
            let document = document_at(&self.present, seq_no, address)?;
            let hash = self.hasher.hash_one(&document.id);
            self.dropped_ids.insert(hash);
            self.saved.add(
                Reason::Dropped,
                &document,
                document.version > 1 && self.created_ids.contains(&hash),
            )?;
            self.report.dropped += 1;
            planted!(ForkKept, continue);
            self.engine.remove_operation(seq_no, Some(&document.id))?;
        }
        Ok(())
    }

    /// Removes the shared-history documents that are not `live` on the source. Returns those that
    /// this copy lacks.
    fn compare(&mut self, live: &SeqNoSet) -> Result<SeqNoSet> {
        if live.len() != self.begin.live_shared {
            return Err(inconsistent_response(format!(
                "[{}] live documents of [{}]",
                live.len(),
                self.begin.live_shared
            )));
        }
        let gone = self.live.without(live);
        let addresses = if self.engine.has_nested() {
            find_operations(&self.present, &gone)?
        } else {
            HashMap::new()
        };
        for seq_no in gone.iter() {
            let document = addresses
                .get(&seq_no)
                .map(|address| document_at(&self.present, seq_no, *address))
                .transpose()?;
            self.engine.remove_operation(
                seq_no,
                document.as_ref().map(|document| document.id.as_str()),
            )?;
            self.report.removed += 1;
        }
        if let Some(rebuild) = &mut self.rebuild {
            rebuild.kept = self.live.without(&gone);
        }
        Ok(live.without(&self.live))
    }

    /// Adds some of the documents that stay to a generation that has begun empty. Returns whether
    /// there were any.
    fn add_kept(&mut self) -> Result<bool> {
        let Some(rebuild) = &mut self.rebuild else {
            return Ok(false);
        };
        let batch = rebuild.next_batch(&self.present)?;
        let version = self.begin.mapping_version;
        let records: Vec<_> = batch
            .iter()
            .map(|(document, origin)| Record::of_document(document, version, *origin))
            .collect();
        self.insert_records(&records)?;
        Ok(!records.is_empty())
    }

    /// Adds the source's documents above the shared history. Their sequence numbers must ascend,
    /// starting at `from` or later.
    fn add_above(&mut self, documents: &[DeltaDocument], from: SeqNo) -> Result<()> {
        let mut lowest = from.max(self.begin.shared.next());
        for document in documents {
            if document.seq_no < lowest || document.seq_no > self.begin.checkpoint {
                return Err(inconsistent_response(format!(
                    "operation [{}] is not in [{lowest}, {}]",
                    document.seq_no, self.begin.checkpoint
                )));
            }
            lowest = document.seq_no.next();
            if self.deleted.contains(&document.id) {
                self.brought_back(document)?;
            }
            self.report.added += 1;
        }
        self.insert(documents)
    }

    /// Adds the requested documents of the shared history.
    fn add_shared(&mut self, documents: &[DeltaDocument], asked: &[SeqNo]) -> Result<()> {
        for (document, asked) in documents.iter().zip(asked) {
            if *asked != document.seq_no {
                return Err(inconsistent_response(format!(
                    "operation [{}] was not asked for",
                    document.seq_no
                )));
            }
            // The document was live at the fork. If this copy has no later version either, it had
            // deleted the document.
            if self.deleted.contains(&document.id)
                || !self
                    .dropped_ids
                    .contains(&self.hasher.hash_one(&document.id))
            {
                self.brought_back(document)?;
            }
            self.report.fetched += 1;
        }
        self.insert(&documents[..documents.len().min(asked.len())])
    }

    fn insert(&mut self, documents: &[DeltaDocument]) -> Result<()> {
        let records: Vec<_> = documents
            .iter()
            .map(|document| Record::of_document(document, self.begin.mapping_version, None))
            .collect();
        self.insert_records(&records)
    }

    fn insert_records(&mut self, records: &[Record<'_>]) -> Result<()> {
        if self.screens {
            self.engine.screen(records);
        }
        records
            .iter()
            .try_for_each(|record| self.engine.insert_document(record))
    }

    fn brought_back(&mut self, document: &DeltaDocument) -> Result<()> {
        self.report.brought_back += 1;
        self.saved.add(Reason::BroughtBack, document, false)
    }

    /// Makes the generation durable and marks it complete.
    fn finish(mut self, replaces: SeqNo) -> Result<PreparedGeneration> {
        let DeltaBegin {
            shared,
            checkpoint,
            lineage,
            mapping_version,
            live_shared,
            live_above,
            operation_id_max,
        } = self.begin;
        let payload = CommitPayload::new(
            checkpoint,
            self.engine.mapping_version().max(mapping_version),
            lineage.clone(),
        );
        let searcher = self.engine.adopt(CommitPayload {
            operation_id_max,
            ..payload
        })?;
        let documents = searcher.count_live()?;
        if documents != live_shared + live_above {
            return Err(inconsistent_response(format!(
                "the result has [{documents}] documents, not [{live_shared}] and [{live_above}]"
            )));
        }
        drop(self.engine);
        self.report.saved = self.saved.finish()?;
        let store = generation::store(&self.base, self.generation);
        if self.whole_log {
            copied_log::adopt(&self.base, &store, checkpoint, &lineage)?;
        } else {
            Translog::create(
                &log_folder(&store),
                checkpoint.next(),
                lineage,
                self.highest_term,
            )?;
        }
        checked_file::write(&tombstones_file(&store), &(checkpoint, self.tombstones))?;
        let prepared = PreparedGeneration {
            id: self.id,
            generation: self.generation,
            shared,
            checkpoint,
            replaces,
            report: self.report,
        };
        generation::complete(&self.base, self.generation, &prepared)?;
        Ok(prepared)
    }
}

/// Runs a step on the blocking pool, moving `work` there and back.
async fn step<T: Send + 'static>(
    work: Box<Work>,
    step: impl FnOnce(&mut Work) -> Result<T> + Send + 'static,
) -> Result<(Box<Work>, T)> {
    let mut work = work;
    blocking::run_in(Lane::Stores, move || {
        let done = step(&mut work)?;
        Ok((work, done))
    })
    .await
}

/// Checks that the source's cursor advances. Otherwise the resync would never end.
fn check_advances(next: Option<SeqNo>, from: SeqNo) -> Result<Option<SeqNo>> {
    match next {
        Some(next) if next <= from => Err(inconsistent_response(format!(
            "after [{from}] it goes on at [{next}]"
        ))),
        next => Ok(next),
    }
}

impl Inner {
    /// Stops accepting writes, flushes, and checks that the global checkpoint covers the whole
    /// translog. Returns the max sequence number.
    async fn settle(self: &Arc<Self>) -> Result<SeqNo> {
        {
            let mut sequencer = self.sequencer.lock();
            if sequencer.role == Role::Closed {
                return Err(self.closed());
            }
            sequencer.role = Role::Inactive;
        }
        self.flush_all().await?;
        let end = self.log.max_seq_no();
        let global = self.global();
        if global < end {
            let reason = format!(
                "{} holds operations up to [{end}] that are not committed above [{global}]",
                self.shard
            );
            return Err(Error::ShardNotReady { reason });
        }
        Ok(end)
    }
}

impl IndexShard {
    /// Whether the documents of this copy are indexed as `mapping` would index them, so that a
    /// resync need not index them again.
    pub fn fits(&self, mapping: &Arc<Mapping>) -> bool {
        self.inner
            .searcher
            .load()
            .schema
            .replacement_for(mapping, &self.inner.analysis)
            .is_none()
    }

    /// Returns the request that describes this copy to the resync source. The copy rejects writes
    /// until it is activated again.
    ///
    /// # Errors
    /// [`Error::ShardNotReady`] if the translog has operations above the global checkpoint.
    #[tandem_common::boxed]
    pub async fn request_delta(
        &self,
        lease: &str,
        lease_source: &str,
    ) -> Result<super::DeltaRequest> {
        let max_seq_no = self.inner.settle().await?;
        let lineage = self.inner.log.lineage();
        let lease = lease.to_owned();
        let lease_source = lease_source.to_owned();
        Ok(super::DeltaRequest {
            lineage,
            max_seq_no,
            lease,
            lease_source,
            whole_log: false,
            is_replica: false,
        })
    }

    /// Builds the next generation of the store from this copy's documents and the source's.
    /// Searches continue on the current generation.
    ///
    /// # Errors
    /// [`Error::HistoryMismatch`] if the shared history is not what the source claims;
    /// [`Error::IllegalState`] if the mapping is too old or the copied translog is missing or
    /// incomplete; any error of the peer. The current generation is unchanged.
    ///
    /// # Cancel safety
    /// Dropping the call ends the attempt; the next one starts over.
    pub async fn prepare_delta(
        &self,
        begin: DeltaBegin,
        peer: &impl DeltaPeer,
        order: DeltaOptions,
    ) -> Result<PreparedGeneration> {
        let prepared = self.build_generation(begin, peer, order).await;
        if matches!(prepared, Err(Error::Internal { .. })) {
            // A document may be the cause. The next attempt then sets it aside.
            self.inner.work.screens.store(true, Ordering::Release);
        }
        prepared
    }

    async fn build_generation(
        &self,
        begin: DeltaBegin,
        peer: &impl DeltaPeer,
        order: DeltaOptions,
    ) -> Result<PreparedGeneration> {
        let inner = &self.inner;
        let replaces = inner.settle().await?;
        let shared = inner
            .log
            .lineage()
            .last_shared(replaces, &begin.lineage, begin.checkpoint);
        if shared != Some(begin.shared) || begin.checkpoint < begin.shared {
            let shared = shared.map_or_else(
                || "nothing".to_owned(),
                |shared| format!("up to [{shared}]"),
            );
            return Err(Error::HistoryMismatch {
                seq_no: begin.shared.0,
                detail: format!("this copy shares {shared} with the other"),
            });
        }
        if order.mapping.version < begin.mapping_version {
            let reason = format!(
                "{} needs mapping version [{}], not [{}]",
                inner.shard, begin.mapping_version, order.mapping.version
            );
            return Err(Error::IllegalState { reason });
        }
        let files = inner.lease_files().await?;
        let owned = inner.clone();
        let work = blocking::run_in(Lane::Stores, move || {
            let mut work = Work::open(&owned, begin, order, &files)?;
            work.drop_above()?;
            Ok(Box::new(work))
        })
        .await?;
        let (work, wanted) = compare(work, peer).await?;
        let work = add_kept(work).await?;
        let work = add_above(work, peer).await?;
        let work = add_shared(work, peer, wanted).await?;
        let work = add_tombstones(work, peer).await?;
        let turn = inner.buffer.writers().turn().await?;
        blocking::run_in(Lane::Express, move || {
            let _turn = turn;
            work.finish(replaces)
        })
        .await
    }

    /// Frees the disk space of an attempt that has failed.
    ///
    /// # Errors
    /// The files cannot be deleted.
    #[tandem_common::boxed]
    pub async fn discard_delta(&self) -> Result<()> {
        let base = self.inner.base.clone();
        blocking::run(move || generation::discard_next(&base)).await
    }

    /// Returns the complete generation that awaits the switch, if any. It survives a crash.
    ///
    /// # Errors
    /// [`Error::Corrupt`].
    #[tandem_common::boxed]
    pub async fn prepared_delta(&self) -> Result<Option<PreparedGeneration>> {
        let base = self.inner.base.clone();
        blocking::run(move || generation::waiting(&base)).await
    }

    /// Returns the record of the delta resync that built the current generation, or `None` if no
    /// resync built it.
    ///
    /// # Errors
    /// [`Error::Corrupt`].
    #[tandem_common::boxed]
    pub async fn applied_delta(&self) -> Result<Option<PreparedGeneration>> {
        let base = self.inner.base.clone();
        blocking::run(move || generation::current_metadata(&base)).await
    }

    /// Switches to a prepared generation. Closes this copy and reopens the store with `open`:
    /// inactive, at the source's checkpoint and with its lineage. Open searchers keep working. It
    /// has the retention leases of the copied translog, or none.
    ///
    /// # Errors
    /// [`Error::IllegalState`] if there is no such generation, or this copy was activated or
    /// written to since it was prepared; nothing has changed then. Any other error leaves this copy
    /// closed, and reopening it gives either the old or the new generation.
    #[tandem_common::boxed]
    pub async fn switch_generation(
        &self,
        prepared: &PreparedGeneration,
        open: OpenShard,
    ) -> Result<Arc<IndexShard>> {
        let inner = &self.inner;
        let waiting = self.prepared_delta().await?;
        {
            let mut sequencer = inner.sequencer.lock();
            if sequencer.role != Role::Inactive
                || sequencer.last != prepared.replaces
                || waiting.as_ref() != Some(prepared)
            {
                let reason = format!(
                    "{} has no generation [{}] that could replace it",
                    inner.shard, prepared.generation
                );
                return Err(Error::IllegalState { reason });
            }
            sequencer.role = Role::Closed;
        }
        inner.stop();
        let engine = inner.engine.clone().lock_owned().await;
        let owned = inner.clone();
        let number = prepared.generation;
        let switched = blocking::run_in(Lane::Stores, move || {
            let mut engine = engine;
            engine.close();
            let lock = owned.folder_lock.lock().take();
            let lock = lock.ok_or_else(|| owned.closed())?;
            generation::switch(&owned.base, number)?;
            Ok(OpenedStore::open_locked(&open, lock)?.assemble(open))
        })
        .await?;
        // The resync has abandoned its merges, and the indexing loop starts them again.
        switched.inner.wake_index();
        Ok(switched)
    }
}

async fn compare(work: Box<Work>, peer: &impl DeltaPeer) -> Result<(Box<Work>, SeqNoSet)> {
    let mut work = work;
    let mut live = SeqNoSet::default();
    let mut from = Some(SeqNo(0));
    while let Some(start) = from {
        let chunk = peer.live(start).await?;
        work.report.bytes_moved += chunk.bytes() as u64;
        let shared = work.begin.shared;
        live.merge(blocking::run(move || SeqNoSet::decode(&chunk.bits, shared)).await?);
        from = check_advances(chunk.next, start)?;
    }
    step(work, move |work| work.compare(&live)).await
}

async fn add_kept(work: Box<Work>) -> Result<Box<Work>> {
    let mut has_more = work.rebuild.is_some();
    let mut work = work;
    while has_more {
        (work, has_more) = step(work, Work::add_kept).await?;
    }
    Ok(work)
}

async fn add_above(work: Box<Work>, peer: &impl DeltaPeer) -> Result<Box<Work>> {
    let mut work = work;
    let mut from = Some(work.begin.shared.next());
    while let Some(start) = from {
        let chunk = peer.documents(start).await?;
        work.report.bytes_moved += chunk.bytes() as u64;
        from = check_advances(chunk.next, start)?;
        (work, ()) = step(work, move |work| work.add_above(&chunk.documents, start)).await?;
    }
    Ok(work)
}

async fn add_shared(work: Box<Work>, peer: &impl DeltaPeer, wanted: SeqNoSet) -> Result<Box<Work>> {
    let mut work = work;
    let mut from = SeqNo(0);
    loop {
        let asked: Vec<SeqNo> = wanted.iter_from(from).take(FETCH_DOCUMENTS).collect();
        if asked.is_empty() {
            return Ok(work);
        }
        let chunk = peer.fetch(asked.iter().copied().collect()).await?;
        work.report.bytes_moved += chunk.bytes() as u64 + 8 * asked.len() as u64;
        if chunk.documents.is_empty() || chunk.documents.len() > asked.len() {
            return Err(inconsistent_response(format!(
                "[{}] documents for [{}]",
                chunk.documents.len(),
                asked.len()
            )));
        }
        from = chunk
            .documents
            .last()
            .map_or(from, |last| last.seq_no.next());
        (work, ()) = step(work, move |work| work.add_shared(&chunk.documents, &asked)).await?;
    }
}

async fn add_tombstones(work: Box<Work>, peer: &impl DeltaPeer) -> Result<Box<Work>> {
    let mut work = work;
    let mut from = Some(SeqNo(0));
    while let Some(start) = from {
        let chunk = peer.tombstones(start).await?;
        work.report.bytes_moved += chunk.bytes() as u64;
        from = check_advances(chunk.next, start)?;
        work.tombstones.extend(chunk.tombstones);
    }
    Ok(work)
}
