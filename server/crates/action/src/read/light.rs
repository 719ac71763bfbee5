//! Decides which searches run inline, on the thread that read the request, and so save two
//! hand-offs between threads.
//!
//! A *light* search takes hardly longer than the hand-offs. A *short* one runs inline only while
//! searches arrive one at a time.

use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::sync::atomic::{AtomicU8, AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;
use tandem_common::ShardId;
use tandem_query::{Aggregations, Query, SearchSource};

/// The time limit of a light search on a network thread. After it, the search restarts on another
/// thread.
const LIGHT_TIMEOUT: Duration = Duration::from_millis(2);
/// A search that takes less than this is light.
const LIGHT: Duration = Duration::from_micros(500);
/// The time limit of a short search on a network thread. It is far below the interval of Raft's
/// heartbeats.
const SHORT_TIMEOUT: Duration = Duration::from_millis(20);
/// A search that takes less than this is short.
const SHORT: Duration = Duration::from_millis(15);
/// The most hits of a short search, because the time limit does not cover the fetch phase.
const SHORT_HITS_MAX: usize = 100;
/// After this much time inline, the next short search runs on the pool. During an inline search,
/// possibly no thread watches the sockets, so other clients would wait in turn and never be seen to
/// overlap.
const INLINE_MICROS_MAX: u64 = 20_000;
/// What was true of this many searches in a row is expected of the next one.
const IN_A_ROW: u8 = 5;
/// The number of slots for kinds of searches. A collision only makes a kind look heavier.
const KINDS: usize = 4_096;

/// The queries and options whose cost depends on their values, and which may run to completion
/// without checking the time limit.
const UNBOUNDED: &[&str] = &[
    "fuzzy",
    "geo_shape",
    "has_child",
    "has_parent",
    "hybrid",
    "intervals",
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
    let mut check =
        |query: &Query| is_bounded &= !query.contains_any(UNBOUNDED) && query.scripts().is_empty();
    source.visit_queries(&mut check);
    source
        .aggregations
        .iter()
        .for_each(|aggregations| aggregations.visit_queries(&mut check));
    is_bounded
        && source.sort.iter().all(|sort| sort.field != "_script")
        && source.suggest.iter().all(|suggest| suggest.is_completion())
        && !source
            .aggregations
            .as_ref()
            .is_some_and(Aggregations::has_scripts)
}

/// Returns the hash that identifies the kind of a search on a shard.
pub(super) fn kind_of(shard: &ShardId, source: &SearchSource) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one((shard, source.shape))
}

/// The number of consecutive searches that met a condition.
#[derive(Debug, Default)]
struct Streak(AtomicU8);

impl Streak {
    fn record(&self, is_met: bool) {
        // An update that is lost in a race does not matter.
        let length = if is_met {
            self.0.load(Ordering::Relaxed).saturating_add(1)
        } else {
            0
        };
        self.0.store(length, Ordering::Relaxed);
    }

    fn is_long(&self) -> bool {
        self.0.load(Ordering::Relaxed) >= IN_A_ROW
    }
}

#[derive(Debug, Default)]
struct KindStreaks {
    light: Streak,
    short: Streak,
}

/// How long the last searches of each kind took, and whether searches overlap on this node.
#[derive(Debug)]
pub struct LightSearches {
    kinds: Box<[KindStreaks]>,
    running: AtomicUsize,
    /// The searches that began while no other one ran.
    alone: Streak,
    /// The time of the inline searches since the last one on the pool.
    inline_micros: AtomicU64,
}

impl Default for LightSearches {
    fn default() -> Self {
        Self {
            kinds: (0..KINDS).map(|_| KindStreaks::default()).collect(),
            running: AtomicUsize::new(0),
            alone: Streak::default(),
            inline_micros: AtomicU64::new(0),
        }
    }
}

impl LightSearches {
    fn streaks(&self, kind: u64) -> Option<&KindStreaks> {
        self.kinds.get((kind % KINDS as u64) as usize)
    }

    /// Counts a search of a shard as running until the guard is dropped.
    pub(super) fn begin(&self) -> RunningSearch<'_> {
        self.alone
            .record(self.running.fetch_add(1, Ordering::Relaxed) == 0);
        RunningSearch(&self.running)
    }

    /// Announces searches that are meant to run in parallel.
    pub(super) fn expect_overlap(&self) {
        self.alone.record(false);
    }

    /// Returns how long a search that has begun may run inline; `None` if it belongs on the pool.
    pub(super) fn inline_timeout(&self, kind: u64, hits: usize) -> Option<Duration> {
        let streaks = self.streaks(kind)?;
        let is_alone = self.alone.is_long() && self.running.load(Ordering::Relaxed) == 1;
        let has_time = self.inline_micros.load(Ordering::Relaxed) < INLINE_MICROS_MAX;
        if is_alone && has_time && hits <= SHORT_HITS_MAX && streaks.short.is_long() {
            return Some(SHORT_TIMEOUT);
        }
        streaks.light.is_long().then_some(LIGHT_TIMEOUT)
    }

    pub(super) fn ran_inline(&self, duration: Duration) {
        self.inline_micros
            .fetch_add(duration.as_micros() as u64, Ordering::Relaxed);
    }

    pub(super) fn ran_on_pool(&self) {
        self.inline_micros.store(0, Ordering::Relaxed);
    }

    /// Records how long a search took. `None` if that predicts nothing, because it was stopped or
    /// has read from the disk.
    pub(super) fn took(&self, kind: u64, duration: Option<Duration>) {
        let Some(streaks) = self.streaks(kind) else {
            return;
        };
        streaks
            .light
            .record(duration.is_some_and(|duration| duration < LIGHT));
        streaks
            .short
            .record(duration.is_some_and(|duration| duration < SHORT));
    }
}

/// The guard of [`LightSearches::begin`].
pub(super) struct RunningSearch<'s>(&'s AtomicUsize);

impl Drop for RunningSearch<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn next_timeout(searches: &LightSearches, kind: u64) -> Option<Duration> {
        let _running = searches.begin();
        searches.inline_timeout(kind, 10)
    }

    fn after_searches_of(duration: Duration) -> LightSearches {
        let searches = LightSearches::default();
        for _ in 0..IN_A_ROW {
            assert_eq!(next_timeout(&searches, 7), None);
            searches.took(7, Some(duration));
        }
        searches
    }

    #[test]
    fn a_kind_is_light_after_some_light_searches_until_a_heavy_one() {
        let searches = after_searches_of(LIGHT / 2);
        let _other = searches.begin();
        assert_eq!(next_timeout(&searches, 8), None);
        for _ in 0..300 {
            assert_eq!(next_timeout(&searches, 7), Some(LIGHT_TIMEOUT));
            searches.took(7, Some(LIGHT / 2));
        }
        searches.took(7, Some(LIGHT));
        assert_eq!(next_timeout(&searches, 7), None);
    }

    #[test]
    fn a_short_search_runs_inline_only_while_searches_do_not_overlap() {
        let searches = after_searches_of(SHORT / 2);
        assert_eq!(next_timeout(&searches, 7), Some(SHORT_TIMEOUT));
        let other = searches.begin();
        assert_eq!(searches.inline_timeout(7, SHORT_HITS_MAX + 1), None);
        assert_eq!(next_timeout(&searches, 7), None);
        drop(other);
        for _ in 1..IN_A_ROW {
            assert_eq!(next_timeout(&searches, 7), None);
        }
        assert_eq!(next_timeout(&searches, 7), Some(SHORT_TIMEOUT));
    }

    #[test]
    fn short_searches_leave_the_network_thread_regularly_and_after_a_disk_read() {
        let searches = after_searches_of(SHORT / 2);
        searches.ran_inline(Duration::from_micros(INLINE_MICROS_MAX));
        assert_eq!(next_timeout(&searches, 7), None);
        searches.ran_on_pool();
        assert_eq!(next_timeout(&searches, 7), Some(SHORT_TIMEOUT));
        searches.took(7, None);
        assert_eq!(next_timeout(&searches, 7), None);
    }
}
