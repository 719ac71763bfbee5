//! What the queries of one request have expanded to: terms, bitsets and nearest neighbors.
//!
//! A query is built anew for each of its uses, such as a subquery of `hybrid`, highlighting,
//! `matched_queries` and the groups of `collapse`. Only the first use searches the term dictionary
//! or the vector graph.

use crate::term_search::FuzzyTerm;
use foldhash::HashMap;
use parking_lot::Mutex;
use std::any::Any;
use std::fmt;
use std::ops::Bound;
use std::sync::Arc;
use tandem_index::searcher::ShardSearcher;
use tantivy::Term;
use tantivy::index::SegmentId;
use tantivy::schema::Field;

/// The limit for all shards of a request on one node. Further expansions are computed at each use.
const BYTES_MAX: usize = 16 << 20;
/// The overhead of an entry.
const ENTRY_BYTES: usize = 256;

/// All that an expansion depends on, besides the searcher.
#[derive(PartialEq, Eq, Hash)]
pub(crate) enum ExpansionKey {
    Fuzzy(Field, FuzzyTerm),
    PatternTerms {
        field: Field,
        pattern: Arc<str>,
        limit: usize,
    },
    PatternMatches {
        field: Field,
        pattern: Arc<str>,
        segment: SegmentId,
    },
    TermRange {
        field: Field,
        lower: Bound<Term>,
        upper: Bound<Term>,
        limit: usize,
    },
    /// A parsed query, by its address. The entry keeps the query alive, so that no other gets that
    /// address.
    Query {
        address: usize,
        scope: Option<String>,
        now_millis: i64,
    },
}

/// The expansions of one request. Clones share them.
#[derive(Clone, Default)]
pub struct Expansions(Arc<Mutex<Entries>>);

#[derive(Default)]
struct Entries {
    /// By the number of the searcher, which differs for each set of visible documents.
    values: HashMap<(u64, ExpansionKey), Arc<dyn Any + Send + Sync>>,
    bytes: usize,
}

impl Expansions {
    /// Returns an expansion. On a miss, `expand` computes it and `bytes` returns its size.
    pub(crate) fn get<V: Any + Send + Sync, E>(
        &self,
        shard: &ShardSearcher,
        key: ExpansionKey,
        bytes: fn(&V) -> usize,
        expand: impl FnOnce() -> Result<V, E>,
    ) -> Result<Arc<V>, E> {
        let key = (shard.number, key);
        let known = self.0.lock().values.get(&key).cloned();
        if let Some(known) = known.and_then(|known| known.downcast::<V>().ok()) {
            return Ok(known);
        }
        let value = Arc::new(expand()?);
        let mut entries = self.0.lock();
        let total = entries.bytes + ENTRY_BYTES + bytes(&value);
        if total <= BYTES_MAX {
            entries.bytes = total;
            entries.values.insert(key, Arc::<V>::clone(&value));
        }
        Ok(value)
    }

    /// Like [`Expansions::get`], for a list of terms.
    pub(crate) fn terms<E>(
        &self,
        shard: &ShardSearcher,
        key: ExpansionKey,
        expand: impl FnOnce() -> Result<Vec<Term>, E>,
    ) -> Result<Vec<Term>, E> {
        self.get::<Vec<Term>, E>(
            shard,
            key,
            |terms| terms.iter().map(term_bytes).sum(),
            expand,
        )
        .map(Arc::unwrap_or_clone)
    }

    pub(crate) fn count(&self) -> usize {
        self.0.lock().values.len()
    }
}

impl fmt::Debug for Expansions {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Expansions")
    }
}

/// Estimates the memory of a term in a list.
pub(crate) fn term_bytes(term: &Term) -> usize {
    2 * size_of::<Term>() + term.serialized_value_bytes().len()
}
