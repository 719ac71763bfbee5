//! Finds the terms that an automaton accepts, and their documents.

use super::TermAutomaton;
use super::determinize::{STEPS_MAX, too_complex};
use crate::explain::Explain;
use crate::query::{Built, constant};
use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use tandem_common::{Result, budget};
use tandem_index::schema::name_in;
use tandem_index::searcher::ShardSearcher;
use tantivy::query::doc_predicate_query::{DocPredicateQuery, FunctionPredicate};
use tantivy::query::{AutomatonWeight, EnableScoring, Query as IndexQuery, Weight};
use tantivy::schema::Field;
use tantivy::{SegmentReader, Term};

/// The total step limit for all automata of one query.
const QUERY_STEPS_MAX: usize = 4 * STEPS_MAX;

/// Caches the automata of one query, because a query string needs the same automaton for each of its fields.
#[derive(Default)]
pub(crate) struct Automata {
    by_key: HashMap<String, Result<Arc<TermAutomaton>>>,
    steps: usize,
}

impl Automata {
    /// Fails if the pattern is too complex, on its own or together with the query's earlier patterns.
    pub(in crate::query) fn get(&mut self, key: String, build: impl FnOnce() -> Result<TermAutomaton>) -> Result<Arc<TermAutomaton>> {
        let build = || {
            let automaton = if self.steps < QUERY_STEPS_MAX { build() } else { Err(too_complex("the steps that the query has left")) };
            self.steps += automaton.as_ref().map_or(STEPS_MAX, |automaton| automaton.dfa.steps);
            automaton.map(Arc::new)
        };
        self.by_key.entry(key).or_insert_with(build).clone()
    }
}

/// Every hit scores 1.
#[derive(Clone, Debug)]
pub(crate) struct AutomatonQuery {
    pub(crate) field: Field,
    pub(crate) automaton: Arc<TermAutomaton>,
}

impl AutomatonQuery {
    /// The first `limit` terms that match, in the order of the dictionary.
    pub(crate) fn terms(&self, shard: &ShardSearcher, limit: usize) -> tantivy::Result<Vec<Term>> {
        let mut terms = BTreeSet::new();
        for segment in shard.searcher.segment_readers() {
            let index = segment.inverted_index(self.field)?;
            let mut stream = index.terms().search(&*self.automaton).into_stream()?;
            let mut found = 0;
            while found < limit && stream.advance() {
                if shard.shows_term(segment, &index, stream.value()) {
                    terms.insert(String::from_utf8_lossy(stream.key()).into_owned());
                    found += 1;
                }
            }
        }
        Ok(terms.iter().take(limit).map(|text| Term::from_field_text(self.field, text)).collect())
    }
}

impl IndexQuery for AutomatonQuery {
    fn weight(&self, _scoring: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        Ok(Box::new(AutomatonWeight::<TermAutomaton>::new(self.field, Arc::clone(&self.automaton))))
    }
}

impl Explain for AutomatonQuery {
    fn describe(&self, shard: &ShardSearcher) -> String {
        format!("{}:{}", shard.schema.path(self.field), self.automaton)
    }
}

/// Matches documents with a value that `fits`, in a field that has only doc values.
pub(in crate::query) fn column_query(path: &str, fits: impl Fn(&[u8]) -> bool + Send + Sync + 'static) -> Built {
    let path = path.to_owned();
    let predicate = move |segment: &SegmentReader| {
        let column = segment.fast_fields().str(&name_in(segment.schema(), &path))?;
        let mut fitting = Vec::new();
        if let Some(column) = &column {
            let mut terms = column.dictionary().stream()?;
            while terms.advance() {
                budget::tick();
                fitting.push(fits(terms.key()));
            }
        }
        Ok(move |doc: u32| column.as_ref().is_some_and(|column| column.term_ords(doc).any(|ord| fitting.get(ord as usize) == Some(&true))))
    };
    constant(Box::new(DocPredicateQuery::from(FunctionPredicate::from(predicate))))
}

#[cfg(test)]
mod tests {
    use super::super::RegexpOptions;
    use super::*;

    #[test]
    fn a_query_caches_its_automata_and_enforces_its_budget() {
        let mut automata = Automata { steps: QUERY_STEPS_MAX - 1, ..Automata::default() };
        let mut get = |pattern: &str| automata.get(pattern.to_owned(), || TermAutomaton::regexp(pattern, RegexpOptions::default()));
        assert!(Arc::ptr_eq(&get("a.*").unwrap(), &get("a.*").unwrap()));
        assert!(get("b.*").is_err());
    }
}
