//! What the loop behind the index does next: apply, publish, flush, wait, or end. Pure.

use super::Times;
use super::settings::RefreshInterval;
use std::ops::RangeInclusive;
use std::time::Duration;
use tandem_common::env::clock::Instant;

/// Under an adaptive interval the pauses between two publishes while somebody searches: most of what a publish costs is for the new
/// documents and has to be paid once in any case, …
const SEARCHED_PAUSE: RangeInclusive<Duration> = Duration::from_millis(20)..=Duration::from_millis(100);
/// … and while nobody does, at the least. Whoever begins to has everything published first, and each publish makes a segment that is
/// merged later.
const UNSEARCHED_PAUSE: RangeInclusive<Duration> = Duration::from_secs(1)..=Duration::from_secs(5);

/// What nobody searches is collected until it is much, until no more came for a while, …
const COLLECTED_QUIET: Duration = Duration::from_secs(5);
/// … or for this long.
const COLLECTED_PAUSE: Duration = Duration::from_secs(10);

/// Publishing may take a tenth of the time, for all shards of a node together.
const PUBLISH_COST_FACTOR: u32 = 10;

/// This long after a refresh the writer is released unless it has work: it has three threads, and a new one takes a millisecond.
const WRITER_IDLE_AFTER: Duration = Duration::from_millis(20);
/// The same while somebody searches, and the next refresh may be near.
const SEARCHED_WRITER_IDLE_AFTER: Duration = Duration::from_millis(250);

/// After this long without a write the index is flushed.
const IDLE_AFTER: Duration = Duration::from_secs(30);

/// What the index loop does next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Apply,
    Publish,
    /// Both at once, for operations that were left unapplied.
    RefreshDeferred,
    Flush,
    WaitUntil(Instant),
    ReleaseWriter,
    Retire,
    Stop,
}

/// What the decision rests on.
#[derive(Clone, Copy, Debug)]
pub(super) struct Situation {
    pub(super) stopped: bool,
    pub(super) behind: bool,
    pub(super) unpublished: bool,
    /// Publishing must not wait: memory is needed, or searches would miss what they had found.
    pub(super) pressed: bool,
    /// With more to publish, whoever begins to search would wait for long.
    pub(super) much: bool,
    /// What is not searchable yet is too little to keep a segment open for.
    pub(super) small: bool,
    /// There is a writer, and no merge is known to need it.
    pub(super) has_writer: bool,
    pub(super) flush_due: bool,
    /// A forced merge runs, which would end with the writer.
    pub(super) merging: bool,
    pub(super) interval: RefreshInterval,
    /// Somebody searches, or did just now.
    pub(super) searched: bool,
    /// How many shards of the node have something to publish.
    pub(super) publishing: u32,
    pub(super) times: Times,
}

/// Pure.
pub(super) fn next_step(situation: Situation, now: Instant) -> Step {
    let Situation {
        stopped,
        behind,
        unpublished,
        pressed,
        much,
        small,
        has_writer,
        flush_due,
        merging,
        interval,
        searched,
        publishing,
        times,
    } = situation;
    if stopped {
        return Step::Stop;
    }
    // An open segment takes megabytes however little it holds, so a search-idle shard applies a few operations just before the refresh.
    let deferred = behind && small && !searched && interval == RefreshInterval::Adaptive;
    let publish_at = match interval {
        _ if !unpublished && !deferred => None,
        _ if pressed => Some(now),
        RefreshInterval::Never => None,
        RefreshInterval::Every(pause) => Some(times.published + pause),
        RefreshInterval::Adaptive => {
            let pause = if searched { SEARCHED_PAUSE } else { UNSEARCHED_PAUSE };
            let affordable = times.publish_cost.saturating_mul(PUBLISH_COST_FACTOR).saturating_mul(publishing.max(1));
            let at = times.published + affordable.clamp(*pause.start(), *pause.end());
            let collected_at = (times.written + COLLECTED_QUIET).min(times.published + COLLECTED_PAUSE);
            Some(if searched || much { at } else { at.max(collected_at) })
        }
    };
    if publish_at.is_some_and(|at| at <= now) {
        return if deferred { Step::RefreshDeferred } else { Step::Publish };
    }
    if flush_due {
        return Step::Flush;
    }
    if behind && !deferred {
        return Step::Apply;
    }
    if has_writer && !unpublished && !merging {
        let at = times.published + if searched { SEARCHED_WRITER_IDLE_AFTER } else { WRITER_IDLE_AFTER };
        return if at <= now { Step::ReleaseWriter } else { Step::WaitUntil(at) };
    }
    let retire_at = if merging { now } else { times.written } + IDLE_AFTER;
    match publish_at {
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
            unpublished: false,
            pressed: false,
            much: false,
            small: false,
            has_writer: false,
            flush_due: false,
            merging: false,
            interval: RefreshInterval::Adaptive,
            searched: false,
            publishing: 1,
            times: Times { written: now, searched: None, published: now, publish_cost: Duration::ZERO, synced: now },
        }
    }

    fn millis(number: u64) -> Duration {
        Duration::from_millis(number)
    }

    #[test]
    fn a_cheap_publish_follows_after_the_shortest_pause() {
        let news = Situation { unpublished: true, searched: true, ..situation() };
        let start = news.times.published;
        assert_eq!(next_step(news, start), Step::WaitUntil(start + millis(20)));
        assert_eq!(next_step(news, start + millis(20)), Step::Publish);
    }

    #[test]
    fn what_nobody_searches_is_collected() {
        let mut news = Situation { unpublished: true, ..situation() };
        let start = news.times.published;
        assert_eq!(next_step(news, start), Step::WaitUntil(start + millis(5_000)), "nothing more came");
        assert_eq!(next_step(Situation { much: true, ..news }, start), Step::WaitUntil(start + millis(1_000)));
        news.times.written = start + millis(8_000);
        assert_eq!(next_step(news, start + millis(9_000)), Step::WaitUntil(start + millis(10_000)));
        assert_eq!(next_step(news, start + millis(10_000)), Step::Publish);
    }

    #[test]
    fn a_costly_publish_takes_a_tenth_of_the_time_but_nothing_waits_long() {
        let mut news = Situation { unpublished: true, much: true, ..situation() };
        let start = news.times.published;
        news.times.publish_cost = millis(130);
        assert_eq!(next_step(news, start + millis(1299)), Step::WaitUntil(start + millis(1300)));
        assert_eq!(next_step(Situation { publishing: 2, ..news }, start + millis(1300)), Step::WaitUntil(start + millis(2600)));
        news.times.publish_cost = millis(600);
        assert_eq!(next_step(news, start + millis(5000)), Step::Publish);
        let searched = Situation { searched: true, ..news };
        assert_eq!(next_step(searched, start + millis(99)), Step::WaitUntil(start + millis(100)));
    }

    #[test]
    fn an_interval_of_never_publishes_only_under_pressure() {
        let news = Situation { unpublished: true, interval: RefreshInterval::Never, ..situation() };
        let start = news.times.published;
        assert_eq!(next_step(news, start + millis(10_000)), Step::WaitUntil(start + IDLE_AFTER));
        assert_eq!(next_step(Situation { pressed: true, ..news }, start), Step::Publish);
    }

    #[test]
    fn an_idle_shard_retires_and_a_stopped_one_does_nothing() {
        let idle = situation();
        let late = idle.times.written + IDLE_AFTER;
        assert_eq!(next_step(idle, late), Step::Retire);
        assert_eq!(next_step(Situation { merging: true, ..idle }, late), Step::WaitUntil(late + IDLE_AFTER));
        assert_eq!(next_step(Situation { stopped: true, behind: true, ..idle }, idle.times.written), Step::Stop);
        assert_eq!(next_step(Situation { behind: true, ..idle }, idle.times.written + IDLE_AFTER), Step::Apply);
        assert_eq!(next_step(Situation { behind: true, flush_due: true, ..idle }, idle.times.written), Step::Flush);
    }

    #[test]
    fn a_search_idle_shard_applies_a_few_operations_only_before_its_refresh() {
        let few = Situation { behind: true, small: true, ..situation() };
        let now = few.times.written;
        assert_eq!(next_step(few, now), Step::WaitUntil(now + COLLECTED_QUIET));
        assert_eq!(next_step(few, now + COLLECTED_QUIET), Step::RefreshDeferred);
        assert_eq!(next_step(Situation { pressed: true, ..few }, now), Step::RefreshDeferred);
        for urgent in [Situation { searched: true, ..few }, Situation { small: false, ..few }] {
            assert_eq!(next_step(urgent, now), Step::Apply);
        }
    }

    #[test]
    fn a_writer_without_work_is_released_soon_after_the_refresh() {
        let done = Situation { has_writer: true, ..situation() };
        let due = done.times.published + WRITER_IDLE_AFTER;
        assert_eq!(next_step(done, done.times.published), Step::WaitUntil(due));
        assert_eq!(next_step(done, due), Step::ReleaseWriter);
        for busy in [Situation { merging: true, ..done }, Situation { unpublished: true, ..done }, Situation { behind: true, ..done }] {
            assert_ne!(next_step(busy, due), Step::ReleaseWriter);
        }
    }
}
