//! Date arithmetic: `ChronoUnit`, `Duration`, `plus` and `minus`.

use super::dates::{WITH_DATE, WITH_TIME, obtain, time};
use super::enums::{self, UNIT};
use super::{Call, Members, Statics, periods};
use crate::fault::{Flow, fault, throw};
use crate::value::family::{CONSTANT, DURATION, INSTANT, PERIOD, TEMPORAL, YEAR, YEAR_MONTH};
use crate::value::{NANOS, Time, TimeKind, Value};
use regex::Regex;
use std::sync::LazyLock;

const DAY_NANOS: i64 = 86_400 * NANOS;
/// The mean length of a month of the Gregorian calendar.
const MONTH_NANOS: i64 = 2_629_746 * NANOS;

/// What `Duration.parse` reads: a sign, then days, hours, minutes, seconds and their fraction.
/// Unlike ISO 8601, each part may have a sign.
static DURATION_TEXT: LazyLock<Regex> = LazyLock::new(|| {
    let part = "([-+]?[0-9]+)";
    Regex::new(&format!("(?i)^([-+]?)P(?:{part}D)?(?:T(?:{part}H)?(?:{part}M)?(?:{part}(?:[.,]([0-9]{{0,9}}))?S)?)?$"))
        .expect("the pattern is a constant")
});

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Unit {
    /// From a day up, these count on the local time line.
    Nanos(i64),
    Months(i64),
}

pub(super) const SECOND: Unit = Unit::Nanos(NANOS);
pub(super) const MINUTE: Unit = Unit::Nanos(60 * NANOS);
pub(super) const HOUR: Unit = Unit::Nanos(3_600 * NANOS);
pub(super) const DAY: Unit = Unit::Nanos(DAY_NANOS);
pub(super) const WEEK: Unit = Unit::Nanos(7 * DAY_NANOS);
pub(super) const MONTHS: Unit = Unit::Months(1);
pub(super) const YEARS: Unit = Unit::Months(12);

/// In the order of `ChronoUnit`.
const UNITS: [(&str, Unit); 14] = [
    ("Nanos", Unit::Nanos(1)),
    ("Micros", Unit::Nanos(1_000)),
    ("Millis", Unit::Nanos(1_000_000)),
    ("Seconds", SECOND),
    ("Minutes", MINUTE),
    ("Hours", HOUR),
    ("HalfDays", Unit::Nanos(DAY_NANOS / 2)),
    ("Days", DAY),
    ("Weeks", WEEK),
    ("Months", MONTHS),
    ("Years", YEARS),
    ("Decades", Unit::Months(120)),
    ("Centuries", Unit::Months(1_200)),
    ("Millennia", Unit::Months(12_000)),
];

pub(super) const MEMBERS: Members = &[
    (
        WITH_DATE | YEAR_MONTH | YEAR,
        "plusYears/1 minusYears/1",
        shift,
    ),
    (WITH_DATE | YEAR_MONTH, "plusMonths/1 minusMonths/1", shift),
    (WITH_DATE, "plusWeeks/1 minusWeeks/1", shift),
    (WITH_DATE | DURATION, "plusDays/1 minusDays/1", shift),
    (
        WITH_TIME | DURATION,
        "plusHours/1 minusHours/1 plusMinutes/1 minusMinutes/1",
        shift,
    ),
    (
        WITH_TIME | INSTANT | DURATION,
        "plusSeconds/1 minusSeconds/1 plusNanos/1 minusNanos/1",
        shift,
    ),
    (INSTANT | DURATION, "plusMillis/1 minusMillis/1", shift),
    (TEMPORAL | DURATION, "plus/2 minus/2", shift),
    (TEMPORAL | DURATION, "plus/1 minus/1", |call| {
        add_amount(call.this, sign(call), &call.args[0])
    }),
    (DURATION | PERIOD, "addTo/1", |call| {
        add_amount(&call.args[0], 1, call.this)
    }),
    (DURATION | PERIOD, "subtractFrom/1", |call| {
        add_amount(&call.args[0], -1, call.this)
    }),
    (CONSTANT, "addTo/2", |call| {
        add(
            time(&call.args[0])?,
            call.long(1)?.into(),
            Unit::of(call.this)?,
        )
        .map(Value::Time)
    }),
    (CONSTANT, "isDateBased/0", |call| {
        Ok((Unit::of(call.this)?.length() >= DAY.length()).into())
    }),
    (CONSTANT, "isTimeBased/0", |call| {
        Ok((Unit::of(call.this)?.length() < DAY.length()).into())
    }),
    (DURATION, "get/1", |call| match Unit::of(&call.args[0])? {
        SECOND => Ok(time(call.this)?.seconds.into()),
        Unit::Nanos(1) => Ok(i64::from(time(call.this)?.nanos).into()),
        other => throw!(
            UnsupportedTemporalType,
            "Unsupported unit: {}",
            other.name()
        ),
    }),
    (TEMPORAL, "until/2", |call| {
        between(
            time(call.this)?,
            time(&call.args[0])?,
            Unit::of(&call.args[1])?,
        )
    }),
    (CONSTANT, "between/2", |call| {
        between(
            time(&call.args[0])?,
            time(&call.args[1])?,
            Unit::of(call.this)?,
        )
    }),
    (WITH_TIME | INSTANT, "truncatedTo/1", |call| {
        let Unit::Nanos(size @ ..=DAY_NANOS) = Unit::of(&call.args[0])? else {
            throw!(
                UnsupportedTemporalType,
                "Unit is too large to be used for truncation"
            );
        };
        let local = local_nanos(time(call.this)?)?;
        at_local_nanos(time(call.this)?, local - local.rem_euclid(size.into())).map(Value::Time)
    }),
    (
        DURATION,
        "toDays/0 toHours/0 toMinutes/0 toMillis/0 toNanos/0",
        |call| between(zero(), time(call.this)?, unit_of(call)?),
    ),
    (DURATION, "getSeconds/0", |call| {
        Ok(time(call.this)?.seconds.into())
    }),
    (DURATION, "withSeconds/1", |call| {
        Ok(Time {
            seconds: call.long(0)?,
            ..time(call.this)?
        }
        .into())
    }),
    (DURATION, "withNanos/1", |call| match call.int(0)? {
        nanos @ 0..1_000_000_000 => Ok(Time {
            nanos,
            ..time(call.this)?
        }
        .into()),
        nanos => throw!(
            DateTime,
            "Invalid value for NanoOfSecond (valid values 0 - 999999999): {nanos}"
        ),
    }),
    (CONSTANT, "getDuration/0", |call| {
        duration(Unit::of(call.this)?.length())
    }),
    (DURATION, "isNegative/0", |call| {
        Ok((nanos(call.this)? < 0).into())
    }),
    (DURATION, "isZero/0", |call| {
        Ok((nanos(call.this)? == 0).into())
    }),
    (DURATION, "abs/0", |call| duration(nanos(call.this)?.abs())),
    (DURATION, "negated/0", |call| duration(-nanos(call.this)?)),
    (DURATION, "multipliedBy/1", |call| {
        duration(nanos(call.this)?.saturating_mul(call.long(0)?.into()))
    }),
    (DURATION, "dividedBy/1", |call| {
        duration(
            nanos(call.this)?
                .checked_div(call.long(0)?.into())
                .ok_or_else(|| fault!(Arithmetic, "Cannot divide by zero"))?,
        )
    }),
];

pub(super) const STATICS: Statics = &[
    ("Duration", "between/2", |call| {
        let start = time(&call.args[0])?;
        SECOND.check(start.kind)?;
        duration(obtain(time(&call.args[1])?, start.kind)?.total_nanos() - start.total_nanos())
    }),
    ("Duration", "ofSeconds/2", |call| {
        duration(i128::from(call.long(0)?) * i128::from(NANOS) + i128::from(call.long(1)?))
    }),
    ("Duration", "parse/1", |call| {
        duration(
            parse_duration(call.text(0)?)
                .ok_or_else(|| fault!(DateTimeParse, "Text cannot be parsed to a Duration"))?,
        )
    }),
    (
        "Duration",
        "of/2 ofDays/1 ofHours/1 ofMinutes/1 ofSeconds/1 ofMillis/1 ofNanos/1",
        |call| add(zero(), call.long(0)?.into(), unit_of(call)?).map(Value::Time),
    ),
];

fn zero() -> Time {
    Time::new(TimeKind::Duration, 0, 0)
}

fn duration(nanos: i128) -> Flow<Value> {
    zero().with_nanos(nanos).map(Value::Time)
}

/// Returns the nanoseconds of a text such as `P2DT3H4M5.25S`.
fn parse_duration(text: &str) -> Option<i128> {
    if text.ends_with(['P', 'p', 'T', 't']) {
        return None;
    }
    let parts = DURATION_TEXT.captures(text)?;
    let part = |number: usize| parts.get(number).map_or("", |part| part.as_str());
    let sign = |number: usize| if part(number).starts_with('-') { -1 } else { 1 };
    let mut nanos = sign(5) * format!("{:0<9}", part(6)).parse::<i128>().ok()?;
    for (number, seconds) in [(2, 86_400), (3, 3_600), (4, 60), (5, 1)]
        .into_iter()
        .filter(|(number, _)| !part(*number).is_empty())
    {
        nanos += i128::from(part(number).parse::<i64>().ok()?) * seconds * i128::from(NANOS);
    }
    Some(sign(1) * nanos)
}

fn nanos(value: &Value) -> Flow<i128> {
    time(value).map(Time::total_nanos)
}

impl Unit {
    pub(super) fn of(value: &Value) -> Flow<Unit> {
        match enums::name(value) {
            Ok("QUARTER_YEARS") => Ok(Unit::Months(3)),
            _ => UNIT.ordinal(value).map(|ordinal| UNITS[ordinal].1),
        }
    }

    pub(super) fn name(self) -> &'static str {
        UNITS
            .iter()
            .find(|(_, unit)| *unit == self)
            .map_or("QuarterYears", |(name, _)| name)
    }

    /// The mean nanoseconds.
    fn length(self) -> i128 {
        match self {
            Unit::Nanos(size) => size.into(),
            Unit::Months(months) => i128::from(months) * i128::from(MONTH_NANOS),
        }
    }

    /// Fails unless a class counts in this unit.
    pub(super) fn check(self, kind: TimeKind) -> Flow<()> {
        let fits = match kind {
            TimeKind::Zoned | TimeKind::LocalDateTime => true,
            TimeKind::Instant | TimeKind::Duration => self.length() <= DAY.length(),
            TimeKind::LocalTime => self.length() < DAY.length(),
            TimeKind::LocalDate => self.length() >= DAY.length(),
            TimeKind::YearMonth => self.length() >= MONTHS.length(),
            TimeKind::Year => self.length() >= YEARS.length(),
            TimeKind::MonthDay | TimeKind::Date => false,
        };
        if fits {
            Ok(())
        } else {
            Err(fault!(
                UnsupportedTemporalType,
                "Unsupported unit: {}",
                self.name()
            ))
        }
    }
}

/// The unit in the method's name, or else its second argument.
fn unit_of(call: &Call<'_, '_>) -> Flow<Unit> {
    UNITS
        .iter()
        .find(|(name, _)| call.name.ends_with(name))
        .map_or_else(|| Unit::of(&call.arg(1)), |(_, unit)| Ok(*unit))
}

fn sign(call: &Call<'_, '_>) -> i128 {
    if call.name.starts_with("minus") {
        -1
    } else {
        1
    }
}

fn shift(call: &mut Call<'_, '_>) -> Flow<Value> {
    add(
        time(call.this)?,
        sign(call) * i128::from(call.long(0)?),
        unit_of(call)?,
    )
    .map(Value::Time)
}

/// Adds a `Period` or a `Duration`.
fn add_amount(this: &Value, sign: i128, amount: &Value) -> Flow<Value> {
    let time = time(this)?;
    if amount.is(PERIOD) {
        return periods::add_to(time, sign, amount).map(Value::Time);
    }
    match nanos(amount)? {
        _ if !amount.is(DURATION) => {
            Err(amount.class_cast_fault("java.time.temporal.TemporalAmount"))
        }
        0 => Ok(this.clone()),
        nanos => SECOND
            .check(time.kind)
            .and_then(|()| add(time, sign * nanos, Unit::Nanos(1)))
            .map(Value::Time),
    }
}

fn local_nanos(time: Time) -> Flow<i128> {
    time.to_kind(TimeKind::LocalDateTime).map(Time::total_nanos)
}

fn at_local_nanos(time: Time, nanos: i128) -> Flow<Time> {
    time.with_local(Time::of_nanos(TimeKind::LocalDateTime, nanos)?.local()?)
}

pub(super) fn add(time: Time, count: i128, unit: Unit) -> Flow<Time> {
    unit.check(time.kind)?;
    match unit {
        Unit::Nanos(size) if size < DAY_NANOS || time.kind != TimeKind::Zoned => {
            time.with_nanos(time.total_nanos() + count * i128::from(size))
        }
        _ => shift_local(time, count, unit),
    }
}

/// Moves on the local time line.
pub(super) fn shift_local(time: Time, count: i128, unit: Unit) -> Flow<Time> {
    match unit {
        Unit::Nanos(size) => at_local_nanos(time, local_nanos(time)? + count * i128::from(size)),
        Unit::Months(size) => {
            let months = jiff::Span::new()
                .try_months(i64::try_from(count * i128::from(size)).unwrap_or(i64::MAX))?;
            time.with_local(time.local()?.checked_add(months)?)
        }
    }
}

fn between(start: Time, end: Time, unit: Unit) -> Flow<Value> {
    count_between(start, end, unit).map(Value::Long)
}

/// The whole units from `start` to `end`.
pub(super) fn count_between(start: Time, end: Time, unit: Unit) -> Flow<i64> {
    let end = Time {
        zone: start.zone,
        ..obtain(end, start.kind)?
    };
    unit.check(start.kind)?;
    let count = match unit {
        Unit::Nanos(size @ DAY_NANOS..) if start.kind == TimeKind::Zoned => {
            (local_nanos(end)? - local_nanos(start)?) / i128::from(size)
        }
        Unit::Nanos(size) => (end.total_nanos() - start.total_nanos()) / i128::from(size),
        Unit::Months(size) => {
            let from = start.local()?;
            let to = end.local()?;
            let months =
                i64::from(to.year() - from.year()) * 12 + i64::from(to.month() - from.month());
            let rest = (to.day(), to.time()).cmp(&(from.day(), from.time())) as i64;
            (if rest == -months.signum() {
                months + rest
            } else {
                months
            } / size)
                .into()
        }
    };
    i64::try_from(count).map_err(|_| fault!(Arithmetic, "long overflow"))
}
