//! Finds the terms that an automaton accepts, and their documents.

use super::TermAutomaton;
use super::bitset::SharedBitSet;
use super::determinize::{STEPS_MAX, too_complex};
use crate::expansions::{ExpansionKey, Expansions};
use crate::explain::Explain;
use crate::query::{Built, QueryContext, constant};
use crate::term_search::SegmentTerms;
use std::collections::{BTreeSet, HashMap};
use std::fmt;
use std::ops::ControlFlow;
use std::sync::Arc;
use tandem_common::{Result, budget};
use tandem_index::columns::{BLOCK, CachedMatches};
use tandem_index::schema::name_in;
use tandem_index::searcher::ShardSearcher;
use tantivy::postings::BlockSegmentPostings;
use tantivy::query::doc_predicate_query::{DocPredicateQuery, FunctionPredicate};
use tantivy::query::{
    ConstScorer, EnableScoring, Explanation, Query as IndexQuery, Scorer, Weight,
};
use tantivy::schema::{Field, IndexRecordOption};
use tantivy::{DocId, DocSet as _, Score, SegmentReader, TantivyError, Term};

/// The total step limit for all automata of one query.
const QUERY_STEPS_MAX: usize = 4 * STEPS_MAX;

/// The number of documents in a full block of postings.
const POSTINGS_BLOCK: u32 = 128;

/// With at most this many terms, testing them all costs little, and doc values save reading long
/// postings.
const COLUMN_TERMS_MAX: usize = 1_000;

/// Testing a term of the doc values costs as much as reading this many postings. A pattern may
/// match those of every document.
const POSTINGS_PER_TERM_TEST: usize = 32;

/// Caches the automata of one query, because a query string needs the same automaton for each of
/// its fields.
#[derive(Default)]
pub(crate) struct Automata {
    by_key: HashMap<String, Result<Arc<TermAutomaton>>>,
    steps: usize,
}

impl Automata {
    /// Fails if the pattern is too complex, on its own or together with the query's earlier
    /// patterns.
    pub(in crate::query) fn get(
        &mut self,
        key: String,
        build: impl FnOnce() -> Result<TermAutomaton>,
    ) -> Result<Arc<TermAutomaton>> {
        let build = || {
            let automaton = if self.steps < QUERY_STEPS_MAX {
                build()
            } else {
                Err(too_complex("the steps that the query has left"))
            };
            self.steps += automaton
                .as_ref()
                .map_or(STEPS_MAX, |automaton| automaton.dfa.steps);
            automaton.map(Arc::new)
        };
        self.by_key.entry(key).or_insert_with(build).clone()
    }
}

/// Every hit scores 1.
#[derive(Clone)]
pub(crate) struct AutomatonQuery {
    pub(crate) field: Field,
    pub(crate) automaton: Arc<TermAutomaton>,
    /// Identifies the automaton in the keys of caches.
    pub(crate) key: Arc<str>,
    shard: Arc<ShardSearcher>,
    expansions: Expansions,
}

impl AutomatonQuery {
    pub(crate) fn new(
        context: &QueryContext<'_>,
        field: Field,
        automaton: Arc<TermAutomaton>,
    ) -> Self {
        let key = format!("{automaton:?}").into();
        AutomatonQuery {
            field,
            automaton,
            key,
            shard: Arc::new(context.shard.clone()),
            expansions: context.expansions.clone(),
        }
    }

    /// The first `limit` terms that match, in the order of the dictionary.
    pub(crate) fn terms(&self, limit: usize) -> tantivy::Result<Vec<Term>> {
        let key = ExpansionKey::PatternTerms {
            field: self.field,
            pattern: Arc::clone(&self.key),
            limit,
        };
        self.expansions
            .terms(&self.shard, key, || self.find_terms(limit))
    }

    fn find_terms(&self, limit: usize) -> tantivy::Result<Vec<Term>> {
        let mut texts = BTreeSet::new();
        for (segment, view) in self
            .shard
            .searcher
            .segment_readers()
            .iter()
            .zip(self.shard.views())
        {
            let terms = SegmentTerms::open(segment, view, self.field)?;
            let mut found = 0;
            terms.matching(&self.automaton, &mut |term, info| {
                if self.shard.shows_term(segment, &terms.index, info) {
                    texts.insert(String::from_utf8_lossy(term).into_owned());
                    found += 1;
                }
                Ok(if found < limit {
                    ControlFlow::Continue(())
                } else {
                    ControlFlow::Break(())
                })
            })?;
        }
        Ok(texts
            .iter()
            .take(limit)
            .map(|text| Term::from_field_text(self.field, text))
            .collect())
    }

    /// Returns the matches in a segment, deleted documents included. A request computes them once.
    pub(crate) fn matches(&self, segment: &SegmentReader) -> tantivy::Result<Arc<CachedMatches>> {
        let key = ExpansionKey::PatternMatches {
            field: self.field,
            pattern: Arc::clone(&self.key),
            segment: segment.segment_id(),
        };
        let bytes = |matches: &CachedMatches| size_of_val(matches.blocks.as_slice());
        self.expansions
            .get::<CachedMatches, TantivyError>(&self.shard, key, bytes, || {
                self.find_matches(segment)
            })
    }

    /// Whether [`AutomatonQuery::matches`] is faster than testing every term of the field's doc
    /// values.
    pub(crate) fn has_fast_infix_search(&self, segment: &SegmentReader) -> tantivy::Result<bool> {
        let view = self.shard.view(segment);
        let terms = SegmentTerms::open(segment, &view, self.field)?;
        let has_many_terms = terms.index.num_terms()
            > COLUMN_TERMS_MAX.max(segment.max_doc() as usize / POSTINGS_PER_TERM_TEST);
        Ok(self.automaton.infix_syntax.is_some() && has_many_terms && terms.request_list()?)
    }

    fn find_matches(&self, segment: &SegmentReader) -> tantivy::Result<CachedMatches> {
        let view = self.shard.view(segment);
        let terms = SegmentTerms::open(segment, &view, self.field)?;
        let mut blocks = vec![[0_u64; BLOCK / 64]; (segment.max_doc() as usize).div_ceil(BLOCK)];
        let words = blocks.as_flattened_mut();
        let mut postings = BlockSegmentPostings::empty();
        let mut is_open = false;
        terms.matching(&self.automaton, &mut |_, info| {
            // Most terms are rare, and opening a cursor would cost more than reading them.
            if is_open && info.doc_freq < POSTINGS_BLOCK {
                terms
                    .index
                    .reset_block_postings_from_terminfo(info, &mut postings)?;
            } else {
                postings = terms
                    .index
                    .read_block_postings_from_terminfo(info, IndexRecordOption::Basic)?;
                is_open = true;
            }
            for block in 0..info.doc_freq.div_ceil(POSTINGS_BLOCK) {
                budget::spend(4);
                if block > 0 {
                    postings.advance();
                }
                postings
                    .docs()
                    .iter()
                    .for_each(|doc| words[*doc as usize / 64] |= 1 << (doc % 64));
            }
            Ok(ControlFlow::Continue(()))
        })?;
        let count = words.iter().map(|word| word.count_ones()).sum();
        Ok(CachedMatches { blocks, count })
    }
}

impl fmt::Debug for AutomatonQuery {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "AutomatonQuery({:?}, {})", self.field, self.key)
    }
}

impl IndexQuery for AutomatonQuery {
    fn weight(&self, _scoring: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        Ok(Box::new(AutomatonWeight(self.clone())))
    }
}

struct AutomatonWeight(AutomatonQuery);

impl Weight for AutomatonWeight {
    fn scorer(&self, segment: &SegmentReader, boost: Score) -> tantivy::Result<Box<dyn Scorer>> {
        Ok(Box::new(ConstScorer::new(
            SharedBitSet::new(self.0.matches(segment)?),
            boost,
        )))
    }

    fn explain(&self, segment: &SegmentReader, doc: DocId) -> tantivy::Result<Explanation> {
        if SharedBitSet::new(self.0.matches(segment)?).seek(doc) != doc {
            return Err(TantivyError::InvalidArgument(format!(
                "Document #({doc}) does not match"
            )));
        }
        Ok(Explanation::new("AutomatonScorer", 1.0))
    }
}

impl Explain for AutomatonQuery {
    fn describe(&self, shard: &ShardSearcher) -> String {
        format!("{}:{}", shard.schema.path(self.field), self.automaton)
    }
}

/// Matches documents with a value that `fits`, in a field that has only doc values.
pub(in crate::query) fn column_query(
    path: &str,
    fits: impl Fn(&[u8]) -> bool + Send + Sync + 'static,
) -> Built {
    let path = path.to_owned();
    let predicate = move |segment: &SegmentReader| {
        let column = segment
            .fast_fields()
            .str(&name_in(segment.schema(), &path))?;
        let mut fitting = Vec::new();
        if let Some(column) = &column {
            let mut terms = column.dictionary().stream()?;
            while terms.advance() {
                budget::tick();
                fitting.push(fits(terms.key()));
            }
        }
        Ok(move |doc: u32| {
            column.as_ref().is_some_and(|column| {
                column
                    .term_ords(doc)
                    .any(|ord| fitting.get(ord as usize) == Some(&true))
            })
        })
    };
    constant(Box::new(DocPredicateQuery::from(FunctionPredicate::from(
        predicate,
    ))))
}

#[cfg(test)]
mod tests {
    use super::super::RegexpOptions;
    use super::*;

    #[test]
    fn a_query_caches_its_automata_and_enforces_its_budget() {
        let mut automata = Automata {
            steps: QUERY_STEPS_MAX - 1,
            ..Automata::default()
        };
        let mut get = |pattern: &str| {
            automata.get(pattern.to_owned(), || {
                TermAutomaton::regexp(pattern, RegexpOptions::default())
            })
        };
        assert!(Arc::ptr_eq(&get("a.*").unwrap(), &get("a.*").unwrap()));
        assert!(get("b.*").is_err());
    }
}
