//! Rounds instants down to the start of their interval, in a time zone.
//!
//! When clocks are turned back, the repeated hour is two intervals. When they are turned forward,
//! an interval that would start in the gap starts at the end of the gap.

use super::date::offset_millis;
use jiff::Timestamp;
use jiff::tz::{AmbiguousOffset, TimeZone};
use std::hash::{Hash, Hasher};
use tandem_common::civil::{DAY_MILLIS, civil_from_days, days_from_civil, weekday};

/// An interval of the calendar or the clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum DateInterval {
    /// `1s`
    Second,
    /// `1m`
    Minute,
    /// `1h`
    Hour,
    /// `1d`
    Day,
    /// `1w`, starting on Monday
    Week,
    /// `1M`
    Month,
    /// `1q`
    Quarter,
    /// `1y`
    Year,
    /// A number of milliseconds, counted from the epoch in local time.
    Fixed(i64),
}

/// A rounding of instants to intervals.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DateRounding {
    interval: DateInterval,
    zone: TimeZone,
    /// The offset from UTC, if the zone's offset is fixed.
    fixed_offset: Option<i64>,
    /// The offset that is added to the start of each interval.
    shift: i64,
}

/// A time zone has no hash. Its name or its offset stands for it.
impl Hash for DateRounding {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (
            self.interval,
            self.zone.iana_name(),
            self.fixed_offset,
            self.shift,
        )
            .hash(state);
    }
}

impl DateRounding {
    /// Rounds to the starts of `interval` in `zone`, each moved by `shift` milliseconds.
    pub fn new(interval: DateInterval, zone: TimeZone, shift: i64) -> Self {
        let fixed_offset = zone
            .to_fixed_offset()
            .ok()
            .map(|offset| i64::from(offset.seconds()) * 1_000);
        DateRounding {
            interval,
            zone,
            fixed_offset,
            shift,
        }
    }

    /// The start of the interval that contains an instant.
    pub fn round(&self, millis: i64) -> i64 {
        self.round_unshifted(millis.saturating_sub(self.shift))
            .saturating_add(self.shift)
    }

    /// The start of the interval after the one that starts at `start`.
    pub fn next(&self, start: i64) -> i64 {
        self.next_unshifted(start.saturating_sub(self.shift))
            .saturating_add(self.shift)
    }

    fn round_unshifted(&self, millis: i64) -> i64 {
        if let Some(offset) = self.fixed_offset {
            return self
                .interval
                .floor(millis.saturating_add(offset))
                .saturating_sub(offset);
        }
        match self.interval {
            DateInterval::Second | DateInterval::Minute | DateInterval::Hour => {
                self.round_clock(millis)
            }
            DateInterval::Fixed(_) => self.round_fixed(millis),
            _ => self.first_moment(self.interval.floor(self.to_local(millis))),
        }
    }

    fn next_unshifted(&self, start: i64) -> i64 {
        if let Some(offset) = self.fixed_offset {
            return self
                .interval
                .next(self.interval.floor(start.saturating_add(offset)))
                .saturating_sub(offset);
        }
        match self.interval {
            DateInterval::Second
            | DateInterval::Minute
            | DateInterval::Hour
            | DateInterval::Fixed(_) => {
                let size = self.interval.millis();
                let next = self.round_unshifted(start.saturating_add(size));
                if start < next {
                    return next;
                }
                // Clocks were turned back within the interval, so it lasts longer than `size`.
                let next = self.first_moment(self.to_local(start).saturating_add(size));
                if start < next {
                    next
                } else {
                    self.round_unshifted(start.saturating_add(size.saturating_mul(2)))
                }
            }
            _ => self.first_moment(
                self.interval
                    .next(self.interval.floor(self.to_local(start))),
            ),
        }
    }

    fn to_local(&self, millis: i64) -> i64 {
        millis.saturating_add(offset_millis(millis, &self.zone))
    }

    /// Resolves a local time to its one or two instants, in order, or to the transition that skips
    /// it.
    fn moments(&self, local: i64) -> Result<(i64, Option<i64>), i64> {
        let Ok(at) = Timestamp::from_millisecond(local) else {
            return Ok((local, None));
        };
        let local_time = TimeZone::UTC.to_datetime(at);
        let moment =
            |offset: jiff::tz::Offset| local.saturating_sub(i64::from(offset.seconds()) * 1_000);
        match self.zone.to_ambiguous_timestamp(local_time).offset() {
            AmbiguousOffset::Unambiguous { offset } => Ok((moment(offset), None)),
            AmbiguousOffset::Fold { before, after } => Ok((moment(before), Some(moment(after)))),
            AmbiguousOffset::Gap { before, .. } => {
                let behind = moment(before);
                Err(self
                    .change_before(behind.saturating_add(1))
                    .unwrap_or(behind))
            }
        }
    }

    /// The last offset transition before an instant.
    fn change_before(&self, millis: i64) -> Option<i64> {
        let at = Timestamp::from_millisecond(millis).ok()?;
        self.zone
            .preceding(at)
            .next()
            .map(|change| change.timestamp().as_millisecond())
    }

    /// The first instant at or after a local midnight.
    fn first_moment(&self, midnight: i64) -> i64 {
        self.moments(midnight)
            .map_or_else(|change| change, |(first, _)| first)
    }

    fn round_clock(&self, millis: i64) -> i64 {
        let mut at = millis;
        loop {
            let rounded = match self.moments(self.interval.floor(self.to_local(at))) {
                Ok((_, Some(second))) if second <= at => Some(second),
                Ok((first, _)) => Some(first),
                Err(_) => None,
            };
            match (self.change_before(at), rounded) {
                (None, Some(rounded)) => return rounded,
                (Some(change), Some(rounded)) if change <= rounded => return rounded,
                // The offset changed within the interval, so the interval started before that
                // transition.
                (Some(change), _) => at = change - 1,
                (None, None) => return at,
            }
        }
    }

    fn round_fixed(&self, millis: i64) -> i64 {
        let mut at = millis;
        loop {
            let (first, second) = match self.moments(self.interval.floor(self.to_local(at))) {
                Ok(moments) => moments,
                Err(change) => return change,
            };
            let rounded = second.filter(|second| *second <= at).unwrap_or(first);
            match self.change_before(at.saturating_add(1)) {
                Some(change) if rounded < change => at = change - 1,
                _ => return rounded,
            }
        }
    }
}

impl DateInterval {
    /// The minimum length of the interval, in milliseconds.
    fn millis(self) -> i64 {
        match self {
            DateInterval::Second => 1_000,
            DateInterval::Minute => 60_000,
            DateInterval::Hour => 3_600_000,
            DateInterval::Day => DAY_MILLIS,
            DateInterval::Week => 7 * DAY_MILLIS,
            DateInterval::Month => 28 * DAY_MILLIS,
            DateInterval::Quarter => 90 * DAY_MILLIS,
            DateInterval::Year => 365 * DAY_MILLIS,
            DateInterval::Fixed(millis) => millis.max(1),
        }
    }

    /// Rounds a local time down to the start of its interval, ignoring offset transitions.
    fn floor(self, local: i64) -> i64 {
        let days = local.div_euclid(DAY_MILLIS);
        let first = |year: i64, month: i64| days_from_civil(year, month, 1) * DAY_MILLIS;
        match self {
            DateInterval::Week => (days - (weekday(days) - 1)) * DAY_MILLIS,
            DateInterval::Month | DateInterval::Quarter | DateInterval::Year => {
                let (year, month, _) = civil_from_days(days);
                match self {
                    DateInterval::Month => first(year, month),
                    DateInterval::Quarter => first(year, (month - 1) / 3 * 3 + 1),
                    _ => first(year, 1),
                }
            }
            _ => local
                .div_euclid(self.millis())
                .saturating_mul(self.millis()),
        }
    }

    /// The start of the interval after the one that starts at `start`.
    fn next(self, start: i64) -> i64 {
        let months = match self {
            DateInterval::Month => 1,
            DateInterval::Quarter => 3,
            DateInterval::Year => 12,
            _ => return start.saturating_add(self.millis()),
        };
        let (year, month, _) = civil_from_days(start.div_euclid(DAY_MILLIS));
        let month = month - 1 + months;
        days_from_civil(year + month / 12, month % 12 + 1, 1) * DAY_MILLIS
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(text: &str) -> i64 {
        text.parse::<Timestamp>().unwrap().as_millisecond()
    }

    fn rounding(interval: DateInterval, zone: &str) -> DateRounding {
        DateRounding::new(interval, TimeZone::get(zone).unwrap(), 0)
    }

    #[test]
    fn intervals_start_at_calendar_boundaries() {
        for (interval, start, next) in [
            (
                DateInterval::Minute,
                "2024-05-16T13:45:00Z",
                "2024-05-16T13:46:00Z",
            ),
            (
                DateInterval::Hour,
                "2024-05-16T13:00:00Z",
                "2024-05-16T14:00:00Z",
            ),
            (
                DateInterval::Day,
                "2024-05-16T00:00:00Z",
                "2024-05-17T00:00:00Z",
            ),
            (
                DateInterval::Week,
                "2024-05-13T00:00:00Z",
                "2024-05-20T00:00:00Z",
            ),
            (
                DateInterval::Month,
                "2024-05-01T00:00:00Z",
                "2024-06-01T00:00:00Z",
            ),
            (
                DateInterval::Quarter,
                "2024-04-01T00:00:00Z",
                "2024-07-01T00:00:00Z",
            ),
            (
                DateInterval::Year,
                "2024-01-01T00:00:00Z",
                "2025-01-01T00:00:00Z",
            ),
            (
                DateInterval::Fixed(90 * 60_000),
                "2024-05-16T13:30:00Z",
                "2024-05-16T15:00:00Z",
            ),
        ] {
            let rounding = rounding(interval, "UTC");
            assert_eq!(
                rounding.round(at("2024-05-16T13:45:06.789Z")),
                at(start),
                "{interval:?}"
            );
            assert_eq!(rounding.next(at(start)), at(next), "{interval:?}");
        }
    }

    #[test]
    fn a_repeated_hour_is_two_intervals_and_a_skipped_hour_is_none() {
        let hours = rounding(DateInterval::Hour, "Europe/Berlin");
        // At 1:00 UTC the clocks go back from 3 to 2.
        let starts: Vec<i64> = std::iter::successors(Some(at("2024-10-26T23:00:00Z")), |start| {
            Some(hours.next(*start))
        })
        .take(4)
        .collect();
        assert_eq!(
            starts,
            [
                "2024-10-26T23:00:00Z",
                "2024-10-27T00:00:00Z",
                "2024-10-27T01:00:00Z",
                "2024-10-27T02:00:00Z"
            ]
            .map(at)
        );
        assert_eq!(
            hours.round(at("2024-10-27T01:30:00Z")),
            at("2024-10-27T01:00:00Z")
        );
        let days = rounding(DateInterval::Day, "Europe/Berlin");
        assert_eq!(
            days.next(at("2024-10-26T22:00:00Z")),
            at("2024-10-27T23:00:00Z")
        );
        // Midnight is skipped in São Paulo: the day starts at one.
        let days = rounding(DateInterval::Day, "America/Sao_Paulo");
        assert_eq!(
            days.round(at("2018-11-04T12:00:00Z")),
            at("2018-11-04T03:00:00Z")
        );
    }
}
