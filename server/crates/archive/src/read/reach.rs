//! Finds the mark of a time in one timeline, or says why there is none.

use super::refusal;
use crate::format::{MarkId, TimelineStore, keys};
use tandem_common::env::clock;
use tandem_common::units::iso_time;
use tandem_common::{Error, Result};

/// For how long after the newest mark a cluster may just have been idle, besides an interval.
pub(crate) const IDLE_MILLIS: i64 = 62_000;
/// How far the clocks of two clusters may differ.
pub(super) const SKEW_MILLIS: i64 = 5_000;
/// How many marks before a time are tried for one that is a consistent point.
const STEPS_BACK_MAX: usize = 3;

/// The marks of a timeline that have not expired.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Extent {
    /// The first.
    pub oldest: MarkId,
    /// The last.
    pub newest: MarkId,
    /// The interval that the last one names.
    pub interval_millis: u32,
    /// The time of the first mark of a timeline that has continued it without a gap. Until then,
    /// its last mark is the best there is.
    pub continued_millis: Option<i64>,
    /// When another cluster took over. The gap that its own cluster records on its return ends
    /// there.
    pub failover_millis: Option<i64>,
}

impl Extent {
    /// Reads it; `None` if the timeline has no mark, or was removed.
    #[tandem_common::boxed]
    pub async fn of(store: &TimelineStore) -> Result<Option<Extent>> {
        if store.is_removed().await? {
            return Ok(None);
        }
        let Some(mut newest) = store.newest().await? else {
            return Ok(None);
        };
        // An hour that has lost its full mark must not make an older mark pass for the newest.
        while let Some(later) = store.marks_of_hour(newest.hour() + 1).await?.pop() {
            newest = later;
        }
        let (floor, interval_millis) = match store.mark(newest).await {
            Ok(mark) => (mark.floor, mark.interval_millis),
            // Earlier marks may be whole. If one has expired, its restore names what is gone.
            Err(Error::Corrupt { .. }) => (None, 0),
            Err(error) => return Err(error),
        };
        let first = store.full_marks().await?.first().copied();
        Ok(Some(Extent {
            oldest: floor.or(first).unwrap_or(newest),
            newest,
            interval_millis,
            continued_millis: None,
            failover_millis: None,
        }))
    }

    /// Whether a time is within it, or so soon after it that the cluster may have been idle.
    pub(super) fn covers(self, millis: i64) -> bool {
        let idle_until = self.newest.at_millis.saturating_add(self.idle_millis());
        (self.oldest.at_millis..=idle_until.max(self.continued_millis.unwrap_or(idle_until)))
            .contains(&millis)
    }

    /// Whether the newest mark is so young at a time that its cluster seems to run.
    pub(super) fn is_live_at(self, millis: i64) -> bool {
        millis.saturating_sub(self.newest.at_millis) < 2 * self.idle_millis()
    }

    fn idle_millis(self) -> i64 {
        IDLE_MILLIS + i64::from(self.interval_millis)
    }

    /// Describes it for a message.
    pub fn span(self) -> String {
        format!(
            "from [{}] to [{}]",
            iso_time(self.oldest.at_millis),
            iso_time(self.newest.at_millis)
        )
    }

    /// Finds the mark that held at a time, and adds to `warnings` what is not certain about it.
    ///
    /// # Errors
    /// The time is outside the timeline or in a gap; a mark beside it is missing or damaged.
    pub async fn mark_at(
        self,
        store: &TimelineStore,
        millis: i64,
        warnings: &mut Vec<String>,
    ) -> Result<MarkId> {
        let time = iso_time(millis);
        if !self.covers(millis) {
            return Err(refusal(format!(
                "[{time}] cannot be reached: timeline [{}] goes {}",
                store.timeline,
                self.span()
            )));
        }
        let held = match store
            .last_until(millis)
            .await?
            .filter(|id| id.at_millis == millis)
        {
            Some(exact) => exact,
            None if millis < self.newest.at_millis => {
                self.last_before(store, millis, warnings).await?
            }
            None if millis > clock::wall_millis().saturating_add(SKEW_MILLIS) => {
                return Err(refusal(format!(
                    "[{time}] cannot be reached: it has not come yet"
                )));
            }
            None => {
                let last = iso_time(self.newest.at_millis);
                warnings.push(format!("the archive ends at [{last}]; if anything was written between then and [{time}], it is missing"));
                self.newest
            }
        };
        let mut id = held;
        for _ in 0..=STEPS_BACK_MAX {
            let mark = store.mark(id).await?;
            if mark.is_consistent {
                let earlier = || {
                    format!(
                        "the last instant before [{time}] that all shards share is [{}]",
                        iso_time(id.at_millis)
                    )
                };
                if id != held {
                    warnings.push(earlier());
                }
                return Ok(id);
            }
            let Some(previous) = mark
                .previous
                .filter(|previous| mark.gap.is_none() && *previous >= self.oldest)
            else {
                break;
            };
            id = previous;
        }
        Err(refusal(format!(
            "[{time}] cannot be reached: the archive has no instant then that all shards share"
        )))
    }

    /// Finds the last mark up to a time by way of the mark after it, which knows of a gap and of
    /// marks that the listing lacks.
    async fn last_before(
        self,
        store: &TimelineStore,
        millis: i64,
        warnings: &mut Vec<String>,
    ) -> Result<MarkId> {
        let mut listed = store.full_marks().await?;
        listed.extend(
            store
                .marks_of_hour(millis.div_euclid(keys::HOUR_MILLIS))
                .await?,
        );
        let mut next = listed
            .into_iter()
            .filter(|id| id.at_millis > millis)
            .min()
            .unwrap_or(self.newest);
        loop {
            let mark = store.mark(next).await?;
            let failover = self
                .failover_millis
                .filter(|failover| (millis + 1..next.at_millis).contains(failover));
            let time = iso_time(millis);
            let end = iso_time(failover.unwrap_or(next.at_millis));
            match (
                mark.previous
                    .filter(|previous| previous.number < next.number),
                mark.gap,
            ) {
                (Some(previous), _) if previous.at_millis > millis => next = previous,
                (Some(previous), Some(_))
                    if failover.is_some() && self.continued_millis.is_some() =>
                {
                    let last = iso_time(previous.at_millis);
                    warnings.push(format!("the last restore point before the failover is of [{last}]; if anything was written between then and [{time}], it is missing"));
                    return Ok(previous);
                }
                (_, Some(gap)) if gap.from_millis < millis => {
                    let from = iso_time(gap.from_millis);
                    let reason = gap.reason;
                    return Err(refusal(format!(
                        "[{time}] cannot be reached: the archive has a gap from [{from}] to [{end}]: {reason}"
                    )));
                }
                (Some(previous), _) => return Ok(previous),
                (None, _) => {
                    return Err(refusal(format!(
                        "[{time}] cannot be reached: the archive begins at [{end}]"
                    )));
                }
            }
        }
    }

    /// Finds the mark with a number.
    ///
    /// # Errors
    /// It has expired, or was never written.
    pub async fn mark_numbered(self, store: &TimelineStore, number: u64) -> Result<MarkId> {
        let found = store
            .numbered(number)
            .await?
            .filter(|id| id.number >= self.oldest.number);
        let timeline = &store.timeline;
        let first = self.oldest.number;
        let last = self.newest.number;
        found.ok_or_else(|| {
            refusal(format!("timeline [{timeline}] has no restore point [{number}]; its restore points go from [{first}] to [{last}]"))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_longer_interval_explains_a_longer_silence() {
        let mark = MarkId {
            number: 1,
            at_millis: 0,
            tag: 0,
            is_full: true,
        };
        for (interval_millis, seconds, covers, is_live) in [
            (1_000, 60, true, true),
            (1_000, 100, false, true),
            (1_000, 300, false, false),
            (300_000, 300, true, true),
            (300_000, 800, false, false),
        ] {
            let extent = Extent {
                oldest: mark,
                newest: mark,
                interval_millis,
                continued_millis: None,
                failover_millis: None,
            };
            let millis = seconds * 1_000;
            assert_eq!(
                (extent.covers(millis), extent.is_live_at(millis)),
                (covers, is_live),
                "{interval_millis} {seconds}"
            );
        }
    }
}
