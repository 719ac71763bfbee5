//! Date arithmetic: `ChronoUnit`, `Duration`, `plus` and `minus`.

use super::dates::{WITH_DATE, WITH_TIME, time};
use super::enums::UNIT;
use super::{Call, Members, Statics};
use crate::script::fault::{Flow, fault, throw};
use crate::script::value::family::{CONSTANT, DURATION, INSTANT, TEMPORAL};
use crate::script::value::{NANOS, Time, TimeKind, Value};
use regex::Regex;
use std::sync::LazyLock;

const DAY_NANOS: i64 = 86_400 * NANOS;
/// The mean length of a month of the Gregorian calendar.
const MONTH_NANOS: i64 = 2_629_746 * NANOS;

/// What `Duration.parse` reads: a sign, then days, hours, minutes, seconds and their fraction. Unlike ISO 8601, each part may have a sign.
static DURATION_TEXT: LazyLock<Regex> = LazyLock::new(|| {
    let part = "([-+]?[0-9]+)";
    Regex::new(&format!("(?i)^([-+]?)P(?:{part}D)?(?:T(?:{part}H)?(?:{part}M)?(?:{part}(?:[.,]([0-9]{{0,9}}))?S)?)?$"))
        .expect("the pattern is a constant")
});

#[derive(Clone, Copy)]
enum Unit {
    /// From a day up, these count on the local time line.
    Nanos(i64),
    Months(i64),
}

/// In the order of `ChronoUnit`.
const UNITS: [(&str, Unit); 14] = [
    ("Nanos", Unit::Nanos(1)),
    ("Micros", Unit::Nanos(1_000)),
    ("Millis", Unit::Nanos(1_000_000)),
    ("Seconds", Unit::Nanos(NANOS)),
    ("Minutes", Unit::Nanos(60 * NANOS)),
    ("Hours", Unit::Nanos(3_600 * NANOS)),
    ("HalfDays", Unit::Nanos(DAY_NANOS / 2)),
    ("Days", Unit::Nanos(DAY_NANOS)),
    ("Weeks", Unit::Nanos(7 * DAY_NANOS)),
    ("Months", Unit::Months(1)),
    ("Years", Unit::Months(12)),
    ("Decades", Unit::Months(120)),
    ("Centuries", Unit::Months(1_200)),
    ("Millennia", Unit::Months(12_000)),
];

pub(super) const MEMBERS: Members = &[
    (WITH_DATE, "plusYears/1 minusYears/1 plusMonths/1 minusMonths/1 plusWeeks/1 minusWeeks/1", shift),
    (WITH_DATE | DURATION, "plusDays/1 minusDays/1", shift),
    (WITH_TIME | DURATION, "plusHours/1 minusHours/1 plusMinutes/1 minusMinutes/1", shift),
    (WITH_TIME | INSTANT | DURATION, "plusSeconds/1 minusSeconds/1 plusNanos/1 minusNanos/1", shift),
    (INSTANT | DURATION, "plusMillis/1 minusMillis/1", shift),
    (TEMPORAL | DURATION, "plus/2 minus/2", shift),
    (TEMPORAL | DURATION, "plus/1 minus/1", |call| add(time(call.this)?, sign(call) * nanos(&call.args[0])?, Unit::Nanos(1))),
    (TEMPORAL, "until/2", |call| between(time(call.this)?, time(&call.args[0])?, unit(&call.args[1])?)),
    (CONSTANT, "between/2", |call| between(time(&call.args[0])?, time(&call.args[1])?, unit(call.this)?)),
    (WITH_TIME | INSTANT, "truncatedTo/1", |call| {
        let Unit::Nanos(size @ ..=DAY_NANOS) = unit(&call.args[0])? else {
            throw!(UnsupportedTemporalType, "Unit is too large to be used for truncation");
        };
        let local = local_nanos(time(call.this)?)?;
        at_local_nanos(time(call.this)?, local - local.rem_euclid(size.into()))
    }),
    (DURATION, "toDays/0 toHours/0 toMinutes/0 toMillis/0 toNanos/0", |call| between(zero(), time(call.this)?, unit_of(call)?)),
    (DURATION, "getSeconds/0", |call| Ok(time(call.this)?.seconds.into())),
    (DURATION, "withSeconds/1", |call| Ok(Time { seconds: call.long(0)?, ..time(call.this)? }.into())),
    (DURATION, "withNanos/1", |call| match call.int(0)? {
        nanos @ 0..1_000_000_000 => Ok(Time { nanos, ..time(call.this)? }.into()),
        nanos => throw!(DateTime, "Invalid value for NanoOfSecond (valid values 0 - 999999999): {nanos}"),
    }),
    (CONSTANT, "getDuration/0", |call| match unit(call.this)? {
        Unit::Nanos(size) => duration(size.into()),
        Unit::Months(months) => duration(i128::from(months) * i128::from(MONTH_NANOS)),
    }),
    (DURATION, "isNegative/0", |call| Ok((nanos(call.this)? < 0).into())),
    (DURATION, "isZero/0", |call| Ok((nanos(call.this)? == 0).into())),
    (DURATION, "abs/0", |call| duration(nanos(call.this)?.abs())),
    (DURATION, "negated/0", |call| duration(-nanos(call.this)?)),
    (DURATION, "multipliedBy/1", |call| duration(nanos(call.this)?.saturating_mul(call.long(0)?.into()))),
    (DURATION, "dividedBy/1", |call| {
        duration(nanos(call.this)?.checked_div(call.long(0)?.into()).ok_or_else(|| fault!(Arithmetic, "Cannot divide by zero"))?)
    }),
];

pub(super) const STATICS: Statics = &[
    ("Duration", "between/2", |call| duration(nanos(&call.args[1])? - nanos(&call.args[0])?)),
    ("Duration", "ofSeconds/2", |call| duration(i128::from(call.long(0)?) * i128::from(NANOS) + i128::from(call.long(1)?))),
    ("Duration", "parse/1", |call| {
        duration(parse_duration(call.text(0)?).ok_or_else(|| fault!(DateTimeParse, "Text cannot be parsed to a Duration"))?)
    }),
    ("Duration", "of/2 ofDays/1 ofHours/1 ofMinutes/1 ofSeconds/1 ofMillis/1 ofNanos/1", |call| {
        add(zero(), call.long(0)?.into(), unit_of(call)?)
    }),
];

fn zero() -> Time {
    Time::new(TimeKind::Duration, 0, 0)
}

fn duration(nanos: i128) -> Flow<Value> {
    zero().with_nanos(nanos).map(Value::Time)
}

/// Returns the nanoseconds of a text such as `P2DT3H4M5.25S`.
fn parse_duration(text: &str) -> Option<i128> {
    let parts = DURATION_TEXT.captures(text).filter(|_| !text.ends_with(['P', 'p', 'T', 't']))?;
    let part = |number: usize| parts.get(number).map_or("", |part| part.as_str());
    let sign = |number: usize| if part(number).starts_with('-') { -1 } else { 1 };
    let mut nanos = sign(5) * format!("{:0<9}", part(6)).parse::<i128>().ok()?;
    for (number, seconds) in [(2, 86_400), (3, 3_600), (4, 60), (5, 1)].into_iter().filter(|(number, _)| !part(*number).is_empty()) {
        nanos += i128::from(part(number).parse::<i64>().ok()?) * seconds * i128::from(NANOS);
    }
    Some(sign(1) * nanos)
}

fn nanos(value: &Value) -> Flow<i128> {
    time(value).map(Time::total_nanos)
}

fn unit(value: &Value) -> Flow<Unit> {
    match value {
        Value::Constant(enumeration, ordinal) if enumeration.class == UNIT.class => Ok(UNITS[*ordinal].1),
        _ => Err(value.class_cast_fault("java.time.temporal.TemporalUnit")),
    }
}

/// The unit in the method's name, or else its second argument.
fn unit_of(call: &Call<'_, '_>) -> Flow<Unit> {
    UNITS.iter().find(|(name, _)| call.name.ends_with(name)).map_or_else(|| unit(&call.arg(1)), |(_, unit)| Ok(*unit))
}

fn sign(call: &Call<'_, '_>) -> i128 {
    if call.name.starts_with("minus") { -1 } else { 1 }
}

fn shift(call: &mut Call<'_, '_>) -> Flow<Value> {
    add(time(call.this)?, sign(call) * i128::from(call.long(0)?), unit_of(call)?)
}

fn local_nanos(time: Time) -> Flow<i128> {
    time.to_kind(TimeKind::LocalDateTime).map(Time::total_nanos)
}

fn at_local_nanos(time: Time, nanos: i128) -> Flow<Value> {
    time.with_local(Time::of_nanos(TimeKind::LocalDateTime, nanos)?.local()?).map(Value::Time)
}

fn add(time: Time, count: i128, unit: Unit) -> Flow<Value> {
    match unit {
        Unit::Nanos(size @ DAY_NANOS..) if time.kind == TimeKind::Zoned => {
            at_local_nanos(time, local_nanos(time)? + count * i128::from(size))
        }
        Unit::Nanos(size) => time.with_nanos(time.total_nanos() + count * i128::from(size)).map(Value::Time),
        Unit::Months(_) if !Value::Time(time).is(WITH_DATE) => throw!(UnsupportedTemporalType, "Unsupported unit: Months"),
        Unit::Months(size) => {
            let months = jiff::Span::new().try_months(i64::try_from(count * i128::from(size)).unwrap_or(i64::MAX))?;
            time.with_local(time.local()?.checked_add(months)?).map(Value::Time)
        }
    }
}

/// The whole units from `start` to `end`.
fn between(start: Time, end: Time, unit: Unit) -> Flow<Value> {
    let end = Time { zone: start.zone, ..end.to_kind(start.kind)? };
    let count = match unit {
        Unit::Nanos(size @ DAY_NANOS..) if start.kind == TimeKind::Zoned => (local_nanos(end)? - local_nanos(start)?) / i128::from(size),
        Unit::Nanos(size) => (end.total_nanos() - start.total_nanos()) / i128::from(size),
        Unit::Months(size) => {
            let (from, to) = (start.local()?, end.local()?);
            let months = i64::from(to.year() - from.year()) * 12 + i64::from(to.month() - from.month());
            let rest = (to.day(), to.time()).cmp(&(from.day(), from.time())) as i64;
            (if rest == -months.signum() { months + rest } else { months } / size).into()
        }
    };
    i64::try_from(count).map(Value::Long).map_err(|_| fault!(Arithmetic, "long overflow"))
}
