//! The schedule of a policy: a Unix cron expression in a time zone, or an interval.

use super::definition::{object, positive, text};
use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use serde_json::Value;
use tandem_common::{Error, Result};
use tandem_mapping::field_types::parse_zone;

/// The 29th of February may be eight years away.
const DAYS_MAX: usize = 8 * 366;
const MONTHS: [&str; 12] = ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];
const WEEKDAYS: [&str; 7] = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"];

/// When a job runs.
#[derive(Debug)]
pub enum Schedule {
    /// At the times of a cron expression in a time zone.
    Cron(Cron, TimeZone),
    /// At a fixed interval.
    Interval {
        /// The first run.
        start_millis: i64,
        /// The time between runs.
        period_millis: i64,
    },
}

#[derive(Debug)]
pub struct Cron {
    minutes: Vec<i8>,
    hours: Vec<i8>,
    days: Vec<i8>,
    months: Vec<i8>,
    /// Sunday is 0.
    weekdays: Vec<i8>,
    /// If both kinds of days are restricted, a date needs to match only one.
    is_either_day: bool,
}

impl Schedule {
    /// Parses `cron` or `interval`.
    pub fn parse(schedule: &Value) -> Result<Self> {
        let lacks = |key: &str| Error::illegal_argument(format!("the schedule lacks [{key}]"));
        if object(schedule, "schedule", &["cron", "interval"])?.len() != 1 {
            return Err(Error::illegal_argument("a schedule has either [cron] or [interval]"));
        }
        if let Some(cron) = schedule.get("cron") {
            object(cron, "cron", &["expression", "timezone"])?;
            let expression = text(cron, "expression")?.ok_or_else(|| lacks("expression"))?;
            let zone = text(cron, "timezone")?.map_or(Ok(TimeZone::UTC), parse_zone)?;
            let parsed = Cron::parse(expression).filter(|cron| cron.next(0, &zone).is_some());
            return Ok(Self::Cron(parsed.ok_or_else(|| Error::illegal_argument(format!("Invalid cron expression [{expression}]")))?, zone));
        }
        let interval = &schedule["interval"];
        object(interval, "interval", &["start_time", "period", "unit"])?;
        let unit_millis = match text(interval, "unit")?.ok_or_else(|| lacks("unit"))?.to_ascii_lowercase().as_str() {
            "seconds" => 1_000,
            "minutes" => 60_000,
            "hours" => 3_600_000,
            "days" => 86_400_000,
            other => return Err(Error::illegal_argument(format!("Interval unit [{other}] is not supported"))),
        };
        let period_millis = positive(interval, "period")?.ok_or_else(|| lacks("period"))?.saturating_mul(unit_millis);
        Ok(Self::Interval { start_millis: positive(interval, "start_time")?.unwrap_or(0), period_millis })
    }

    /// Returns the first time after `after`, both in epoch milliseconds.
    pub fn next(&self, after: i64) -> Option<i64> {
        match self {
            Self::Cron(cron, zone) => cron.next(after, zone),
            Self::Interval { start_millis, .. } if after < *start_millis => Some(*start_millis),
            Self::Interval { start_millis, period_millis } => after.checked_add(period_millis - (after - start_millis) % period_millis),
        }
    }
}

impl Cron {
    fn parse(expression: &str) -> Option<Self> {
        let expression = expression.to_ascii_lowercase();
        let [minutes, hours, days, months, weekdays] = expression.split_whitespace().take(6).collect::<Vec<_>>()[..] else { return None };
        Some(Self {
            minutes: field(minutes, 0, 59, &[])?,
            hours: field(hours, 0, 23, &[])?,
            days: field(days, 1, 31, &[])?,
            months: field(months, 1, 12, &MONTHS)?,
            weekdays: field(weekdays, 0, 7, &WEEKDAYS)?.into_iter().map(|day| day % 7).collect(),
            is_either_day: !days.starts_with('*') && !weekdays.starts_with('*'),
        })
    }

    fn next(&self, after: i64, zone: &TimeZone) -> Option<i64> {
        let today = zone.to_datetime(Timestamp::from_millisecond(after).ok()?).date();
        let dates = std::iter::successors(Some(today), |date| date.tomorrow().ok()).take(DAYS_MAX);
        dates.filter(|date| self.has(*date)).find_map(|date| self.times_on(date, zone).into_iter().filter(|time| *time > after).min())
    }

    fn has(&self, date: Date) -> bool {
        let (by_day, by_weekday) = (self.days.contains(&date.day()), self.weekdays.contains(&date.weekday().to_sunday_zero_offset()));
        self.months.contains(&date.month()) && if self.is_either_day { by_day || by_weekday } else { by_day && by_weekday }
    }

    /// A time that the clocks skip runs after the gap. One that they repeat runs once, unless the schedule has every hour.
    fn times_on(&self, date: Date, zone: &TimeZone) -> Vec<i64> {
        let mut times = Vec::new();
        for time in self.hours.iter().flat_map(|hour| self.minutes.iter().map(move |minute| date.at(*hour, *minute, 0, 0))) {
            let later = (self.hours.len() == 24).then(|| zone.to_ambiguous_timestamp(time).later());
            times.extend(later.into_iter().chain([zone.to_timestamp(time)]).flatten().map(Timestamp::as_millisecond));
        }
        times
    }
}

/// Returns the values of one field of a cron expression. `names` stand for the values from `first` on.
fn field(text: &str, first: i8, last: i8, names: &[&str]) -> Option<Vec<i8>> {
    let value = |text: &str| {
        let named = (first..).zip(names).find(|(_, name)| **name == text).map(|(value, _)| value);
        named.or_else(|| text.parse().ok()).filter(|value| (first..=last).contains(value))
    };
    let mut values = Vec::new();
    for part in text.split(',') {
        let (range, step) = part.split_once('/').map_or((part, None), |(range, step)| (range, Some(step)));
        let (from, to) = match range.split_once('-') {
            _ if range == "*" => (first, last),
            // A week may end with Sunday.
            Some((from, "sun")) if from != "sun" && names == WEEKDAYS => (value(from)?, last),
            Some((from, to)) => (value(from)?, value(to)?),
            None if step.is_some() => (value(range)?, last),
            None => (value(range)?, value(range)?),
        };
        let step = step.map_or(Some(1), |step| step.parse::<usize>().ok()).filter(|step| *step > 0 && from <= to)?;
        values.extend((from..=to).step_by(step));
    }
    values.sort_unstable();
    values.dedup();
    Some(values)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn cron(expression: &str, zone: &str) -> Result<Schedule> {
        Schedule::parse(&json!({"cron": {"expression": expression, "timezone": zone}}))
    }

    #[test]
    fn a_cron_expression_gives_its_next_time() {
        let millis = |text: &str| format!("{text}:00Z").parse::<Timestamp>().unwrap().as_millisecond();
        for (expression, zone, after, expected) in [
            ("0 8 * * *", "UTC", "2026-01-01T08:00", "2026-01-02T08:00"),
            ("*/20 9-17 * * mon-fri", "UTC", "2026-01-02T17:40", "2026-01-05T09:00"),
            ("0 0 13 * 5", "UTC", "2026-01-09T00:00", "2026-01-13T00:00"),
            ("0 0 * * 7", "UTC", "2026-01-01T00:00", "2026-01-04T00:00"),
            ("0 0 29 FEB *", "UTC", "2026-01-01T00:00", "2028-02-29T00:00"),
            ("30 2 * * *", "Europe/Berlin", "2026-03-28T12:00", "2026-03-29T01:30"),
            ("30 2 * * *", "Europe/Berlin", "2026-10-25T00:30", "2026-10-26T01:30"),
            ("30 * * * *", "Europe/Berlin", "2026-10-25T00:30", "2026-10-25T01:30"),
        ] {
            assert_eq!(cron(expression, zone).unwrap().next(millis(after)), Some(millis(expected)), "{expression} after {after}");
        }
        for expression in ["* * * *", "60 * * * *", "*/0 * * * *", "5-1 * * * *", "0 0 30 2 *", "0 0 * * x"] {
            assert!(cron(expression, "UTC").is_err(), "{expression}");
        }
    }
}
