//! Runs a [`Source`] as a tantivy query, and scores its spans.

use super::matcher::Matcher;
use super::postings::UnionPostings;
use super::source::{Operator, Source, Span};
use super::weights::TermWeights;
use crate::explain::{self, Explain, Explainer};
use crate::failure::Failure;
use crate::index_error;
use crate::query::QueryContext;
use crate::query::similarity::norms;
use std::fmt;
use std::ops::Range;
use std::sync::Arc;
use tandem_common::{Result, budget};
use tandem_index::norms::Norms;
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::LeafField;
use tantivy::fastfield::AliveBitSet;
use tantivy::query::{EnableScoring, Explanation, Query as IndexQuery, Scorer, Weight};
use tantivy::schema::Field;
use tantivy::{DocId, DocSet, Score, SegmentReader, TERMINATED, TantivyError, Term};

/// A phrase, span or intervals query. It is displayed in Lucene's notation.
#[derive(Clone)]
pub(crate) struct PositionalQuery {
    /// The field whose norms it is scored with.
    pub(crate) field: Field,
    /// The prefix that the last word of a phrase prefix query was expanded from.
    pub(crate) prefix: Option<String>,
    source: Arc<Source>,
    /// `None` for intervals, whose score depends on their frequency alone.
    weights: Option<TermWeights>,
    description: Arc<str>,
    failure: Failure,
    /// Whether deleted documents must be skipped, because an error from an intervals script could
    /// reveal them.
    hides_documents: bool,
}

/// The second phase of a match: returns the score of a candidate, or `None` if it does not match.
/// Call it in doc id order.
pub(crate) type Verifier = Box<dyn FnMut(DocId) -> Option<Score>>;

/// The alternative terms at each offset of a phrase.
type Slots<'t> = Vec<(usize, &'t [Term])>;

impl PositionalQuery {
    pub(super) fn new(
        context: &QueryContext<'_>,
        field: Field,
        source: Source,
        weights: Option<TermWeights>,
        description: &str,
    ) -> Self {
        PositionalQuery {
            field,
            prefix: None,
            source: Arc::new(source),
            weights,
            description: description.into(),
            failure: context.failure.clone(),
            hides_documents: context.shard.hides_documents(),
        }
    }

    /// Creates a phrase of terms at offsets. Terms at the same offset are alternatives; as in
    /// Lucene, one that is given twice counts twice.
    pub(in crate::query) fn of_phrase(
        context: &QueryContext<'_>,
        (leaf, field): (&LeafField, Field),
        mut terms: Vec<(usize, Term)>,
        slop: u32,
    ) -> Result<Self> {
        let weights = TermWeights::of(context, leaf, field, terms.iter().map(|(_, term)| term))?;
        terms.sort();
        let slot = |stacked: &[(usize, Term)]| {
            (
                stacked[0].0,
                Source::terms(
                    stacked
                        .iter()
                        .map(|(_, term)| term.clone())
                        .collect::<Vec<_>>(),
                ),
            )
        };
        let (offsets, slots): (Vec<_>, Vec<_>) = terms
            .chunk_by(|one, next| one.0 == next.0)
            .map(slot)
            .unzip();
        let source = Operator::Phrase { offsets, slop }.of(slots);
        let description = format!("{}:{}", leaf.path, source.describe());
        Ok(Self::new(
            context,
            field,
            source,
            Some(weights),
            &description,
        ))
    }

    pub(crate) fn is_intervals(&self) -> bool {
        self.weights.is_none()
    }

    /// Returns the terms and the slop of a phrase.
    pub(crate) fn phrase(&self) -> Option<(Slots<'_>, u32)> {
        let Operator::Phrase { offsets, slop } = &self.source.operator else {
            return None;
        };
        Some((
            offsets
                .iter()
                .copied()
                .zip(self.source.inputs.iter().map(Source::own_terms))
                .collect(),
            *slop,
        ))
    }

    /// Returns the position ranges of the matches in a text, given the positions of each term in
    /// it.
    pub(crate) fn spans(&self, positions: &dyn Fn(&Term) -> Vec<u32>) -> Vec<Range<u32>> {
        let mut leaves = Vec::new();
        let mut spans = Vec::new();
        let mut matcher = Matcher::new(&self.source, &mut leaves, &self.failure);
        let mut read = |leaf: usize, out: &mut Vec<Span>| {
            out.extend(leaves[leaf].iter().flat_map(positions).map(Span::at));
            out.sort_unstable_by_key(|span| span.start);
        };
        matcher.find(&mut read, &mut spans);
        spans
            .iter()
            .map(|span| span.start as u32..u32::try_from(span.end).unwrap_or(u32::MAX))
            .collect()
    }

    /// Returns an upper bound on its scores, which may be infinite.
    pub(crate) fn max_score(&self, boost: Score) -> Score {
        self.weights
            .as_ref()
            .map_or(boost, |weights| weights.max_score(boost))
    }

    /// Unlike a scorer, a verifier does not go on to the next match if a document has none.
    ///
    /// # Errors
    /// The index cannot be read.
    pub(crate) fn verifier(&self, reader: &SegmentReader, boost: Score) -> Result<Verifier> {
        let mut scorer = self.open_unpositioned(reader, boost).map_err(index_error)?;
        Ok(Box::new(move |doc| {
            scorer.doc = doc;
            scorer.find_spans(doc).then(|| scorer.score())
        }))
    }

    fn open(
        &self,
        reader: &SegmentReader,
        boost: Score,
        first: DocId,
    ) -> tantivy::Result<PositionalScorer> {
        let mut scorer = self.open_unpositioned(reader, boost)?;
        scorer.find_from(first);
        Ok(scorer)
    }

    fn open_unpositioned(
        &self,
        reader: &SegmentReader,
        boost: Score,
    ) -> tantivy::Result<PositionalScorer> {
        let mut leaves = Vec::new();
        let mut matcher = Matcher::new(&self.source, &mut leaves, &self.failure);
        let postings = leaves
            .iter()
            .map(|terms| UnionPostings::open(reader, terms))
            .collect::<tantivy::Result<Vec<_>>>()?;
        Ok(PositionalScorer {
            cost: matcher.plan(&postings).min(reader.max_doc()),
            matcher,
            postings,
            spans: Vec::new(),
            doc: 0,
            weights: self.weights.clone(),
            least_length: self.source.least_length(),
            norms: norms(reader, self.field)?,
            visible: if self.hides_documents {
                reader.alive_bitset().cloned()
            } else {
                None
            },
            boost,
        })
    }
}

impl fmt::Display for PositionalQuery {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.description)
    }
}

impl fmt::Debug for PositionalQuery {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.description)
    }
}

impl IndexQuery for PositionalQuery {
    fn weight(&self, _scoring: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        Ok(Box::new(self.clone()))
    }

    fn query_terms<'a>(&'a self, visitor: &mut dyn FnMut(&'a Term, bool)) {
        self.source.visit_terms(&mut |term| visitor(term, true));
    }
}

impl Weight for PositionalQuery {
    fn scorer(&self, reader: &SegmentReader, boost: Score) -> tantivy::Result<Box<dyn Scorer>> {
        Ok(Box::new(self.open(reader, boost, 0)?))
    }

    fn explain(&self, reader: &SegmentReader, doc: DocId) -> tantivy::Result<Explanation> {
        let mut scorer = self.open(reader, 1.0, doc)?;
        if scorer.doc != doc {
            return Err(TantivyError::InvalidArgument(format!(
                "document [{doc}] does not match"
            )));
        }
        Ok(Explanation::new_with_string(
            self.to_string(),
            scorer.score(),
        ))
    }
}

impl Explain for PositionalQuery {
    fn describe(&self, _shard: &ShardSearcher) -> String {
        self.to_string()
    }

    fn explain(&self, at: Explainer<'_>) -> Result<explain::Explanation> {
        use explain::Explanation;
        let mut scorer = self
            .open(at.segment, at.boost, at.doc)
            .map_err(index_error)?;
        if scorer.doc != at.doc {
            let what = if self.is_intervals() {
                "intervals"
            } else if self.phrase().is_some() {
                "terms"
            } else {
                "term"
            };
            return Ok(Explanation::miss(format!("no matching {what}")));
        }
        let score = scorer.score();
        let frequency = scorer.frequency();
        let Some(weights) = &self.weights else {
            return Ok(Explanation::new(
                score,
                "Saturation function on interval frequency, computed as w * S / (S + k) from:",
            )
            .with([
                Explanation::new(at.boost, "w, weight of this function"),
                Explanation::new(
                    1.0,
                    "k, pivot feature value that would give a score contribution equal to w/2",
                ),
                Explanation::new(
                    frequency,
                    format!("S, the sloppy frequency of the interval query {self}"),
                ),
            ]));
        };
        let Some(model) = &weights.model else {
            return Ok(Explanation::new(score, self.to_string()));
        };
        let terms: Vec<Term> = weights.terms.iter().map(|(term, _)| term.clone()).collect();
        Explainer {
            statistics: weights,
            ..at
        }
        .similarity(&self.description, &terms, model, frequency, score)
    }
}

struct PositionalScorer {
    matcher: Matcher,
    postings: Vec<UnionPostings>,
    cost: u32,
    doc: DocId,
    /// The matches in `doc`.
    spans: Vec<Span>,
    weights: Option<TermWeights>,
    least_length: i64,
    norms: Norms,
    visible: Option<AliveBitSet>,
    boost: Score,
}

impl PositionalScorer {
    fn find_from(&mut self, mut target: DocId) -> DocId {
        while target < TERMINATED {
            budget::tick();
            let candidate = self.matcher.candidate(&mut self.postings, target);
            if candidate == target
                && self
                    .visible
                    .as_ref()
                    .is_none_or(|visible| visible.is_alive(target))
                && self.find_spans(target)
            {
                break;
            }
            target = candidate.max(target + 1);
        }
        self.doc = target.min(TERMINATED);
        self.doc
    }

    /// Finds the matches in a document, and returns whether there are any.
    fn find_spans(&mut self, doc: DocId) -> bool {
        let mut read = |leaf: usize, out: &mut Vec<Span>| {
            out.extend(
                self.postings[leaf]
                    .positions(doc)
                    .iter()
                    .copied()
                    .map(Span::at),
            )
        };
        self.matcher.find(&mut read, &mut self.spans);
        !self.spans.is_empty()
    }

    /// Returns the sloppy frequency: the number of matches, where a loose match counts as less
    /// than 1.
    fn frequency(&self) -> f32 {
        let slack = |span: &Span| {
            if self.weights.is_some() {
                span.slack
            } else {
                (span.length() - self.least_length).max(0)
            }
        };
        self.spans
            .iter()
            .map(|span| 1.0 / (1.0 + slack(span) as f32))
            .sum()
    }
}

impl DocSet for PositionalScorer {
    fn advance(&mut self) -> DocId {
        self.find_from(self.doc + 1)
    }

    fn seek(&mut self, target: DocId) -> DocId {
        if target > self.doc {
            self.find_from(target)
        } else {
            self.doc
        }
    }

    fn doc(&self) -> DocId {
        self.doc
    }

    fn size_hint(&self) -> u32 {
        self.cost
    }
}

impl Scorer for PositionalScorer {
    fn score(&mut self) -> Score {
        match &self.weights {
            Some(weights) => {
                weights.score(self.frequency(), self.norms.fieldnorm(self.doc), self.boost)
            }
            None => self.boost * (1.0 - 1.0 / (1.0 + self.frequency())),
        }
    }
}
