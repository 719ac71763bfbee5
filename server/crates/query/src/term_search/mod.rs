//! Finds the terms of a field that match a pattern or a fuzzy term.
//!
//! - *What it is*: tantivy's term dictionary is an FST, which is slow to enumerate. A dictionary
//!   that is enumerated often is therefore decoded into a [`TermList`] in the node's cache, which
//!   is scanned with vector instructions.
//! - *Types to know*: [`SegmentTerms`], [`FuzzyTerm`].
//! - **Invariants**: the FST and the list yield the same terms. A list is built only after walks of
//!   the FST have cost about as much.
//! - *How it fails*: without memory for a list, the FST is walked.
//! - *How it is tested*: seeded tests compare both methods with a check of every term.

mod edit_distance;
mod fuzzy;
mod list;
mod pattern;
mod signatures;
#[cfg(test)]
mod tests;

pub(crate) use edit_distance::Levenshtein;
pub(crate) use fuzzy::FuzzyTerm;

use list::TermList;
use parking_lot::Mutex;
use std::cell::Cell;
use std::convert::Infallible;
use std::io;
use std::ops::ControlFlow;
use std::sync::Arc;
use tandem_index::columns::SegmentView;
use tandem_index::inverted::InvertedIndex;
use tantivy::SegmentReader;
use tantivy::postings::TermInfo;
use tantivy::schema::Field;
use tantivy_fst::Automaton;

/// A dictionary of at most this many terms is decoded faster than a Levenshtein automaton is built.
const SMALL_TERMS_MAX: usize = 1_000;

/// A build is attempted twice in a row, because a search that exceeds its time on a network thread
/// restarts on another.
const ATTEMPTS_PER_ROUND: u32 = 2;

/// Each round of attempts needs this many times the walks of the last, so that timeouts and
/// evictions waste little.
const BACKOFF: usize = 8;

/// Receives a term and the location of its postings, which may lack that of the positions.
pub(crate) type TermVisitor<'v> = dyn FnMut(&[u8], &TermInfo) -> io::Result<ControlFlow<()>> + 'v;

#[derive(PartialEq, Eq, Hash)]
enum CacheKey {
    List(Field),
    Demand(Field),
}

/// Decides when the list of a dictionary is built.
#[derive(Default)]
struct Demand {
    /// The transitions that walks have followed since the last build.
    steps: usize,
    attempts: u32,
}

impl Demand {
    /// Whether to build the list now. If so, the attempt is counted.
    fn begin_attempt(&mut self, terms: usize) -> bool {
        let required =
            terms.saturating_mul(BACKOFF.saturating_pow(self.attempts / ATTEMPTS_PER_ROUND));
        let is_due = self.steps > required || (self.attempts == 0 && terms <= SMALL_TERMS_MAX);
        self.attempts += u32::from(is_due);
        is_due
    }
}

/// The terms of one field in one segment, including those of deleted and hidden documents.
pub(crate) struct SegmentTerms<'s> {
    view: &'s SegmentView,
    field: Field,
    pub(crate) index: Arc<InvertedIndex>,
}

impl<'s> SegmentTerms<'s> {
    pub(crate) fn open(
        segment: &SegmentReader,
        view: &'s SegmentView,
        field: Field,
    ) -> tantivy::Result<Self> {
        Ok(SegmentTerms {
            view,
            field,
            index: view.inverted_index(segment, field)?,
        })
    }

    /// Whether there is a list, for a caller that otherwise reads all terms by its own means.
    pub(crate) fn request_list(&self) -> io::Result<bool> {
        let has_list = self.list()?.is_some();
        if !has_list {
            self.demand().lock().steps += self.index.num_terms() / 2;
        }
        Ok(has_list)
    }

    fn demand(&self) -> Arc<Mutex<Demand>> {
        let create = || Ok::<_, Infallible>(Mutex::new(Demand::default()));
        let Ok(demand) = self.view.derived.get(
            CacheKey::Demand(self.field),
            |_| size_of::<Demand>(),
            create,
        );
        demand
    }

    /// Returns the list, if it is cached or due.
    fn list(&self) -> io::Result<Option<Arc<TermList>>> {
        let key = CacheKey::List(self.field);
        if let Some(list) = self.view.derived.find::<CacheKey, TermList>(&key) {
            return Ok(Some(list));
        }
        let demand = self.demand();
        if !demand.lock().begin_attempt(self.index.num_terms()) {
            return Ok(None);
        }
        let Some(list) = TermList::decode(self.index.all_terms()?)?.map(Arc::new) else {
            return Ok(None);
        };
        self.view.derived.keep(key, &list, list.bytes());
        *demand.lock() = Demand {
            steps: 0,
            attempts: ATTEMPTS_PER_ROUND,
        };
        Ok(Some(list))
    }

    /// Visits the terms of the FST that an automaton accepts, in order.
    fn walk<A: Automaton<State: Clone>>(
        &self,
        automaton: &A,
        visit: &mut TermVisitor<'_>,
    ) -> io::Result<()> {
        let counting = StepCounter {
            automaton,
            steps: Cell::new(0),
        };
        self.index.search(&counting, &[], visit)?;
        self.demand().lock().steps += counting.steps.get();
        Ok(())
    }
}

struct StepCounter<'a, A> {
    automaton: &'a A,
    steps: Cell<usize>,
}

impl<A: Automaton> Automaton for StepCounter<'_, A> {
    type State = A::State;

    fn start(&self) -> A::State {
        self.automaton.start()
    }

    fn is_match(&self, state: &A::State) -> bool {
        self.automaton.is_match(state)
    }

    fn can_match(&self, state: &A::State) -> bool {
        self.automaton.can_match(state)
    }

    fn accept(&self, state: &A::State, byte: u8) -> A::State {
        self.steps.set(self.steps.get() + 1);
        self.automaton.accept(state, byte)
    }
}
