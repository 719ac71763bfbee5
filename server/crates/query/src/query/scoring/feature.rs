//! A query that matches the documents with a value in a field, and scores that value.
//!
//! The range of values in each block of a column is known, so a search for the top hits skips the
//! blocks that cannot compete.

use super::function::value_range;
use crate::explain::{Explain, Explainer, Explanation, score_only};
use crate::filter::SegmentContext;
use crate::query::positional::Verifier;
use crate::query::{Between, Built};
use crate::term_queries::TermQuery;
use std::fmt::Debug;
use std::ops::{Bound, Range};
use std::sync::Arc;
use tandem_common::{Result, budget};
use tandem_index::columns::{BLOCK, NumberColumn};
use tandem_index::searcher::ShardSearcher;
use tantivy::postings::{Postings, SegmentPostings};
use tantivy::query::{EnableScoring, Query as IndexQuery, Scorer, Weight};
use tantivy::schema::{Field, IndexRecordOption, Type};
use tantivy::{DocId, DocSet, Score, SegmentReader, TERMINATED, TantivyError, Term};

/// Returns an upper bound on the scores in some blocks of a segment.
pub(crate) type MaxScores = Box<dyn Fn(Range<usize>) -> Score>;

/// The cache key of the highest code that a feature has in a segment.
#[derive(PartialEq, Eq, Hash)]
struct HighestCode(Feature);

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
            Feature::Column(field) => shard
                .view(segment)
                .numbers(segment, shard.schema.tantivy().get_field_name(*field))?
                .map(Source::Column),
            Feature::Positions(term) => {
                let index = shard
                    .view(segment)
                    .inverted_index(segment, term.field())
                    .map_err(crate::index_error)?;
                let postings =
                    index.read_postings(term, IndexRecordOption::WithFreqsAndPositions)?;
                postings.map(|postings| Source::Positions(Box::new(postings), Vec::new()))
            }
        };
        let mut cursor = Cursor {
            source,
            doc: 0,
            end: segment.max_doc(),
        };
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
            Some(Source::Column(column)) => (target..self.end)
                .find(|doc| column.count(*doc) > 0)
                .unwrap_or(TERMINATED),
            Some(Source::Positions(postings, _)) => postings.seek(target.max(postings.doc())),
        };
        self.doc
    }

    /// Returns the code of the current document that has the highest score.
    pub(super) fn best(&mut self, score: impl Fn(u64) -> f64) -> u64 {
        let code = match &mut self.source {
            None => None,
            Some(Source::Column(column)) => column
                .values(self.doc)
                .max_by(|a, b| score(*a).total_cmp(&score(*b))),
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
}

impl FeatureQuery {
    pub(super) fn of(shard: &ShardSearcher, feature: Feature, curve: Arc<dyn Curve>) -> Built {
        let present: Arc<dyn IndexQuery> = match &feature {
            Feature::Positions(term) => {
                Arc::new(TermQuery::new(term.clone(), IndexRecordOption::Basic))
            }
            Feature::Column(field) => {
                let is_signed = shard
                    .schema
                    .tantivy()
                    .get_field_entry(*field)
                    .field_type()
                    .value_type()
                    == Type::I64;
                let lowest = if is_signed {
                    Term::from_field_i64(*field, i64::MIN)
                } else {
                    Term::from_field_u64(*field, 0)
                };
                Arc::new(Between::new(Bound::Included(lowest), Bound::Unbounded))
            }
        };
        Box::new(FeatureQuery {
            present,
            feature,
            curve,
            shard: Arc::new(shard.clone()),
        })
    }

    /// Returns the first document of the block with the highest minimum score, if the values are in
    /// a column. Choosing by maximum score would often pick a block with a wide value range, at the
    /// boundary of two merged segments.
    pub(crate) fn best_block(&self, segment: &SegmentReader) -> Result<Option<DocId>> {
        let Some(Source::Column(column)) = self.feature.open(&self.shard, segment)?.source else {
            return Ok(None);
        };
        let worse_end =
            |(low, high): (u64, u64)| self.curve.bound(low, low).min(self.curve.bound(high, high));
        let bounded = |block: usize| {
            column
                .document_bounds(block)
                .0
                .map(|ends| (block, worse_end(ends)))
        };
        let best = (0..(segment.max_doc() as usize).div_ceil(BLOCK))
            .filter_map(bounded)
            .max_by(|(_, a), (_, b)| a.total_cmp(b));
        Ok(best.map(|(block, _)| (block * BLOCK) as DocId))
    }

    /// Returns a scorer whose scores are cheap upper bounds, and the bounds of whole blocks.
    pub(crate) fn estimator(
        &self,
        leaf: SegmentContext<'_>,
        boost: Score,
    ) -> Result<(Box<dyn Scorer>, MaxScores)> {
        let mut scorer = self.open(leaf.segment, boost)?;
        let curve = Arc::clone(&self.curve);
        let bound =
            move |(low, high): (u64, u64)| (curve.bound(low, high) * f64::from(boost)) as Score;
        let max_scores: MaxScores = if let Some(Source::Column(column)) = &scorer.cursor.source {
            let column = Arc::clone(column);
            scorer.estimates = true;
            Box::new(move |blocks| value_range(Some(&column), blocks).0.map_or(0.0, &bound))
        } else {
            let highest =
                leaf.view
                    .derived
                    .get(HighestCode(self.feature.clone()), size_of_val, || {
                        self.highest_code(leaf.segment)
                    })?;
            let max_score = bound((0, *highest));
            Box::new(move |_| max_score)
        };
        Ok((Box::new(scorer), max_scores))
    }

    /// Returns what computes the true scores, unless those of [`FeatureQuery::estimator`] are true
    /// already.
    pub(crate) fn verifier(
        &self,
        segment: &SegmentReader,
        boost: Score,
    ) -> Result<Option<Verifier>> {
        if !matches!(self.feature, Feature::Column(_)) {
            return Ok(None);
        }
        let mut scorer = self.open(segment, boost)?;
        Ok(Some(Box::new(move |doc| {
            (scorer.seek(doc) == doc).then(|| scorer.score())
        })))
    }

    fn highest_code(&self, segment: &SegmentReader) -> Result<u64> {
        let mut cursor = self.feature.open(&self.shard, segment)?;
        let mut highest = 0;
        while cursor.doc != TERMINATED {
            budget::tick();
            highest = cursor.best(|code| code as f64).max(highest);
            cursor.seek(cursor.doc + 1);
        }
        Ok(highest)
    }

    fn open(&self, segment: &SegmentReader, boost: Score) -> Result<FeatureScorer> {
        let cursor = self.feature.open(&self.shard, segment)?;
        Ok(FeatureScorer {
            cursor,
            curve: Arc::clone(&self.curve),
            boost: boost.into(),
            estimates: false,
        })
    }
}

impl IndexQuery for FeatureQuery {
    fn weight(&self, _: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        Ok(Box::new(FeatureWeight(self.clone())))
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
        Ok(self.curve.explain(
            code,
            at.boost,
            (self.curve.score(code) * f64::from(at.boost)) as Score,
        ))
    }
}

struct FeatureWeight(FeatureQuery);

impl Weight for FeatureWeight {
    fn scorer(&self, segment: &SegmentReader, boost: Score) -> tantivy::Result<Box<dyn Scorer>> {
        Ok(Box::new(self.0.open(segment, boost).map_err(|error| {
            TantivyError::InternalError(error.to_string())
        })?))
    }

    fn explain(
        &self,
        segment: &SegmentReader,
        doc: DocId,
    ) -> tantivy::Result<tantivy::query::Explanation> {
        score_only(self, segment, doc)
    }
}

struct FeatureScorer {
    cursor: Cursor,
    curve: Arc<dyn Curve>,
    boost: f64,
    /// Whether it returns the bound of a value instead of its score.
    estimates: bool,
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
        let score = if self.estimates {
            self.curve.bound(code, code)
        } else {
            self.curve.score(code)
        };
        (score * self.boost) as Score
    }
}
