//! Creates and converts dates and time zones, and reads their fields.

use super::enums::{self, DAY_OF_WEEK, MONTH};
use super::{Call, Formatter, Members, Statics};
use crate::script::fault::{Flow, fault, throw};
use crate::script::value::family::{DATE, DURATION, INSTANT, LOCAL_DATE, LOCAL_DATE_TIME, LOCAL_TIME, TEMPORAL, ZONE, ZONED};
use crate::script::value::{Families, NANOS, Object, Time, TimeKind, Value, Zone};
use jiff::civil::DateTime;
use tandem_common::env::clock;

pub(super) const WITH_DATE: Families = ZONED | LOCAL_DATE_TIME | LOCAL_DATE;
pub(super) const WITH_TIME: Families = ZONED | LOCAL_DATE_TIME | LOCAL_TIME;
pub(super) const CLASSES: &str = "ZonedDateTime OffsetDateTime Instant LocalDateTime LocalDate LocalTime";

pub(super) const MEMBERS: Members = &[
    (WITH_DATE, "getYear/0 getMonthValue/0 getDayOfMonth/0 getDayOfYear/0 lengthOfMonth/0 lengthOfYear/0", int_field),
    (WITH_TIME, "getHour/0 getMinute/0 getSecond/0", int_field),
    (WITH_TIME | INSTANT | DURATION, "getNano/0", |call| Ok(time(call.this)?.nanos.into())),
    (WITH_DATE, "getMonth/0", |call| Ok(Value::Constant(&MONTH, field(call.this, "MONTH_OF_YEAR")? as usize - 1))),
    (WITH_DATE, "getDayOfWeek/0 getDayOfWeekEnum/0", |call| {
        Ok(Value::Constant(&DAY_OF_WEEK, field(call.this, "DAY_OF_WEEK")? as usize - 1))
    }),
    (LOCAL_DATE, "isLeapYear/0", |call| Ok(time(call.this)?.local()?.in_leap_year().into())),
    (LOCAL_DATE, "toEpochDay/0", |call| Ok(field(call.this, "EPOCH_DAY")?.into())),
    (LOCAL_TIME, "toSecondOfDay/0", int_field),
    (LOCAL_TIME, "toNanoOfDay/0", |call| Ok(field(call.this, "NANO_OF_DAY")?.into())),
    (WITH_DATE, "with/1", |call| adjusted(call.this, &call.args[0])),
    (LOCAL_DATE, "atTime/1", |call| joined(call.this, &call.args[0])),
    (LOCAL_TIME, "atDate/1", |call| joined(&call.args[0], call.this)),
    (TEMPORAL, "get/1", |call| Ok(Value::Int(field(call.this, enums::name(&call.args[0])?)? as i32))),
    (TEMPORAL, "getLong/1", |call| Ok(field(call.this, enums::name(&call.args[0])?)?.into())),
    (WITH_DATE, "withYear/1 withMonth/1 withDayOfMonth/1 withDayOfYear/1", |call| with(call.this, call.name, call.int(0)?)),
    (WITH_TIME, "withHour/1 withMinute/1 withSecond/1 withNano/1", |call| with(call.this, call.name, call.int(0)?)),
    (TEMPORAL, "with/2", |call| with(call.this, enums::name(&call.args[0])?, call.int(1)?)),
    (TEMPORAL | DATE, "isBefore/1 before/1", |call| Ok((call.this.compare_to(&call.args[0])? < 0).into())),
    (TEMPORAL | DATE, "isAfter/1 after/1", |call| Ok((call.this.compare_to(&call.args[0])? > 0).into())),
    (WITH_DATE, "isEqual/1", |call| Ok((call.this.compare_to(&call.args[0])? == 0).into())),
    (INSTANT, "toEpochMilli/0", |call| Ok(time(call.this)?.millis()?.into())),
    (DATE, "getTime/0", |call| Ok(time(call.this)?.millis()?.into())),
    (INSTANT, "getEpochSecond/0", |call| Ok(time(call.this)?.seconds.into())),
    (ZONED, "toEpochSecond/0", |call| Ok(time(call.this)?.seconds.into())),
    (ZONED | DATE, "toInstant/0", |call| Ok(time(call.this)?.to_kind(TimeKind::Instant)?.into())),
    (ZONED | LOCAL_DATE_TIME, "toLocalDate/0 toLocalTime/0 toLocalDateTime/0 toOffsetDateTime/0 toZonedDateTime/0", |call| {
        convert(time(call.this)?, &call.name["to".len()..])
    }),
    (INSTANT, "atZone/1 atOffset/1", |call| Ok(time(call.this)?.in_zone(zone(&call.args[0])?).into())),
    (ZONED, "withZoneSameInstant/1 withOffsetSameInstant/1 atZoneSameInstant/1", |call| {
        Ok(time(call.this)?.in_zone(zone(&call.args[0])?).into())
    }),
    (WITH_DATE, "atZone/1 atOffset/1 atStartOfDay/1 withZoneSameLocal/1", |call| Ok(placed(call.this, &call.args[0])?.into())),
    (LOCAL_DATE_TIME, "toInstant/1", |call| convert(placed(call.this, &call.args[0])?, "Instant")),
    (LOCAL_DATE_TIME, "toEpochSecond/1", |call| Ok(placed(call.this, &call.args[0])?.seconds.into())),
    (LOCAL_DATE, "atStartOfDay/0 atTime/2 atTime/3 atTime/4", |call| {
        let local = time(call.this)?.local()?.date().to_datetime(civil(3, call.args)?.time());
        Ok(Time::of_local(TimeKind::LocalDateTime, local, Zone::UTC)?.into())
    }),
    (ZONED, "getZone/0", |call| Ok(Value::Zone(time(call.this)?.zone))),
    (ZONED, "getOffset/0", |call| time(call.this)?.offset_zone().map(Value::Zone)),
    (ZONE, "getId/0", |call| Ok(call.this.string()?.into())),
    (ZONE, "getTotalSeconds/0", |call| Ok(zone(call.this)?.rules().to_fixed_offset()?.seconds().into())),
];

pub(super) const STATICS: Statics = &[
    ("Instant", "ofEpochMilli/1", |call| Ok(Time::of_millis(TimeKind::Instant, call.long(0)?).into())),
    ("Instant", "ofEpochSecond/1 ofEpochSecond/2", |call| {
        let nanos = i128::from(call.long(0)?) * i128::from(NANOS) + i128::from(call.args.get(1).map_or(Ok(0), Value::long)?);
        Ok(Time::of_nanos(TimeKind::Instant, nanos)?.into())
    }),
    ("Date", "new/0", |_| Ok(Time::of_millis(TimeKind::Date, clock::wall_millis()).into())),
    ("Date", "new/1", |call| Ok(Time::of_millis(TimeKind::Date, call.long(0)?).into())),
    ("Date", "from/1", |call| Ok(Time::of_millis(TimeKind::Date, time(&call.args[0])?.millis()?).into())),
    (CLASSES, "from/1", |call| convert(time(&call.args[0])?, call.class)),
    (CLASSES, "ofInstant/2", |call| convert(time(&call.args[0])?.in_zone(zone(&call.args[1])?), call.class)),
    ("ZonedDateTime OffsetDateTime", "of/2", |call| Ok(placed(&call.args[0], &call.args[1])?.into())),
    ("ZonedDateTime OffsetDateTime", "of/8", |call| {
        Ok(Time::of_local(TimeKind::Zoned, civil(0, &call.args[..7])?, zone(&call.args[7])?)?.into())
    }),
    ("LocalDateTime", "of/5 of/6 of/7", |call| Ok(Time::of_local(TimeKind::LocalDateTime, civil(0, call.args)?, Zone::UTC)?.into())),
    ("LocalDateTime", "of/2", |call| joined(&call.args[0], &call.args[1])),
    ("ZonedDateTime OffsetDateTime", "of/3", |call| Ok(placed(&joined(&call.args[0], &call.args[1])?, &call.args[2])?.into())),
    ("LocalDateTime", "ofEpochSecond/3", |call| {
        let second = Time::new(TimeKind::Instant, call.long(0)?, 0).in_zone(zone(&call.args[2])?);
        with(&convert(second, call.class)?, "NANO_OF_SECOND", call.int(1)?)
    }),
    ("LocalDate", "ofYearDay/2", |call| {
        with(&Time::of_local(TimeKind::LocalDate, civil(0, &call.args[..1])?, Zone::UTC)?.into(), "DAY_OF_YEAR", call.int(1)?)
    }),
    ("LocalTime", "ofSecondOfDay/1 ofNanoOfDay/1", |call| {
        let (count, size) = (call.long(0)?, if call.name == "ofNanoOfDay" { 1 } else { NANOS });
        if !(0..86_400 * NANOS / size).contains(&count) {
            throw!(DateTime, "Invalid value for {}: {count}", &call.name["of".len()..]);
        }
        Ok(Time::of_nanos(TimeKind::LocalTime, (count * size).into())?.into())
    }),
    ("LocalDate", "of/3", |call| Ok(Time::of_local(TimeKind::LocalDate, civil(0, call.args)?, Zone::UTC)?.into())),
    ("LocalTime", "of/2 of/3 of/4", |call| Ok(Time::of_local(TimeKind::LocalTime, civil(3, call.args)?, Zone::UTC)?.into())),
    ("LocalDate", "ofEpochDay/1", |call| Ok(Time::new(TimeKind::LocalDate, call.long(0)?.saturating_mul(86_400), 0).into())),
    ("ZoneId ZoneOffset", "of/1", |call| Zone::named(call.text(0)?).map(Value::Zone)),
    ("TimeZone", "getTimeZone/1", |call| Zone::named(call.text(0)?).map(Value::Zone)),
    ("ZoneId", "systemDefault/0", |_| Zone::named("UTC").map(Value::Zone)),
    ("ZoneOffset", "ofTotalSeconds/1", |call| match call.int(0)? {
        seconds if seconds % 60 == 0 => Zone::of_seconds(seconds.into()).map(Value::Zone),
        seconds => throw!(DateTime, "A zone offset must be whole minutes, but is {seconds} seconds"),
    }),
    ("ZoneOffset", "ofHours/1 ofHoursMinutes/2", |call| {
        Zone::of_seconds(i64::from(call.int(0)?) * 3_600 + i64::from(call.int_or(1, 0)?) * 60).map(Value::Zone)
    }),
];

pub(super) fn constant(class: &str, name: &str) -> Option<Value> {
    match (class, name) {
        ("ZoneOffset", "UTC") => Some(Value::Zone(Zone::UTC)),
        ("Instant", "EPOCH") => Some(Time::new(TimeKind::Instant, 0, 0).into()),
        ("LocalTime", "MIN" | "MIDNIGHT") => Some(Time::new(TimeKind::LocalTime, 0, 0).into()),
        ("LocalTime", "NOON") => Some(Time::new(TimeKind::LocalTime, 43_200, 0).into()),
        ("LocalTime", "MAX") => Some(Time::new(TimeKind::LocalTime, 86_399, 999_999_999).into()),
        ("Duration", "ZERO") => Some(Time::new(TimeKind::Duration, 0, 0).into()),
        ("DateTimeFormatter", _) => Object::Formatter(Formatter::named(name)?).value().ok(),
        _ => None,
    }
}

pub(super) fn time(value: &Value) -> Flow<Time> {
    if let Value::Time(time) = value { Ok(*time) } else { Err(value.class_cast_fault("java.time.temporal.Temporal")) }
}

pub(super) fn zone(value: &Value) -> Flow<Zone> {
    if let Value::Zone(zone) = value { Ok(*zone) } else { Err(value.class_cast_fault("java.time.ZoneId")) }
}

/// Converts to one of [`CLASSES`].
pub(super) fn convert(time: Time, class: &str) -> Flow<Value> {
    let kind = match class {
        "OffsetDateTime" => return Ok(time.in_zone(time.offset_zone()?).into()),
        "Instant" => TimeKind::Instant,
        "LocalDateTime" => TimeKind::LocalDateTime,
        "LocalDate" => TimeKind::LocalDate,
        "LocalTime" => TimeKind::LocalTime,
        _ => TimeKind::Zoned,
    };
    time.to_kind(kind).map(Value::Time)
}

/// The same local time in a zone.
fn placed(local: &Value, place: &Value) -> Flow<Time> {
    Time::of_local(TimeKind::Zoned, time(local)?.local()?, zone(place)?)
}

/// The `LocalDateTime` of a date and a time of day.
fn joined(date: &Value, of_day: &Value) -> Flow<Value> {
    let local = time(date)?.local()?.date().to_datetime(time(of_day)?.local()?.time());
    Ok(Time::of_local(TimeKind::LocalDateTime, local, Zone::UTC)?.into())
}

/// Applies a `TemporalAdjuster`: a date, a time of day, a day of the week, a month, or one of `TemporalAdjusters`.
fn adjusted(this: &Value, adjuster: &Value) -> Flow<Value> {
    let (time, local) = (time(this)?, time(this)?.local()?);
    let changed = match adjuster {
        Value::Time(date) if date.kind == TimeKind::LocalDate => date.local()?.date().to_datetime(local.time()),
        Value::Time(of_day) if of_day.kind == TimeKind::LocalTime => local.date().to_datetime(of_day.local()?.time()),
        _ => match (enums::parts(adjuster)?, enums::name(adjuster)?) {
            ((class, day), _) if class.class == DAY_OF_WEEK.class => return with(this, "DAY_OF_WEEK", day as i32 + 1),
            ((class, month), _) if class.class == MONTH.class => return with(this, "MONTH_OF_YEAR", month as i32 + 1),
            (_, "firstDayOfMonth") => local.first_of_month(),
            (_, "lastDayOfMonth") => local.last_of_month(),
            (_, "firstDayOfNextMonth") => local.last_of_month().tomorrow()?,
            (_, "firstDayOfYear") => local.first_of_year(),
            (_, "lastDayOfYear") => local.last_of_year(),
            (_, "firstDayOfNextYear") => local.last_of_year().tomorrow()?,
            _ => return Err(adjuster.class_cast_fault("java.time.temporal.TemporalAdjuster")),
        },
    };
    time.with_local(changed).map(Value::Time)
}

fn narrow<T: TryFrom<i32>>(number: i32) -> Flow<T> {
    T::try_from(number).map_err(|_| fault!(DateTime, "Invalid value for a field of a date: {number}"))
}

/// Builds a local time from its fields, year to nanosecond. The first `skipped` fields are not given and take their defaults.
fn civil(skipped: usize, given: &[Value]) -> Flow<DateTime> {
    let mut fields = [1970, 1, 1, 0, 0, 0, 0];
    for (field, value) in fields.iter_mut().skip(skipped).zip(given) {
        *field = value.int()?;
    }
    let [year, month, day, hour, minute, second, nanos] = fields;
    Ok(DateTime::new(narrow(year)?, narrow(month)?, narrow(day)?, narrow(hour)?, narrow(minute)?, narrow(second)?, nanos)?)
}

fn int_field(call: &mut Call<'_, '_>) -> Flow<Value> {
    Ok(Value::Int(field(call.this, call.name)? as i32))
}

/// A field, by the name of its constant or of its getter.
pub(super) fn field(this: &Value, name: &str) -> Flow<i64> {
    let time = time(this)?;
    let (local, nanos) = (time.local()?, i64::from(time.nanos));
    let second_of_day = || i64::from(local.hour()) * 3_600 + i64::from(local.minute()) * 60 + i64::from(local.second());
    Ok(match name {
        "YEAR" | "getYear" => local.year().into(),
        "MONTH_OF_YEAR" | "getMonthValue" => local.month().into(),
        "DAY_OF_MONTH" | "getDayOfMonth" => local.day().into(),
        "DAY_OF_YEAR" | "getDayOfYear" => local.day_of_year().into(),
        "DAY_OF_WEEK" => local.weekday().to_monday_one_offset().into(),
        "HOUR_OF_DAY" | "getHour" => local.hour().into(),
        "MINUTE_OF_HOUR" | "getMinute" => local.minute().into(),
        "SECOND_OF_MINUTE" | "getSecond" => local.second().into(),
        "MILLI_OF_SECOND" => nanos / 1_000_000,
        "MICRO_OF_SECOND" => nanos / 1_000,
        "NANO_OF_SECOND" => nanos,
        "MINUTE_OF_DAY" => second_of_day() / 60,
        "SECOND_OF_DAY" | "toSecondOfDay" => second_of_day(),
        "MILLI_OF_DAY" => second_of_day() * 1_000 + nanos / 1_000_000,
        "MICRO_OF_DAY" => second_of_day() * 1_000_000 + nanos / 1_000,
        "NANO_OF_DAY" => second_of_day() * NANOS + nanos,
        "HOUR_OF_AMPM" => (local.hour() % 12).into(),
        "CLOCK_HOUR_OF_AMPM" => ((local.hour() + 11) % 12 + 1).into(),
        "CLOCK_HOUR_OF_DAY" => ((local.hour() + 23) % 24 + 1).into(),
        "AMPM_OF_DAY" => (local.hour() / 12).into(),
        "ALIGNED_WEEK_OF_MONTH" => ((local.day() + 6) / 7).into(),
        "PROLEPTIC_MONTH" => i64::from(local.year()) * 12 + i64::from(local.month() - 1),
        "YEAR_OF_ERA" => local.era_year().0.into(),
        "ERA" => (local.year() > 0).into(),
        "OFFSET_SECONDS" => time.offset_zone()?.rules().to_fixed_offset()?.seconds().into(),
        "DAY_OF_QUARTER" => {
            let first = jiff::civil::Date::new(local.year(), (local.month() - 1) / 3 * 3 + 1, 1)?;
            (local.day_of_year() - first.day_of_year() + 1).into()
        }
        "EPOCH_DAY" => time.to_kind(TimeKind::LocalDate)?.seconds / 86_400,
        "INSTANT_SECONDS" => time.seconds,
        "QUARTER_OF_YEAR" => ((local.month() + 2) / 3).into(),
        "ALIGNED_WEEK_OF_YEAR" => ((local.day_of_year() + 6) / 7).into(),
        "WEEK_OF_WEEK_BASED_YEAR" => local.iso_week_date().week().into(),
        "WEEK_BASED_YEAR" => local.iso_week_date().year().into(),
        "lengthOfMonth" => local.days_in_month().into(),
        "lengthOfYear" => local.days_in_year().into(),
        _ => throw!(UnsupportedTemporalType, "Unsupported field: {name}"),
    })
}

fn with(this: &Value, name: &str, value: i32) -> Flow<Value> {
    let time = time(this)?;
    let local = time.local()?;
    let keeping_day = |first: DateTime| first.with().day(local.day().min(first.days_in_month()));
    let changed = match name {
        "YEAR" | "withYear" => keeping_day(local.with().day(1).year(narrow(value)?).build()?),
        "MONTH_OF_YEAR" | "withMonth" => keeping_day(local.with().day(1).month(narrow(value)?).build()?),
        "DAY_OF_MONTH" | "withDayOfMonth" => local.with().day(narrow(value)?),
        "DAY_OF_YEAR" | "withDayOfYear" => local.with().day_of_year(narrow(value)?),
        "DAY_OF_WEEK" => local.checked_add(jiff::Span::new().try_days(i64::from(value) - field(this, name)?)?)?.with(),
        "HOUR_OF_DAY" | "withHour" => local.with().hour(narrow(value)?),
        "MINUTE_OF_HOUR" | "withMinute" => local.with().minute(narrow(value)?),
        "SECOND_OF_MINUTE" | "withSecond" => local.with().second(narrow(value)?),
        "MILLI_OF_SECOND" => local.with().subsec_nanosecond(value.saturating_mul(1_000_000)),
        "NANO_OF_SECOND" | "withNano" => local.with().subsec_nanosecond(value),
        _ => throw!(UnsupportedTemporalType, "Unsupported field: {name}"),
    };
    time.with_local(changed.build()?).map(Value::Time)
}
