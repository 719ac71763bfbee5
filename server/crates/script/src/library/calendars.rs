//! `Calendar` and `GregorianCalendar`.
//!
//! Setting a field does not normalize the others: 31 January becomes 1 February by setting the
//! month and then the day.

use super::date_fields::{field, maximum, week_field};
use super::date_units::{DAY, HOUR, MINUTE, MONTHS, SECOND, Unit, WEEK, YEARS, add};
use super::dates::{LOCAL_FIELDS, rolled_over, time, zone};
use super::enums::{DAY_OF_WEEK, MONTH};
use super::{Call, Members, Statics, locales, void, zones};
use crate::fault::{Flow, fault, throw};
use crate::value::family::{CALENDAR, LOCALE, ZONE};
use crate::value::{Class, NANOS, Time, TimeKind, Value, Zone};
use tandem_common::env::clock;
use tandem_common::locale::Week;

/// The local fields from year to nanosecond; the time, which is `null` once one of those is set;
/// the zone; the two numbers of a [`Week`].
static CLASS: Class = Class {
    name: "java.util.GregorianCalendar",
    family: CALENDAR,
    text: None,
};
const TIME: usize = 7;
const TIME_ZONE: usize = 8;
const FIRST_DAY: usize = 9;
const MINIMAL_DAYS: usize = 10;

/// By their numbers: the constant of each field, its name in `java.time`, and its unit.
const FIELDS: [(&str, &str, Option<Unit>); 17] = [
    ("ERA", "ERA", None),
    ("YEAR", "YEAR", Some(YEARS)),
    ("MONTH", "MONTH_OF_YEAR", Some(MONTHS)),
    ("WEEK_OF_YEAR", "weekOfWeekBasedYear", Some(WEEK)),
    ("WEEK_OF_MONTH", "weekOfMonth", Some(WEEK)),
    ("DAY_OF_MONTH", "DAY_OF_MONTH", Some(DAY)),
    ("DAY_OF_YEAR", "DAY_OF_YEAR", Some(DAY)),
    ("DAY_OF_WEEK", "DAY_OF_WEEK", Some(DAY)),
    ("DAY_OF_WEEK_IN_MONTH", "ALIGNED_WEEK_OF_MONTH", Some(WEEK)),
    ("AM_PM", "AMPM_OF_DAY", Some(Unit::Nanos(43_200 * NANOS))),
    ("HOUR", "HOUR_OF_AMPM", Some(HOUR)),
    ("HOUR_OF_DAY", "HOUR_OF_DAY", Some(HOUR)),
    ("MINUTE", "MINUTE_OF_HOUR", Some(MINUTE)),
    ("SECOND", "SECOND_OF_MINUTE", Some(SECOND)),
    (
        "MILLISECOND",
        "MILLI_OF_SECOND",
        Some(Unit::Nanos(1_000_000)),
    ),
    ("ZONE_OFFSET", "ZONE_OFFSET", None),
    ("DST_OFFSET", "DST_OFFSET", None),
];

pub(super) const MEMBERS: Members = &[
    (CALENDAR, "get/1", |call| {
        Ok(Value::Int(get(call.this, row(call)?.0)? as i32))
    }),
    (CALENDAR, "set/2", |call| {
        void(set(call.this, row(call)?, call.int(1)?.into()))
    }),
    (CALENDAR, "set/3 set/5 set/6", |call| {
        void(set_local(call.this, call.args))
    }),
    (CALENDAR, "add/2", |call| {
        store(
            call.this,
            add(resolved(call.this)?, call.int(1)?.into(), unit(row(call)?)?)?,
        )
    }),
    (CALENDAR, "clear/0", |call| {
        store(call.this, midnight(resolved(call.this)?.zone)?)
    }),
    (CALENDAR, "getActualMaximum/1", |call| {
        let time = resolved(call.this)?;
        let (name, _) = row(call)?;
        Ok(Value::Int(
            (maximum(time, name)? - i64::from(name == "MONTH_OF_YEAR")) as i32,
        ))
    }),
    (CALENDAR, "getTimeInMillis/0", |call| {
        Ok(resolved(call.this)?.millis()?.into())
    }),
    (CALENDAR, "getTime/0", |call| {
        Ok(resolved(call.this)?.to_kind(TimeKind::Date)?.into())
    }),
    (CALENDAR, "toInstant/0", |call| {
        Ok(resolved(call.this)?.to_kind(TimeKind::Instant)?.into())
    }),
    (CALENDAR, "toZonedDateTime/0", |call| {
        Ok(resolved(call.this)?.into())
    }),
    (CALENDAR, "setTimeInMillis/1 setTime/1", |call| {
        let millis = if call.name == "setTime" {
            time(&call.args[0])?.millis()?
        } else {
            call.long(0)?
        };
        store(
            call.this,
            Time::of_millis(TimeKind::Instant, millis).in_zone(zone(&call.this.field(TIME_ZONE)?)?),
        )
    }),
    (CALENDAR, "getTimeZone/0", |call| call.this.field(TIME_ZONE)),
    (CALENDAR, "setTimeZone/1", |call| {
        match (call.this.field(TIME)?, zone(&call.args[0])?) {
            (Value::Time(time), zone) => store(call.this, time.in_zone(zone)),
            _ => void(call.this.set_field(TIME_ZONE, call.arg(0))),
        }
    }),
    (CALENDAR, "getWeekYear/0", |call| {
        Ok(Value::Int(get(call.this, "weekBasedYear")? as i32))
    }),
    (CALENDAR, "getFirstDayOfWeek/0", |call| {
        Ok(Value::Int(weeks(call.this)?.first_day as i32 % 7 + 1))
    }),
    (CALENDAR, "setFirstDayOfWeek/1", |call| {
        void(
            call.this
                .set_field(FIRST_DAY, from_sunday(call.int(0)?.into()).into()),
        )
    }),
    (CALENDAR, "getMinimalDaysInFirstWeek/0", |call| {
        Ok(Value::Int(weeks(call.this)?.minimal_days as i32))
    }),
    (CALENDAR, "setMinimalDaysInFirstWeek/1", |call| {
        void(call.this.set_field(MINIMAL_DAYS, call.int(0)?.into()))
    }),
    (CALENDAR, "before/1 after/1 compareTo/1", |call| {
        let order = resolved(call.this)?
            .total_nanos()
            .cmp(&resolved(&call.args[0])?.total_nanos());
        Ok(match call.name {
            "before" => order.is_lt().into(),
            "after" => order.is_gt().into(),
            _ => Value::Int(order as i32),
        })
    }),
    (CALENDAR, "clone/0", |call| {
        CLASS.of(call.this.elements()?)
    }),
];

pub(super) const STATICS: Statics = &[
    ("Calendar", "getInstance/0 getInstance/1 getInstance/2", now),
    ("GregorianCalendar", "new/0 new/1 new/2", now),
    ("GregorianCalendar", "new/3 new/5 new/6", |call| {
        let calendar = calendar(midnight(Zone::named("UTC")?)?, Week::SUNDAY_START)?;
        set_local(&calendar, call.args).map(|()| calendar)
    }),
    ("GregorianCalendar", "from/1", |call| {
        calendar(time(&call.args[0])?, Week::ISO)
    }),
];

pub(super) fn constant(class: &str, name: &str) -> Option<Value> {
    if !class.ends_with("Calendar") {
        return None;
    }
    let name = if name == "DATE" { "DAY_OF_MONTH" } else { name };
    let number = FIELDS
        .iter()
        .position(|(known, ..)| *known == name)
        .or_else(|| MONTH.position(name));
    let number = number.or_else(|| {
        DAY_OF_WEEK
            .position(name)
            .map(|from_monday| (from_monday + 1) % 7 + 1)
    });
    number
        .or_else(|| ["AM", "PM"].iter().position(|half| *half == name))
        .map(Value::size)
}

fn now(call: &mut Call<'_, '_>) -> Flow<Value> {
    let zone = call
        .args
        .iter()
        .find(|argument| argument.is(ZONE))
        .map_or_else(|| Zone::named("UTC"), zone)?;
    let locale = call
        .args
        .iter()
        .find(|argument| argument.is(LOCALE))
        .map(locales::locale)
        .transpose()?;
    let weeks = locale.map_or(Week::SUNDAY_START, |locale| locale.week());
    calendar(
        Time::of_millis(TimeKind::Instant, clock::wall_millis()).in_zone(zone),
        weeks,
    )
}

fn midnight(zone: Zone) -> Flow<Time> {
    Time::of_local(
        TimeKind::Zoned,
        rolled_over([1970, 1, 1, 0, 0, 0, 0])?,
        zone,
    )
}

fn calendar(time: Time, weeks: Week) -> Flow<Value> {
    let calendar = CLASS.of([
        vec![Value::Null; FIRST_DAY],
        vec![weeks.first_day.into(), weeks.minimal_days.into()],
    ]
    .concat())?;
    store(&calendar, time).map(|_| calendar)
}

fn store(calendar: &Value, time: Time) -> Flow<Value> {
    for (position, name) in LOCAL_FIELDS.iter().enumerate() {
        calendar.set_field(position, field(time, name)?.into())?;
    }
    calendar.set_field(TIME, time.into())?;
    void(calendar.set_field(TIME_ZONE, Value::Zone(time.zone)))
}

fn resolved(calendar: &Value) -> Flow<Time> {
    if let Value::Time(time) = CLASS.cast(calendar)?.field(TIME)? {
        return Ok(time);
    }
    let mut local = [0; 7];
    for (position, number) in local.iter_mut().enumerate() {
        *number = calendar.field(position)?.long()?;
    }
    let time = Time::of_local(
        TimeKind::Zoned,
        rolled_over(local)?,
        zone(&calendar.field(TIME_ZONE)?)?,
    )?;
    store(calendar, time).map(|_| time)
}

fn weeks(calendar: &Value) -> Flow<Week> {
    Ok(Week {
        first_day: calendar.field(FIRST_DAY)?.long()?,
        minimal_days: calendar.field(MINIMAL_DAYS)?.long()?,
    })
}

/// Renumbers a weekday that counts from Sunday to count from Monday.
fn from_sunday(day: i64) -> i64 {
    (day + 5).rem_euclid(7) + 1
}

/// The field that the first argument numbers.
fn row(call: &Call<'_, '_>) -> Flow<(&'static str, Option<Unit>)> {
    let number = call.int(0)?;
    let row = FIELDS.get(number as usize).ok_or_else(|| {
        fault!(
            ArrayIndexOutOfBounds,
            "Index {number} out of bounds for length 17"
        )
    })?;
    Ok((row.1, row.2))
}

fn unit((name, unit): (&str, Option<Unit>)) -> Flow<Unit> {
    let Some(unit) = unit else {
        throw!(IllegalArgument, "The field {name} cannot be changed")
    };
    Ok(unit)
}

fn get(calendar: &Value, name: &str) -> Flow<i64> {
    let time = resolved(calendar)?;
    Ok(match name {
        "MONTH_OF_YEAR" => field(time, name)? - 1,
        "DAY_OF_WEEK" => field(time, name)? % 7 + 1,
        "ZONE_OFFSET" => {
            i64::from(zones::offset_seconds(time)? - zones::saved_seconds(time)?) * 1_000
        }
        "DST_OFFSET" => i64::from(zones::saved_seconds(time)?) * 1_000,
        _ if name.starts_with("week") => week_field(time, weeks(calendar)?, name)?,
        _ => field(time, name)?,
    })
}

fn set(calendar: &Value, (name, step): (&str, Option<Unit>), value: i64) -> Flow<()> {
    let (stored, number) = match name {
        "MONTH_OF_YEAR" => (name, value + 1),
        "MILLI_OF_SECOND" => ("NANO_OF_SECOND", value * 1_000_000),
        _ => (name, value),
    };
    if let Some(position) = LOCAL_FIELDS.iter().position(|known| *known == stored) {
        calendar.set_field(position, number.into())?;
        return calendar.set_field(TIME, Value::Null);
    }
    let distance = match name {
        "DAY_OF_WEEK" => {
            (from_sunday(value) - weeks(calendar)?.first_day).rem_euclid(7) + 1
                - week_field(resolved(calendar)?, weeks(calendar)?, "dayOfWeek")?
        }
        _ => value - get(calendar, name)?,
    };
    store(
        calendar,
        add(resolved(calendar)?, distance.into(), unit((name, step))?)?,
    )?;
    Ok(())
}

/// Sets the first fields from the year on.
fn set_local(calendar: &Value, values: &[Value]) -> Flow<()> {
    LOCAL_FIELDS
        .iter()
        .zip(values)
        .try_for_each(|(name, value)| set(calendar, (*name, None), value.int()?.into()))
}
