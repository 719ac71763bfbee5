//! Applies operations to the index by adding and deleting documents.

use super::open_segment::OpenSegment;
use super::{Engine, failed};
use crate::delta::DeltaDocument;
use crate::operation::{LoggedKind, LoggedOperation};
use std::collections::HashSet;
use std::sync::Arc;
use tandem_common::env::heap;
use tandem_common::{Error, Result, SeqNo, planted};
use tandem_index::derived_source;
use tandem_index::index_document::IndexDocument;
use tandem_index::schema::DocumentMeta;
use tandem_index::vectors::VectorsWriter;
use tandem_mapping::{ParseMode, ParsedDocument};

/// Bytes of `_source` indexed between two checks of the open segment's memory use.
const BYTES_PER_LOOK: usize = 256 << 10;

/// A batch is searched for superseded operations only if this many of its operations replace a document.
const REPLACEMENTS_MIN: usize = 16;

/// Returns for each operation whether a later one of the batch is known to replace or delete its document.
pub(crate) fn find_superseded(operations: &[Arc<LoggedOperation>]) -> Vec<bool> {
    let mut superseded = vec![false; operations.len()];
    if operations.iter().filter(|operation| !operation.fresh).count() >= REPLACEMENTS_MIN {
        let mut replaced: HashSet<&str, foldhash::fast::RandomState> = HashSet::default();
        for (operation, is_superseded) in operations.iter().zip(&mut superseded).rev() {
            let id = operation.id.as_str();
            *is_superseded = if operation.fresh { replaced.contains(id) } else { !replaced.insert(id) };
        }
    }
    superseded
}

/// A document to index.
pub(crate) struct Record<'a> {
    pub(super) meta: DocumentMeta<'a>,
    mapping_version: u64,
    origin: Option<i64>,
}

impl<'a> Record<'a> {
    /// Returns `None` for a delete.
    pub(crate) fn of_operation(operation: &'a LoggedOperation) -> Option<Self> {
        let LoggedKind::Index { source } = &operation.kind else { return None };
        let LoggedOperation { seq_no, op_term, version, mapping_version, .. } = *operation;
        let meta =
            DocumentMeta { id: &operation.id, routing: operation.routing.as_deref(), seq_no, op_term, version, source: source.clone() };
        Some(Record { meta, mapping_version, origin: operation.origin() })
    }

    pub(crate) fn of_document(document: &'a DeltaDocument, mapping_version: u64, origin: Option<i64>) -> Self {
        let DeltaDocument { seq_no, op_term, version, .. } = *document;
        let (routing, source) = (document.routing.as_deref(), document.source.clone());
        Record { meta: DocumentMeta { id: &document.id, routing, seq_no, op_term, version, source }, mapping_version, origin }
    }
}

impl Engine {
    /// Applies the next operation in sequence. `document` is the parsed document, if the primary kept it. Otherwise the source is parsed
    /// again. A malformed document never causes an error.
    pub(crate) fn apply(&mut self, operation: &LoggedOperation, document: Option<ParsedDocument>) -> Result<()> {
        self.apply_record(operation, Record::of_operation(operation), document)
    }

    /// As [`Self::apply`], without indexing the document. The operation that supersedes it must be applied before the next commit.
    pub(crate) fn apply_superseded(&mut self, operation: &LoggedOperation) -> Result<()> {
        self.unindexable.remove(&operation.seq_no);
        self.apply_record(operation, None, None)
    }

    fn apply_record(&mut self, operation: &LoggedOperation, record: Option<Record<'_>>, document: Option<ParsedDocument>) -> Result<()> {
        if operation.seq_no != self.applied.next() {
            return Err(Error::internal(format!("operation [{}] does not follow [{}]", operation.seq_no, self.applied)));
        }
        self.begin()?;
        let mut added = record;
        let mut replaces = !operation.fresh;
        planted!(DeletionLost, self.directory.root(), replaces &= added.is_some());
        if replaces {
            self.remove_document(&operation.id);
        }
        planted!(ReplicatedDocumentLost, added = added.filter(|_| operation.seq_no.0 % 50 != 49));
        if let Some(record) = added {
            self.add_document(&record, document)?;
        }
        self.applied = operation.seq_no;
        self.operation_id_max = self.operation_id_max.max(operation.operation_id);
        self.changed();
        Ok(())
    }

    /// Returns the tantivy documents of a record with all its fields. Parses the source unless `parsed` is given.
    pub(super) fn with_fields(&self, record: &Record<'_>, parsed: Option<ParsedDocument>) -> Vec<IndexDocument> {
        let Record { meta, mapping_version, origin } = record;
        assert!(!planted::fails_on(&meta.source), "a planted failure in indexing");
        let parse = || self.schema.mapping().parse_document(meta.id, &meta.source, ParseMode::Replay(*mapping_version)).unwrap_or_default();
        let mut parsed = parsed.unwrap_or_else(parse);
        self.schema.analyze_values(&mut parsed, self.index.tokenizers(), &self.analysis);
        let mut documents = self.schema.documents(parsed, meta.clone());
        self.schema.set_origin(&mut documents, *origin);
        derived_source::pack_stored(&self.schema, &meta.source, &mut documents);
        documents
    }

    /// Returns the tantivy document of a record that is set aside.
    pub(super) fn without_fields(&self, record: &Record<'_>) -> Vec<IndexDocument> {
        let mut documents = self.schema.set_aside(record.meta.clone(), self.release);
        self.schema.set_origin(&mut documents, record.origin);
        documents
    }

    fn add_document(&mut self, record: &Record<'_>, parsed: Option<ParsedDocument>) -> Result<()> {
        let heap_before = heap::of_thread();
        let (id, bytes) = (record.meta.id, record.meta.source.len());
        let is_set_aside = self.unindexable.remove(&record.meta.seq_no);
        let documents = if is_set_aside { self.without_fields(record) } else { self.with_fields(record, parsed) };
        let open = match &mut self.open {
            Some(open) => open,
            None => {
                let begun = OpenSegment::begin(self.index.new_segment()).map_err(failed)?;
                let plugin = super::vectors_plugin(&self.directory, &self.graph_threshold);
                self.open.insert(begun.with_claim(self.share.claim()).with_vectors(VectorsWriter::new(&self.schema, plugin)))
            }
        };
        open.add(id, documents).map_err(failed)?;
        if record.meta.seq_no > self.replay_end {
            open.claim.add_source(bytes);
        }
        // Some analyzers make far more of a text than its size suggests.
        self.unseen += bytes.max(usize::try_from(heap::of_thread().wrapping_sub(heap_before)).unwrap_or(0));
        if self.unseen >= BYTES_PER_LOOK {
            self.unseen = 0;
            if open.check_full() {
                self.end_segment()?;
            }
        }
        Ok(())
    }

    fn remove_document(&mut self, id: &str) {
        if let Some(open) = &mut self.open {
            open.remove(id);
        }
        self.removal.ids.insert(id.to_owned());
    }

    /// Hands tantivy the pending deletes for earlier segments, and then the open segment.
    pub(super) fn end_segment(&mut self) -> Result<()> {
        let removal = std::mem::take(&mut self.removal);
        let open = self.open.take();
        if open.is_none() && removal.is_empty() {
            return Ok(());
        }
        let schema = self.schema.clone();
        if !removal.is_empty() {
            let root = schema.nested().map(|nested| nested.root);
            let query =
                removal.into_query(schema.id(), root, schema.tantivy().get_field_name(schema.seq_no()), &self.views, &mut self.ages);
            self.writer()?.delete_query(query).map_err(failed)?;
        }
        if let Some(open) = open {
            self.ages.begin(open.id());
            let writer = self.writer()?;
            // An empty batch reserves an opstamp that no commit uses.
            let stamp = writer.run(std::iter::empty()).map_err(failed)?;
            writer.add_segment(open.finish(stamp).map_err(failed)?).map_err(failed)?;
        }
        Ok(())
    }

    /// Returns the memory that the open segment takes.
    pub(crate) fn open_segment_bytes(&self) -> usize {
        self.open.as_ref().map_or(0, OpenSegment::bytes)
    }

    /// Whether documents may have nested objects.
    pub(crate) fn has_nested(&self) -> bool {
        self.schema.nested().is_some()
    }

    /// Deletes the document with this sequence number, outside translog order, for a delta resync. `id` is needed only if documents may
    /// have nested objects. The resync must not have inserted a document with that id yet.
    pub(crate) fn remove_operation(&mut self, seq_no: SeqNo, id: Option<&str>) -> Result<()> {
        self.begin()?;
        if self.open.is_some() {
            // Deletes by sequence number do not apply to the open segment, so finish it first.
            self.end_segment()?;
        }
        self.removal.operations.insert(seq_no);
        if let (Some(_), Some(id)) = (self.schema.nested(), id) {
            self.removal.roots.insert(id.to_owned());
        }
        self.changed();
        Ok(())
    }

    /// Adds a document from another copy, outside translog order, for a delta resync. The index must hold no version of the document.
    pub(crate) fn insert_document(&mut self, record: &Record<'_>) -> Result<()> {
        self.begin()?;
        self.add_document(record, None)?;
        self.changed();
        Ok(())
    }

    /// Indexes a live document again, outside translog order.
    pub(crate) fn replace_document(&mut self, record: &Record<'_>) -> Result<()> {
        self.remove_document(record.meta.id);
        self.insert_document(record)
    }
}
