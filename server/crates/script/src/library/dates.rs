//! Creates and converts dates.

use super::date_fields::{in_bounds, with};
use super::enums::MONTH;
use super::{Members, Statics};
use crate::fault::{Flow, fault, throw};
use crate::value::family::{
    DATE, INSTANT, LOCAL_DATE, LOCAL_DATE_TIME, LOCAL_TIME, MONTH_DAY, TEMPORAL, YEAR, YEAR_MONTH,
    ZONED,
};
use crate::value::{Families, NANOS, Time, TimeKind, Value, Zone};
use jiff::civil::DateTime;
use tandem_common::env::clock;

pub(super) const WITH_DATE: Families = ZONED | LOCAL_DATE_TIME | LOCAL_DATE;
pub(super) const WITH_TIME: Families = ZONED | LOCAL_DATE_TIME | LOCAL_TIME;
pub(super) const LOCAL_FIELDS: [&str; 7] = [
    "YEAR",
    "MONTH_OF_YEAR",
    "DAY_OF_MONTH",
    "HOUR_OF_DAY",
    "MINUTE_OF_HOUR",
    "SECOND_OF_MINUTE",
    "NANO_OF_SECOND",
];
pub(super) const CLASSES: &str = "ZonedDateTime OffsetDateTime Instant LocalDateTime LocalDate LocalTime Year YearMonth MonthDay";

pub(super) const MEMBERS: Members = &[
    (LOCAL_DATE, "atTime/1", |call| {
        joined(call.this, &call.args[0])
    }),
    (LOCAL_TIME, "atDate/1", |call| {
        joined(&call.args[0], call.this)
    }),
    (TEMPORAL | DATE, "isBefore/1 before/1", |call| {
        Ok(order(call.this, &call.args[0])?.is_lt().into())
    }),
    (TEMPORAL | DATE, "isAfter/1 after/1", |call| {
        Ok(order(call.this, &call.args[0])?.is_gt().into())
    }),
    (WITH_DATE, "isEqual/1", |call| {
        Ok(order(call.this, &call.args[0])?.is_eq().into())
    }),
    (YEAR, "atDay/1", |call| {
        with(
            time(call.this)?.to_kind(TimeKind::LocalDate)?,
            "DAY_OF_YEAR",
            call.long(0)?,
        )
        .map(Value::Time)
    }),
    (YEAR, "atMonth/1", |call| {
        with(
            time(call.this)?.to_kind(TimeKind::YearMonth)?,
            "MONTH_OF_YEAR",
            call.long(0)?,
        )
        .map(Value::Time)
    }),
    (YEAR_MONTH, "atDay/1", |call| {
        with(
            time(call.this)?.to_kind(TimeKind::LocalDate)?,
            "DAY_OF_MONTH",
            call.long(0)?,
        )
        .map(Value::Time)
    }),
    (YEAR_MONTH, "atEndOfMonth/0", |call| {
        local(
            TimeKind::LocalDate,
            time(call.this)?.local()?.last_of_month(),
        )
    }),
    (YEAR_MONTH, "isValidDay/1", |call| {
        Ok((1..=i32::from(time(call.this)?.local()?.days_in_month()))
            .contains(&call.int(0)?)
            .into())
    }),
    (MONTH_DAY, "atYear/1", |call| {
        with(
            time(call.this)?.to_kind(TimeKind::LocalDate)?,
            "YEAR",
            call.long(0)?,
        )
        .map(Value::Time)
    }),
    (ZONED, "withFixedOffsetZone/0", |call| {
        convert(time(call.this)?, "OffsetDateTime")
    }),
    (ZONED, "withEarlierOffsetAtOverlap/0", |call| {
        Ok(placed(call.this, &Value::Zone(time(call.this)?.zone))?.into())
    }),
    (ZONED, "withLaterOffsetAtOverlap/0", |call| {
        let time = time(call.this)?;
        Ok(time
            .with_nanos(
                time.zone
                    .rules()
                    .to_ambiguous_timestamp(time.local()?)
                    .later()?
                    .as_nanosecond(),
            )?
            .into())
    }),
    (INSTANT, "toEpochMilli/0", |call| {
        Ok(time(call.this)?.millis()?.into())
    }),
    (DATE, "getTime/0", |call| {
        Ok(time(call.this)?.millis()?.into())
    }),
    (INSTANT, "getEpochSecond/0", |call| {
        Ok(time(call.this)?.seconds.into())
    }),
    (ZONED, "toEpochSecond/0", |call| {
        Ok(time(call.this)?.seconds.into())
    }),
    (ZONED | DATE, "toInstant/0", |call| {
        Ok(time(call.this)?.to_kind(TimeKind::Instant)?.into())
    }),
    (
        ZONED | LOCAL_DATE_TIME,
        "toLocalDate/0 toLocalTime/0 toLocalDateTime/0 toOffsetDateTime/0 toZonedDateTime/0",
        |call| convert(time(call.this)?, &call.name["to".len()..]),
    ),
    (INSTANT, "atZone/1 atOffset/1", |call| {
        Ok(time(call.this)?.in_zone(zone(&call.args[0])?).into())
    }),
    (
        ZONED,
        "withZoneSameInstant/1 withOffsetSameInstant/1 atZoneSameInstant/1",
        |call| Ok(time(call.this)?.in_zone(zone(&call.args[0])?).into()),
    ),
    (
        WITH_DATE,
        "atZone/1 atOffset/1 atStartOfDay/1 withZoneSameLocal/1 withOffsetSameLocal/1 atZoneSimilarLocal/1",
        |call| Ok(placed(call.this, &call.args[0])?.into()),
    ),
    (LOCAL_DATE_TIME, "toInstant/1", |call| {
        convert(placed(call.this, &call.args[0])?, "Instant")
    }),
    (LOCAL_DATE_TIME, "toEpochSecond/1", |call| {
        Ok(placed(call.this, &call.args[0])?.seconds.into())
    }),
    (
        LOCAL_DATE,
        "atStartOfDay/0 atTime/2 atTime/3 atTime/4",
        |call| {
            let local = time(call.this)?
                .local()?
                .date()
                .to_datetime(civil(3, call.args)?.time());
            Ok(Time::of_local(TimeKind::LocalDateTime, local, Zone::UTC)?.into())
        },
    ),
    (ZONED, "getZone/0", |call| {
        Ok(Value::Zone(time(call.this)?.zone))
    }),
    (ZONED, "getOffset/0", |call| {
        time(call.this)?.offset_zone().map(Value::Zone)
    }),
];

pub(super) const STATICS: Statics = &[
    ("Instant", "ofEpochMilli/1", |call| {
        Ok(Time::of_millis(TimeKind::Instant, call.long(0)?).into())
    }),
    ("Instant", "ofEpochSecond/1 ofEpochSecond/2", |call| {
        let nanos = i128::from(call.long(0)?) * i128::from(NANOS)
            + i128::from(call.args.get(1).map_or(Ok(0), Value::long)?);
        Ok(Time::of_nanos(TimeKind::Instant, nanos)?.into())
    }),
    ("Date", "new/0", |_| {
        Ok(Time::of_millis(TimeKind::Date, clock::wall_millis()).into())
    }),
    ("Date", "new/1", |call| {
        Ok(Time::of_millis(TimeKind::Date, call.long(0)?).into())
    }),
    ("Date", "from/1", |call| {
        Ok(Time::of_millis(TimeKind::Date, time(&call.args[0])?.millis()?).into())
    }),
    (CLASSES, "from/1", |call| {
        convert(time(&call.args[0])?, call.class)
    }),
    (CLASSES, "ofInstant/2", |call| {
        convert(
            time(&call.args[0])?.in_zone(zone(&call.args[1])?),
            call.class,
        )
    }),
    ("ZonedDateTime OffsetDateTime", "of/2", |call| {
        Ok(placed(&call.args[0], &call.args[1])?.into())
    }),
    ("ZonedDateTime OffsetDateTime", "of/8", |call| {
        Ok(Time::of_local(
            TimeKind::Zoned,
            civil(0, &call.args[..7])?,
            zone(&call.args[7])?,
        )?
        .into())
    }),
    ("LocalDateTime", "of/5 of/6 of/7", |call| {
        local(TimeKind::LocalDateTime, civil(0, call.args)?)
    }),
    ("LocalDateTime", "of/2", |call| {
        joined(&call.args[0], &call.args[1])
    }),
    ("ZonedDateTime OffsetDateTime", "of/3", |call| {
        Ok(placed(&joined(&call.args[0], &call.args[1])?, &call.args[2])?.into())
    }),
    ("LocalDateTime", "ofEpochSecond/3", |call| {
        let second = Time::new(TimeKind::Instant, call.long(0)?, 0).in_zone(zone(&call.args[2])?);
        with(
            second.to_kind(TimeKind::LocalDateTime)?,
            "NANO_OF_SECOND",
            call.long(1)?,
        )
        .map(Value::Time)
    }),
    ("LocalDate", "ofYearDay/2", |call| {
        with(
            Time::of_local(TimeKind::LocalDate, civil(0, &call.args[..1])?, Zone::UTC)?,
            "DAY_OF_YEAR",
            call.long(1)?,
        )
        .map(Value::Time)
    }),
    ("LocalTime", "ofSecondOfDay/1 ofNanoOfDay/1", |call| {
        let count = call.long(0)?;
        let size = if call.name == "ofNanoOfDay" { 1 } else { NANOS };
        if !(0..86_400 * NANOS / size).contains(&count) {
            throw!(
                DateTime,
                "Invalid value for {}: {count}",
                &call.name["of".len()..]
            );
        }
        Ok(Time::of_nanos(TimeKind::LocalTime, (count * size).into())?.into())
    }),
    ("LocalDate", "of/3", |call| {
        local(TimeKind::LocalDate, civil(0, call.args)?)
    }),
    ("LocalTime", "of/2 of/3 of/4", |call| {
        local(TimeKind::LocalTime, civil(3, call.args)?)
    }),
    ("LocalDate", "ofEpochDay/1", |call| {
        Ok(Time::new(TimeKind::LocalDate, call.long(0)?.saturating_mul(86_400), 0).into())
    }),
    ("Year", "of/1", |call| {
        local(TimeKind::Year, civil(0, call.args)?)
    }),
    ("Year", "isLeap/1", |call| {
        call.long(0)
            .map(|year| Value::Bool(year % 4 == 0 && (year % 100 != 0 || year % 400 == 0)))
    }),
    ("YearMonth", "of/2", |call| {
        local(TimeKind::YearMonth, civil(0, call.args)?)
    }),
    ("MonthDay", "of/2", |call| {
        local(
            TimeKind::MonthDay,
            civil(0, &[2000.into(), call.arg(0), call.arg(1)])?,
        )
    }),
];

pub(super) fn constant(class: &str, name: &str) -> Option<Value> {
    match (class, name) {
        ("Instant", "EPOCH") => Some(Time::new(TimeKind::Instant, 0, 0).into()),
        ("LocalTime", "MIN" | "MIDNIGHT") => Some(Time::new(TimeKind::LocalTime, 0, 0).into()),
        ("LocalTime", "NOON") => Some(Time::new(TimeKind::LocalTime, 43_200, 0).into()),
        ("LocalTime", "MAX") => Some(Time::new(TimeKind::LocalTime, 86_399, 999_999_999).into()),
        ("Duration", "ZERO") => Some(Time::new(TimeKind::Duration, 0, 0).into()),
        _ => None,
    }
}

pub(super) fn time(value: &Value) -> Flow<Time> {
    if let Value::Time(time) = value {
        Ok(*time)
    } else {
        Err(value.class_cast_fault("java.time.temporal.Temporal"))
    }
}

pub(super) fn zone(value: &Value) -> Flow<Zone> {
    if let Value::Zone(zone) = value {
        Ok(*zone)
    } else {
        Err(value.class_cast_fault("java.time.ZoneId"))
    }
}

/// Converts to one of [`CLASSES`].
pub(super) fn convert(time: Time, class: &str) -> Flow<Value> {
    let kind = match class {
        "OffsetDateTime" => {
            return Ok(obtain(time, TimeKind::Zoned)?
                .in_zone(time.offset_zone()?)
                .into());
        }
        "Year" => TimeKind::Year,
        "YearMonth" => TimeKind::YearMonth,
        "MonthDay" => TimeKind::MonthDay,
        "Instant" => TimeKind::Instant,
        "LocalDateTime" => TimeKind::LocalDateTime,
        "LocalDate" => TimeKind::LocalDate,
        "LocalTime" => TimeKind::LocalTime,
        _ => TimeKind::Zoned,
    };
    obtain(time, kind).map(Value::Time)
}

/// Converts to a class whose fields the value has.
pub(super) fn obtain(time: Time, kind: TimeKind) -> Flow<Time> {
    use TimeKind::{
        Instant, LocalDate, LocalDateTime, LocalTime, MonthDay, Year, YearMonth, Zoned,
    };
    match (time.kind, kind) {
        (from, to) if from == to => Ok(time),
        (Zoned, _)
        | (LocalDateTime, LocalDate | LocalTime)
        | (LocalDateTime | LocalDate, Year | YearMonth | MonthDay)
        | (YearMonth, Year)
        | (TimeKind::Date, Instant) => time.to_kind(kind),
        _ => {
            let class = Value::Time(Time { kind, ..time })
                .class_name()
                .trim_start_matches("java.time.");
            throw!(
                DateTime,
                "Unable to obtain {class} from TemporalAccessor: {} of type {}",
                time.text()?,
                Value::Time(time).class_name()
            )
        }
    }
}

fn local(kind: TimeKind, local: DateTime) -> Flow<Value> {
    Time::of_local(kind, local, Zone::UTC).map(Value::Time)
}

/// The order on the time line, which ignores zones.
fn order(a: &Value, b: &Value) -> Flow<std::cmp::Ordering> {
    if a.family() != b.family() {
        return Err(b.class_cast_fault(a.class_name()));
    }
    Ok(time(a)?.total_nanos().cmp(&time(b)?.total_nanos()))
}

/// The same local time in a zone.
fn placed(local: &Value, place: &Value) -> Flow<Time> {
    Time::of_local(TimeKind::Zoned, time(local)?.local()?, zone(place)?)
}

/// The `LocalDateTime` of a date and a time of day.
fn joined(date: &Value, of_day: &Value) -> Flow<Value> {
    let local = time(date)?
        .local()?
        .date()
        .to_datetime(time(of_day)?.local()?.time());
    Ok(Time::of_local(TimeKind::LocalDateTime, local, Zone::UTC)?.into())
}

/// Builds a local time from its fields, year to nanosecond. The first `skipped` fields are not
/// given and take their defaults.
fn civil(skipped: usize, given: &[Value]) -> Flow<DateTime> {
    let mut fields = [1970, 1, 1, 0, 0, 0, 0];
    for ((field, name), value) in fields.iter_mut().zip(LOCAL_FIELDS).skip(skipped).zip(given) {
        *field = in_bounds(
            name,
            MONTH
                .ordinal(value)
                .map_or_else(|_| value.long(), |month| Ok(month as i64 + 1))?,
        )?;
    }
    let day = std::mem::replace(&mut fields[2], 1);
    with(
        Time::of_local(TimeKind::LocalDateTime, rolled_over(fields)?, Zone::UTC)?,
        "DAY_OF_MONTH",
        day,
    )?
    .local()
}

/// The local time of [`LOCAL_FIELDS`] that may be out of their ranges: month 13 is January of the
/// next year.
pub(super) fn rolled_over(fields: [i64; 7]) -> Flow<DateTime> {
    let [year, month, day, hour, minute, second, nanos] = fields.map(i128::from);
    let months = year * 12 + month - 1;
    let year = i16::try_from(months.div_euclid(12))
        .map_err(|_| fault!(DateTime, "Invalid value for Year: {year}"))?;
    let first = Time::of_local(
        TimeKind::LocalDateTime,
        DateTime::new(year, months.rem_euclid(12) as i8 + 1, 1, 0, 0, 0, 0)?,
        Zone::UTC,
    )?;
    first
        .with_nanos(
            first.total_nanos()
                + ((((day - 1) * 24 + hour) * 60 + minute) * 60 + second) * i128::from(NANOS)
                + nanos,
        )?
        .local()
}
