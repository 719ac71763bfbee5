//! The restore points that are taken and not yet written.
//!
//! A point is only checkpoints and a cluster state. Its operations stay in the translogs, so points
//! are taken on schedule while the repository is slow or unavailable, and written later in their
//! order.

use super::chain::silence_max;
use super::consistent_point::{self, Confirmed, View};
use super::flush::{Polled, Rounds};
use crate::format::Catalogue;
use crate::status::{Queued, QueuedPoints};
use std::collections::VecDeque;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Result, log};
use tandem_following::CcrServices;
use tokio::sync::oneshot;

/// The most points that wait. The time after them becomes a gap.
const POINTS_MAX: usize = 3_600;
/// The most checkpoints in all of them, at about 300 bytes each.
const CHECKPOINTS_MAX: usize = 200_000;
/// How often a consistent point is attempted. After a failure it is attempted once, because each
/// attempt holds up writes.
const CONSISTENT_POINT_ATTEMPTS: u32 = 3;
/// A round should advance the archive by this many times its own duration, so that the backlog
/// shrinks.
const CATCH_UP_FACTOR: u32 = 3;
/// A backlog that would take longer to write is dropped: the latest writes matter more than the
/// times before them.
const CATCH_UP_MAX: Duration = Duration::from_secs(300);
/// A younger backlog is never dropped. An older one is thinned, so that writing it takes about this
/// long.
const LAG_MAX: Duration = Duration::from_secs(60);

/// A restore point that waits for its mark.
#[derive(Clone)]
pub(super) struct Point {
    pub(super) confirmed: Confirmed,
    /// The last time at which the cluster was seen unchanged since.
    pub(super) held_until_millis: i64,
    /// Whether a deletion has asked for it. Then it is not skipped.
    is_requested: bool,
}

/// The waiting points, oldest first. A point stays until its mark is written.
#[derive(Default)]
pub(super) struct Backlog {
    points: VecDeque<Point>,
    polled_at: Option<Instant>,
    /// Whether that poll was asked for.
    is_requested: bool,
    was_inconsistent: bool,
    /// The durations of the last rounds that wrote a mark. The shortest counts, so that one stall
    /// drops no point.
    durations: [Duration; 3],
}

impl Backlog {
    /// Runs `work`, and takes a point in each interval that passes meanwhile. `work` must take
    /// none: a node holds one at a time.
    pub(super) async fn during<T>(
        &mut self,
        services: &CcrServices,
        work: impl Future<Output = T>,
    ) -> T {
        let (running, ended) = oneshot::channel::<()>();
        let work = async move {
            let outcome = work.await;
            drop(running);
            outcome
        };
        tokio::join!(work, self.poll_until_ended(services, ended)).0
    }

    #[tandem_common::boxed]
    async fn poll_until_ended(&mut self, services: &CcrServices, ended: oneshot::Receiver<()>) {
        let mut ended = std::pin::pin!(ended);
        let rounds = services.memory::<Rounds>();
        loop {
            self.publish(services);
            let Some(interval) = services
                .cluster
                .state()
                .written_archive()
                .map(|config| config.interval)
            else {
                return;
            };
            let due = *self.polled_at.get_or_insert_with(clock::now) + interval;
            tokio::select! {
                biased;
                _ = &mut ended => return,
                () = rounds.point_wanted() => {}
                () = clock::sleep(due.saturating_duration_since(clock::now())) => {}
            }
            // Whether a primary continues the archive is asked again when the point is written.
            let catalogue = Catalogue::default();
            self.begin_poll(services);
            let survey = consistent_point::survey(services, &catalogue).await;
            if self.prolong(&survey) {
                rounds.end_poll(Polled::Taken);
            } else if !self.has_room() {
                rounds.end_poll(Polled::Missed);
            } else if let Err(error) = self.take(services, &catalogue, &survey).await {
                log::debug!(%error, "a restore point of the archive was not taken");
            }
        }
    }

    /// Records that the primaries are polled now, so that the next point is due after an interval.
    pub(super) fn begin_poll(&mut self, services: &CcrServices) {
        self.polled_at = Some(clock::now());
        self.is_requested = services.memory::<Rounds>().begin_poll();
    }

    /// Takes a point and queues it.
    pub(super) async fn take(
        &mut self,
        services: &CcrServices,
        catalogue: &Catalogue,
        survey: &View,
    ) -> Result<Point> {
        let attempts = if self.was_inconsistent {
            1
        } else {
            CONSISTENT_POINT_ATTEMPTS
        };
        let confirmed = consistent_point::take(services, catalogue, survey, attempts).await;
        services.memory::<Rounds>().end_poll(if confirmed.is_ok() {
            Polled::Taken
        } else {
            Polled::Missed
        });
        let confirmed = confirmed?;
        self.was_inconsistent = !confirmed.is_consistent;
        let point = Point {
            held_until_millis: confirmed.view.at_millis,
            is_requested: self.is_requested,
            confirmed,
        };
        self.points.push_back(point.clone());
        Ok(point)
    }

    /// Lets the newest point stand for the time of `survey` too, if nothing has changed.
    fn prolong(&mut self, survey: &View) -> bool {
        let Some(newest) = self.points.back_mut() else {
            return false;
        };
        let is_unchanged =
            newest.confirmed.is_consistent && newest.confirmed.view.is_same_as(survey);
        if is_unchanged {
            newest.held_until_millis = survey.at_millis;
            newest.is_requested |= self.is_requested;
        }
        is_unchanged
    }

    fn has_room(&self) -> bool {
        let checkpoints: usize = self
            .points
            .iter()
            .map(|point| point.confirmed.view.seen.len())
            .sum();
        self.points.len() < POINTS_MAX && checkpoints < CHECKPOINTS_MAX
    }

    /// Returns the point to write after `archived_millis`, or `None` if it is time for a new one.
    /// Skips points while rounds take too long to write them all, but only as many as leave no gap.
    pub(super) fn next_due(
        &mut self,
        archived_millis: i64,
        now_millis: i64,
        interval: Duration,
    ) -> Option<Point> {
        let pace = self.durations.iter().min().copied().unwrap_or_default();
        let lag = Duration::from_millis(
            u64::try_from(now_millis - self.points.front()?.confirmed.view.at_millis).unwrap_or(0),
        );
        let factor = CATCH_UP_FACTOR.max(lag.div_duration_f64(LAG_MAX) as u32);
        let stride = pace.saturating_mul(factor).min(silence_max(interval));
        let reach_millis = archived_millis.saturating_add(stride.as_millis() as i64);
        // Each round takes `pace`, and shortens the lag by the rest of its stride.
        let is_too_slow = lag.as_millis() * pace.as_millis()
            > CATCH_UP_MAX.as_millis() * stride.saturating_sub(pace).as_millis();
        let cannot_catch_up = lag > LAG_MAX && is_too_slow;
        // A new point takes a while, and must be within reach too.
        let reaches_present = now_millis + interval.as_millis() as i64 / 2 <= reach_millis;
        if reaches_present || cannot_catch_up {
            self.points.retain(|point| {
                point.is_requested
                    && now_millis - point.held_until_millis <= 2 * LAG_MAX.as_millis() as i64
            });
        }
        while self
            .points
            .get(1)
            .is_some_and(|next| next.confirmed.view.at_millis <= reach_millis)
            && !self.points[0].is_requested
        {
            self.points.pop_front();
        }
        self.points.front().cloned()
    }

    /// Drops the points that nobody has asked for.
    pub(super) fn skip_unrequested(&mut self) {
        self.points.retain(|point| point.is_requested);
    }

    /// Removes the oldest point, whose mark is written.
    pub(super) fn pop(&mut self) -> Option<Point> {
        self.points.pop_front()
    }

    /// Records how long a round took to write its mark.
    pub(super) fn note_duration(&mut self, duration: Duration) {
        self.durations.rotate_right(1);
        self.durations[0] = duration;
    }

    /// Keeps the points that a new writer can use: those of its term that come after the newest
    /// mark.
    pub(super) fn retain_after(&mut self, term: u64, newest_millis: i64) {
        self.points.retain(|point| {
            point.confirmed.term == term && point.confirmed.view.at_millis > newest_millis
        });
    }

    pub(super) fn is_empty(&self) -> bool {
        self.points.is_empty()
    }

    /// Tells the status what waits, also in the middle of a round.
    pub(super) fn publish(&self, services: &CcrServices) {
        let oldest = self.points.front();
        let queued = oldest.map(|oldest| QueuedPoints {
            count: self.points.len(),
            oldest_millis: oldest.confirmed.view.at_millis,
        });
        *services.memory::<Queued>().0.lock() = queued;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;
    use std::sync::Arc;

    /// Returns a backlog with a point in each of the first seconds.
    fn backlog(seconds: i64) -> Backlog {
        let state = Arc::default();
        let point = |second: i64| {
            let view = View {
                state: Arc::clone(&state),
                at_millis: second * 1_000,
                seen: BTreeMap::new(),
            };
            Point {
                held_until_millis: view.at_millis,
                is_requested: false,
                confirmed: Confirmed {
                    view,
                    term: 1,
                    is_consistent: true,
                },
            }
        };
        Backlog {
            points: (1..=seconds).map(point).collect(),
            ..Backlog::default()
        }
    }

    #[test]
    fn points_are_skipped_only_while_every_round_is_slow() {
        // The milliseconds of the last rounds, the seconds that wait, and the second that is
        // written next.
        for (durations, seconds, expected) in [
            ([50, 50, 50], 600, Some(1)),
            ([50, 50_000, 50_000], 100, Some(1)),
            ([1_000, 1_000, 1_000], 100, Some(3)),
            ([300, 300, 300], 3_600, Some(4)),
            ([1_500, 1_500, 1_500], 3_600, None),
            ([1_000, 1_000, 1_000], 2, None),
            ([6_000, 6_000, 6_000], 30, Some(4)),
            ([6_000, 6_000, 6_000], 90, None),
        ] {
            let mut backlog = backlog(seconds);
            durations
                .into_iter()
                .for_each(|millis| backlog.note_duration(Duration::from_millis(millis)));
            let next = backlog.next_due(0, seconds * 1_000, Duration::from_secs(1));
            assert_eq!(
                next.map(|point| point.confirmed.view.at_millis / 1_000),
                expected,
                "{durations:?} {seconds}"
            );
        }
    }

    #[test]
    fn the_queue_is_bounded_and_an_idle_cluster_adds_nothing() {
        assert!(backlog(3_599).has_room() && !backlog(3_600).has_room());
        let mut idle = backlog(1);
        let later = View {
            at_millis: 9_000,
            ..idle.points[0].confirmed.view.clone()
        };
        assert!(idle.prolong(&later));
        assert_eq!(idle.pop().unwrap().held_until_millis, 9_000);
    }
}
