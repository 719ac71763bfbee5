//! Resolves the fields that a formatter has read to a date.

use super::Formatter;
use super::date_fields::field;
use super::date_units::{YEARS, add};
use super::dates::rolled_over;
use crate::budget;
use crate::fault::{Flow, fault, throw};
use crate::value::{Time, TimeKind, Zone};
use jiff::civil::DateTime;
use std::sync::LazyLock;
use tandem_common::env::clock;
use tandem_mapping::field_types::{DateParts, InvalidDate, Rounding};

/// Java's `ResolverStyle`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Resolver {
    Strict,
    /// 31 April is the 30th, and 24:00 is the next midnight.
    Smart,
    /// A field that is out of its range rolls over into the next.
    Lenient,
}

/// What the `parse` of a class reads without a formatter.
pub(super) fn usual_formatter(class: &str) -> Formatter {
    static USUAL: LazyLock<[(&str, Formatter); 9]> = LazyLock::new(|| {
        [
            ("ZonedDateTime", Formatter::named("ISO_ZONED_DATE_TIME")),
            ("OffsetDateTime", Formatter::named("ISO_OFFSET_DATE_TIME")),
            (
                "Instant",
                Formatter {
                    resolver: Resolver::Smart,
                    ..Formatter::named("ISO_INSTANT")
                },
            ),
            ("LocalDateTime", Formatter::named("ISO_LOCAL_DATE_TIME")),
            ("LocalDate", Formatter::named("ISO_LOCAL_DATE")),
            ("LocalTime", Formatter::named("ISO_LOCAL_TIME")),
            ("Year", Formatter::standard("u")),
            ("YearMonth", Formatter::standard("uuuu-MM")),
            ("MonthDay", Formatter::standard("--MM-dd")),
        ]
    });
    let usual = tandem_common::budget::unstoppable(|| &*USUAL);
    usual
        .iter()
        .find(|(known, _)| *known == class)
        .unwrap_or(&usual[0])
        .1
        .clone()
}

/// Parses as `DateTimeFormatter` does. The result is of the most exact class that the text has the
/// fields for.
pub(super) fn parse(formatter: &Formatter, text: &str) -> Flow<Time> {
    budget::steps(100 + formatter.source.len() * 8)?;
    let parts = read(formatter, text)
        .ok_or_else(|| fault!(DateTimeParse, "{}", formatter.pattern.refusal(text)))?;
    resolve(formatter, parts, text).map_err(|cause| {
        fault!(
            DateTimeParse,
            "Text '{text}' could not be parsed: {}",
            cause.reason
        )
    })
}

fn read(formatter: &Formatter, text: &str) -> Option<DateParts> {
    if formatter.is_rfc_1123() {
        return formatter.pattern.parse(&text.replace(" GMT", " Z"));
    }
    // The ISO forms also take an offset of whole hours.
    let is_iso = || formatter.source.contains("{09");
    formatter.pattern.parse(text).or_else(|| {
        is_iso().then(|| {
            formatter
                .pattern
                .parse(&format!("{text}:00"))
                .filter(|parts| parts.zone.is_some())
        })?
    })
}

fn resolve(formatter: &Formatter, mut parts: DateParts, text: &str) -> Flow<Time> {
    for (name, value) in &formatter.defaults {
        let (slot, scale) = match *name {
            "YEAR" | "YEAR_OF_ERA" => (&mut parts.year, 1),
            "MONTH_OF_YEAR" => (&mut parts.month, 1),
            "DAY_OF_MONTH" => (&mut parts.day, 1),
            "HOUR_OF_DAY" => (&mut parts.hour, 1),
            "MINUTE_OF_HOUR" => (&mut parts.minute, 1),
            "SECOND_OF_MINUTE" => (&mut parts.second, 1),
            "MILLI_OF_SECOND" => (&mut parts.nanos, 1_000_000),
            "MICRO_OF_SECOND" => (&mut parts.nanos, 1_000),
            "NANO_OF_SECOND" => (&mut parts.nanos, 1),
            "DAY_OF_WEEK" => (&mut parts.weekday, 1),
            "OFFSET_SECONDS" if parts.zone.is_none() => {
                parts.zone = Some(Zone::of_seconds(*value)?.rules());
                continue;
            }
            _ => continue,
        };
        slot.get_or_insert(value.saturating_mul(scale));
    }
    let names = if formatter.is_rfc_1123() { "" } else { text };
    let (rules, offset) = parts.take_zone();
    let named = rules.map(|rules| zone_of(&rules, names)).transpose()?;
    let kind = kind_of(&parts);
    let weekday = parts.weekday;
    if kind == TimeKind::MonthDay {
        // A leap year has every day.
        parts.year = Some(2000);
    }
    let local = local_time(parts, formatter.resolver)?;
    let time = Time::of_local(kind, local, Zone::UTC)?;
    if matches!(kind, TimeKind::LocalDate | TimeKind::LocalDateTime)
        && let Some(weekday) = weekday
        && let found = field(time, "DAY_OF_WEEK")?
        && found != weekday
    {
        throw!(
            DateTime,
            "Conflict found: Field DayOfWeek {found} differs from DayOfWeek {weekday} derived from {}",
            local.date()
        );
    }
    if kind != TimeKind::LocalDateTime {
        return Ok(time);
    }
    let Some(zone) = named.or(formatter.zone) else {
        return Ok(time);
    };
    let placed = Time::of_local(TimeKind::Zoned, local, zone)?;
    Ok(match (zone.region_id(), formatter.zone) {
        // An offset before the region tells the instant, and which of two it is in an overlap.
        (Some(_), _) if let Some(offset) = offset => {
            Time::of_local(TimeKind::Zoned, local, zone_of(&offset, "")?)?.in_zone(zone)
        }
        (None, Some(preferred)) => placed.in_zone(preferred),
        _ => placed,
    })
}

fn kind_of(parts: &DateParts) -> TimeKind {
    let has_year = parts.year.or(parts.week.0).or(parts.iso_week.0).is_some();
    let has_day = parts
        .month
        .and(parts.day)
        .or(parts.day_of_year)
        .or(parts.iso_week.2)
        .or(parts.week.1.and(parts.week.2.or(parts.weekday)));
    let has_time =
        parts.hour.is_some() || (parts.hour_of_half.is_some() && parts.afternoon.is_some());
    match (has_year, has_day.is_some(), has_time) {
        (true, true, true) => TimeKind::LocalDateTime,
        (true, true, false) => TimeKind::LocalDate,
        (_, _, true) => TimeKind::LocalTime,
        (true, false, false) if parts.month.is_some() => TimeKind::YearMonth,
        (true, false, false) => TimeKind::Year,
        (false, _, false) => TimeKind::MonthDay,
    }
}

fn local_time(mut parts: DateParts, resolver: Resolver) -> Flow<DateTime> {
    if resolver == Resolver::Lenient && parts.week.1.or(parts.iso_week.1).is_none() {
        let hour = parts.hour.unwrap_or_else(|| {
            parts.hour_of_half.unwrap_or(0) + if parts.afternoon == Some(true) { 12 } else { 0 }
        });
        let year = parts.year.unwrap_or(1970);
        let day = parts.day_of_year.or(parts.day).unwrap_or(1);
        let month = if parts.day_of_year.is_none() {
            parts.month.unwrap_or(1)
        } else {
            1
        };
        return rolled_over([
            year,
            month,
            day,
            hour,
            parts.minute.unwrap_or(0),
            parts.second.unwrap_or(0),
            parts.nanos.unwrap_or(0),
        ]);
    }
    let mut next_day = 0;
    if resolver == Resolver::Smart {
        if let (Some(year), Some(month @ 1..=12), Some(day @ 29..=31)) =
            (parts.year, parts.month, parts.day)
        {
            parts.day = Some(
                day.min(
                    rolled_over([year, month, 1, 0, 0, 0, 0])?
                        .days_in_month()
                        .into(),
                ),
            );
        }
        if parts.hour == Some(24)
            && [parts.minute, parts.second, parts.nanos]
                .iter()
                .all(|part| part.unwrap_or(0) == 0)
        {
            (parts.hour, next_day) = (Some(0), 86_400_000);
        }
        parts.hour_of_half = parts
            .hour_of_half
            .map(|hour| if hour == 0 { 12 } else { hour });
    }
    let moment = parts.resolve(Rounding::Down, None).map_err(
        |(InvalidDate::Early(reason) | InvalidDate::Late(reason))| fault!(DateTime, "{reason}"),
    )?;
    Time::of_nanos(
        TimeKind::LocalDateTime,
        (i128::from(moment.millis) + next_day) * 1_000_000 + i128::from(moment.nanos),
    )?
    .local()
}

fn zone_of(rules: &jiff::tz::TimeZone, text: &str) -> Flow<Zone> {
    match (rules.to_fixed_offset(), rules.iana_name()) {
        // `Z`, `UTC` and `GMT` have the same rules.
        (_, Some("UTC")) => ["UTC", "GMT"]
            .into_iter()
            .find(|name| text.contains(name))
            .map_or(Ok(Zone::UTC), Zone::named),
        (Ok(offset), _) => Zone::of_seconds(offset.seconds().into()),
        (_, name) => Zone::named(name.unwrap_or_default()),
    }
}

/// Parses as `SimpleDateFormat` does.
pub(super) fn parse_date(formatter: &Formatter, text: &str) -> Flow<Time> {
    budget::steps(100 + formatter.source.len() * 64)?;
    let resolve = |mut parts: DateParts| -> Flow<Time> {
        let zone = parts
            .take_zone()
            .0
            .map(|rules| zone_of(&rules, text))
            .transpose()?
            .or(formatter.zone)
            .unwrap_or(Zone::UTC);
        if formatter.resolver == Resolver::Strict {
            parts.hour_of_half = parts
                .hour_of_half
                .map(|hour| if hour == 0 { 12 } else { hour });
        }
        let in_century = |century: i64| {
            let mut parts = parts.clone();
            parts.year = parts.year.map(|year| year + century);
            parts.week.0 = parts.week.1.and(parts.year);
            Time::of_local(
                TimeKind::Zoned,
                local_time(parts, formatter.resolver)?,
                zone,
            )
        };
        if !parts.has_short_year {
            return in_century(0);
        }
        // A year of two digits is in the century that ends 20 years from now.
        let end = add(
            Time::of_millis(TimeKind::LocalDateTime, clock::wall_millis()),
            20,
            YEARS,
        )?;
        let century = field(end, "YEAR")? / 100 * 100;
        in_century(century).and_then(|time| {
            if time.seconds < end.seconds {
                Ok(time)
            } else {
                in_century(century - 100)
            }
        })
    };
    let time = formatter
        .pattern
        .parse_leniently(text)
        .and_then(|parts| resolve(parts).ok());
    time.ok_or_else(|| fault!(Parse, "Unparseable date: \"{text}\""))?
        .to_kind(TimeKind::Date)
}
