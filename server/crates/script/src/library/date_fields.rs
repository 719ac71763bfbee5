//! Reads and sets the fields of dates: `ChronoField`, `IsoFields`, `WeekFields` and
//! `TemporalAdjusters`.

use super::date_units::{DAY, HOUR, MINUTE, MONTHS, SECOND, Unit, WEEK, YEARS, shift_local};
use super::dates::{WITH_DATE, WITH_TIME, time};
use super::enums::{self, DAY_OF_WEEK, MONTH, camel_case};
use super::{Call, Members, Statics, locales};
use crate::fault::{Flow, fault, throw};
use crate::value::family::{
    ADJUSTER, CONSTANT, DURATION, INSTANT, LOCAL_DATE, LOCAL_TIME, MONTH_DAY, RANGE, TEMPORAL,
    WEEK_FIELD, WEEK_FIELDS, YEAR, YEAR_MONTH,
};
use crate::value::{Class, NANOS, Time, TimeKind, Value};
use jiff::civil::{Date, Weekday};
use tandem_common::locale::Week;

/// The first day of the week, and the minimal days of the first week.
static WEEKS: Class = Class {
    name: "java.time.temporal.WeekFields",
    family: WEEK_FIELDS,
    text: None,
};
/// The same, and the name of the method that made it.
static FIELD_OF_WEEKS: Class = Class {
    name: "java.time.temporal.TemporalField",
    family: WEEK_FIELD,
    text: None,
};
/// The name of the method that made it, and its arguments.
static ADJUSTERS: Class = Class {
    name: "java.time.temporal.TemporalAdjuster",
    family: ADJUSTER,
    text: None,
};
/// The minimum and the maximum.
static VALUE_RANGE: Class = Class {
    name: "java.time.temporal.ValueRange",
    family: RANGE,
    text: Some(|range| {
        Ok(format!(
            "{} - {}",
            range.field(0)?.long()?,
            range.field(1)?.long()?
        ))
    }),
};

/// Each field with the unit that it counts, and its bounds.
const FIELDS: [(&str, Unit, i64, i64); 34] = [
    ("NANO_OF_SECOND", Unit::Nanos(1), 0, NANOS - 1),
    ("NANO_OF_DAY", Unit::Nanos(1), 0, 86_400 * NANOS - 1),
    ("MICRO_OF_SECOND", Unit::Nanos(1_000), 0, 999_999),
    ("MICRO_OF_DAY", Unit::Nanos(1_000), 0, 86_399_999_999),
    ("MILLI_OF_SECOND", Unit::Nanos(1_000_000), 0, 999),
    ("MILLI_OF_DAY", Unit::Nanos(1_000_000), 0, 86_399_999),
    ("SECOND_OF_MINUTE", SECOND, 0, 59),
    ("SECOND_OF_DAY", SECOND, 0, 86_399),
    ("MINUTE_OF_HOUR", MINUTE, 0, 59),
    ("MINUTE_OF_DAY", MINUTE, 0, 1_439),
    ("HOUR_OF_AMPM", HOUR, 0, 11),
    ("CLOCK_HOUR_OF_AMPM", HOUR, 1, 12),
    ("HOUR_OF_DAY", HOUR, 0, 23),
    ("CLOCK_HOUR_OF_DAY", HOUR, 1, 24),
    ("AMPM_OF_DAY", Unit::Nanos(43_200 * NANOS), 0, 1),
    ("DAY_OF_WEEK", DAY, 1, 7),
    ("ALIGNED_DAY_OF_WEEK_IN_MONTH", DAY, 1, 7),
    ("ALIGNED_DAY_OF_WEEK_IN_YEAR", DAY, 1, 7),
    ("DAY_OF_MONTH", DAY, 1, 31),
    ("DAY_OF_QUARTER", DAY, 1, 92),
    ("DAY_OF_YEAR", DAY, 1, 366),
    ("EPOCH_DAY", DAY, -365_243_219_162, 365_241_780_471),
    ("ALIGNED_WEEK_OF_MONTH", WEEK, 1, 5),
    ("ALIGNED_WEEK_OF_YEAR", WEEK, 1, 53),
    ("WEEK_OF_WEEK_BASED_YEAR", WEEK, 1, 53),
    ("WEEK_BASED_YEAR", WEEK, -999_999_999, 999_999_999),
    ("MONTH_OF_YEAR", MONTHS, 1, 12),
    ("PROLEPTIC_MONTH", MONTHS, -11_999_999_988, 11_999_999_999),
    ("QUARTER_OF_YEAR", Unit::Months(3), 1, 4),
    ("YEAR_OF_ERA", YEARS, 1, 1_000_000_000),
    ("YEAR", YEARS, -999_999_999, 999_999_999),
    ("ERA", YEARS, 0, 1),
    ("INSTANT_SECONDS", SECOND, i64::MIN, i64::MAX),
    ("OFFSET_SECONDS", SECOND, -64_800, 64_800),
];

pub(super) const MEMBERS: Members = &[
    (
        WITH_DATE | YEAR_MONTH,
        "getYear/0 getMonthValue/0 lengthOfMonth/0 lengthOfYear/0",
        int_field,
    ),
    (WITH_DATE, "getDayOfMonth/0 getDayOfYear/0", int_field),
    (MONTH_DAY, "getMonthValue/0 getDayOfMonth/0", int_field),
    (YEAR, "getValue/0 length/0", int_field),
    (WITH_TIME, "getHour/0 getMinute/0 getSecond/0", int_field),
    (WITH_TIME | INSTANT | DURATION, "getNano/0", |call| {
        Ok(time(call.this)?.nanos.into())
    }),
    (WITH_DATE | YEAR_MONTH | MONTH_DAY, "getMonth/0", |call| {
        Ok(Value::Constant(
            &MONTH,
            field(time(call.this)?, "MONTH_OF_YEAR")? as usize - 1,
        ))
    }),
    (WITH_DATE, "getDayOfWeek/0 getDayOfWeekEnum/0", |call| {
        Ok(Value::Constant(
            &DAY_OF_WEEK,
            field(time(call.this)?, "DAY_OF_WEEK")? as usize - 1,
        ))
    }),
    (
        LOCAL_DATE | YEAR_MONTH | YEAR,
        "isLeapYear/0 isLeap/0",
        |call| Ok(time(call.this)?.local()?.in_leap_year().into()),
    ),
    (LOCAL_DATE, "toEpochDay/0", |call| {
        Ok(field(time(call.this)?, "EPOCH_DAY")?.into())
    }),
    (LOCAL_TIME, "toSecondOfDay/0", int_field),
    (LOCAL_TIME, "toNanoOfDay/0", |call| {
        Ok(field(time(call.this)?, "NANO_OF_DAY")?.into())
    }),
    (TEMPORAL, "get/1", |call| {
        match (
            read(call.this, &call.args[0])?,
            call.args[0].string()?.as_str(),
        ) {
            (
                _,
                name @ ("NanoOfDay" | "MicroOfDay" | "EpochDay" | "ProlepticMonth"
                | "InstantSeconds"),
            ) => {
                throw!(
                    UnsupportedTemporalType,
                    "Invalid field '{name}' for get() method, use getLong() instead"
                )
            }
            (number, _) => Ok(Value::Int(number as i32)),
        }
    }),
    (TEMPORAL, "getLong/1", |call| {
        Ok(read(call.this, &call.args[0])?.into())
    }),
    (CONSTANT | WEEK_FIELD, "getFrom/1", |call| {
        Ok(read(&call.args[0], call.this)?.into())
    }),
    (TEMPORAL, "isSupported/1", |call| {
        let kind = time(call.this)?.kind;
        Ok(Value::Bool(Unit::of(&call.args[0]).map_or_else(
            |_| read(call.this, &call.args[0]).is_ok(),
            |unit| unit.check(kind).is_ok(),
        )))
    }),
    (TEMPORAL, "range/1", |call| {
        let time = time(call.this)?;
        let name = enums::name(&call.args[0])?;
        VALUE_RANGE.of(vec![
            supported(time.kind, name)?.1.into(),
            maximum(time, name)?.into(),
        ])
    }),
    (RANGE, "getMinimum/0 getMaximum/0", |call| {
        call.this.field(usize::from(call.name == "getMaximum"))
    }),
    (RANGE, "isValidValue/1", |call| {
        Ok((call.this.field(0)?.long()?..=call.this.field(1)?.long()?)
            .contains(&call.long(0)?)
            .into())
    }),
    (TEMPORAL, "with/1", |call| {
        adjusted(time(call.this)?, &call.args[0]).map(Value::Time)
    }),
    (
        WITH_DATE | YEAR_MONTH | MONTH_DAY,
        "withYear/1 withMonth/1 withDayOfMonth/1 withDayOfYear/1",
        with_named,
    ),
    (
        WITH_TIME,
        "withHour/1 withMinute/1 withSecond/1 withNano/1",
        with_named,
    ),
    (TEMPORAL, "with/2", |call| {
        let time = time(call.this)?;
        let which = &call.args[0];
        let value = call.long(1)?;
        if !which.is(WEEK_FIELD) {
            return with(time, enums::name(which)?, value).map(Value::Time);
        }
        let distance = i128::from(value) - i128::from(read(call.this, which)?);
        let moved = match which.field(2)?.text()? {
            "dayOfWeek" if !(1..=7).contains(&value) => throw!(
                DateTime,
                "Invalid value for DayOfWeek (valid values 1 - 7): {value}"
            ),
            "dayOfWeek" => shift_local(time, distance, DAY),
            "weekBasedYear" => in_week_year(time, weeks(which)?, value),
            _ => shift_local(time, distance, WEEK),
        };
        moved.map(Value::Time)
    }),
    (
        WEEK_FIELDS,
        "dayOfWeek/0 weekOfMonth/0 weekOfYear/0 weekOfWeekBasedYear/0 weekBasedYear/0",
        |call| {
            FIELD_OF_WEEKS.of(vec![
                call.this.field(0)?,
                call.this.field(1)?,
                call.name.into(),
            ])
        },
    ),
    (WEEK_FIELDS, "getFirstDayOfWeek/0", |call| {
        Ok(Value::Constant(
            &DAY_OF_WEEK,
            weeks(call.this)?.first_day as usize - 1,
        ))
    }),
    (WEEK_FIELDS, "getMinimalDaysInFirstWeek/0", |call| {
        Ok(Value::Int(weeks(call.this)?.minimal_days as i32))
    }),
];

pub(super) const STATICS: Statics = &[
    ("WeekFields", "of/1", |call| {
        WEEKS.of(week_fields(locales::locale(&call.args[0])?.week()))
    }),
    ("WeekFields", "of/2", |call| match call.int(1)? {
        days @ 1..=7 => WEEKS.of(week_fields(Week {
            first_day: weekday(&call.args[0])?.to_monday_one_offset().into(),
            minimal_days: days.into(),
        })),
        _ => throw!(IllegalArgument, "Minimal number of days is invalid"),
    }),
    (
        "TemporalAdjusters",
        "firstDayOfMonth/0 lastDayOfMonth/0 firstDayOfNextMonth/0 firstDayOfYear/0 lastDayOfYear/0",
        adjuster,
    ),
    (
        "TemporalAdjusters",
        "firstDayOfNextYear/0 firstInMonth/1 lastInMonth/1 dayOfWeekInMonth/2",
        adjuster,
    ),
    (
        "TemporalAdjusters",
        "next/1 nextOrSame/1 previous/1 previousOrSame/1",
        adjuster,
    ),
    ("DayOfWeek", "from/1", |call| {
        Ok(Value::Constant(
            &DAY_OF_WEEK,
            checked(time(&call.args[0])?, "DAY_OF_WEEK")? as usize - 1,
        ))
    }),
    ("Month", "from/1", |call| {
        Ok(Value::Constant(
            &MONTH,
            checked(time(&call.args[0])?, "MONTH_OF_YEAR")? as usize - 1,
        ))
    }),
];

pub(super) fn constant(class: &str, name: &str) -> Option<Value> {
    match (class, name) {
        ("WeekFields", "ISO") => Some(WEEKS.constant(week_fields(Week::ISO))),
        ("WeekFields", "SUNDAY_START") => Some(WEEKS.constant(week_fields(Week::SUNDAY_START))),
        _ => None,
    }
}

fn week_fields(week: Week) -> Vec<Value> {
    vec![week.first_day.into(), week.minimal_days.into()]
}

fn weeks(value: &Value) -> Flow<Week> {
    Ok(Week {
        first_day: value.field(0)?.long()?,
        minimal_days: value.field(1)?.long()?,
    })
}

fn weekday(value: &Value) -> Flow<Weekday> {
    Ok(Weekday::from_monday_zero_offset(
        DAY_OF_WEEK.ordinal(value)? as i8,
    )?)
}

/// The unit and the bounds of a field that the class has.
pub(super) fn supported(kind: TimeKind, name: &str) -> Flow<(Unit, i64, i64)> {
    let row = FIELDS.iter().find(|(known, unit, ..)| {
        *known == name
            && match (kind, name) {
                (TimeKind::Zoned, _) => true,
                (TimeKind::Instant, _) => name.ends_with("OF_SECOND") || name == "INSTANT_SECONDS",
                (_, "INSTANT_SECONDS" | "OFFSET_SECONDS") => false,
                (TimeKind::MonthDay, _) => matches!(name, "MONTH_OF_YEAR" | "DAY_OF_MONTH"),
                _ => unit.check(kind).is_ok(),
            }
    });
    row.map(|(_, unit, low, high)| (*unit, *low, *high))
        .ok_or_else(|| {
            fault!(
                UnsupportedTemporalType,
                "Unsupported field: {}",
                camel_case(name)
            )
        })
}

/// Checks a value against the bounds that its field has on any date.
pub(super) fn in_bounds(name: &str, value: i64) -> Flow<i64> {
    let (_, low, high) = supported(TimeKind::Zoned, name)?;
    if (low..=high).contains(&value) {
        return Ok(value);
    }
    let shortest = match name {
        "DAY_OF_MONTH" => "28/",
        "DAY_OF_YEAR" => "365/",
        _ => "",
    };
    throw!(
        DateTime,
        "Invalid value for {} (valid values {low} - {shortest}{high}): {value}",
        camel_case(name)
    )
}

/// The last value of a field in the month or the year of a date.
pub(super) fn maximum(time: Time, name: &str) -> Flow<i64> {
    let local = time.local()?;
    Ok(match name {
        "DAY_OF_MONTH" => local.days_in_month().into(),
        "DAY_OF_YEAR" => local.days_in_year().into(),
        "WEEK_OF_WEEK_BASED_YEAR" => local.iso_week_date().weeks_in_year().into(),
        "DAY_OF_QUARTER" => {
            [90 + i64::from(local.in_leap_year()), 91, 92, 92][(local.month() as usize - 1) / 3]
        }
        "ALIGNED_WEEK_OF_MONTH" => ((local.days_in_month() + 6) / 7).into(),
        _ => supported(time.kind, name)?.2,
    })
}

fn checked(time: Time, name: &str) -> Flow<i64> {
    supported(time.kind, name).and_then(|_| field(time, name))
}

/// The value of a `TemporalField`.
fn read(this: &Value, which: &Value) -> Flow<i64> {
    let time = time(this)?;
    if which.is(WEEK_FIELD) {
        week_field(time, weeks(which)?, which.field(2)?.text()?)
    } else {
        checked(time, enums::name(which)?)
    }
}

/// A field by the name of its method in `WeekFields`.
pub(super) fn week_field(time: Time, weeks: Week, name: &str) -> Flow<i64> {
    supported(time.kind, "DAY_OF_WEEK")?;
    let day = field(time, "EPOCH_DAY")?;
    Ok(match name {
        "weekBasedYear" => weeks.of(day).0,
        "weekOfWeekBasedYear" => weeks.of(day).1,
        "dayOfWeek" => weeks.of(day).2,
        "weekOfMonth" => weeks.within(day, day + 1 - field(time, "DAY_OF_MONTH")?),
        _ => weeks.within(day, day + 1 - field(time, "DAY_OF_YEAR")?),
    })
}

/// The same week and weekday in another week-based year, or its last week.
fn in_week_year(time: Time, weeks: Week, year: i64) -> Flow<Time> {
    let summer = field(
        with(with(time, "DAY_OF_YEAR", 180)?, "YEAR", year)?,
        "EPOCH_DAY",
    )?;
    let today = field(time, "EPOCH_DAY")?;
    let there = weeks.of(summer);
    let here = weeks.of(today);
    let day = summer + (here.1 - there.1) * 7 + here.2 - there.2;
    shift_local(
        time,
        (day - today - if weeks.of(day).0 == year { 0 } else { 7 }).into(),
        DAY,
    )
}

fn int_field(call: &mut Call<'_, '_>) -> Flow<Value> {
    Ok(Value::Int(field(time(call.this)?, call.name)? as i32))
}

/// A field, by the name of its constant or of its getter.
pub(super) fn field(time: Time, name: &str) -> Flow<i64> {
    let local = time.local()?;
    let nanos = i64::from(time.nanos);
    let second_of_day = || {
        i64::from(local.hour()) * 3_600 + i64::from(local.minute()) * 60 + i64::from(local.second())
    };
    Ok(match name {
        "YEAR" | "getYear" | "getValue" => local.year().into(),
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
        "ALIGNED_DAY_OF_WEEK_IN_MONTH" => ((local.day() + 6) % 7 + 1).into(),
        "ALIGNED_DAY_OF_WEEK_IN_YEAR" => ((local.day_of_year() + 6) % 7 + 1).into(),
        "PROLEPTIC_MONTH" => i64::from(local.year()) * 12 + i64::from(local.month() - 1),
        "YEAR_OF_ERA" => local.era_year().0.into(),
        "ERA" => (local.year() > 0).into(),
        "OFFSET_SECONDS" => time.offset()?.seconds().into(),
        "DAY_OF_QUARTER" => {
            let first = Date::new(local.year(), (local.month() - 1) / 3 * 3 + 1, 1)?;
            (local.day_of_year() - first.day_of_year() + 1).into()
        }
        "EPOCH_DAY" => time.to_kind(TimeKind::LocalDate)?.seconds / 86_400,
        "INSTANT_SECONDS" => time.seconds,
        "QUARTER_OF_YEAR" => ((local.month() + 2) / 3).into(),
        "ALIGNED_WEEK_OF_YEAR" => ((local.day_of_year() + 6) / 7).into(),
        "WEEK_OF_WEEK_BASED_YEAR" => local.iso_week_date().week().into(),
        "WEEK_BASED_YEAR" => local.iso_week_date().year().into(),
        "lengthOfMonth" => local.days_in_month().into(),
        "lengthOfYear" | "length" => local.days_in_year().into(),
        _ => throw!(UnsupportedTemporalType, "Unsupported field: {name}"),
    })
}

fn with_named(call: &mut Call<'_, '_>) -> Flow<Value> {
    let name = match &call.name["with".len()..] {
        "Year" => "YEAR",
        "Month" => "MONTH_OF_YEAR",
        "DayOfMonth" => "DAY_OF_MONTH",
        "DayOfYear" => "DAY_OF_YEAR",
        "Hour" => "HOUR_OF_DAY",
        "Minute" => "MINUTE_OF_HOUR",
        "Second" => "SECOND_OF_MINUTE",
        _ => "NANO_OF_SECOND",
    };
    with(time(call.this)?, name, call.int(0)?.into()).map(Value::Time)
}

/// Sets a field, by moving the local time by the difference.
pub(super) fn with(time: Time, name: &str, value: i64) -> Flow<Time> {
    let (unit, ..) = supported(time.kind, name)?;
    let distance = i128::from(in_bounds(name, value)?) - i128::from(field(time, name)?);
    match (name, unit) {
        ("DAY_OF_MONTH" | "DAY_OF_YEAR", _) if value > maximum(time, name)? => {
            let local = time.local()?;
            match value {
                29 => throw!(
                    DateTime,
                    "Invalid date 'February 29' as '{}' is not a leap year",
                    local.year()
                ),
                366 => throw!(
                    DateTime,
                    "Invalid date 'DayOfYear 366' as '{}' is not a leap year",
                    local.year()
                ),
                _ => throw!(
                    DateTime,
                    "Invalid date '{} {value}'",
                    MONTH.text(local.month() as usize - 1)
                ),
            }
        }
        ("INSTANT_SECONDS", _) => Ok(Time {
            seconds: value,
            ..time
        }),
        ("WEEK_BASED_YEAR", _) => in_week_year(time, Week::ISO, value),
        ("CLOCK_HOUR_OF_AMPM", _) => with(time, "HOUR_OF_AMPM", value % 12),
        ("CLOCK_HOUR_OF_DAY", _) => with(time, "HOUR_OF_DAY", value % 24),
        ("ERA" | "OFFSET_SECONDS", _) => throw!(
            UnsupportedTemporalType,
            "Unsupported field: {}",
            camel_case(name)
        ),
        // A fraction replaces the finer digits too.
        (_, Unit::Nanos(size @ ..NANOS)) => shift_local(
            time,
            distance * i128::from(size) - i128::from(i64::from(time.nanos) % size),
            Unit::Nanos(1),
        ),
        _ => shift_local(time, distance, unit),
    }
}

fn adjuster(call: &mut Call<'_, '_>) -> Flow<Value> {
    ADJUSTERS.of(vec![
        call.name.into(),
        call.args.last().cloned().into(),
        call.arg(0),
    ])
}

/// Applies a `TemporalAdjuster`: a date or a part of one, a day of the week, a month, or one of
/// `TemporalAdjusters`.
fn adjusted(time: Time, adjuster: &Value) -> Flow<Time> {
    let copied = |from: Time, names: &[&str]| {
        names
            .iter()
            .try_fold(time, |time, name| with(time, name, field(from, name)?))
    };
    match adjuster {
        Value::Time(other) => match other.kind {
            TimeKind::LocalDate => copied(*other, &["EPOCH_DAY"]),
            TimeKind::LocalTime => copied(*other, &["NANO_OF_DAY"]),
            TimeKind::LocalDateTime => copied(*other, &["EPOCH_DAY", "NANO_OF_DAY"]),
            TimeKind::Year => copied(*other, &["YEAR"]),
            TimeKind::YearMonth => copied(*other, &["PROLEPTIC_MONTH"]),
            TimeKind::MonthDay => copied(*other, &["MONTH_OF_YEAR", "DAY_OF_MONTH"]),
            _ => copied(*other, &["INSTANT_SECONDS", "NANO_OF_SECOND"]),
        },
        Value::Constant(class, day) if class.class == DAY_OF_WEEK.class => {
            with(time, "DAY_OF_WEEK", *day as i64 + 1)
        }
        Value::Constant(class, month) if class.class == MONTH.class => {
            with(time, "MONTH_OF_YEAR", *month as i64 + 1)
        }
        _ => {
            let name = ADJUSTERS.cast(adjuster)?.field(0)?;
            let local = time.local()?;
            supported(time.kind, "DAY_OF_YEAR")?;
            time.with_local(
                adjusted_date(local.date(), name.text()?, adjuster)?.to_datetime(local.time()),
            )
        }
    }
}

fn adjusted_date(date: Date, name: &str, adjuster: &Value) -> Flow<Date> {
    let day = || weekday(&adjuster.field(1)?);
    let in_month = |nth: i32| -> Flow<Date> {
        let from = if nth < 0 {
            date.last_of_month().tomorrow()?
        } else {
            date.first_of_month().yesterday()?
        };
        Ok(if nth == 0 {
            date.first_of_month().nth_weekday(-1, day()?)?
        } else {
            from.nth_weekday(nth, day()?)?
        })
    };
    Ok(match name {
        "firstDayOfMonth" => date.first_of_month(),
        "lastDayOfMonth" => date.last_of_month(),
        "firstDayOfNextMonth" => date.last_of_month().tomorrow()?,
        "firstDayOfYear" => date.first_of_year(),
        "lastDayOfYear" => date.last_of_year(),
        "firstDayOfNextYear" => date.last_of_year().tomorrow()?,
        "firstInMonth" => in_month(1)?,
        "lastInMonth" => in_month(-1)?,
        "dayOfWeekInMonth" => in_month(adjuster.field(2)?.int()?)?,
        "nextOrSame" | "previousOrSame" if date.weekday() == day()? => date,
        _ => date.nth_weekday(if name.starts_with("next") { 1 } else { -1 }, day()?)?,
    })
}
