//! `NavigableMap` and `NavigableSet`. Their parts, such as `headMap`, are copies. They refuse
//! changes, which in Java would reach the whole.

use super::{Call, Members, collections};
use crate::fault::Flow;
use crate::value::family::{MAP, SET};
use crate::value::{ListKind, Map, Order, Value};

pub(super) const MEMBERS: Members = &[
    (
        MAP,
        "floorKey/1 ceilingKey/1 lowerKey/1 higherKey/1",
        |call| Ok(nearest(call)?.into()),
    ),
    (SET, "floor/1 ceiling/1 lower/1 higher/1", |call| {
        Ok(nearest(call)?.into())
    }),
    (
        MAP,
        "floorEntry/1 ceilingEntry/1 lowerEntry/1 higherEntry/1",
        |call| entry(call.this, nearest(call)?),
    ),
    (MAP, "firstEntry/0 lastEntry/0", |call| {
        entry(
            call.this,
            collections::end(call.name, keys(call.this)?).ok(),
        )
    }),
    (
        MAP | SET,
        "pollFirstEntry/0 pollLastEntry/0 pollFirst/0 pollLast/0",
        |call| {
            let Ok(key) = collections::end(call.name, keys(call.this)?) else {
                return Ok(Value::Null);
            };
            match call.this {
                Value::Map(map) => map
                    .remove(&key)
                    .and_then(|value| ListKind::Entry.of(vec![key, value.into()])),
                set => collections::remove_item(set, &key).map(|_| key),
            }
        },
    ),
    (
        MAP,
        "headMap/1 headMap/2 tailMap/1 tailMap/2 subMap/2 subMap/4",
        part,
    ),
    (
        SET,
        "headSet/1 headSet/2 tailSet/1 tailSet/2 subSet/2 subSet/4",
        part,
    ),
    (MAP | SET, "descendingMap/0 descendingSet/0", |call| {
        like(call.this, Order::Descending, keys(call.this)?)
    }),
    (MAP, "descendingKeySet/0", |call| {
        Map::set_of(Order::Descending, keys(call.this)?).map(Value::frozen)
    }),
    (MAP, "navigableKeySet/0", |call| {
        call.this.map()?.view(ListKind::Keys)
    }),
];

fn keys(this: &Value) -> Flow<Vec<Value>> {
    if let Value::Map(map) = this {
        map.keys()
    } else {
        this.elements()
    }
}

fn order(this: &Value) -> Order {
    if matches!(this, Value::Map(map) | Value::Set(map) if map.order == Order::Descending) {
        Order::Descending
    } else {
        Order::Sorted
    }
}

/// Compares in the order of the receiver.
fn compare(call: &Call<'_, '_>, key: &Value, bound: &Value) -> Flow<i32> {
    if order(call.this) == Order::Descending {
        bound.compare_to(key)
    } else {
        key.compare_to(bound)
    }
}

fn entry(map: &Value, key: Option<Value>) -> Flow<Value> {
    let Some(key) = key else {
        return Ok(Value::Null);
    };
    let value = map.map()?.get(&key)?.into();
    ListKind::Entry.of(vec![key, value])
}

fn nearest(call: &Call<'_, '_>) -> Flow<Option<Value>> {
    let is_below = call.name.starts_with("floor") || call.name.starts_with("lower");
    let takes_equal = call.name.starts_with("floor") || call.name.starts_with("ceiling");
    let mut keys = keys(call.this)?;
    if is_below {
        keys.reverse();
    }
    for key in keys {
        let order = compare(call, &key, &call.args[0])?;
        if if order == 0 {
            takes_equal
        } else {
            (order < 0) == is_below
        } {
            return Ok(Some(key));
        }
    }
    Ok(None)
}

fn part(call: &mut Call<'_, '_>) -> Flow<Value> {
    // Each bound with whether it is included. By default only the lower one is.
    let (low, high) = match (&call.name[..3], call.args) {
        ("hea", [high, flag @ ..]) => (
            None,
            Some((high, flag.first().map_or(Ok(false), Value::boolean)?)),
        ),
        ("tai", [low, flag @ ..]) => (
            Some((low, flag.first().map_or(Ok(true), Value::boolean)?)),
            None,
        ),
        (_, [low, has_low, high, has_high]) => (
            Some((low, has_low.boolean()?)),
            Some((high, has_high.boolean()?)),
        ),
        (_, bounds) => (Some((&bounds[0], true)), Some((&bounds[1], false))),
    };
    let mut kept = Vec::new();
    for key in keys(call.this)? {
        let within = |bound: Option<(&Value, bool)>, side: i32| match bound {
            Some((bound, is_included)) => compare(call, &key, bound)
                .map(|order| order.signum() == side || (order == 0 && is_included)),
            None => Ok(true),
        };
        if within(low, 1)? && within(high, -1)? {
            kept.push(key);
        }
    }
    like(call.this, order(call.this), kept)
}

/// A map or a set, as `this` is, of some of its keys.
fn like(this: &Value, order: Order, keys: Vec<Value>) -> Flow<Value> {
    let Value::Map(map) = this else {
        return Map::set_of(order, keys).map(Value::frozen);
    };
    let entries = keys
        .into_iter()
        .map(|key| map.get(&key).map(|value| (key, value.into())));
    Map::of(order, entries.collect::<Flow<_>>()?)
        .map(Value::Map)
        .map(Value::frozen)
}
