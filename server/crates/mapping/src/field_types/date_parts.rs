//! The parsed fields of a date, and their resolution to an instant.
//!
//! A well-formed text may still be invalid, such as 30 February or 25 o'clock. The error messages
//! are Java's.

use super::date::{Rounding, to_utc};
use super::moment::Moment;
use jiff::tz::TimeZone;
use tandem_common::civil::{DAY_MILLIS, days_from_civil, days_in_month};
use tandem_common::locale::Week;

/// The fields that a text contains; absent ones are `None`.
#[derive(Clone, Debug, Default)]
pub struct Parts {
    /// The year.
    pub year: Option<i64>,
    /// Whether the year is a year of era, which has no year 0.
    pub(super) is_of_era: bool,
    /// Whether the year lacks its century. Only a lenient parse leaves that to the caller.
    pub has_short_year: bool,
    /// The month, from 1.
    pub month: Option<i64>,
    /// The day of the month.
    pub day: Option<i64>,
    /// The day of the year.
    pub day_of_year: Option<i64>,
    /// The ISO week-based year, week and weekday. Weeks start on Monday, and week 1 is the first
    /// with at least four days in the year.
    pub iso_week: (Option<i64>, Option<i64>, Option<i64>),
    /// The same three fields, as parsed by the pattern letters `Y`, `w` and `e`. A missing week or
    /// weekday defaults to 1.
    pub week: (Option<i64>, Option<i64>, Option<i64>),
    /// How the locale numbers those weeks.
    pub(super) weeks: Week,
    /// The weekday that the text names, from 1 for Monday.
    pub weekday: Option<i64>,
    pub(super) quarter: Option<i64>,
    /// The hour of the day.
    pub hour: Option<i64>,
    /// The hour before or after noon.
    pub hour_of_half: Option<i64>,
    /// Whether the text says PM.
    pub afternoon: Option<bool>,
    /// The minute.
    pub minute: Option<i64>,
    /// The second.
    pub second: Option<i64>,
    /// The nanosecond of the second.
    pub nanos: Option<i64>,
    pub(super) epoch: Option<Moment>,
    /// The zone or the offset.
    pub zone: Option<TimeZone>,
    /// The offset of a text that names a zone after it. It decides, since a zone has two offsets in
    /// the hour that is repeated.
    pub(super) offset: Option<TimeZone>,
    /// Whether the abbreviation of a zone is only noted, to be looked up once the date is known.
    pub(super) defers_abbreviation: bool,
    /// That abbreviation.
    pub(super) abbreviation: Option<String>,
}

/// Why the fields are not a valid date.
#[derive(Debug, PartialEq, Eq)]
pub enum InvalidDate {
    /// Java detects it while parsing, so another format may still match.
    Early(String),
    /// Java detects it after parsing, when it resolves the date, and tries no other format.
    Late(String),
}

const MONTHS: [&str; 12] = [
    "JANUARY",
    "FEBRUARY",
    "MARCH",
    "APRIL",
    "MAY",
    "JUNE",
    "JULY",
    "AUGUST",
    "SEPTEMBER",
    "OCTOBER",
    "NOVEMBER",
    "DECEMBER",
];

/// The maximum year.
const YEARS_MAX: i64 = 999_999_999;

/// Checks that a value is in the range of a field of Java's calendar.
fn valid(value: i64, (low, high): (i64, i64), field: &str) -> Result<i64, String> {
    if (low..=high).contains(&value) {
        Ok(value)
    } else {
        Err(format!("Invalid value for {field}: {value}"))
    }
}

/// Checks that the day exists in this month and year.
fn valid_day(year: i64, month: i64, day: i64) -> Result<i64, String> {
    let month = valid(month, (1, 12), "MonthOfYear (valid values 1 - 12)")?;
    let day = valid(day, (1, 31), "DayOfMonth (valid values 1 - 28/31)")?;
    if day <= days_in_month(year, month) {
        return Ok(days_from_civil(year, month, day));
    }
    let name = usize::try_from(month - 1)
        .ok()
        .and_then(|at| MONTHS.get(at))
        .copied()
        .unwrap_or_default();
    Err(match day {
        29 => format!("Invalid date 'February 29' as '{year}' is not a leap year"),
        _ => format!("Invalid date '{name} {day}'"),
    })
}

impl Parts {
    /// Removes and returns the zone and the offset before it, so that the rest resolves to the
    /// local time.
    pub fn take_zone(&mut self) -> (Option<TimeZone>, Option<TimeZone>) {
        (self.zone.take(), self.offset.take())
    }

    /// Resolves the fields to an instant. Absent fields take their lowest or highest value,
    /// depending on the rounding.
    ///
    /// # Errors
    /// A field is out of its range.
    pub fn resolve(
        &self,
        rounding: Rounding,
        zone: Option<&TimeZone>,
    ) -> Result<Moment, InvalidDate> {
        if let Some(moment) = self.epoch {
            return Ok(moment);
        }
        let (time, nanos) = self.time(rounding).map_err(InvalidDate::Early)?;
        if self.is_of_era && self.year == Some(0) {
            return Err(InvalidDate::Early(
                "Invalid value for YearOfEra (valid values 1 - 999999999/1000000000): 0".to_owned(),
            ));
        }
        let days = self.days().map_err(if self.is_of_era {
            InvalidDate::Late
        } else {
            InvalidDate::Early
        })?;
        let too_far =
            || InvalidDate::Early("Instant exceeds minimum or maximum instant".to_owned());
        let local = days
            .checked_mul(DAY_MILLIS)
            .and_then(|start| start.checked_add(time))
            .ok_or_else(too_far)?;
        Ok(Moment {
            millis: to_utc(
                local,
                self.offset.as_ref().or(self.zone.as_ref()).or(zone),
                None,
            ),
            nanos,
        })
    }

    /// Returns the milliseconds since midnight, and the remaining nanoseconds.
    fn time(&self, rounding: Rounding) -> Result<(i64, u32), String> {
        let pick = |value: Option<i64>, high: i64| {
            value.unwrap_or(if rounding == Rounding::Up { high } else { 0 })
        };
        let hour = match (self.hour, self.hour_of_half) {
            (None, Some(hour)) => {
                valid(hour, (1, 12), "ClockHourOfAmPm (valid values 1 - 12)")? % 12
                    + if self.afternoon == Some(true) { 12 } else { 0 }
            }
            (hour, _) => valid(pick(hour, 23), (0, 23), "HourOfDay (valid values 0 - 23)")?,
        };
        let minute = valid(
            pick(self.minute, 59),
            (0, 59),
            "MinuteOfHour (valid values 0 - 59)",
        )?;
        let second = valid(
            pick(self.second, 59),
            (0, 59),
            "SecondOfMinute (valid values 0 - 59)",
        )?;
        let nanos = pick(self.nanos, 999_999_999);
        let millis =
            hour * 3_600_000 + minute * 60_000 + second * 1_000 + nanos.div_euclid(1_000_000);
        Ok((
            millis,
            u32::try_from(nanos.rem_euclid(1_000_000)).unwrap_or_default(),
        ))
    }

    /// Returns the days since the epoch.
    fn days(&self) -> Result<i64, String> {
        let year_of = |year: i64| {
            valid(
                year,
                (-YEARS_MAX, YEARS_MAX),
                "Year (valid values -999999999 - 999999999)",
            )
        };
        let week_of = |week: i64| {
            valid(
                week,
                (1, 54),
                "WeekOfWeekBasedYear (valid values 1 - 52/54)",
            )
        };
        let day_of = |day: i64| valid(day, (1, 7), "DayOfWeek (valid values 1 - 7)");
        match (self.iso_week, self.week) {
            ((Some(year), week, day), _) => {
                let week = valid(
                    week.unwrap_or(1),
                    (1, 53),
                    "WeekOfWeekBasedYear (valid values 1 - 52/53)",
                )?;
                return Ok(Week::ISO.first_of_year(year_of(year)?) + week * 7 - 7
                    + day_of(day.unwrap_or(1))?
                    - 1);
            }
            // Beside a month, as in `YYYY-MM-dd`, a week-based year can only be meant as the year
            // of the calendar.
            ((None, None, None), (Some(year), week, day))
                if week.is_some() || self.month.or(self.day_of_year).is_none() =>
            {
                // A weekday is ignored without a week.
                let day = week.and(day.or_else(|| {
                    self.weekday
                        .map(|named| (named - self.weeks.first_day).rem_euclid(7) + 1)
                }));
                return Ok(self.weeks.first_of_year(year_of(year)?)
                    + week_of(week.unwrap_or(1))? * 7
                    - 7
                    + day_of(day.unwrap_or(1))?
                    - 1);
            }
            ((None, None, None), _) => {}
            _ => return Err("Unable to obtain a date from a part of a week".to_owned()),
        }
        let year = year_of(self.year.or(self.week.0).unwrap_or(1970))?;
        if let Some(day) = self.day_of_year {
            let day = valid(day, (1, 366), "DayOfYear (valid values 1 - 365/366)")?;
            if day > days_from_civil(year + 1, 1, 1) - days_from_civil(year, 1, 1) {
                return Err(format!(
                    "Invalid date 'DayOfYear 366' as '{year}' is not a leap year"
                ));
            }
            return Ok(days_from_civil(year, 1, 1) + day - 1);
        }
        let month = match (self.month, self.quarter) {
            (None, Some(quarter)) => {
                valid(quarter, (1, 4), "QuarterOfYear (valid values 1 - 4)")? * 3 - 2
            }
            (month, _) => month.unwrap_or(1),
        };
        valid_day(year, month, self.day.unwrap_or(1))
    }
}
