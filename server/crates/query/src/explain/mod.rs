//! Describes a built query in Lucene's notation, and explains the score that it gives a document.
//!
//! - *What it is*: a walk over the tantivy query tree. A query type takes part by implementing
//!   [`Explain`].
//! - *Types to know*: [`Explanation`], [`Explainer`].
//! - **Invariants**: whether a query matches, and its score, come from the scorer that a search
//!   would use. As in Lucene, boosts are passed down to the leaves.
//! - *How it fails*: as a search with the same query does.
//! - *How it is tested*: the scenarios `search/explain.yaml` and `search/validate.yaml`.

mod compound;
mod explanation;
mod leaves;
mod requests;
mod similarity;

pub(crate) use explanation::{Explanation, java_float};
pub use requests::{describe_query, explain_document};

use super::index_error;
use super::query::{self, QueryContext};
use crate::term_queries;
use std::fmt;
use tandem_common::{Error, Result, budget};
use tandem_index::searcher::ShardSearcher;
use tantivy::query::{self as library, Bm25StatisticsProvider, EnableScoring, Query as IndexQuery};
use tantivy::{DocId, DocSet, Score, SegmentReader};

/// A query that can be described and explained.
pub(crate) trait Explain: IndexQuery {
    /// Returns the query as Lucene prints it.
    fn describe(&self, shard: &ShardSearcher) -> String;

    /// Explains the score of a document, or why it does not match. By default the query's `Weight`
    /// does.
    fn explain(&self, at: Explainer<'_>) -> Result<Explanation> {
        at.by_weight(&*self.box_clone())
    }
}

type Downcast = fn(&dyn IndexQuery) -> Option<&dyn Explain>;

fn downcast<T: Explain>(query: &dyn IndexQuery) -> Option<&dyn Explain> {
    query.downcast_ref::<T>().map(|query| query as &dyn Explain)
}

/// The implementations of [`Explain`].
const TYPES: &[Downcast] = &[
    downcast::<library::AllQuery>,
    downcast::<library::BooleanQuery>,
    downcast::<library::EmptyQuery>,
    downcast::<library::ExistsQuery>,
    downcast::<term_queries::PhraseQuery>,
    downcast::<term_queries::TermQuery>,
    downcast::<term_queries::TermSetQuery>,
    downcast::<query::join::BlockJoinQuery>,
    downcast::<query::join::JoinQuery>,
    downcast::<query::Between>,
    downcast::<query::Boosted>,
    downcast::<query::ColumnRanges>,
    downcast::<query::Constant>,
    downcast::<query::DisMax>,
    downcast::<query::Excluded>,
    downcast::<query::FieldScored>,
    downcast::<query::Fitting>,
    downcast::<query::Rescored>,
    downcast::<query::SynonymQuery>,
    downcast::<query::scoring::FeatureQuery>,
    downcast::<query::scoring::FormulaQuery>,
    downcast::<query::automaton::AutomatonQuery>,
    downcast::<query::combined_fields::CombinedTerm>,
    downcast::<query::positional::PositionalQuery>,
];

fn explainable(query: &dyn IndexQuery) -> Option<&dyn Explain> {
    TYPES.iter().find_map(|downcast| downcast(query))
}

/// Returns a query as Lucene prints it, or the name of its type if it does not implement
/// [`Explain`].
pub(crate) fn describe(shard: &ShardSearcher, query: &dyn IndexQuery) -> String {
    budget::tick();
    match explainable(query) {
        Some(query) => query.describe(shard),
        None => type_name(query),
    }
}

/// Returns the first word of a query's `Debug` text, without printing its terms and clauses.
pub(crate) fn type_name(query: &dyn IndexQuery) -> String {
    struct FirstWord(String);
    impl fmt::Write for FirstWord {
        fn write_str(&mut self, text: &str) -> fmt::Result {
            let end = text.find(|letter: char| !letter.is_alphanumeric());
            self.0.push_str(text.split_at(end.unwrap_or(text.len())).0);
            if end.is_some() {
                Err(fmt::Error)
            } else {
                Ok(())
            }
        }
    }
    let mut word = FirstWord(String::new());
    // The error ends the printing after that word.
    let _ = fmt::write(&mut word, format_args!("{query:?}"));
    word.0
}

/// Explains the score of one document.
pub(crate) fn explain(
    context: &QueryContext<'_>,
    query: &dyn IndexQuery,
    segment: u32,
    doc: DocId,
) -> Result<Explanation> {
    let shard = context.shard;
    let unknown = || Error::internal(format!("the searcher has no segment [{segment}]"));
    let segment = shard
        .searcher
        .segment_readers()
        .get(segment as usize)
        .ok_or_else(unknown)?;
    let explanation = Explainer {
        shard,
        segment,
        doc,
        boost: 1.0,
        statistics: &shard.searcher,
    }
    .explain(query)?;
    context.failure.check()?;
    Ok(explanation)
}

/// The document to explain, and what the enclosing queries pass down.
#[derive(Clone, Copy)]
pub(crate) struct Explainer<'e> {
    pub(crate) shard: &'e ShardSearcher,
    pub(crate) segment: &'e SegmentReader,
    pub(crate) doc: DocId,
    pub(crate) boost: Score,
    pub(crate) statistics: &'e dyn Bm25StatisticsProvider,
}

impl<'e> Explainer<'e> {
    pub(crate) fn explain(self, query: &dyn IndexQuery) -> Result<Explanation> {
        budget::spend(64);
        explainable(query).map_or_else(
            || self.by_weight(query),
            |query| Explain::explain(query, self),
        )
    }

    pub(crate) fn scoring(self) -> EnableScoring<'e> {
        EnableScoring::enabled_from_statistics_provider(self.statistics, &self.shard.searcher)
    }

    /// Returns the document's score, or `None` if it does not match.
    pub(crate) fn score(self, query: &dyn IndexQuery) -> Result<Option<Score>> {
        let mut scorer = query
            .weight(self.scoring())
            .and_then(|weight| weight.scorer(self.segment, self.boost))
            .map_err(index_error)?;
        Ok(reaches(&mut scorer, self.doc).then(|| scorer.score()))
    }

    pub(crate) fn matches(self, query: &dyn IndexQuery) -> Result<bool> {
        let weight = query
            .weight(EnableScoring::disabled_from_searcher(&self.shard.searcher))
            .map_err(index_error)?;
        Ok(reaches(
            &mut weight.scorer(self.segment, 1.0).map_err(index_error)?,
            self.doc,
        ))
    }

    /// Explains a query, printed as `text`, whose matches all score the boost.
    fn constant(self, query: &dyn IndexQuery, text: &str) -> Result<Explanation> {
        Ok(match self.matches(query)? {
            true if self.boost == 1.0 => Explanation::new(1.0, text),
            true => Explanation::new(self.boost, format!("{text}^{}", java_float(self.boost))),
            false => self.miss(text),
        })
    }

    /// Says that the query printed as `text` does not match.
    pub(crate) fn miss(self, text: &str) -> Explanation {
        Explanation::miss(format!("{text} doesn't match id {}", self.doc))
    }

    fn by_weight(self, query: &dyn IndexQuery) -> Result<Explanation> {
        let Some(score) = self.score(query)? else {
            return Ok(self.miss(&describe(self.shard, query)));
        };
        let own = self.unboosted_by_weight(query)?;
        if self.boost == 1.0 {
            return Ok(own);
        }
        Ok(Explanation::new(score, "product of:")
            .with([Explanation::new(self.boost, "boost"), own]))
    }

    /// The document must match.
    fn unboosted_by_weight(self, query: &dyn IndexQuery) -> Result<Explanation> {
        let own = query
            .weight(self.scoring())
            .and_then(|weight| weight.explain(self.segment, self.doc))
            .map_err(index_error)?;
        Ok(Explanation::of_library(&own))
    }
}

/// Advances `docs` to `doc` unless it is past it, and returns whether it contains `doc`.
pub(crate) fn reaches(docs: &mut Box<dyn library::Scorer>, doc: DocId) -> bool {
    let current = docs.doc();
    doc == if current < doc {
        docs.seek(doc)
    } else {
        current
    }
}

/// Implements `Weight::explain` for a query whose details come from [`Explain`].
pub(crate) fn score_only(
    weight: &dyn library::Weight,
    segment: &SegmentReader,
    doc: DocId,
) -> tantivy::Result<library::Explanation> {
    let mut scorer = weight.scorer(segment, 1.0)?;
    if !reaches(&mut scorer, doc) {
        return Err(tantivy::TantivyError::InvalidArgument(format!(
            "document [{doc}] does not match"
        )));
    }
    Ok(library::Explanation::new("score", scorer.score()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Clone)]
    struct Endless;

    impl fmt::Debug for Endless {
        fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
            ["End", "less(", "term"]
                .iter()
                .try_for_each(|part| out.write_str(part))?;
            panic!("the whole query is printed")
        }
    }

    impl IndexQuery for Endless {
        fn weight(&self, _: EnableScoring<'_>) -> tantivy::Result<Box<dyn library::Weight>> {
            Ok(Box::new(library::EmptyWeight))
        }
    }

    #[test]
    fn a_query_is_not_printed_to_name_its_type() {
        assert_eq!(type_name(&Endless), "Endless");
    }
}
