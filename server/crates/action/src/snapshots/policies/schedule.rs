//! The schedule of a policy: a Unix cron expression in a time zone, or an interval.
//!
//! `croner` parses an expression and matches its days. The times of a day are placed in the zone
//! here, so that stored schedules keep firing at the same times around a change of the clocks.

use super::definition::{object, positive, text};
use croner::parser::CronParser;
use croner::{CronPattern, Weekday};
use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use serde_json::Value;
use tandem_common::{Error, Result};
use tandem_mapping::field_types::parse_zone;

/// The 29th of February may be eight years away.
const DAYS_MAX: usize = 8 * 366;
/// The last value of each field: minute, hour, day of the month, month and day of the week. Sunday
/// is both 0 and 7.
const LAST_VALUES: [u8; 5] = [59, 23, 31, 12, 7];
/// A step of this length leaves only the first value of any field.
const STEP_MAX: usize = 60;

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

/// A cron expression of five fields.
#[derive(Debug)]
pub struct Cron {
    pattern: Box<CronPattern>,
}

impl Schedule {
    /// Parses `cron` or `interval`.
    pub fn parse(schedule: &Value) -> Result<Self> {
        let lacks = |key: &str| Error::illegal_argument(format!("the schedule lacks [{key}]"));
        if object(schedule, "schedule", &["cron", "interval"])?.len() != 1 {
            return Err(Error::illegal_argument(
                "a schedule has either [cron] or [interval]",
            ));
        }
        if let Some(cron) = schedule.get("cron") {
            object(cron, "cron", &["expression", "timezone"])?;
            let expression = text(cron, "expression")?.ok_or_else(|| lacks("expression"))?;
            let zone = text(cron, "timezone")?.map_or(Ok(TimeZone::UTC), parse_zone)?;
            let parsed = Cron::parse(expression).filter(|cron| cron.next(0, &zone).is_some());
            return Ok(Self::Cron(
                parsed.ok_or_else(|| {
                    Error::illegal_argument(format!("Invalid cron expression [{expression}]"))
                })?,
                zone,
            ));
        }
        let interval = &schedule["interval"];
        object(interval, "interval", &["start_time", "period", "unit"])?;
        let unit_millis = match text(interval, "unit")?
            .ok_or_else(|| lacks("unit"))?
            .to_ascii_lowercase()
            .as_str()
        {
            "seconds" => 1_000,
            "minutes" => 60_000,
            "hours" => 3_600_000,
            "days" => 86_400_000,
            other => {
                return Err(Error::illegal_argument(format!(
                    "Interval unit [{other}] is not supported"
                )));
            }
        };
        let period_millis = positive(interval, "period")?
            .ok_or_else(|| lacks("period"))?
            .saturating_mul(unit_millis);
        Ok(Self::Interval {
            start_millis: positive(interval, "start_time")?.unwrap_or(0),
            period_millis,
        })
    }

    /// Returns the first time after `after`, both in epoch milliseconds.
    pub fn next(&self, after: i64) -> Option<i64> {
        match self {
            Self::Cron(cron, zone) => cron.next(after, zone),
            Self::Interval { start_millis, .. } if after < *start_millis => Some(*start_millis),
            Self::Interval {
                start_millis,
                period_millis,
            } => after.checked_add(period_millis - (after - start_millis) % period_millis),
        }
    }
}

impl Cron {
    fn parse(expression: &str) -> Option<Self> {
        let fields: Vec<&str> = expression.split_whitespace().take(6).collect();
        let [_, _, days, _, weekdays] = fields[..] else {
            return None;
        };
        // As in Vixie cron, a date needs to match only one kind of day, unless one of the two
        // fields begins with a star, even as `*/2`.
        let needs_both_days = days.starts_with('*') || weekdays.starts_with('*');

        let fields: Vec<String> = fields
            .into_iter()
            .zip(LAST_VALUES)
            .map(|(field, last)| standard_field(field, last))
            .collect();
        let expression = fields.join(" ");
        let parser = CronParser::builder().dom_and_dow(needs_both_days).build();
        let pattern = parser.parse(&expression).ok()?.pattern;

        // Extensions such as `L`, `W` and `#` are no Unix cron, and a node of the release before
        // could not run them.
        if expression.contains(['?', '+'])
            || pattern.days.has_modifiers()
            || pattern.days_of_week.has_modifiers()
        {
            return None;
        }
        Some(Self {
            pattern: Box::new(pattern),
        })
    }

    fn next(&self, after: i64, zone: &TimeZone) -> Option<i64> {
        let today = zone
            .to_datetime(Timestamp::from_millisecond(after).ok()?)
            .date();
        let dates = std::iter::successors(Some(today), |date| date.tomorrow().ok()).take(DAYS_MAX);
        dates.filter(|date| self.has(*date)).find_map(|date| {
            self.times_on(date, zone)
                .into_iter()
                .filter(|time| *time > after)
                .min()
        })
    }

    fn has(&self, date: Date) -> bool {
        let month = u32::from(date.month().unsigned_abs());
        let day = u32::from(date.day().unsigned_abs());
        let weekday = Weekday::from_days_from_sunday(
            date.weekday().to_sunday_zero_offset().unsigned_abs().into(),
        );
        self.pattern.month_match(month).unwrap_or(false)
            && self
                .pattern
                .day_match(date.year().into(), month, day, weekday)
                .unwrap_or(false)
    }

    /// A time that the clocks skip runs after the gap. One that they repeat runs once, unless the
    /// schedule has every hour.
    fn times_on(&self, date: Date, zone: &TimeZone) -> Vec<i64> {
        let hours = self.pattern.hours.values();
        let minutes = self.pattern.minutes.values();

        let mut times = Vec::new();
        for hour in &hours {
            for minute in &minutes {
                let time = date.at(*hour as i8, *minute as i8, 0, 0);
                times.extend(zone.to_timestamp(time));
                if hours.len() == 24 {
                    times.extend(zone.to_ambiguous_timestamp(time).later());
                }
            }
        }
        times.into_iter().map(Timestamp::as_millisecond).collect()
    }
}

/// Rewrites the loose forms that stored schedules may have, and that `croner` refuses or reads
/// differently: `5/15` for `5-59/15`, a plus before a number, and a huge step.
fn standard_field(field: &str, last: u8) -> String {
    let mut parts = Vec::new();
    for part in field.split(',') {
        let values = part.split_inclusive(['-', '/']);
        let part: String = values
            .map(|value| value.strip_prefix('+').unwrap_or(value))
            .collect();
        let Some((range, step)) = part.split_once('/') else {
            parts.push(part);
            continue;
        };

        // A step that is no number becomes 0, which the parser refuses.
        let step = step.parse::<usize>().unwrap_or(0).min(STEP_MAX);
        if range == "*" || range.contains('-') {
            parts.push(format!("{range}/{step}"));
        } else {
            parts.push(format!("{range}-{last}/{step}"));
        }
    }
    parts.join(",")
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
        let millis = |text: &str| {
            format!("{text}:00Z")
                .parse::<Timestamp>()
                .unwrap()
                .as_millisecond()
        };
        for (expression, zone, after, expected) in [
            ("0 8 * * *", "UTC", "2026-01-01T08:00", "2026-01-02T08:00"),
            (
                "*/20 9-17 * * mon-fri",
                "UTC",
                "2026-01-02T17:40",
                "2026-01-05T09:00",
            ),
            ("0 0 13 * 5", "UTC", "2026-01-09T00:00", "2026-01-13T00:00"),
            ("0 0 * * 7", "UTC", "2026-01-01T00:00", "2026-01-04T00:00"),
            (
                "0 0 29 FEB *",
                "UTC",
                "2026-01-01T00:00",
                "2028-02-29T00:00",
            ),
            (
                "30 2 * * *",
                "Europe/Berlin",
                "2026-03-28T12:00",
                "2026-03-29T01:30",
            ),
            (
                "30 2 * * *",
                "Europe/Berlin",
                "2026-10-25T00:30",
                "2026-10-26T01:30",
            ),
            (
                "30 * * * *",
                "Europe/Berlin",
                "2026-10-25T00:30",
                "2026-10-25T01:30",
            ),
            // Either kind of day, unless one begins with a star.
            ("0 0 13 * 5", "UTC", "2026-01-01T00:00", "2026-01-02T00:00"),
            (
                "0 0 1-31 * mon",
                "UTC",
                "2026-01-01T00:00",
                "2026-01-02T00:00",
            ),
            (
                "0 0 */2 * mon",
                "UTC",
                "2026-01-05T00:00",
                "2026-01-19T00:00",
            ),
            (
                "0 0 13 * */3",
                "UTC",
                "2026-01-01T00:00",
                "2026-05-13T00:00",
            ),
            (
                "0 0 */10 * */2",
                "UTC",
                "2026-01-11T00:00",
                "2026-01-31T00:00",
            ),
            (
                "0 0 *,5 * mon",
                "UTC",
                "2026-01-05T00:00",
                "2026-01-12T00:00",
            ),
            // Sunday at either end of the week.
            ("0 0 * * 0", "UTC", "2026-01-01T00:00", "2026-01-04T00:00"),
            (
                "0 0 * * Fri-Sun",
                "UTC",
                "2026-01-03T00:00",
                "2026-01-04T00:00",
            ),
            (
                "0 0 * * sun-sun",
                "UTC",
                "2026-01-04T00:00",
                "2026-01-11T00:00",
            ),
            ("0 0 * * 1/2", "UTC", "2026-01-02T00:00", "2026-01-04T00:00"),
            ("0 0 * * 7/2", "UTC", "2026-01-01T00:00", "2026-01-04T00:00"),
            // Steps, lists and names.
            (
                "5/15 * * * *",
                "UTC",
                "2026-01-01T00:35",
                "2026-01-01T00:50",
            ),
            (
                "*/45 * * * *",
                "UTC",
                "2026-01-01T00:45",
                "2026-01-01T01:00",
            ),
            (
                "*/86400 * * * *",
                "UTC",
                "2026-01-01T00:00",
                "2026-01-01T01:00",
            ),
            ("0 0 1 */5 *", "UTC", "2026-01-01T00:00", "2026-06-01T00:00"),
            (
                "0 0 1 jul/2 *",
                "UTC",
                "2026-07-01T00:00",
                "2026-09-01T00:00",
            ),
            (
                "0 0 * * wed,sat",
                "UTC",
                "2026-01-01T00:00",
                "2026-01-03T00:00",
            ),
            (
                "+05 1-+9/+4 13 * +5",
                "UTC",
                "2026-01-02T01:05",
                "2026-01-02T05:05",
            ),
            // Zones, gaps and repeated times.
            (
                "0 0 * * mon",
                "Asia/Kolkata",
                "2026-01-01T00:00",
                "2026-01-04T18:30",
            ),
            (
                "15,45 2 * * *",
                "America/New_York",
                "2026-03-08T07:15",
                "2026-03-08T07:45",
            ),
            (
                "0 0 * * *",
                "America/Santiago",
                "2026-09-05T12:00",
                "2026-09-06T04:00",
            ),
            (
                "*/30 1-2 * * *",
                "America/New_York",
                "2026-11-01T05:30",
                "2026-11-01T07:00",
            ),
            (
                "0 0-23 * * *",
                "America/New_York",
                "2026-11-01T05:00",
                "2026-11-01T06:00",
            ),
        ] {
            assert_eq!(
                cron(expression, zone).unwrap().next(millis(after)),
                Some(millis(expected)),
                "{expression} after {after}"
            );
        }
        for expression in [
            "* * * *",
            "60 * * * *",
            "*/0 * * * *",
            "5-1 * * * *",
            "0 0 30 2 *",
            "0 0 * * x",
            "/5 * * * *",
            "0 0 0 * * *",
            "@daily",
            "0 0 L * *",
            "0 0 15W * *",
            "0 0 * * 5#2",
            "0 0 ? * 1",
        ] {
            assert!(cron(expression, "UTC").is_err(), "{expression}");
        }
    }
}
