//! Predicts which searches take less time than a hand-off to another thread. These light searches run on the thread that read the request.

use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::sync::atomic::{AtomicU8, Ordering};
use std::time::Duration;
use tandem_common::ShardId;
use tandem_query::{Aggregations, Query, SearchSource};

/// The time limit of a search on a network thread. After it, the search restarts on another thread.
pub(super) const LIMIT: Duration = Duration::from_millis(2);
/// A search that takes less than this is light.
const LIGHT: Duration = Duration::from_micros(500);
/// After this many light searches in a row, the next one of their kind is expected to be light too.
const IN_A_ROW: u8 = 5;
/// The number of slots for kinds of searches. A collision only makes a kind look heavier.
const KINDS: usize = 4_096;

/// The queries and options whose cost depends on their values, and which may run to completion without checking the time limit.
const UNBOUNDED: &[&str] = &[
    "fuzzy",
    "geo_shape",
    "has_child",
    "has_parent",
    "hybrid",
    "intervals",
    "knn",
    "more_like_this",
    "percolate",
    "regexp",
    "span_multi",
    "wrapper",
    "xy_shape",
];

/// Whether a search has no part that could keep a network thread for long, such as a script.
pub(super) fn is_bounded(source: &SearchSource) -> bool {
    let mut is_bounded = source.has_light_fetch() && source.resolved.documents.is_empty();
    let mut check = |query: &Query| is_bounded &= !query.contains_any(UNBOUNDED) && query.scripts().is_empty();
    source.visit_queries(&mut check);
    source.aggregations.iter().for_each(|aggregations| aggregations.visit_queries(&mut check));
    is_bounded
        && source.sort.iter().all(|sort| sort.field != "_script")
        && source.suggest.iter().all(|suggest| suggest.is_completion())
        && !source.aggregations.as_ref().is_some_and(Aggregations::has_scripts)
}

/// Returns the hash that identifies the kind of a search on a shard.
pub(super) fn kind_of(shard: &ShardId, source: &SearchSource) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one((shard, source.shape))
}

/// How long the last searches of each kind took.
#[derive(Debug)]
pub struct LightSearches {
    /// For each kind, the number of consecutive light searches.
    in_a_row: Box<[AtomicU8]>,
}

impl Default for LightSearches {
    fn default() -> Self {
        Self { in_a_row: (0..KINDS).map(|_| AtomicU8::new(0)).collect() }
    }
}

impl LightSearches {
    fn of(&self, kind: u64) -> Option<&AtomicU8> {
        self.in_a_row.get((kind % KINDS as u64) as usize)
    }

    /// Whether the next search of a kind is likely to be light.
    pub(super) fn expects(&self, kind: u64) -> bool {
        self.of(kind).is_some_and(|known| known.load(Ordering::Relaxed) >= IN_A_ROW)
    }

    /// Records how long a search took.
    pub(super) fn took(&self, kind: u64, duration: Duration) {
        let Some(known) = self.of(kind) else { return };
        // An update that is lost in a race does not matter.
        let in_a_row = if duration < LIGHT { known.load(Ordering::Relaxed).saturating_add(1) } else { 0 };
        known.store(in_a_row, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_kind_is_light_after_some_light_searches_until_a_heavy_one() {
        let searches = LightSearches::default();
        for _ in 0..IN_A_ROW {
            assert!(!searches.expects(7));
            searches.took(7, LIGHT / 2);
        }
        assert!(searches.expects(7) && !searches.expects(8));
        (0..300).for_each(|_| searches.took(7, LIGHT / 2));
        assert!(searches.expects(7));
        searches.took(7, LIGHT);
        assert!(!searches.expects(7));
    }
}
