//! Documents with a term that a regular expression matches. tantivy's own query for it ends at a thousand states, which a date such
//! as `*-????-??-??` already needs.

use regex_automata::dfa::{Automaton as _, StartKind, dense};
use regex_automata::util::primitives::StateID;
use regex_automata::util::start;
use regex_automata::{Anchored, MatchKind};
use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use tantivy::query::{AutomatonWeight, EnableScoring, Query as IndexQuery, Weight};
use tantivy::schema::Field;
use tantivy::{Searcher, Term};

/// How much memory an automaton may take, and as much again while it is built.
const BYTES_MAX: usize = 16 << 20;

/// How much those of one query may take together.
const QUERY_BYTES_MAX: usize = 4 * BYTES_MAX;

/// The automata of one query: a query string asks for the same one in each of its fields.
#[derive(Default)]
pub(in crate::search) struct Automata {
    by_regex: HashMap<String, Option<Arc<TermAutomaton>>>,
    bytes: usize,
}

impl Automata {
    /// `None` for an expression that is too complex, alone or with those before it.
    pub(super) fn get(&mut self, regex: String) -> Option<Arc<TermAutomaton>> {
        let build = |regex: &String| {
            let automaton = if self.bytes < QUERY_BYTES_MAX { TermAutomaton::new(regex) } else { None };
            self.bytes += automaton.as_ref().map_or(BYTES_MAX, |automaton| automaton.dfa.memory_usage());
            automaton.map(Arc::new)
        };
        self.by_regex.entry(regex).or_insert_with_key(build).clone()
    }
}

/// A deterministic automaton for whole terms.
#[derive(Debug)]
pub(super) struct TermAutomaton {
    dfa: dense::DFA<Vec<u32>>,
    start: StateID,
}

impl TermAutomaton {
    /// `None` for an expression that is too complex.
    fn new(regex: &str) -> Option<Self> {
        let config = dense::Config::new()
            .match_kind(MatchKind::All)
            .start_kind(StartKind::Anchored)
            .accelerate(false)
            .dfa_size_limit(Some(BYTES_MAX))
            .determinize_size_limit(Some(BYTES_MAX));
        let nfa = regex_automata::nfa::thompson::Config::new().nfa_size_limit(Some(BYTES_MAX));
        let dfa = dense::Builder::new().configure(config).thompson(nfa).build(regex).ok()?;
        let start = dfa.start_state(&start::Config::new().anchored(Anchored::Yes)).ok()?;
        Some(TermAutomaton { dfa, start })
    }
}

impl tantivy_fst::Automaton for TermAutomaton {
    type State = StateID;

    fn start(&self) -> StateID {
        self.start
    }

    fn is_match(&self, state: &StateID) -> bool {
        self.dfa.is_match_state(self.dfa.next_eoi_state(*state))
    }

    fn can_match(&self, state: &StateID) -> bool {
        !self.dfa.is_dead_state(*state)
    }

    fn accept(&self, state: &StateID, byte: u8) -> StateID {
        self.dfa.next_state(*state, byte)
    }
}

/// Every hit scores 1.
#[derive(Clone, Debug)]
pub(super) struct AutomatonQuery {
    pub(super) field: Field,
    pub(super) automaton: Arc<TermAutomaton>,
}

impl AutomatonQuery {
    /// The first `limit` terms that match, in the order of the dictionary.
    pub(super) fn terms(&self, searcher: &Searcher, limit: usize) -> tantivy::Result<Vec<Term>> {
        let mut terms = BTreeSet::new();
        for segment in searcher.segment_readers() {
            let index = segment.inverted_index(self.field)?;
            let mut stream = index.terms().search(&*self.automaton).into_stream()?;
            let found = std::iter::from_fn(|| stream.next().map(|(key, _)| String::from_utf8_lossy(key).into_owned()));
            terms.extend(found.take(limit));
        }
        Ok(terms.iter().take(limit).map(|text| Term::from_field_text(self.field, text)).collect())
    }
}

impl IndexQuery for AutomatonQuery {
    fn weight(&self, _scoring: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        Ok(Box::new(AutomatonWeight::<TermAutomaton>::new(self.field, Arc::clone(&self.automaton))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_query_builds_an_automaton_once_and_none_beyond_its_memory() {
        let mut automata = Automata { bytes: QUERY_BYTES_MAX - 1, ..Automata::default() };
        let first = automata.get("a.*".to_owned()).unwrap();
        assert!(Arc::ptr_eq(&first, &automata.get("a.*".to_owned()).unwrap()));
        assert!(automata.get("b.*".to_owned()).is_none());
    }
}
