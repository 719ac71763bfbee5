//! The result of a vector search as a tantivy query.

use crate::query::listed::ListedScorer;
use std::fmt;
use std::sync::Arc;
use tantivy::index::SegmentId;
use tantivy::query::{EnableScoring, Explanation, Query, Scorer, Weight};
use tantivy::{DocId, Score, SegmentReader, TantivyError};

#[derive(Clone)]
pub(super) struct FoundQuery {
    field: String,
    /// In doc id order.
    hits: Arc<[(SegmentId, DocId, Score)]>,
}

impl FoundQuery {
    pub(super) fn new(field: &str, mut hits: Vec<(SegmentId, DocId, Score)>) -> Self {
        hits.sort_by_key(|(_, doc, _)| *doc);
        Self {
            field: field.to_owned(),
            hits: hits.into(),
        }
    }

    fn in_segment(&self, segment: SegmentId) -> impl Iterator<Item = (DocId, Score)> {
        self.hits
            .iter()
            .filter(move |(id, ..)| *id == segment)
            .map(|(_, doc, score)| (*doc, *score))
    }
}

impl fmt::Debug for FoundQuery {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "knn({})", self.field)
    }
}

impl Query for FoundQuery {
    fn weight(&self, _: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        Ok(Box::new(self.clone()))
    }
}

impl Weight for FoundQuery {
    fn scorer(&self, reader: &SegmentReader, boost: Score) -> tantivy::Result<Box<dyn Scorer>> {
        Ok(ListedScorer::boxed(
            self.in_segment(reader.segment_id()).collect(),
            boost,
        ))
    }

    fn explain(&self, reader: &SegmentReader, doc: DocId) -> tantivy::Result<Explanation> {
        let found = self
            .in_segment(reader.segment_id())
            .find(|(found, _)| *found == doc);
        let (_, score) = found.ok_or_else(|| {
            TantivyError::InvalidArgument(format!("Document #({doc}) does not match"))
        })?;
        Ok(Explanation::new_with_string(
            format!("within top {} docs", self.hits.len()),
            score,
        ))
    }
}
