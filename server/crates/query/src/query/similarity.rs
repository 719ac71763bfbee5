//! Scores of fields that have a similarity of their own.
//!
//! tantivy has only BM25 with fixed parameters. The term frequency is recovered from its score,
//! since everything else in the formula is known, and is then fed into the field's similarity.

use super::scripted_similarity::ScriptedSimilarity;
use super::text::term_counts;
use super::transparent::Boosted;
use super::{Built, QueryContext, constant};
use std::sync::Arc;
use tandem_analysis::{Model, Similarity, WordStatistics};
use tandem_index::norms::Norms;
use tandem_mapping::{FieldType, LeafField};
use tantivy::query::{EnableScoring, Explanation, Query as IndexQuery, Scorer, Weight};
use tantivy::schema::Field;
use tantivy::{DocId, DocSet, Score, SegmentReader, Term};

/// tantivy's BM25 parameters.
const K1: Score = 1.2;
const B: Score = 0.75;

/// tantivy's BM25 has a factor of k1 + 1, which OpenSearch 3 dropped.
pub(crate) const WITHOUT_K1_PLUS_1: Score = 1.0 / 2.2;

/// What computes the score of a term from its statistics.
#[derive(Clone, Debug)]
pub(crate) enum TermScoring {
    Model(Model),
    Scripted(Arc<ScriptedSimilarity>),
}

impl TermScoring {
    /// Returns `None` if every match in the field scores 1.
    pub(super) fn of(context: &QueryContext<'_>, leaf: &LeafField, field: Field) -> Option<Self> {
        match context
            .shard
            .similarities
            .of(leaf.options().similarity.as_deref())
        {
            Similarity::Boolean => None,
            _ if is_constant(context, leaf) => None,
            Similarity::Model(model) => Some(TermScoring::Model(model)),
            Similarity::Scripted(scripts) => Some(TermScoring::Scripted(Arc::new(
                ScriptedSimilarity::new(context, scripts, field),
            ))),
        }
    }

    /// Whether it needs the total term frequency.
    pub(super) fn needs_occurrences(&self) -> bool {
        !matches!(self, TermScoring::Model(model) if !model.needs_occurrences())
    }

    /// Returns an upper bound on [`TermScoring::score`]. It is infinite for any model but BM25.
    pub(super) fn max_score(&self, words: &[WordStatistics], boost: Score) -> Score {
        /// Allows for rounding.
        const MARGIN: Score = 1.000_01;
        match self {
            TermScoring::Model(Model::Bm25 { .. }) => {
                self.score(words, f32::MAX.into(), 0.0, boost).max(0.0) * MARGIN
            }
            _ => Score::INFINITY,
        }
    }

    /// Scores terms that occur together `frequency` times in a field of `length` tokens.
    pub(super) fn score(
        &self,
        words: &[WordStatistics],
        frequency: f64,
        length: f64,
        boost: Score,
    ) -> Score {
        match self {
            TermScoring::Model(model) => {
                boost
                    * words
                        .iter()
                        .map(|word| model.score(word, frequency, length))
                        .sum::<f64>() as Score
            }
            TermScoring::Scripted(scripts) => words
                .iter()
                .map(|word| scripts.score(word, frequency, length, boost))
                .sum::<f64>() as Score,
        }
    }
}

/// Whether every matching term of this field scores 1.
pub(super) fn is_constant(context: &QueryContext<'_>, leaf: &LeafField) -> bool {
    let options = leaf.options();
    match leaf.field_type {
        FieldType::MatchOnlyText => true,
        FieldType::Keyword if !options.use_similarity => true,
        _ => context.shard.similarities.of(options.similarity.as_deref()) == Similarity::Boolean,
    }
}

/// Scores a term or phrase query with the similarity of its field.
pub(super) fn by_similarity(
    context: &QueryContext<'_>,
    leaf: &LeafField,
    terms: &[Term],
    inner: Built,
) -> Built {
    match terms
        .first()
        .map(|term| TermScoring::of(context, leaf, term.field()))
    {
        Some(None) => constant(inner),
        None if is_constant(context, leaf) => constant(inner),
        None | Some(Some(TermScoring::Model(Model::DEFAULT))) => by_bm25(inner),
        Some(Some(model)) => {
            let counted = |term: &Term| {
                (
                    term.clone(),
                    term_counts(context, term, &model).map_or(0, |counts| counts.occurrences),
                )
            };
            Box::new(Rescored {
                inner: Arc::from(inner),
                terms: terms.iter().map(counted).collect(),
                model,
            })
        }
    }
}

/// Scores a term or phrase query with the default BM25.
pub(super) fn by_bm25(inner: Built) -> Built {
    Boosted::of(inner, WITHOUT_K1_PLUS_1)
}

/// The value that tantivy's BM25 adds to the frequency in the denominator. `length` is the field
/// length divided by the average.
fn damping(length: Score) -> Score {
    K1 * (1.0 - B + B * length)
}

/// Returns the norms of a field, or a length of 1 for every document if it has none.
pub(crate) fn norms(reader: &SegmentReader, field: Field) -> tantivy::Result<Norms> {
    Ok(Norms::open(reader, field)?)
}

#[derive(Clone, Debug)]
pub(crate) struct Rescored {
    pub(crate) inner: Arc<dyn IndexQuery>,
    /// Each term with its total term frequency, if the similarity needs that.
    terms: Arc<[(Term, u64)]>,
    pub(crate) model: TermScoring,
}

impl IndexQuery for Rescored {
    fn weight(&self, scoring: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        let inner = self.inner.weight(scoring)?;
        let (
            EnableScoring::Enabled {
                statistics_provider,
                ..
            },
            Some((first, _)),
        ) = (scoring, self.terms.first())
        else {
            return Ok(inner);
        };
        let documents = statistics_provider.total_num_docs()?;
        let tokens = statistics_provider.total_num_tokens(first.field())?;
        let word = |(term, occurrences): &(Term, u64)| {
            Ok(WordStatistics::new(
                documents,
                statistics_provider.doc_freq(term)?,
                *occurrences,
                tokens,
            ))
        };
        let words = self
            .terms
            .iter()
            .map(word)
            .collect::<tantivy::Result<_>>()?;
        let average_length = tokens as Score / documents as Score;
        Ok(Box::new(RescoredWeight {
            inner,
            first: first.clone(),
            average_length,
            words,
            model: self.model.clone(),
        }))
    }

    fn query_terms<'a>(&'a self, visitor: &mut dyn FnMut(&'a Term, bool)) {
        self.inner.query_terms(visitor);
    }
}

struct RescoredWeight {
    inner: Box<dyn Weight>,
    first: Term,
    average_length: Score,
    words: Arc<[WordStatistics]>,
    model: TermScoring,
}

impl Weight for RescoredWeight {
    fn scorer(&self, reader: &SegmentReader, boost: Score) -> tantivy::Result<Box<dyn Scorer>> {
        Ok(Box::new(RescoredScorer {
            inner: self.inner.scorer(reader, 1.0)?,
            lengths: norms(reader, self.first.field())?,
            average_length: self.average_length,
            rarity: self.words.iter().map(|word| word.idf() as Score).sum(),
            words: Arc::clone(&self.words),
            boost,
            model: self.model.clone(),
        }))
    }

    fn explain(&self, reader: &SegmentReader, doc: DocId) -> tantivy::Result<Explanation> {
        self.inner.explain(reader, doc)
    }
}

struct RescoredScorer {
    inner: Box<dyn Scorer>,
    lengths: Norms,
    average_length: Score,
    /// The limit of the BM25 score as the term frequency grows.
    rarity: Score,
    words: Arc<[WordStatistics]>,
    boost: Score,
    model: TermScoring,
}

impl DocSet for RescoredScorer {
    fn advance(&mut self) -> DocId {
        self.inner.advance()
    }

    fn seek(&mut self, target: DocId) -> DocId {
        self.inner.seek(target)
    }

    fn doc(&self) -> DocId {
        self.inner.doc()
    }

    fn size_hint(&self) -> u32 {
        self.inner.size_hint()
    }
}

impl Scorer for RescoredScorer {
    fn score(&mut self) -> Score {
        let length = self.lengths.fieldnorm(self.doc()) as Score;
        // The share is frequency / (frequency + damping).
        let share = self.inner.score() * WITHOUT_K1_PLUS_1 / self.rarity;
        let frequency =
            damping(length / self.average_length) * share / (1.0 - share).max(Score::EPSILON);
        // The frequency is an integer. Rounding keeps equal scores equal.
        let frequency = f64::from(frequency.round().max(1.0));
        let length = f64::from(length);
        self.model.score(&self.words, frequency, length, self.boost)
    }
}
