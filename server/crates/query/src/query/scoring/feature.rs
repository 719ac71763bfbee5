//! A query that matches the documents with a value in a field, and scores that value.
//!
//! The range of values in each block of a column is known, so a search for the top hits skips the blocks that cannot compete.

use crate::explain::{Explain, Explainer, Explanation, score_only};
use crate::query::{Between, Built};
use std::fmt::Debug;
use std::ops::Bound;
use std::sync::Arc;
use tandem_common::Result;
use tandem_index::columns::{BLOCK, NumberColumn};
use tandem_index::searcher::ShardSearcher;
use tantivy::postings::{Postings, SegmentPostings};
use tantivy::query::{EnableScoring, Query as IndexQuery, Scorer, TermQuery, Weight};
use tantivy::schema::{Field, IndexRecordOption, Type};
use tantivy::{DocId, DocSet, Score, SegmentReader, TERMINATED, TantivyError, Term};

/// Maps an encoded value to a score.
pub(super) trait Curve: Debug + Send + Sync {
    fn score(&self, code: u64) -> f64;

    /// Returns an upper bound on the scores of the codes from `low` to `high`.
    fn bound(&self, low: u64, high: u64) -> f64;

    fn describe(&self) -> String;

    fn explain(&self, code: u64, boost: Score, score: Score) -> Explanation;

    /// Returns the explanation for a document without a value.
    fn describe_missing(&self, doc: DocId) -> String;
}

/// Where the encoded values are.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Feature {
    Column(Field),
    /// The positions of a term.
    Positions(Term),
}

impl Feature {
    pub(super) fn open(&self, shard: &ShardSearcher, segment: &SegmentReader) -> Result<Cursor> {
        let source = match self {
            Feature::Column(field) => {
                shard.view(segment).numbers(segment, shard.schema.tantivy().get_field_name(*field))?.map(Source::Column)
            }
            Feature::Positions(term) => {
                let index = segment.inverted_index(term.field()).map_err(crate::index_error)?;
                let postings = index.read_postings(term, IndexRecordOption::WithFreqsAndPositions)?;
                postings.map(|postings| Source::Positions(Box::new(postings), Vec::new()))
            }
        };
        let mut cursor = Cursor { source, doc: 0, end: segment.max_doc() };
        cursor.seek(0);
        Ok(cursor)
    }
}

/// Iterates over the documents of a segment that have a value.
pub(super) struct Cursor {
    source: Option<Source>,
    pub(super) doc: DocId,
    end: DocId,
}

enum Source {
    Column(Arc<NumberColumn>),
    Positions(Box<SegmentPostings>, Vec<u32>),
}

impl Cursor {
    pub(super) fn seek(&mut self, target: DocId) -> DocId {
        let target = target.clamp(self.doc, TERMINATED);
        self.doc = match &mut self.source {
            None => TERMINATED,
            Some(Source::Column(column)) => (target..self.end).find(|doc| column.count(*doc) > 0).unwrap_or(TERMINATED),
            Some(Source::Positions(postings, _)) => postings.seek(target.max(postings.doc())),
        };
        self.doc
    }

    /// Returns the code of the current document that has the highest score.
    pub(super) fn best(&mut self, score: impl Fn(u64) -> f64) -> u64 {
        let code = match &mut self.source {
            None => None,
            Some(Source::Column(column)) => column.values(self.doc).max_by(|a, b| score(*a).total_cmp(&score(*b))),
            Some(Source::Positions(postings, positions)) => {
                postings.positions(positions);
                positions.first().copied().map(u64::from)
            }
        };
        code.unwrap_or(0)
    }
}

#[derive(Clone, Debug)]
pub(crate) struct FeatureQuery {
    /// A query that matches the same documents.
    pub(crate) present: Arc<dyn IndexQuery>,
    feature: Feature,
    curve: Arc<dyn Curve>,
    shard: Arc<ShardSearcher>,
    boost: Score,
}

impl FeatureQuery {
    pub(super) fn of(shard: &ShardSearcher, feature: Feature, curve: Arc<dyn Curve>) -> Built {
        let present: Arc<dyn IndexQuery> = match &feature {
            Feature::Positions(term) => Arc::new(TermQuery::new(term.clone(), IndexRecordOption::Basic)),
            Feature::Column(field) => {
                let is_signed = shard.schema.tantivy().get_field_entry(*field).field_type().value_type() == Type::I64;
                let lowest = if is_signed { Term::from_field_i64(*field, i64::MIN) } else { Term::from_field_u64(*field, 0) };
                Arc::new(Between::new(Bound::Included(lowest), Bound::Unbounded))
            }
        };
        Box::new(FeatureQuery { present, feature, curve, shard: Arc::new(shard.clone()), boost: 1.0 })
    }

    /// Returns the first document of the block with the highest minimum score, if the values are in a column. Choosing by maximum score
    /// would often pick a block with a wide value range, at the boundary of two merged segments.
    pub(crate) fn best_block(&self, segment: &SegmentReader) -> Result<Option<DocId>> {
        let Some(Source::Column(column)) = self.feature.open(&self.shard, segment)?.source else { return Ok(None) };
        let worse_end = |(low, high): (u64, u64)| self.curve.bound(low, low).min(self.curve.bound(high, high));
        let bounded = |block: usize| column.document_bounds(block).0.map(|ends| (block, worse_end(ends)));
        let best = (0..(segment.max_doc() as usize).div_ceil(BLOCK)).filter_map(bounded).max_by(|(_, a), (_, b)| a.total_cmp(b));
        Ok(best.map(|(block, _)| (block * BLOCK) as DocId))
    }

    /// Returns a weight that still skips blocks, which tantivy's boosted weight would not.
    pub(crate) fn boosted_weight(&self, boost: Score) -> Box<dyn Weight> {
        Box::new(FeatureWeight(FeatureQuery { boost, ..self.clone() }))
    }
}

impl IndexQuery for FeatureQuery {
    fn weight(&self, _: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        Ok(self.boosted_weight(1.0))
    }
}

impl Explain for FeatureQuery {
    fn describe(&self, _: &ShardSearcher) -> String {
        self.curve.describe()
    }

    fn explain(&self, at: Explainer<'_>) -> Result<Explanation> {
        let mut cursor = self.feature.open(at.shard, at.segment)?;
        if cursor.seek(at.doc) != at.doc {
            return Ok(Explanation::miss(self.curve.describe_missing(at.doc)));
        }
        let code = cursor.best(|code| self.curve.score(code));
        Ok(self.curve.explain(code, at.boost, (self.curve.score(code) * f64::from(at.boost)) as Score))
    }
}

struct FeatureWeight(FeatureQuery);

impl FeatureWeight {
    fn open(&self, segment: &SegmentReader, boost: Score) -> tantivy::Result<FeatureScorer> {
        let query = &self.0;
        let cursor = query.feature.open(&query.shard, segment).map_err(|error| TantivyError::InternalError(error.to_string()))?;
        Ok(FeatureScorer { cursor, curve: Arc::clone(&query.curve), boost: f64::from(boost * query.boost) })
    }
}

impl Weight for FeatureWeight {
    fn scorer(&self, segment: &SegmentReader, boost: Score) -> tantivy::Result<Box<dyn Scorer>> {
        Ok(Box::new(self.open(segment, boost)?))
    }

    fn explain(&self, segment: &SegmentReader, doc: DocId) -> tantivy::Result<tantivy::query::Explanation> {
        score_only(self, segment, doc)
    }

    fn for_each_pruning(
        &self,
        mut threshold: Score,
        segment: &SegmentReader,
        collect: &mut dyn FnMut(DocId, Score) -> Score,
    ) -> tantivy::Result<()> {
        let FeatureScorer { mut cursor, curve, boost } = self.open(segment, 1.0)?;
        let boosted = |score: f64| (score * boost) as Score;
        while cursor.doc != TERMINATED {
            let block = cursor.doc as usize / BLOCK;
            let end = ((block + 1) * BLOCK) as DocId;
            let codes = if let Some(Source::Column(column)) = &cursor.source { column.document_bounds(block).0 } else { None };
            let bound = codes.map_or(Score::INFINITY, |(low, high)| boosted(curve.bound(low, high)));
            while cursor.doc < end && bound > threshold {
                let code = cursor.best(|code| curve.score(code));
                if boosted(curve.bound(code, code)) > threshold {
                    let score = boosted(curve.score(code));
                    threshold = if score > threshold { collect(cursor.doc, score) } else { threshold };
                }
                cursor.seek(cursor.doc + 1);
            }
            cursor.seek(end);
        }
        Ok(())
    }
}

struct FeatureScorer {
    cursor: Cursor,
    curve: Arc<dyn Curve>,
    boost: f64,
}

impl DocSet for FeatureScorer {
    fn advance(&mut self) -> DocId {
        self.cursor.seek(self.cursor.doc + 1)
    }

    fn seek(&mut self, target: DocId) -> DocId {
        self.cursor.seek(target)
    }

    fn doc(&self) -> DocId {
        self.cursor.doc
    }

    fn size_hint(&self) -> u32 {
        match &self.cursor.source {
            None => 0,
            Some(Source::Column(column)) => column.documents(),
            Some(Source::Positions(postings, _)) => postings.size_hint(),
        }
    }
}

impl Scorer for FeatureScorer {
    fn score(&mut self) -> Score {
        let code = self.cursor.best(|code| self.curve.score(code));
        (self.curve.score(code) * self.boost) as Score
    }
}
