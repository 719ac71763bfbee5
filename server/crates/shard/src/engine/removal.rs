//! The documents that a commit removes from the segments, applied as one tantivy delete query.
//!
//! Depending on timing, tantivy may apply earlier deletes to a new segment: those since the last commit, and older ones while the index is
//! empty. So removals are numbered, and each removal skips the segments that were added with it or after it.

use crate::delta::SeqNoSet;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use tandem_common::SeqNo;
use tandem_index::columns::{BLOCK, NumberColumn, SegmentView, SegmentViews, set_bits};
use tantivy::index::SegmentId;
use tantivy::query::{ConstScorer, EmptyScorer, EnableScoring, Explanation, Query, Scorer, Weight};
use tantivy::schema::{Field, IndexRecordOption};
use tantivy::{DocId, DocSet, Score, SegmentReader, TERMINATED, TantivyError, Term, u64_to_i64};

/// More segments than an index normally has.
const SEGMENTS_MANY: usize = 256;

/// The deletes since the last commit.
#[derive(Debug, Default)]
pub(super) struct Removal {
    /// Deletes the documents with these ids, and their nested documents.
    pub(super) ids: BTreeSet<String>,
    /// Deletes only the nested documents of the documents with these ids.
    pub(super) roots: BTreeSet<String>,
    /// Deletes the documents that these operations wrote.
    pub(super) operations: SeqNoSet,
}

impl Removal {
    pub(super) fn is_empty(&self) -> bool {
        self.ids.is_empty() && self.roots.is_empty() && self.operations.is_empty()
    }

    /// Converts the removal to a delete query on all segments that exist now. `seq_no` is the name of the sequence number column.
    pub(super) fn into_query(
        self,
        id: Field,
        root: Option<Field>,
        seq_no: &str,
        views: &Arc<SegmentViews>,
        ages: &mut Ages,
    ) -> Box<dyn Query> {
        ages.removals += 1;
        let (number, of_segments, views) = (ages.removals, Arc::clone(&ages.of_segments), Arc::downgrade(views));
        Box::new(Removed(Arc::new(Content { removal: self, id, root, seq_no: seq_no.to_owned(), views, number, of_segments })))
    }
}

/// For each segment that an earlier removal could still reach, the number of removals before it.
#[derive(Debug, Default)]
pub(super) struct Ages {
    removals: u64,
    of_segments: Arc<Mutex<BTreeMap<SegmentId, u64>>>,
}

impl Ages {
    /// Records that a segment is added to tantivy now, so that no earlier removal applies to it.
    pub(super) fn begin(&mut self, segment: SegmentId) {
        self.of_segments.lock().insert(segment, self.removals);
    }

    /// Whether enough segments are tracked that the deleted ones should be pruned.
    pub(super) fn are_many(&self) -> bool {
        self.of_segments.lock().len() >= SEGMENTS_MANY
    }

    /// Stops tracking all segments except the given ones.
    pub(super) fn retain(&mut self, segments: &[SegmentId]) {
        self.of_segments.lock().retain(|segment, _| segments.contains(segment));
    }
}

#[derive(Debug)]
struct Content {
    removal: Removal,
    id: Field,
    root: Option<Field>,
    seq_no: String,
    views: Weak<SegmentViews>,
    number: u64,
    of_segments: Arc<Mutex<BTreeMap<SegmentId, u64>>>,
}

#[derive(Clone, Debug)]
struct Removed(Arc<Content>);

impl Content {
    fn documents(&self, segment: &SegmentReader) -> tantivy::Result<Vec<DocId>> {
        let view = self.views.upgrade().unwrap_or_default().of_one(segment);
        let seq_nos = || {
            let column = view.numbers_named(segment, &self.seq_no).map_err(|error| TantivyError::InternalError(error.to_string()))?;
            column.ok_or_else(|| TantivyError::InternalError("a segment has no sequence numbers".to_owned()))
        };
        let mut documents = Vec::new();
        let Removal { ids, roots, operations } = &self.removal;
        if let Some(root) = self.root {
            with_terms(segment, &view, root, ids, &mut documents)?;
            with_terms(segment, &view, root, roots, &mut documents)?;
        }
        if !documents.is_empty() {
            // Before format 11 this field also took the values of a leaf named `_root`. A nested document has no sequence number.
            let seq_nos = seq_nos()?;
            documents.retain(|doc| seq_nos.count(*doc) == 0);
            seq_nos.check_store()?;
        }
        with_terms(segment, &view, self.id, ids, &mut documents)?;
        if !operations.is_empty() {
            with_operations(&*seq_nos()?, segment.max_doc(), operations, &mut documents)?;
        }
        documents.sort_unstable();
        documents.dedup();
        Ok(documents)
    }
}

fn with_terms(
    segment: &SegmentReader,
    view: &SegmentView,
    field: Field,
    texts: &BTreeSet<String>,
    documents: &mut Vec<DocId>,
) -> tantivy::Result<()> {
    if texts.is_empty() {
        return Ok(());
    }
    let index = view.inverted_index(segment, field)?;
    for text in texts {
        let Some(mut postings) = index.read_postings(&Term::from_field_text(field, text), IndexRecordOption::Basic)? else { continue };
        while postings.doc() != TERMINATED {
            documents.push(postings.doc());
            postings.advance();
        }
    }
    Ok(())
}

/// Adds the documents that `operations` wrote. It does not read a block whose bounds exclude all of them.
fn with_operations(seq_nos: &NumberColumn, max_doc: DocId, operations: &SeqNoSet, documents: &mut Vec<DocId>) -> tantivy::Result<()> {
    let may_have_any = |(least, most): (u64, u64)| {
        operations.iter_from(SeqNo(u64_to_i64(least).max(0))).next().is_some_and(|next| next.0 <= u64_to_i64(most))
    };
    let mut values = [0; BLOCK];
    for block in (0..(max_doc as usize).div_ceil(BLOCK)).filter(|block| seq_nos.document_bounds(*block).0.is_some_and(may_have_any)) {
        let numbered = seq_nos.read_documents(block, &mut values);
        let removed = set_bits(&numbered).filter(|at| operations.contains(SeqNo(u64_to_i64(values[*at]))));
        documents.extend(removed.map(|at| (block * BLOCK + at) as DocId));
    }
    Ok(seq_nos.check_store()?)
}

impl Query for Removed {
    fn weight(&self, _: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        Ok(Box::new(self.clone()))
    }
}

impl Weight for Removed {
    fn scorer(&self, segment: &SegmentReader, boost: Score) -> tantivy::Result<Box<dyn Scorer>> {
        // A merged segment has no age, because the earlier removals were already applied to it.
        if self.0.of_segments.lock().get(&segment.segment_id()).is_some_and(|age| *age >= self.0.number) {
            return Ok(Box::new(EmptyScorer));
        }
        Ok(Box::new(ConstScorer::new(Documents { all: self.0.documents(segment)?, at: 0 }, boost)))
    }

    fn explain(&self, _: &SegmentReader, _: DocId) -> tantivy::Result<Explanation> {
        Err(TantivyError::InvalidArgument("a removal has no scores".to_owned()))
    }
}

/// A doc set over a sorted list of doc ids.
struct Documents {
    all: Vec<DocId>,
    at: usize,
}

impl DocSet for Documents {
    fn advance(&mut self) -> DocId {
        self.at += 1;
        self.doc()
    }

    fn doc(&self) -> DocId {
        self.all.get(self.at).copied().unwrap_or(TERMINATED)
    }

    fn size_hint(&self) -> u32 {
        u32::try_from(self.all.len()).unwrap_or(u32::MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::open_segment::OpenSegment;
    use tandem_index::index_document::{IndexDocument, IndexValue};
    use tantivy::collector::Count;
    use tantivy::query::TermQuery;
    use tantivy::schema::{FAST, STRING, Schema};
    use tantivy::{Index, IndexWriter};

    #[test]
    fn a_removal_applies_only_to_earlier_segments() {
        let mut builder = Schema::builder();
        let [id, root] = ["_id", "_root"].map(|name| builder.add_text_field(name, STRING));
        let seq_no = builder.add_i64_field("_seq_no", FAST);
        let index = Index::create_in_ram(builder.build());
        let mut writer: IndexWriter<IndexDocument> = index.writer_with_num_threads(1, 15_000_000).unwrap();
        writer.set_merge_policy(Box::new(tantivy::merge_policy::NoMergePolicy));
        let text = |text: &str| IndexValue::Text(text.to_owned());
        let documents = |name: &str, number: i64| {
            let inner = IndexDocument::new(vec![(root, text(name))], None);
            vec![inner, IndexDocument::new(vec![(id, text(name)), (seq_no, IndexValue::Long(number))], None)]
        };
        let mut ages = Ages::default();
        let mut add = |writer: &mut IndexWriter<IndexDocument>, removal: Removal, entries: &[(&str, i64)]| {
            if entries.is_empty() {
                writer.delete_query(removal.into_query(id, Some(root), "_seq_no", &Arc::default(), &mut ages)).unwrap();
                return;
            }
            let mut open = OpenSegment::begin(writer.new_segment()).unwrap();
            for (name, number) in entries {
                open.add(name, documents(name, *number)).unwrap();
            }
            writer.delete_query(removal.into_query(id, Some(root), "_seq_no", &Arc::default(), &mut ages)).unwrap();
            ages.begin(open.id());
            let stamp = writer.run(std::iter::empty()).unwrap();
            writer.add_segment(open.finish(stamp).unwrap()).unwrap();
        };
        let counts = |name: &str| {
            let searcher = index.reader().unwrap().searcher();
            let count = |field| searcher.search(&TermQuery::new(Term::from_field_text(field, name), IndexRecordOption::Basic), &Count);
            (count(id).unwrap(), count(root).unwrap())
        };
        let set = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect::<BTreeSet<_>>();
        // No segment exists yet to consume this removal, so the next segment sees it too.
        add(&mut writer, Removal { ids: set(&["a"]), ..Removal::default() }, &[]);
        add(&mut writer, Removal { ids: set(&["z"]), ..Removal::default() }, &[("a", 0), ("b", 1), ("c", 2)]);
        writer.commit().unwrap();
        // Two segments before one commit: the removal of the second applies to the first, but not to itself.
        add(&mut writer, Removal { ids: set(&["a", "e", "x"]), ..Removal::default() }, &[("a", 3), ("d", 4)]);
        add(&mut writer, Removal { ids: set(&["d", "e"]), ..Removal::default() }, &[("e", 5)]);
        writer.commit().unwrap();
        assert_eq!(["a", "b", "c", "d", "e"].map(counts), [(1, 1), (1, 1), (1, 1), (0, 0), (1, 1)]);
        let mut operations = SeqNoSet::default();
        [1, 3, 99].map(SeqNo).into_iter().for_each(|seq_no| operations.insert(seq_no));
        add(&mut writer, Removal { operations, roots: set(&["b"]), ids: BTreeSet::new() }, &[("b", 99)]);
        writer.commit().unwrap();
        assert_eq!(["a", "b", "c"].map(counts), [(0, 1), (1, 1), (1, 1)]);
        let segments = index.searchable_segment_ids().unwrap();
        writer.merge(&segments).wait().unwrap();
        assert_eq!(["a", "b", "c", "d", "e"].map(counts), [(0, 1), (1, 1), (1, 1), (0, 0), (1, 1)]);
    }
}
