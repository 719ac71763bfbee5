//! `Collectors`.

use super::functions::extreme;
use super::iteration::grouped;
use super::streams::{average, named_element, optional, sum};
use super::{Run, Statics, collections, statistics, strings};
use crate::budget;
use crate::fault::{Flow, throw};
use crate::machine::Machine;
use crate::value::{ListKind, Map, Order, Value};

const MAKE: Run = |call| ListKind::Collector(call.name).of(call.args.to_vec());

pub(super) const STATICS: Statics = &[
    (
        "Collectors",
        "toList/0 toSet/0 toCollection/1 toMap/2 toMap/3 toMap/4 joining/0 joining/1 joining/3 counting/0 maxBy/1 minBy/1",
        MAKE,
    ),
    (
        "Collectors",
        "groupingBy/1 groupingBy/2 groupingBy/3 partitioningBy/1 partitioningBy/2 mapping/2 collectingAndThen/2",
        MAKE,
    ),
    (
        "Collectors",
        "summingInt/1 summingLong/1 summingDouble/1 averagingInt/1 averagingLong/1 averagingDouble/1",
        MAKE,
    ),
    (
        "Collectors",
        "summarizingInt/1 summarizingLong/1 summarizingDouble/1 reducing/1 reducing/2 reducing/3",
        MAKE,
    ),
];

pub(super) fn collect(
    machine: &mut Machine<'_>,
    collector: &Value,
    items: Vec<Value>,
) -> Flow<Value> {
    let ListKind::Collector(name) = collector.row()?.kind else {
        return Err(collector.class_cast_fault("java.util.stream.Collector"));
    };
    let parts = collector.elements()?;
    match name {
        "toList" => ListKind::List.of(items),
        "toSet" => Map::set_of(Order::Hash, items),
        "toCollection" => machine
            .apply(&parts[0], &[])
            .and_then(|target| collections::add_all(&target, items).map(|_| target)),
        "toMap" => to_map(machine, &parts, &items),
        "joining" => {
            let [separator, prefix, suffix] =
                [0, 1, 2].map(|index| parts.get(index).map_or(Ok(""), Value::text));
            Value::new_text(&[prefix?, &strings::join(&items, separator?)?, suffix?].concat())
        }
        "counting" => Ok(Value::Long(items.len() as i64)),
        "maxBy" | "minBy" => optional(None, extreme(machine, name, items, &parts[0])?),
        "groupingBy" | "partitioningBy" => group(machine, name, &parts, items),
        "mapping" => each(machine, &parts[0], &items)
            .and_then(|results| collect(machine, &parts[1], results)),
        "collectingAndThen" => collect(machine, &parts[0], items)
            .and_then(|result| machine.apply(&parts[1], &[result])),
        "reducing" => {
            let items = if let [_, mapper, _] = parts.as_slice() {
                each(machine, mapper, &items)?
            } else {
                items
            };
            let identity = if parts.len() > 1 {
                parts.first().cloned()
            } else {
                None
            };
            let mut items = identity.into_iter().chain(items);
            let result = items
                .next()
                .map(|first| {
                    items.try_fold(first, |a, b| {
                        machine.apply(&parts[parts.len() - 1], &[a, b])
                    })
                })
                .transpose()?;
            if parts.len() == 1 {
                optional(None, result)
            } else {
                Ok(result.into())
            }
        }
        _ if name.starts_with("summarizing") => {
            statistics::of(named_element(name), &each(machine, &parts[0], &items)?)
        }
        _ if name.starts_with("summing") => {
            sum(named_element(name), &each(machine, &parts[0], &items)?)
        }
        _ => Ok(average(&each(machine, &parts[0], &items)?)?
            .unwrap_or(0.0)
            .into()),
    }
}

fn each(machine: &mut Machine<'_>, function: &Value, items: &[Value]) -> Flow<Vec<Value>> {
    budget::values(items.len())?;
    items
        .chunks(1)
        .map(|item| machine.apply(function, item))
        .collect()
}

fn new_map(machine: &mut Machine<'_>, supplier: Option<&Value>) -> Flow<Value> {
    supplier.map_or_else(
        || Map::of(Order::Hash, Vec::new()).map(Value::Map),
        |supplier| machine.apply(supplier, &[]),
    )
}

fn to_map(machine: &mut Machine<'_>, parts: &[Value], items: &[Value]) -> Flow<Value> {
    let result = new_map(machine, parts.get(3))?;
    for (key, new) in each(machine, &parts[0], items)?
        .into_iter()
        .zip(each(machine, &parts[1], items)?)
    {
        let value = match (result.map()?.get(&key)?, parts.get(2)) {
            (None, _) => new,
            (Some(old), Some(merge)) => machine.apply(merge, &[old, new])?,
            (Some(old), None) => {
                throw!(
                    IllegalState,
                    "Duplicate key {} (attempted merging values {} and {})",
                    key.string()?,
                    old.string()?,
                    new.string()?
                )
            }
        };
        result.map()?.put(key, value)?;
    }
    Ok(result)
}

fn group(machine: &mut Machine<'_>, name: &str, parts: &[Value], items: Vec<Value>) -> Flow<Value> {
    let map_factory = if parts.len() == 3 { parts.get(1) } else { None };
    let result = new_map(machine, map_factory)?;
    let keys = each(machine, &parts[0], &items)?;
    let sides: &[bool] = if name == "partitioningBy" {
        &[false, true]
    } else {
        &[]
    };
    let sides = sides.iter().map(|&side| (side.into(), Vec::new()));
    for (key, group) in sides.chain(grouped(items, keys)?) {
        let value = if let [_, .., downstream] = parts {
            collect(machine, downstream, group)?
        } else {
            ListKind::List.of(group)?
        };
        result.map()?.put(key, value)?;
    }
    Ok(result)
}
