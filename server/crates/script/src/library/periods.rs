//! `Period`: years, months and days.

use super::date_fields::field;
use super::date_units::{DAY, MONTHS, Unit, YEARS, add, count_between};
use super::dates::{obtain, time};
use super::{Call, Members, Statics};
use crate::fault::{Flow, fault, throw};
use crate::value::family::{LOCAL_DATE, PERIOD};
use crate::value::{Class, Time, TimeKind, Value};
use regex::Regex;
use std::sync::LazyLock;

static CLASS: Class = Class {
    name: "java.time.Period",
    family: PERIOD,
    text: Some(text),
};

static PERIOD_TEXT: LazyLock<Regex> = LazyLock::new(|| {
    let part = "([-+]?[0-9]{1,10})";
    Regex::new(&format!(
        "(?i)^([-+]?)P(?:{part}Y)?(?:{part}M)?(?:{part}W)?(?:{part}D)?$"
    ))
    .expect("the pattern is a constant")
});

pub(super) const MEMBERS: Members = &[
    (PERIOD, "getYears/0 getMonths/0 getDays/0", |call| {
        call.this.field(position(call.name))
    }),
    (PERIOD, "get/1", |call| {
        let unit = Unit::of(&call.args[0])?;
        let position = [YEARS, MONTHS, DAY].iter().position(|known| *known == unit);
        Ok(parts(call.this)?[position
            .ok_or_else(|| fault!(UnsupportedTemporalType, "Unsupported unit: {}", unit.name()))?]
        .into())
    }),
    (PERIOD, "withYears/1 withMonths/1 withDays/1", |call| {
        changed(call, |_, new| new)
    }),
    (PERIOD, "plusYears/1 plusMonths/1 plusDays/1", |call| {
        changed(call, i64::saturating_add)
    }),
    (PERIOD, "minusYears/1 minusMonths/1 minusDays/1", |call| {
        changed(call, i64::saturating_sub)
    }),
    (PERIOD, "plus/1 minus/1", |call| {
        let own = parts(call.this)?;
        let other = parts(&call.args[0])?;
        let sign = if call.name == "plus" { 1 } else { -1 };
        period([0, 1, 2].map(|position| own[position] + sign * other[position]))
    }),
    (PERIOD, "multipliedBy/1 negated/0", |call| {
        let factor = i64::from(call.int_or(0, -1)?);
        period(parts(call.this)?.map(|part| part * factor))
    }),
    (PERIOD, "normalized/0", |call| {
        parts(call.this).and_then(|[years, months, days]| of_months(years * 12 + months, days))
    }),
    (PERIOD, "toTotalMonths/0", |call| {
        parts(call.this).map(|[years, months, _]| Value::Long(years * 12 + months))
    }),
    (PERIOD, "isZero/0", |call| {
        Ok((parts(call.this)? == [0; 3]).into())
    }),
    (PERIOD, "isNegative/0", |call| {
        Ok(parts(call.this)?.iter().any(|part| *part < 0).into())
    }),
    (LOCAL_DATE, "until/1", |call| {
        between(call.this, &call.args[0])
    }),
];

pub(super) const STATICS: Statics = &[
    ("Period", "of/3", |call| {
        period([call.long(0)?, call.long(1)?, call.long(2)?])
    }),
    (
        "Period",
        "ofYears/1 ofMonths/1 ofDays/1 ofWeeks/1",
        |call| {
            let mut parts = [0; 3];
            parts[position(call.name)] =
                i64::from(call.int(0)?) * if call.name == "ofWeeks" { 7 } else { 1 };
            period(parts)
        },
    ),
    ("Period", "between/2", |call| {
        between(&call.args[0], &call.args[1])
    }),
    ("Period", "from/1", |call| period(parts(&call.args[0])?)),
    ("Period", "parse/1", |call| {
        let text = call.text(0)?;
        let found = if text.ends_with(['P', 'p']) {
            None
        } else {
            PERIOD_TEXT.captures(text)
        };
        let Some(found) = found else {
            throw!(DateTimeParse, "Text cannot be parsed to a Period");
        };
        let sign = if &found[1] == "-" { -1 } else { 1 };
        let part = |number: usize| {
            sign * found
                .get(number)
                .and_then(|digits| digits.as_str().parse::<i64>().ok())
                .unwrap_or(0)
        };
        period([part(2), part(3), part(4) * 7 + part(5)])
    }),
];

pub(super) fn constant(class: &str, name: &str) -> Option<Value> {
    ((class, name) == ("Period", "ZERO")).then(|| CLASS.constant(vec![Value::Int(0); 3]))
}

/// The part that a method is named after.
fn position(method: &str) -> usize {
    ["Years", "Months"]
        .iter()
        .position(|name| method.ends_with(name))
        .unwrap_or(2)
}

fn parts(value: &Value) -> Flow<[i64; 3]> {
    Ok([
        CLASS.cast(value)?.field(0)?.long()?,
        value.field(1)?.long()?,
        value.field(2)?.long()?,
    ])
}

fn period(parts: [i64; 3]) -> Flow<Value> {
    let ints = parts.into_iter().map(|part| {
        i32::try_from(part)
            .map(Value::Int)
            .map_err(|_| fault!(Arithmetic, "integer overflow"))
    });
    CLASS.of(ints.collect::<Flow<_>>()?)
}

fn of_months(months: i64, days: i64) -> Flow<Value> {
    period([months / 12, months % 12, days])
}

fn changed(call: &Call<'_, '_>, change: fn(i64, i64) -> i64) -> Flow<Value> {
    let mut parts = parts(call.this)?;
    let position = position(call.name);
    parts[position] = change(parts[position], call.long(0)?);
    period(parts)
}

fn between(start: &Value, end: &Value) -> Flow<Value> {
    let start = obtain(time(start)?, TimeKind::LocalDate)?;
    let end = obtain(time(end)?, TimeKind::LocalDate)?;
    let months = count_between(start, end, MONTHS)?;
    if end.seconds >= start.seconds {
        return of_months(
            months,
            count_between(add(start, months.into(), MONTHS)?, end, DAY)?,
        );
    }
    // Backwards, Java borrows the days of the end's month.
    let days = field(end, "DAY_OF_MONTH")? - field(start, "DAY_OF_MONTH")?;
    of_months(
        months,
        if days > 0 {
            days - field(end, "lengthOfMonth")?
        } else {
            days
        },
    )
}

/// Adds a period, or with a negative sign subtracts it.
pub(super) fn add_to(time: Time, sign: i128, period: &Value) -> Flow<Time> {
    let [years, months, days] = parts(period)?;
    let steps = [
        if months == 0 {
            (years, YEARS)
        } else {
            (years * 12 + months, MONTHS)
        },
        (days, DAY),
    ];
    steps
        .into_iter()
        .filter(|(count, _)| *count != 0)
        .try_fold(time, |time, (count, unit)| {
            add(time, sign * i128::from(count), unit)
        })
}

fn text(period: &Value) -> Flow<String> {
    let shown = parts(period)?
        .into_iter()
        .zip(['Y', 'M', 'D'])
        .filter(|(count, _)| *count != 0);
    let text: Vec<String> = shown
        .map(|(count, unit)| format!("{count}{unit}"))
        .collect();
    Ok(if text.is_empty() {
        "P0D".to_owned()
    } else {
        format!("P{}", text.concat())
    })
}
