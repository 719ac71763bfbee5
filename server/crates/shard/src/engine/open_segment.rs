//! A segment that takes documents until the next commit.
//!
//! It cannot be searched for an id, so it tracks its ids and deletes documents itself.

use super::segment_memory::Claim;
use std::collections::HashMap;
use std::hash::BuildHasher as _;
use tandem_index::index_document::IndexDocument;
use tandem_index::segment_writer::SegmentWriter;
use tandem_index::vectors::VectorsWriter;
use tantivy::{DocId, Segment, SegmentMeta};

/// A segment is finished when it uses this much memory. Memory is allocated on demand, and the
/// unrefreshed backlog has a lower limit of its own. This limit is high so that segments are not
/// finished early: merging small segments costs more than writing them.
const SEGMENT_BYTES_MAX: usize = 512 << 20;

pub(super) struct OpenSegment {
    writer: SegmentWriter,
    vectors: Option<VectorsWriter>,
    pub(super) claim: Claim,
    ids: Ids,
}

/// A segment whose files are written, except for its deletes.
pub(super) struct WrittenSegment {
    pub(super) meta: SegmentMeta,
    ids: Ids,
}

impl OpenSegment {
    /// Begins a segment.
    pub(super) fn begin(segment: Segment) -> tantivy::Result<Self> {
        Ok(OpenSegment {
            writer: SegmentWriter::begin(segment)?,
            vectors: None,
            claim: Claim::default(),
            ids: Ids::default(),
        })
    }

    pub(super) fn with_vectors(self, vectors: VectorsWriter) -> Self {
        Self {
            vectors: Some(vectors),
            ..self
        }
    }

    pub(super) fn with_claim(self, claim: Claim) -> Self {
        Self { claim, ..self }
    }

    /// Adds the tantivy documents of one `_id`: the root document and its nested documents.
    pub(super) fn add(&mut self, id: &str, documents: Vec<IndexDocument>) -> tantivy::Result<()> {
        let first = self.writer.max_doc();
        for document in documents {
            if let Some(vectors) = &mut self.vectors {
                vectors.add(self.writer.max_doc(), &document);
            }
            self.writer.add(&document)?;
        }
        self.ids.insert(id, first, self.writer.max_doc());
        Ok(())
    }

    /// Deletes the documents added under `id`.
    pub(super) fn remove(&mut self, id: &str) {
        self.ids.remove(id);
    }

    /// Returns the memory usage in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.writer.bytes() + self.vectors.as_ref().map_or(0, VectorsWriter::bytes)
    }

    /// Reports the memory usage to the node's budget, and returns whether the segment has reached
    /// that or its own limit.
    pub(super) fn check_full(&mut self) -> bool {
        let bytes = self.bytes();
        !self.claim.resize(bytes) || bytes >= SEGMENT_BYTES_MAX
    }

    /// Writes the files of the segment.
    pub(super) fn write(self) -> tantivy::Result<WrittenSegment> {
        let max_doc = self.writer.max_doc();
        let segment = self.writer.finish()?.with_max_doc(max_doc);
        if let Some(vectors) = self.vectors {
            vectors.finish(&segment)?;
        }
        let meta = segment.meta().clone();
        meta.untrack_temp_docstore();
        Ok(WrittenSegment {
            meta,
            ids: self.ids,
        })
    }
}

impl WrittenSegment {
    /// Deletes the documents added under `id`.
    pub(super) fn remove(&mut self, id: &str) {
        self.ids.remove(id);
    }

    /// Returns the deleted documents, some perhaps twice.
    pub(super) fn deleted(&self) -> impl Iterator<Item = DocId> {
        self.ids
            .removed
            .iter()
            .flat_map(|(first, last)| *first..=*last)
    }
}

/// Maps each `_id` to its doc id range. An id is always removed before it is inserted again.
#[derive(Default)]
struct Ids {
    /// The ids, concatenated.
    texts: String,
    entries: Vec<Entry>,
    /// How many entries are in `newest`. The others enter it at the next removal, so documents that
    /// replace none are never hashed.
    hashed: usize,
    /// The newest entry for each hash.
    newest: HashMap<u64, usize, foldhash::fast::RandomState>,
    hasher: foldhash::fast::RandomState,
    /// The inclusive doc id ranges of deleted documents.
    removed: Vec<(DocId, DocId)>,
}

struct Entry {
    text_start: usize,
    text_end: usize,
    first: DocId,
    last: DocId,
    /// The previous entry with the same hash.
    before: Option<usize>,
}

impl Ids {
    /// Maps `id` to the doc ids `first..end`.
    fn insert(&mut self, id: &str, first: DocId, end: DocId) {
        let Some(last) = end.checked_sub(1).filter(|last| *last >= first) else {
            return;
        };
        let text_start = self.texts.len();
        self.texts.push_str(id);
        self.entries.push(Entry {
            text_start,
            text_end: self.texts.len(),
            first,
            last,
            before: None,
        });
    }

    /// Deletes the newest doc id range of `id`. The entry is kept, because deleting a range twice
    /// is harmless.
    fn remove(&mut self, id: &str) {
        for (number, entry) in (self.hashed..).zip(&mut self.entries[self.hashed..]) {
            entry.before = self.newest.insert(
                self.hasher
                    .hash_one(&self.texts[entry.text_start..entry.text_end]),
                number,
            );
        }
        self.hashed = self.entries.len();
        let mut at = self.newest.get(&self.hasher.hash_one(id)).copied();
        while let Some(entry) = at.and_then(|at| self.entries.get(at)) {
            if self.texts.get(entry.text_start..entry.text_end) == Some(id) {
                return self.removed.push((entry.first, entry.last));
            }
            at = entry.before;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_index::index_document::IndexValue;
    use tantivy::Index;
    use tantivy::schema::{STRING, Schema};

    #[test]
    fn an_id_is_deleted_with_its_nested_documents_before_and_after_the_segment_is_written() {
        let mut builder = Schema::builder();
        let word = builder.add_text_field("word", STRING);
        let documents = |count| {
            (0..count)
                .map(|_| IndexDocument::new(vec![(word, IndexValue::Text("a".into()))], None))
                .collect()
        };
        let mut open =
            OpenSegment::begin(Index::create_in_ram(builder.build()).new_segment()).unwrap();
        open.remove("1");
        open.add("1", documents(2)).unwrap();
        open.add("2", documents(1)).unwrap();
        open.remove("1");
        open.add("1", documents(1)).unwrap();
        open.add("3", documents(1)).unwrap();
        let mut written = open.write().unwrap();
        assert!(written.deleted().eq([0, 1]));
        written.remove("1");
        assert!(written.deleted().eq([0, 1, 3]));
    }
}
