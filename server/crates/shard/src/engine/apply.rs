//! Applies operations to the index by adding and deleting documents.

use super::open_segment::OpenSegment;
use super::{Engine, failed};
use crate::delta::DeltaDocument;
use crate::operation::{LoggedKind, LoggedOperation};
use tandem_common::env::heap;
use tandem_common::{Error, Result, SeqNo, planted};
use tandem_index::schema::DocumentMeta;
use tandem_index::vectors::VectorsWriter;
use tandem_mapping::{ParseMode, ParsedDocument};

/// Bytes of `_source` indexed between two checks of the open segment's memory use.
const BYTES_PER_LOOK: usize = 256 << 10;

impl Engine {
    /// Applies the next operation in sequence. `document` is the parsed document, if the primary kept it. Otherwise the source is parsed
    /// again. A malformed document never causes an error.
    pub(crate) fn apply(&mut self, operation: &LoggedOperation, document: Option<ParsedDocument>) -> Result<()> {
        if operation.seq_no != self.applied.next() {
            return Err(Error::internal(format!("operation [{}] does not follow [{}]", operation.seq_no, self.applied)));
        }
        self.begin()?;
        let schema = self.schema.clone();
        let mut added = match &operation.kind {
            LoggedKind::Delete => None,
            LoggedKind::Index { source } => {
                let document = match document {
                    Some(document) => document,
                    None => schema
                        .mapping()
                        .parse_document(&operation.id, source, ParseMode::Replay(operation.mapping_version))
                        .unwrap_or_default(),
                };
                let meta = DocumentMeta {
                    id: &operation.id,
                    routing: operation.routing.as_deref(),
                    seq_no: operation.seq_no,
                    op_term: operation.op_term,
                    version: operation.version,
                    source: source.clone(),
                };
                Some((document, meta))
            }
        };
        let mut replaces = !operation.fresh;
        planted!(DeletionLost, self.directory.root(), replaces &= added.is_some());
        if replaces {
            self.remove_document(&operation.id);
        }
        planted!(ReplicatedDocumentLost, added = added.filter(|_| operation.seq_no.0 % 50 != 49));
        if let Some((document, meta)) = added {
            self.add_document(document, meta, operation.origin())?;
        }
        self.applied = operation.seq_no;
        self.operation_id_max = self.operation_id_max.max(operation.operation_id);
        self.changed();
        Ok(())
    }

    fn add_document(&mut self, mut document: ParsedDocument, meta: DocumentMeta<'_>, origin: Option<i64>) -> Result<()> {
        let heap_before = heap::of_thread();
        self.schema.analyze_values(&mut document, self.index.tokenizers(), &self.analysis);
        let (id, bytes) = (meta.id, meta.source.len());
        let mut documents = self.schema.documents(document, meta);
        self.schema.set_origin(&mut documents, origin);
        let open = match &mut self.open {
            Some(open) => open,
            None => {
                let begun = OpenSegment::begin(self.index.new_segment()).map_err(failed)?;
                let plugin = super::vectors_plugin(&self.directory, &self.graph_threshold);
                self.open.insert(begun.with_vectors(VectorsWriter::new(&self.schema, plugin)))
            }
        };
        open.add(id, documents).map_err(failed)?;
        // Some analyzers make far more of a text than its size suggests.
        self.unseen += bytes.max(usize::try_from(heap::of_thread().wrapping_sub(heap_before)).unwrap_or(0));
        if self.unseen >= BYTES_PER_LOOK {
            self.unseen = 0;
            if open.is_full() {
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
            let query = removal.into_query(schema.id(), root, schema.tantivy().get_field_name(schema.seq_no()), &mut self.ages);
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
    pub(crate) fn insert_document(&mut self, document: &DeltaDocument, mapping_version: u64) -> Result<()> {
        self.begin()?;
        let DeltaDocument { id, routing, seq_no, op_term, version, source } = document;
        let parsed = self.schema.mapping().parse_document(id, source, ParseMode::Replay(mapping_version)).unwrap_or_default();
        let (seq_no, op_term, version) = (*seq_no, *op_term, *version);
        let meta = DocumentMeta { id, routing: routing.as_deref(), seq_no, op_term, version, source: source.clone() };
        self.add_document(parsed, meta, None)?;
        self.changed();
        Ok(())
    }
}
