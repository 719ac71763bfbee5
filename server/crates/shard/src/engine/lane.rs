//! The segments that one thread fills until the next commit.
//!
//! A batch is cut into consecutive runs, one for each lane, so that a segment has neighboring
//! operations. A lane indexes only its run. But it sees every delete of the batch, in its place
//! before, in or after that run. So the lanes together end up with the same live documents as a
//! single one, and none waits for another.

use super::apply::Record;
use super::failed;
use super::open_segment::{OpenSegment, WrittenSegment};
use super::writers::Writers;
use crate::store::directory::NrtDirectory;
use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use tandem_analysis::AnalyzerRegistry;
use tandem_common::env::heap;
use tandem_common::{Result, SeqNo, planted};
use tandem_index::derived_source;
use tandem_index::index_document::IndexDocument;
use tandem_index::schema::ShardSchema;
use tandem_index::vectors::VectorsWriter;
use tandem_mapping::{ParseMode, ParsedDocument};
use tantivy::Index;

/// Bytes of `_source` indexed between two checks of the open segment's memory use.
const BYTES_PER_LOOK: usize = 256 << 10;

/// What the lanes need of their engine.
pub(super) struct Indexer<'e> {
    pub(super) index: &'e Index,
    pub(super) directory: &'e NrtDirectory,
    pub(super) schema: &'e ShardSchema,
    pub(super) analysis: &'e AnalyzerRegistry,
    pub(super) writers: &'e Writers,
    pub(super) graph_threshold: &'e Arc<AtomicUsize>,
    pub(super) unindexable: &'e HashSet<SeqNo>,
    pub(super) release: &'static str,
    pub(super) replay_end: SeqNo,
}

impl Indexer<'_> {
    /// Returns the tantivy documents of a record with all its fields. Parses the source unless
    /// `parsed` is given.
    pub(super) fn with_fields(
        &self,
        record: &Record<'_>,
        parsed: Option<ParsedDocument>,
    ) -> Vec<IndexDocument> {
        let Record {
            meta,
            mapping_version,
            origin,
        } = record;
        assert!(
            !planted::fails_on(&meta.source),
            "a planted failure in indexing"
        );
        let parse = || {
            self.schema
                .mapping()
                .parse_document(meta.id, &meta.source, ParseMode::Replay(*mapping_version))
                .unwrap_or_default()
        };
        let mut parsed = parsed.unwrap_or_else(parse);
        self.schema
            .analyze_values(&mut parsed, self.index.tokenizers(), self.analysis);
        let mut documents = self.schema.documents(parsed, meta.clone());
        self.schema.set_origin(&mut documents, *origin);
        derived_source::pack_stored(self.schema, &meta.source, &mut documents);
        documents
    }

    /// Returns the tantivy document of a record that is set aside.
    pub(super) fn without_fields(&self, record: &Record<'_>) -> Vec<IndexDocument> {
        let mut documents = self.schema.set_aside(record.meta.clone(), self.release);
        self.schema.set_origin(&mut documents, record.origin);
        documents
    }

    fn begin_segment(&self) -> Result<OpenSegment> {
        let vectors = VectorsWriter::new(
            self.schema,
            super::vectors_plugin(self.directory, self.graph_threshold),
        );
        Ok(OpenSegment::begin(self.index.new_segment())
            .map_err(failed)?
            .with_claim(self.writers.claim())
            .with_vectors(vectors))
    }
}

#[derive(Default)]
pub(super) struct Lane {
    /// The segments that have reached their memory limit. The engine commits as soon as it can once
    /// there is one.
    written: Vec<WrittenSegment>,
    open: Option<OpenSegment>,
    /// The document bytes added since the open segment's memory usage was last checked.
    unseen: usize,
}

impl Lane {
    pub(super) fn add(
        &mut self,
        indexer: &Indexer<'_>,
        record: &Record<'_>,
        parsed: Option<ParsedDocument>,
    ) -> Result<()> {
        let heap_before = heap::of_thread();
        let is_set_aside = indexer.unindexable.contains(&record.meta.seq_no);
        let documents = if is_set_aside {
            indexer.without_fields(record)
        } else {
            indexer.with_fields(record, parsed)
        };
        let open = match &mut self.open {
            Some(open) => open,
            vacant @ None => vacant.insert(indexer.begin_segment()?),
        };
        open.add(record.meta.id, documents).map_err(failed)?;

        let bytes = record.meta.source.len();
        if record.meta.seq_no > indexer.replay_end {
            open.claim.add_source(bytes);
        }
        // Some analyzers make far more of a text than its size suggests.
        self.unseen +=
            bytes.max(usize::try_from(heap::of_thread().wrapping_sub(heap_before)).unwrap_or(0));
        if self.unseen >= BYTES_PER_LOOK {
            self.unseen = 0;
            if open.check_full() {
                self.write_open()?;
            }
        }
        Ok(())
    }

    /// Deletes the documents that were added under `id`.
    pub(super) fn remove(&mut self, id: &str) {
        self.written
            .iter_mut()
            .for_each(|written| written.remove(id));
        self.open.iter_mut().for_each(|open| open.remove(id));
    }

    fn write_open(&mut self) -> Result<()> {
        self.written.extend(
            self.open
                .take()
                .map(OpenSegment::write)
                .transpose()
                .map_err(failed)?,
        );
        Ok(())
    }

    /// Writes the open segment, and returns all segments.
    pub(super) fn finish(mut self) -> Result<Vec<WrittenSegment>> {
        self.write_open()?;
        Ok(self.written)
    }

    /// Whether a segment was written early.
    pub(super) fn has_written(&self) -> bool {
        !self.written.is_empty()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.open.is_none() && self.written.is_empty()
    }

    /// Returns the memory that the open segment takes.
    pub(super) fn bytes(&self) -> usize {
        self.open.as_ref().map_or(0, OpenSegment::bytes)
    }
}
