//! The methods that call a function for each element of a collection or a stream, or each key and
//! value of a map.

use super::{Call, Members, void};
use crate::fault::Flow;
use crate::value::family::{COLLECTION, MAP, STREAM};
use crate::value::{ListKind, Map, Order, Value, push};

pub(super) const MEMBERS: Members = &[
    (
        COLLECTION | MAP | STREAM,
        "forEach/1 forEachOrdered/1",
        |call| void(mapped(call)),
    ),
    (COLLECTION | MAP, "each/1", |call| {
        mapped(call).map(|_| call.this.clone())
    }),
    (COLLECTION | MAP, "any/1", |call| {
        Ok(first(call, Value::boolean)?.is_some().into())
    }),
    (STREAM, "anyMatch/1 noneMatch/1", |call| {
        Ok((first(call, Value::boolean)?.is_some() == (call.name == "anyMatch")).into())
    }),
    (COLLECTION | MAP, "every/1", every),
    (STREAM, "allMatch/1", every),
    (COLLECTION | MAP, "collect/1", |call| {
        ListKind::List.of(mapped(call)?)
    }),
    (COLLECTION | MAP, "collect/2", |call| {
        super::collections::add_all(&call.args[0], mapped(call)?).map(|_| call.arg(0))
    }),
    (COLLECTION | MAP, "find/1", |call| {
        Ok(first(call, Value::boolean)?.map(|(item, _)| item).into())
    }),
    (COLLECTION | MAP, "findAll/1", |call| {
        like(call.this, partition(call)?.0)
    }),
    (COLLECTION | MAP, "findResults/1", |call| {
        ListKind::List.of(mapped(call)?
            .into_iter()
            .filter(|result| !result.is_null())
            .collect())
    }),
    (COLLECTION | MAP, "findResult/1 findResult/2", |call| {
        let default = call.args.iter().rev().nth(1).cloned();
        Ok(first(call, |result| Ok(!result.is_null()))?
            .map(|(_, result)| result)
            .or(default)
            .into())
    }),
    (COLLECTION | MAP, "groupBy/1", |call| {
        let groups = grouped(items(call.this)?, mapped(call)?)?
            .into_iter()
            .map(|(key, group)| Ok((key, like(call.this, group)?)));
        Map::of(Order::Insertion, groups.collect::<Flow<_>>()?).map(Value::Map)
    }),
    (MAP, "count/1", |call| {
        Ok(Value::size(partition(call)?.0.len()))
    }),
    (COLLECTION, "split/1", |call| {
        let (matching, others) = partition(call)?;
        ListKind::List.of(vec![
            ListKind::List.of(matching)?,
            ListKind::List.of(others)?,
        ])
    }),
    (COLLECTION, "eachWithIndex/1", |call| {
        for (index, item) in items(call.this)?.into_iter().enumerate() {
            call.apply(&[item, Value::size(index)])?;
        }
        Ok(call.this.clone())
    }),
    (COLLECTION, "sum/0 sum/1", |call| {
        let numbers = if call.args.is_empty() {
            call.this.elements()?
        } else {
            mapped(call)?
        };
        numbers
            .iter()
            .try_fold(0.0, |sum, number| Ok(sum + number.double()?))
            .map(Value::Double)
    }),
    (COLLECTION, "join/1", |call| {
        let mut text = String::new();
        let separator = call.text(0)?;
        for item in call.this.elements()? {
            // Unlike `String.join`, this writes no separator after leading empty items.
            if !text.is_empty() {
                push(&mut text, separator)?;
            }
            item.print(&mut text)?;
        }
        Ok(text.into())
    }),
];

/// The elements, or the entries of a map.
fn items(this: &Value) -> Flow<Vec<Value>> {
    if let Value::Map(map) = this {
        map.view(ListKind::Entries)?.elements()
    } else {
        this.held_elements()
    }
}

/// Collects `items` into a map if `this` is a map, otherwise into a list.
fn like(this: &Value, items: Vec<Value>) -> Flow<Value> {
    if !this.is_map() {
        return ListKind::List.of(items);
    }
    let entries = items
        .iter()
        .map(|entry| Ok((entry.row()?.get(0)?, entry.row()?.get(1)?)));
    Map::of(Order::Insertion, entries.collect::<Flow<_>>()?).map(Value::Map)
}

fn visit(call: &mut Call<'_, '_>, item: &Value) -> Flow<Value> {
    if call.this.is_map() {
        call.apply(&item.elements()?)
    } else {
        call.apply_to(item)
    }
}

pub(super) fn mapped(call: &mut Call<'_, '_>) -> Flow<Vec<Value>> {
    items(call.this)?
        .iter()
        .map(|item| visit(call, item))
        .collect()
}

/// The first item whose result is accepted, with that result.
fn first(
    call: &mut Call<'_, '_>,
    accepts: fn(&Value) -> Flow<bool>,
) -> Flow<Option<(Value, Value)>> {
    for item in items(call.this)? {
        let result = visit(call, &item)?;
        if accepts(&result)? {
            return Ok(Some((item, result)));
        }
    }
    Ok(None)
}

fn every(call: &mut Call<'_, '_>) -> Flow<Value> {
    Ok(first(call, |result| Ok(!result.boolean()?))?
        .is_none()
        .into())
}

/// The items that match, and the others.
pub(super) fn partition(call: &mut Call<'_, '_>) -> Flow<(Vec<Value>, Vec<Value>)> {
    let mut matching = Vec::new();
    let mut others = Vec::new();
    for item in items(call.this)? {
        if visit(call, &item)?.boolean()? {
            matching.push(item)
        } else {
            others.push(item)
        }
    }
    Ok((matching, others))
}

/// Groups items by their keys, in the order in which the keys first occur.
pub(super) fn grouped(items: Vec<Value>, keys: Vec<Value>) -> Flow<Vec<(Value, Vec<Value>)>> {
    let positions = Map::of(Order::Insertion, Vec::new())?;
    let mut groups: Vec<(Value, Vec<Value>)> = Vec::new();
    for (item, key) in items.into_iter().zip(keys) {
        if let Some(position) = positions.get(&key)? {
            groups[position.int()? as usize].1.push(item);
        } else {
            positions.put(key.clone(), Value::size(groups.len()))?;
            groups.push((key, vec![item]));
        }
    }
    Ok(groups)
}
