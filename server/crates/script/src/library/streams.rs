//! Streams and `Optional`.

use super::functions::{extreme, sort};
use super::iteration::{mapped, partition};
use super::{Call, Members, Statics, collectors, void};
use crate::budget;
use crate::fault::{Flow, fault, throw};
use crate::machine::thrown;
use crate::value::family::{COLLECTION, OPTIONAL, STREAM};
use crate::value::{Cast, ListKind, Map, Order, Primitive, Value};

pub(super) const MEMBERS: Members = &[
    (COLLECTION, "stream/0", |call| {
        stream(None, call.this.elements()?)
    }),
    (STREAM, "boxed/0", |call| {
        stream(None, call.this.elements()?)
    }),
    (STREAM, "asDoubleStream/0 asLongStream/0", |call| {
        stream(named_element(call.name), call.this.elements()?)
    }),
    (STREAM, "map/1", |call| {
        stream(element(call.this), mapped(call)?)
    }),
    (
        STREAM,
        "mapToInt/1 mapToLong/1 mapToDouble/1 mapToObj/1",
        |call| stream(named_element(call.name), mapped(call)?),
    ),
    (STREAM | OPTIONAL, "filter/1", |call| {
        call.this.row()?.kind.of(partition(call)?.0)
    }),
    (
        STREAM,
        "flatMap/1 flatMapToInt/1 flatMapToLong/1 flatMapToDouble/1",
        |call| {
            let parts = mapped(call)?
                .iter()
                .filter(|part| !part.is_null())
                .map(Value::held_elements)
                .collect::<Flow<Vec<_>>>()?;
            stream(
                named_element(call.name).or_else(|| element(call.this)),
                parts.concat(),
            )
        },
    ),
    (STREAM, "peek/1", |call| {
        mapped(call).map(|_| call.this.clone())
    }),
    (STREAM, "distinct/0", |call| {
        stream(
            element(call.this),
            Map::set_of(Order::Insertion, call.this.elements()?)?.elements()?,
        )
    }),
    (STREAM, "sorted/0 sorted/1", |call| {
        stream(
            element(call.this),
            sort(
                call.machine,
                call.this,
                call.args.first().unwrap_or(&Value::Null),
            )?,
        )
    }),
    (STREAM, "limit/1 skip/1", |call| {
        let items = call.this.elements()?;
        let count = call.long(0)?;
        let (head, tail) = items.split_at(
            usize::try_from(count)
                .map_err(|_| fault!(IllegalArgument, "{count}"))?
                .min(items.len()),
        );
        stream(
            element(call.this),
            if call.name == "limit" { head } else { tail }.to_vec(),
        )
    }),
    (STREAM, "count/0", |call| {
        Ok(Value::Long(call.this.length() as i64))
    }),
    (STREAM, "findFirst/0 findAny/0", |call| {
        optional(element(call.this), content(call))
    }),
    (STREAM, "toArray/0 toArray/1", |call| {
        ListKind::Array(element(call.this)).of(call.this.elements()?)
    }),
    (STREAM, "collect/1", |call| {
        collectors::collect(call.machine, &call.args[0], call.this.held_elements()?)
    }),
    // A sequential stream never combines.
    (STREAM, "collect/3", |call| {
        let result = call.machine.apply(&call.args[0], &[])?;
        for item in call.this.held_elements()? {
            call.machine.apply(&call.args[1], &[result.clone(), item])?;
        }
        Ok(result)
    }),
    (STREAM, "reduce/3", |call| {
        call.this
            .held_elements()?
            .into_iter()
            .try_fold(call.arg(0), |result, item| {
                call.machine.apply(&call.args[1], &[result, item])
            })
    }),
    (STREAM, "sequential/0 unordered/0", |call| {
        Ok(call.this.clone())
    }),
    (OPTIONAL, "orElseThrow/1", |call| {
        content(call).map_or_else(|| Err(thrown(&call.apply(&[])?)), Ok)
    }),
    (STREAM, "reduce/1 reduce/2", |call| {
        let mut items = call
            .args
            .iter()
            .rev()
            .skip(1)
            .cloned()
            .chain(call.this.held_elements()?);
        let result = items
            .next()
            .map(|first| items.try_fold(first, |result, item| call.apply(&[result, item])))
            .transpose()?;
        if call.args.len() == 1 {
            optional(element(call.this), result)
        } else {
            Ok(result.into())
        }
    }),
    (STREAM, "max/0 max/1 min/0 min/1", |call| {
        let found = extreme(
            call.machine,
            call.name,
            call.this.held_elements()?,
            call.args.first().unwrap_or(&Value::Null),
        )?;
        optional(element(call.this), found)
    }),
    (STREAM, "sum/0", |call| {
        budget::steps(call.this.length() / 8)
            .and_then(|()| sum(element(call.this), &call.this.row()?.read()))
    }),
    (STREAM, "average/0", |call| {
        optional(
            Some(Primitive::Double),
            average(&call.this.elements()?)?.map(Value::Double),
        )
    }),
    (OPTIONAL, "isPresent/0", |call| {
        Ok(content(call).is_some().into())
    }),
    (
        OPTIONAL,
        "get/0 getAsInt/0 getAsLong/0 getAsDouble/0",
        |call| content(call).ok_or_else(|| fault!(NoSuchElement, "No value present")),
    ),
    (OPTIONAL, "orElse/1", |call| {
        match (content(call), element(call.this)) {
            (Some(value), _) => Ok(value),
            (None, Some(kind)) => call.args[0].to_primitive(kind, Cast::Implicit),
            (None, None) => Ok(call.arg(0)),
        }
    }),
    (OPTIONAL, "orElseGet/1", |call| {
        content(call).map_or_else(|| call.apply(&[]), Ok)
    }),
    (OPTIONAL, "ifPresent/1", |call| void(mapped(call))),
    (OPTIONAL, "map/1", |call| {
        optional(None, mapped(call)?.pop())
    }),
    (OPTIONAL, "flatMap/1", |call| {
        Ok(mapped(call)?.pop().unwrap_or_else(|| call.this.clone()))
    }),
];

pub(super) const STATICS: Statics = &[
    ("Optional", "empty/0 of/1 ofNullable/1", |call| {
        match (call.name, call.arg(0)) {
            ("of", Value::Null) => throw!(NullPointer, ""),
            (_, value) => optional(None, Some(value)),
        }
    }),
    (
        "OptionalInt OptionalLong OptionalDouble",
        "empty/0 of/1",
        |call| {
            let element = named_element(call.class);
            optional(
                element,
                stream(element, call.args.to_vec())?.elements()?.pop(),
            )
        },
    ),
    (
        "Stream IntStream LongStream DoubleStream",
        "empty/0 of/1 concat/2",
        |call| {
            stream(
                named_element(call.class),
                call.args
                    .iter()
                    .map(Value::elements)
                    .collect::<Flow<Vec<_>>>()?
                    .concat(),
            )
        },
    ),
    ("IntStream LongStream", "range/2 rangeClosed/2", |call| {
        let start = call.long(0)?;
        let end = call
            .long(1)?
            .saturating_add((call.name == "rangeClosed").into());
        // The stream is charged once it is made. This only checks that it will fit.
        let count = end.saturating_sub(start).max(0) as usize;
        budget::values(count).map(|()| budget::release(count))?;
        budget::steps(count / 2)?;
        let number = |number: i64| {
            if call.class == "IntStream" {
                Value::Int(number as i32)
            } else {
                Value::Long(number)
            }
        };
        ListKind::Stream(named_element(call.class)).of((start..end).map(number).collect())
    }),
];

pub(super) fn element(stream: &Value) -> Option<Primitive> {
    if let ListKind::Stream(element) | ListKind::Optional(element) = stream.row().ok()?.kind {
        element
    } else {
        None
    }
}

/// The type in a name such as `mapToInt`.
pub(super) fn named_element(name: &str) -> Option<Primitive> {
    let kinds = [
        ("Int", Primitive::Int),
        ("Long", Primitive::Long),
        ("Double", Primitive::Double),
    ];
    kinds
        .into_iter()
        .find(|(word, _)| name.contains(word))
        .map(|(_, kind)| kind)
}

fn stream(element: Option<Primitive>, mut items: Vec<Value>) -> Flow<Value> {
    if let Some(element) = element {
        items = items
            .iter()
            .map(|item| item.to_primitive(element, Cast::Implicit))
            .collect::<Flow<_>>()?;
    }
    ListKind::Stream(element).of(items)
}

pub(super) fn optional(element: Option<Primitive>, value: Option<Value>) -> Flow<Value> {
    ListKind::Optional(element).of(value.into_iter().filter(|value| !value.is_null()).collect())
}

fn content(call: &Call<'_, '_>) -> Option<Value> {
    call.this.row().ok()?.read().first().cloned()
}

/// Doubles are added with Kahan's compensation, as in Java's streams.
pub(super) fn sum(element: Option<Primitive>, numbers: &[Value]) -> Flow<Value> {
    if let Some(whole @ (Primitive::Int | Primitive::Long)) = element {
        let total = numbers.iter().try_fold(0_i64, |total, number| {
            number.long().map(|number| total.wrapping_add(number))
        })?;
        return Value::Long(total).to_primitive(whole, Cast::Explicit);
    }
    let mut total = 0.0_f64;
    let mut excess = 0.0;
    for number in numbers {
        let added = number.double()? - excess;
        let next = total + added;
        (total, excess) = (
            next,
            if next.is_finite() {
                (next - total) - added
            } else {
                0.0
            },
        );
    }
    Ok((total - excess).into())
}

pub(super) fn average(numbers: &[Value]) -> Flow<Option<f64>> {
    if numbers.is_empty() {
        return Ok(None);
    }
    Ok(sum(None, numbers)?
        .as_f64()
        .map(|total| total / numbers.len() as f64))
}
