//! The documents that the next commit deletes from the segments before it.

use super::{Engine, failed};
use crate::delta::SeqNoSet;
use tandem_common::{Result, SeqNo};
use tandem_index::columns::{BLOCK, NumberColumn, SegmentView, SegmentViews, set_bits};
use tandem_index::schema::ShardSchema;
use tantivy::index::SegmentMeta;
use tantivy::schema::{Field, IndexRecordOption};
use tantivy::{DocId, DocSet as _, SegmentReader, TERMINATED, TantivyError, Term, u64_to_i64};

/// A commit asks for one helper for this many lookups of an id in a segment.
const LOOKUPS_PER_HELPER: usize = 20_000;

/// The deletes since the last commit.
#[derive(Debug, Default)]
pub(super) struct Removal {
    /// Deletes the documents with these ids, and their nested documents.
    pub(super) ids: Vec<Box<str>>,
    /// Deletes only the nested documents of the documents with these ids.
    pub(super) roots: Vec<Box<str>>,
    /// Deletes the documents that these operations wrote.
    pub(super) operations: SeqNoSet,
}

impl Engine {
    /// Returns the documents that `removal` deletes from each of `segments`. They may be deleted
    /// already.
    pub(super) fn find_removed(
        &self,
        mut removal: Removal,
        segments: &[SegmentMeta],
    ) -> Result<Vec<Vec<DocId>>> {
        if removal.ids.is_empty() && removal.roots.is_empty() && removal.operations.is_empty() {
            return Ok(vec![Vec::new(); segments.len()]);
        }
        // In order, one lookup finds the blocks of the one before it in the cache.
        for ids in [&mut removal.ids, &mut removal.roots] {
            ids.sort_unstable();
            ids.dedup();
        }

        let searcher = self.reader.searcher();
        let index = &self.index;
        let schema = &*self.schema;
        let views = &*self.views;
        let in_segment = |segment: &SegmentMeta| match searcher
            .segment_readers()
            .iter()
            .find(|reader| reader.segment_id() == segment.id())
        {
            Some(reader) => removal.documents(reader, schema, views),
            None => removal.documents(
                &SegmentReader::open(&index.segment(segment.clone()))?,
                schema,
                views,
            ),
        };
        let helpers = self.writers.helpers(
            (removal.ids.len() * segments.len() / LOOKUPS_PER_HELPER).min(segments.len() / 2),
        );
        helpers
            .map(segments, in_segment)
            .into_iter()
            .map(|documents| documents.map_err(failed))
            .collect()
    }
}

impl Removal {
    fn documents(
        &self,
        segment: &SegmentReader,
        schema: &ShardSchema,
        views: &SegmentViews,
    ) -> tantivy::Result<Vec<DocId>> {
        let view = views.of_one(segment);
        let seq_nos = || {
            let column =
                view.numbers_named(segment, schema.tantivy().get_field_name(schema.seq_no()));
            let column = column.map_err(|error| TantivyError::InternalError(error.to_string()))?;
            column.ok_or_else(|| {
                TantivyError::InternalError("a segment has no sequence numbers".to_owned())
            })
        };
        let mut documents = Vec::new();
        let Removal {
            ids,
            roots,
            operations,
        } = self;
        // Nested documents are in the segment of their root, so the filter of ids rules them out
        // too.
        let filter = view.id_filter();
        let ids: Vec<&str> = ids
            .iter()
            .map(AsRef::as_ref)
            .filter(|id| filter.as_ref().is_none_or(|filter| filter.may_have(id)))
            .collect();
        if let Some(nested) = schema.nested() {
            with_terms(segment, &view, nested.root, &ids, &mut documents)?;
            with_terms(
                segment,
                &view,
                nested.root,
                &Vec::from_iter(roots.iter().map(AsRef::as_ref)),
                &mut documents,
            )?;
        }
        if !documents.is_empty() {
            // Before format 11 this field also took the values of a leaf named `_root`. A nested
            // document has no sequence number.
            let seq_nos = seq_nos()?;
            documents.retain(|doc| seq_nos.count(*doc) == 0);
            seq_nos.check_store()?;
        }
        with_terms(segment, &view, schema.id(), &ids, &mut documents)?;
        if !operations.is_empty() {
            with_operations(&*seq_nos()?, segment.max_doc(), operations, &mut documents)?;
        }
        Ok(documents)
    }
}

fn with_terms(
    segment: &SegmentReader,
    view: &SegmentView,
    field: Field,
    texts: &[&str],
    documents: &mut Vec<DocId>,
) -> tantivy::Result<()> {
    if texts.is_empty() {
        return Ok(());
    }
    let index = view.inverted_index(segment, field)?;
    for text in texts {
        let Some(mut postings) = index.read_postings(
            &Term::from_field_text(field, text),
            IndexRecordOption::Basic,
        )?
        else {
            continue;
        };
        while postings.doc() != TERMINATED {
            documents.push(postings.doc());
            postings.advance();
        }
    }
    Ok(())
}

/// Adds the documents that `operations` wrote. It does not read a block whose bounds exclude all of
/// them.
fn with_operations(
    seq_nos: &NumberColumn,
    max_doc: DocId,
    operations: &SeqNoSet,
    documents: &mut Vec<DocId>,
) -> tantivy::Result<()> {
    let may_have_any = |(least, most): (u64, u64)| {
        operations
            .iter_from(SeqNo(u64_to_i64(least).max(0)))
            .next()
            .is_some_and(|next| next.0 <= u64_to_i64(most))
    };
    let mut values = [0; BLOCK];
    for block in (0..(max_doc as usize).div_ceil(BLOCK))
        .filter(|block| seq_nos.document_bounds(*block).0.is_some_and(may_have_any))
    {
        let numbered = seq_nos.read_documents(block, &mut values);
        let removed =
            set_bits(&numbered).filter(|at| operations.contains(SeqNo(u64_to_i64(values[*at]))));
        documents.extend(removed.map(|at| (block * BLOCK + at) as DocId));
    }
    Ok(seq_nos.check_store()?)
}
