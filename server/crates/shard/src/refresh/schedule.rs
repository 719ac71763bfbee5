//! Decides the next step of the indexing loop: apply, refresh, flush, wait, or end. Pure.

use crate::Times;
use crate::settings::RefreshInterval;
use std::ops::RangeInclusive;
use std::time::Duration;
use tandem_common::env::clock::Instant;

/// The adaptive refresh interval while the shard is searched. It can be short: most of the cost of
/// a refresh is per document.
const SEARCHED_PAUSE: RangeInclusive<Duration> =
    Duration::from_millis(20)..=Duration::from_millis(100);
/// This long after the last search, the interval is the longest of [`SEARCHED_PAUSE`].
const SEARCH_LULL: Duration = Duration::from_secs(1);
/// The minimum interval while the shard is search-idle. Each refresh makes a segment to merge, and
/// the first search refreshes anyway.
const SEARCH_IDLE_PAUSE: RangeInclusive<Duration> = Duration::from_secs(1)..=Duration::from_secs(5);

/// Below the refresh threshold, a search-idle shard refreshes when it has had no write for this
/// long.
const SEARCH_IDLE_QUIET: Duration = Duration::from_secs(5);
/// The maximum refresh interval of a search-idle shard.
const SEARCH_IDLE_PAUSE_MAX: Duration = Duration::from_secs(10);

/// Refreshing may take a tenth of the time, for all shards of a node together.
const REFRESH_COST_FACTOR: u32 = 10;
/// The small segments of a searched shard cost more later than when they are made: each is opened
/// by searches, and merged several times.
const SEARCHED_COST_FACTOR: u32 = 3 * REFRESH_COST_FACTOR;

/// After this long without a write the index is flushed.
const IDLE_AFTER: Duration = Duration::from_secs(30);

/// The next step of the indexing loop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Apply,
    Refresh,
    ApplyAndRefresh,
    /// The same for a search-idle shard, in turn with the others.
    RefreshDeferred,
    Flush,
    WaitUntil(Instant),
    Retire,
    Stop,
}

/// The inputs of `next_step`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Situation {
    pub(super) stopped: bool,
    pub(super) behind: bool,
    pub(super) unrefreshed: bool,
    /// The refresh is urgent: memory is needed, or searches on a promoted copy would miss documents
    /// that were visible before.
    pub(super) needs_refresh_now: bool,
    /// With a larger backlog the first search would wait too long for its refresh.
    pub(super) exceeds_refresh_threshold: bool,
    /// The backlog is too small to keep a segment open for.
    pub(super) small: bool,
    /// The unapplied operations are too few to wake the indexing thread for.
    pub(super) few_unapplied: bool,
    pub(super) flush_due: bool,
    /// A force merge is running.
    pub(super) merging: bool,
    pub(super) interval: RefreshInterval,
    /// The shard is not search-idle.
    pub(super) searched: bool,
    /// How many shards of the node have something to refresh.
    pub(super) refreshing: u32,
    pub(super) times: Times,
}

/// Decides the next step of the indexing loop.
pub(super) fn next_step(situation: Situation, now: Instant) -> Step {
    let Situation {
        stopped,
        behind,
        unrefreshed,
        needs_refresh_now,
        exceeds_refresh_threshold,
        small,
        few_unapplied,
        flush_due,
        merging,
        interval,
        searched,
        refreshing,
        times,
    } = situation;
    if stopped {
        return Step::Stop;
    }
    // Even a nearly empty open segment takes megabytes, so a search-idle shard defers a small
    // backlog until just before the refresh.
    let deferred = behind && small && !searched && interval == RefreshInterval::Adaptive;
    // Single writes are applied in batches, at the latest with the refresh that shows them.
    let batched = behind && few_unapplied && !deferred && interval == RefreshInterval::Adaptive;
    let refresh_at = match interval {
        _ if !unrefreshed && !deferred && !batched => None,
        _ if needs_refresh_now => Some(now),
        RefreshInterval::Never => None,
        RefreshInterval::Every(pause) => Some(times.refreshed + pause),
        RefreshInterval::Adaptive => {
            let pause = if searched {
                SEARCHED_PAUSE
            } else {
                SEARCH_IDLE_PAUSE
            };
            let factor = if searched {
                SEARCHED_COST_FACTOR
            } else {
                REFRESH_COST_FACTOR
            };
            let affordable = times
                .refresh_cost
                .saturating_mul(factor)
                .saturating_mul(refreshing.max(1));
            let is_lull = searched && times.searched.is_some_and(|at| at + SEARCH_LULL <= now);
            let at = times.refreshed
                + if is_lull {
                    *pause.end()
                } else {
                    affordable.clamp(*pause.start(), *pause.end())
                };
            let idle_at =
                (times.written + SEARCH_IDLE_QUIET).min(times.refreshed + SEARCH_IDLE_PAUSE_MAX);
            Some(if searched || exceeds_refresh_threshold {
                at
            } else {
                at.max(idle_at)
            })
        }
    };
    if refresh_at.is_some_and(|at| at <= now) {
        return match (deferred, batched) {
            (true, _) => Step::RefreshDeferred,
            (_, true) => Step::ApplyAndRefresh,
            _ => Step::Refresh,
        };
    }
    if flush_due {
        return Step::Flush;
    }
    if behind && !deferred && !batched {
        return Step::Apply;
    }
    let retire_at = if merging { now } else { times.written } + IDLE_AFTER;
    match refresh_at {
        Some(at) => Step::WaitUntil(at),
        None if retire_at <= now => Step::Retire,
        None => Step::WaitUntil(retire_at),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::env::clock;

    fn situation() -> Situation {
        let now = clock::now();
        Situation {
            stopped: false,
            behind: false,
            unrefreshed: false,
            needs_refresh_now: false,
            exceeds_refresh_threshold: false,
            small: false,
            few_unapplied: false,
            flush_due: false,
            merging: false,
            interval: RefreshInterval::Adaptive,
            searched: false,
            refreshing: 1,
            times: Times {
                written: now,
                searched: None,
                refreshed: now,
                refresh_cost: Duration::ZERO,
                synced: now,
            },
        }
    }

    fn millis(number: u64) -> Duration {
        Duration::from_millis(number)
    }

    #[test]
    fn a_cheap_refresh_follows_after_the_shortest_pause() {
        let news = Situation {
            unrefreshed: true,
            searched: true,
            ..situation()
        };
        let start = news.times.refreshed;
        assert_eq!(next_step(news, start), Step::WaitUntil(start + millis(20)));
        assert_eq!(next_step(news, start + millis(20)), Step::Refresh);
    }

    #[test]
    fn a_searched_shard_also_pays_for_what_its_refreshes_cost_later() {
        let mut news = Situation {
            unrefreshed: true,
            searched: true,
            ..situation()
        };
        news.times.refresh_cost = millis(2);
        assert_eq!(
            next_step(news, news.times.refreshed),
            Step::WaitUntil(news.times.refreshed + millis(60))
        );
    }

    #[test]
    fn a_second_after_the_last_search_the_pause_is_the_longest() {
        let mut news = Situation {
            unrefreshed: true,
            searched: true,
            ..situation()
        };
        news.times.searched = Some(news.times.refreshed);
        for (since_search, pause) in [(900, 20), (1_000, 100)] {
            let now = news.times.written + millis(since_search);
            news.times.refreshed = now;
            assert_eq!(next_step(news, now), Step::WaitUntil(now + millis(pause)));
        }
    }

    #[test]
    fn a_search_idle_shard_refreshes_less_often() {
        let mut news = Situation {
            unrefreshed: true,
            ..situation()
        };
        let start = news.times.refreshed;
        assert_eq!(
            next_step(news, start),
            Step::WaitUntil(start + millis(5_000)),
            "nothing more came"
        );
        assert_eq!(
            next_step(
                Situation {
                    exceeds_refresh_threshold: true,
                    ..news
                },
                start
            ),
            Step::WaitUntil(start + millis(1_000))
        );
        news.times.written = start + millis(8_000);
        assert_eq!(
            next_step(news, start + millis(9_000)),
            Step::WaitUntil(start + millis(10_000))
        );
        assert_eq!(next_step(news, start + millis(10_000)), Step::Refresh);
    }

    #[test]
    fn costly_refreshes_take_a_tenth_of_the_time_up_to_a_maximum_interval() {
        let mut news = Situation {
            unrefreshed: true,
            exceeds_refresh_threshold: true,
            ..situation()
        };
        let start = news.times.refreshed;
        news.times.refresh_cost = millis(130);
        assert_eq!(
            next_step(news, start + millis(1299)),
            Step::WaitUntil(start + millis(1300))
        );
        assert_eq!(
            next_step(
                Situation {
                    refreshing: 2,
                    ..news
                },
                start + millis(1300)
            ),
            Step::WaitUntil(start + millis(2600))
        );
        news.times.refresh_cost = millis(600);
        assert_eq!(next_step(news, start + millis(5000)), Step::Refresh);
        let searched = Situation {
            searched: true,
            ..news
        };
        assert_eq!(
            next_step(searched, start + millis(99)),
            Step::WaitUntil(start + millis(100))
        );
    }

    #[test]
    fn an_interval_of_never_refreshes_only_under_pressure() {
        let news = Situation {
            unrefreshed: true,
            interval: RefreshInterval::Never,
            ..situation()
        };
        let start = news.times.refreshed;
        assert_eq!(
            next_step(news, start + millis(10_000)),
            Step::WaitUntil(start + IDLE_AFTER)
        );
        assert_eq!(
            next_step(
                Situation {
                    needs_refresh_now: true,
                    ..news
                },
                start
            ),
            Step::Refresh
        );
    }

    #[test]
    fn an_idle_shard_retires_and_a_stopped_one_does_nothing() {
        let idle = situation();
        let late = idle.times.written + IDLE_AFTER;
        assert_eq!(next_step(idle, late), Step::Retire);
        assert_eq!(
            next_step(
                Situation {
                    merging: true,
                    ..idle
                },
                late
            ),
            Step::WaitUntil(late + IDLE_AFTER)
        );
        assert_eq!(
            next_step(
                Situation {
                    stopped: true,
                    behind: true,
                    ..idle
                },
                idle.times.written
            ),
            Step::Stop
        );
        assert_eq!(
            next_step(
                Situation {
                    behind: true,
                    ..idle
                },
                idle.times.written + IDLE_AFTER
            ),
            Step::Apply
        );
        assert_eq!(
            next_step(
                Situation {
                    behind: true,
                    flush_due: true,
                    ..idle
                },
                idle.times.written
            ),
            Step::Flush
        );
    }

    #[test]
    fn a_search_idle_shard_applies_a_few_operations_only_before_its_refresh() {
        let few = Situation {
            behind: true,
            small: true,
            ..situation()
        };
        let now = few.times.written;
        assert_eq!(
            next_step(few, now),
            Step::WaitUntil(now + SEARCH_IDLE_QUIET)
        );
        assert_eq!(
            next_step(few, now + SEARCH_IDLE_QUIET),
            Step::RefreshDeferred
        );
        assert_eq!(
            next_step(
                Situation {
                    needs_refresh_now: true,
                    ..few
                },
                now
            ),
            Step::RefreshDeferred
        );
        for urgent in [
            Situation {
                searched: true,
                ..few
            },
            Situation {
                small: false,
                ..few
            },
        ] {
            assert_eq!(next_step(urgent, now), Step::Apply);
        }
    }

    #[test]
    fn single_writes_wait_for_more_until_the_refresh_is_due() {
        let few = Situation {
            behind: true,
            few_unapplied: true,
            searched: true,
            ..situation()
        };
        let start = few.times.refreshed;
        assert_eq!(next_step(few, start), Step::WaitUntil(start + millis(20)));
        assert_eq!(next_step(few, start + millis(20)), Step::ApplyAndRefresh);
        assert_eq!(
            next_step(
                Situation {
                    needs_refresh_now: true,
                    ..few
                },
                start
            ),
            Step::ApplyAndRefresh
        );
        for urgent in [
            Situation {
                few_unapplied: false,
                ..few
            },
            Situation {
                interval: RefreshInterval::Never,
                ..few
            },
        ] {
            assert_eq!(next_step(urgent, start), Step::Apply);
        }
    }
}
