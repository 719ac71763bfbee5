//! Functional interfaces, and ordering by a `Comparator`.

use super::{Members, Statics};
use crate::fault::{Flow, throw};
use crate::machine::Machine;
use crate::value::family::FUNCTION;
use crate::value::{Cast, ListKind, Primitive, Value, sorted};
use tandem_common::float::canonical;

pub(super) const MEMBERS: Members = &[
    (
        FUNCTION,
        "get/0 apply/1 apply/2 test/1 test/2 accept/1 accept/2 compare/2",
        |call| call.machine.apply(call.this, call.args),
    ),
    (
        FUNCTION,
        "applyAsInt/1 applyAsInt/2 applyAsLong/1 applyAsLong/2 applyAsDouble/1 applyAsDouble/2",
        |call| {
            let kind = super::streams::named_element(call.name).unwrap_or(Primitive::Double);
            call.machine
                .apply(call.this, call.args)?
                .to_primitive(kind, Cast::Implicit)
        },
    ),
    (
        FUNCTION,
        "andThen/1 compose/1 and/1 or/1 negate/0",
        |call| ListKind::Function(call.name).of(vec![call.this.clone(), call.arg(0)]),
    ),
    (FUNCTION, "reversed/0", |call| {
        ListKind::Function("reverseOrder").of(vec![call.this.clone()])
    }),
    (FUNCTION, "thenComparing/1", |call| {
        ListKind::Function("thenComparing").of(vec![call.this.clone(), call.arg(0)])
    }),
    (
        FUNCTION,
        "thenComparing/2 thenComparingInt/1 thenComparingLong/1 thenComparingDouble/1",
        |call| {
            ListKind::Function("thenComparing").of(vec![
                call.this.clone(),
                ListKind::Function("comparing").of(call.args.to_vec())?,
            ])
        },
    ),
];

const MAKE: super::Run = |call| ListKind::Function(call.name).of(call.args.to_vec());

pub(super) const STATICS: Statics = &[
    (
        "Comparator",
        "comparing/1 comparing/2 comparingInt/1 comparingLong/1 comparingDouble/1",
        MAKE,
    ),
    (
        "Comparator",
        "naturalOrder/0 reverseOrder/0 nullsFirst/1 nullsLast/1",
        MAKE,
    ),
    ("Collections", "reverseOrder/0 reverseOrder/1", MAKE),
    (
        "Map.Entry",
        "comparingByKey/0 comparingByKey/1 comparingByValue/0 comparingByValue/1",
        MAKE,
    ),
    ("Function UnaryOperator", "identity/0", MAKE),
    ("Predicate", "isEqual/1", MAKE),
    ("BinaryOperator", "maxBy/1 minBy/1", MAKE),
];

/// Calls the function that the method `name` created from `parts`.
pub(crate) fn apply(
    machine: &mut Machine<'_>,
    name: &str,
    parts: &[Value],
    arguments: &[Value],
) -> Flow<Value> {
    let [first, second] = [0, 1].map(|index| parts.get(index).unwrap_or(&Value::Null));
    let (a, b) = match (name, arguments) {
        ("andThen", _) => {
            return machine
                .apply(first, arguments)
                .and_then(|result| machine.apply(second, &[result]));
        }
        ("compose", _) => {
            return machine
                .apply(second, arguments)
                .and_then(|result| machine.apply(first, &[result]));
        }
        ("negate", _) => return Ok((!machine.apply(first, arguments)?.boolean()?).into()),
        ("and" | "or", _) => {
            let holds = machine.apply(first, arguments)?.boolean()?;
            return if holds == (name == "or") {
                Ok(holds.into())
            } else {
                machine.apply(second, arguments)
            };
        }
        ("isEqual", [value]) => return first.equals(value).map(Value::Bool),
        ("maxBy" | "minBy", _) => {
            return Ok(extreme(machine, name, arguments.to_vec(), first)?.into());
        }
        ("identity", [value]) => return Ok(value.clone()),
        (_, [a, b]) => (a, b),
        _ => throw!(
            IllegalArgument,
            "[{name}] does not take [{}] arguments",
            arguments.len()
        ),
    };
    let order = match name {
        "nullsFirst" if a.is_null() || b.is_null() => b.is_null().cmp(&a.is_null()) as i32,
        "nullsLast" if a.is_null() || b.is_null() => a.is_null().cmp(&b.is_null()) as i32,
        "naturalOrder" | "nullsFirst" | "nullsLast" => compare(machine, first, a, b)?,
        "reverseOrder" => compare(machine, first, b, a)?,
        "comparingByKey" => compare(machine, first, &a.row()?.get(0)?, &b.row()?.get(0)?)?,
        "comparingByValue" => compare(machine, first, &a.row()?.get(1)?, &b.row()?.get(1)?)?,
        "thenComparing" => match compare(machine, first, a, b)? {
            0 => compare(machine, second, a, b)?,
            order => order,
        },
        _ => match (
            name,
            machine.apply(first, &arguments[..1])?,
            machine.apply(first, &arguments[1..])?,
        ) {
            ("comparing", a, b) => compare(machine, second, &a, &b)?,
            ("comparingDouble", a, b) => {
                canonical(a.double()?).total_cmp(&canonical(b.double()?)) as i32
            }
            (_, a, b) => a.long()?.cmp(&b.long()?) as i32,
        },
    };
    Ok(order.into())
}

/// A null comparator is the natural order.
pub(super) fn compare(
    machine: &mut Machine<'_>,
    comparator: &Value,
    a: &Value,
    b: &Value,
) -> Flow<i32> {
    if comparator.is_null() {
        a.compare_to(b)
    } else {
        machine.apply(comparator, &[a.clone(), b.clone()])?.int()
    }
}

pub(super) fn sort(
    machine: &mut Machine<'_>,
    collection: &Value,
    comparator: &Value,
) -> Flow<Vec<Value>> {
    let items = collection.held_elements()?;
    let order = sorted(items.len(), &mut |a, b| {
        Ok(compare(machine, comparator, &items[b], &items[a])? < 0)
    })?;
    Ok(order
        .into_iter()
        .map(|index| items[index].clone())
        .collect())
}

/// Returns the maximum if the method's name starts with `max`, otherwise the minimum. The first of
/// equal items wins.
pub(super) fn extreme(
    machine: &mut Machine<'_>,
    method: &str,
    items: Vec<Value>,
    comparator: &Value,
) -> Flow<Option<Value>> {
    let mut items = items.into_iter();
    let wanted = if method.starts_with("max") { 1 } else { -1 };
    let Some(first) = items.next() else {
        return Ok(None);
    };
    items
        .try_fold(first, |best, item| {
            Ok(
                if compare(machine, comparator, &item, &best)?.signum() == wanted {
                    item
                } else {
                    best
                },
            )
        })
        .map(Some)
}
