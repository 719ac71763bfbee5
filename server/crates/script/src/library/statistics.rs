//! `IntSummaryStatistics`, `LongSummaryStatistics` and `DoubleSummaryStatistics`.

use super::streams::{element, named_element, sum};
use super::{Members, Statics, printf, void};
use crate::fault::Flow;
use crate::value::family::{STATISTICS, STREAM};
use crate::value::{Cast, Class, Operator, Primitive, Value};

/// The count, the sum, the minimum and the maximum. The type of the last two tells the class.
static CLASS: Class = Class {
    name: "java.util.DoubleSummaryStatistics",
    family: STATISTICS,
    text: Some(text),
};

pub(super) const MEMBERS: Members = &[
    (STREAM, "summaryStatistics/0", |call| {
        of(element(call.this), &call.this.elements()?)
    }),
    (STATISTICS, "getCount/0", |call| call.this.field(0)),
    (STATISTICS, "getSum/0", |call| call.this.field(1)),
    (STATISTICS, "getMin/0", |call| call.this.field(2)),
    (STATISTICS, "getMax/0", |call| call.this.field(3)),
    (STATISTICS, "getAverage/0", |call| average(call.this)),
    (STATISTICS, "accept/1", |call| {
        void(accept(call.this, &call.args[0]))
    }),
    (STATISTICS, "combine/1", |call| {
        void(combine(call.this, &CLASS.cast(&call.args[0])?.elements()?))
    }),
];

pub(super) const STATICS: Statics = &[(
    "IntSummaryStatistics LongSummaryStatistics DoubleSummaryStatistics",
    "new/0",
    |call| of(named_element(call.class), &[]),
)];

pub(super) fn of(element: Option<Primitive>, numbers: &[Value]) -> Flow<Value> {
    let (zero, least, greatest): (Value, Value, Value) = match element {
        Some(Primitive::Int) => (0_i64.into(), i32::MAX.into(), i32::MIN.into()),
        Some(Primitive::Long) => (0_i64.into(), i64::MAX.into(), i64::MIN.into()),
        _ => (0_f64.into(), f64::INFINITY.into(), f64::NEG_INFINITY.into()),
    };
    let total = sum(zero.primitive(), numbers)?;
    let statistics = CLASS.of(vec![0_i64.into(), zero, least, greatest])?;
    numbers
        .iter()
        .try_for_each(|number| accept(&statistics, number))?;
    statistics.set_field(1, total).map(|()| statistics)
}

fn accept(statistics: &Value, number: &Value) -> Flow<()> {
    let number = number.to_primitive(
        statistics
            .field(2)?
            .primitive()
            .unwrap_or(Primitive::Double),
        Cast::Implicit,
    )?;
    combine(
        statistics,
        &[1_i64.into(), number.clone(), number.clone(), number],
    )
}

fn combine(statistics: &Value, other: &[Value]) -> Flow<()> {
    for (position, new) in other.iter().enumerate() {
        let old = statistics.field(position)?;
        let combined = match position {
            0 | 1 => Operator::Add.apply(&old, new)?,
            _ if (new.compare_to(&old)? < 0) == (position == 2) => new.clone(),
            _ => old,
        };
        statistics.set_field(position, combined)?;
    }
    Ok(())
}

fn average(statistics: &Value) -> Flow<Value> {
    Ok((statistics.field(1)?.double()? / statistics.field(0)?.double()?.max(1.0)).into())
}

fn text(statistics: &Value) -> Flow<String> {
    let (class, number) = match statistics.field(2)? {
        Value::Int(_) => ("Int", "%d"),
        Value::Long(_) => ("Long", "%d"),
        _ => ("Double", "%f"),
    };
    let template = format!(
        "{class}SummaryStatistics{{count=%d, sum={number}, min={number}, average=%f, max={number}}}"
    );
    let mut fields = statistics.elements()?;
    fields.insert(3, average(statistics)?);
    printf::format(
        &template,
        &fields,
        &tandem_common::locale::Locale::default(),
    )?
    .string()
}
