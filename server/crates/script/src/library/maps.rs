//! Maps, their views and their entries.

use super::{Call, Members, Statics, collections, void};
use crate::fault::{Flow, throw};
use crate::value::family::{ANY_LIST, DOC, ENTRY, MAP};
use crate::value::{List, ListKind, Map, Order, Value};

pub(super) const MEMBERS: Members = &[
    (MAP, "get/1 getOrDefault/2", |call| {
        Ok(current(call)?.unwrap_or_else(|| call.arg(1)))
    }),
    (MAP, "containsKey/1", |call| {
        Ok(current(call)?.is_some().into())
    }),
    (MAP, "containsValue/1", |call| {
        Ok(call
            .this
            .map()?
            .view(ListKind::Values)?
            .contains(&call.args[0])?
            .into())
    }),
    (MAP, "put/2", put),
    (MAP, "putIfAbsent/2", |call| {
        current(call)?
            .filter(|value| !value.is_null())
            .map_or_else(|| put(call), Ok)
    }),
    (MAP, "replace/2", |call| {
        if current(call)?.is_some() {
            put(call)
        } else {
            Ok(Value::Null)
        }
    }),
    (MAP, "replace/3", |call| {
        let is_found = current(call)?.map_or(Ok(false), |old| old.equals(&call.args[1]))?;
        Ok((is_found && call.this.map()?.put(call.arg(0), call.arg(2))?.is_some()).into())
    }),
    (MAP, "putAll/1", |call| {
        for (key, value) in call.args[0].map()?.entries()? {
            call.this.map()?.put(key, value)?;
        }
        Ok(Value::Null)
    }),
    (MAP, "remove/1", |call| {
        Ok(call.this.map()?.remove(&call.args[0])?.into())
    }),
    (MAP, "remove/2", |call| {
        Ok((call.args[1].equals(&current(call)?.into())?
            && call.this.map()?.remove(&call.args[0])?.is_some())
        .into())
    }),
    (MAP, "clear/0", |call| {
        void(call.this.map().and_then(|map| map.clear()))
    }),
    (MAP, "clone/0", |call| {
        Map::of(call.this.map()?.order, call.this.map()?.entries()?).map(Value::Map)
    }),
    (MAP, "keySet/0", |call| {
        call.this.map()?.view(ListKind::Keys)
    }),
    (MAP, "values/0", |call| {
        call.this.map()?.view(ListKind::Values)
    }),
    (MAP, "entrySet/0", |call| {
        call.this.map()?.view(ListKind::Entries)
    }),
    (MAP, "firstKey/0 lastKey/0", |call| {
        collections::end(call.name, call.this.map()?.keys()?)
    }),
    (
        MAP,
        "compute/2 computeIfAbsent/2 computeIfPresent/2 merge/3",
        compute,
    ),
    (MAP, "replaceAll/1", |call| {
        let map = call.this.map()?;
        for (key, value) in map.keys()?.into_iter().zip(super::iteration::mapped(call)?) {
            map.put(key, value)?;
        }
        Ok(Value::Null)
    }),
    (MAP | ANY_LIST, "getByPath/1 getByPath/2", get_by_path),
    (ENTRY, "getKey/0", |call| call.this.row()?.get(0)),
    (ENTRY, "getValue/0", |call| call.this.row()?.get(1)),
    (ENTRY, "setValue/1", |call| {
        let entry = call.this.row()?;
        if let Some(map) = entry.origin_map() {
            map.put(entry.get(0)?, call.arg(0))?;
        }
        entry.set(1, call.arg(0))
    }),
    (DOC, "get/1", |call| {
        call.text(0).and_then(|name| call.machine.field_named(name))
    }),
    (DOC, "containsKey/1", |call| {
        call.text(0)
            .map(|name| call.machine.document.has_field(name).into())
    }),
];

pub(super) const STATICS: Statics = &[
    ("HashMap LinkedHashMap TreeMap Hashtable", "new/0", |call| {
        Map::of(order_of(call.class), Vec::new()).map(Value::Map)
    }),
    ("HashMap LinkedHashMap Hashtable", "new/1", |call| {
        Map::of(order_of(call.class), call.args[0].map()?.entries()?).map(Value::Map)
    }),
    ("TreeMap", "new/1", |call| {
        Map::of(order_by(&call.args[0])?, Vec::new()).map(Value::Map)
    }),
    ("TreeSet", "new/1", |call| {
        Map::set_of(order_by(&call.args[0])?, Vec::new())
    }),
    (
        "AbstractMap.SimpleEntry AbstractMap.SimpleImmutableEntry",
        "new/2",
        |call| ListKind::Entry.of(call.args.to_vec()),
    ),
    (
        "Collections",
        "unmodifiableMap/1 unmodifiableSortedMap/1 unmodifiableNavigableMap/1",
        |call| {
            Ok(Value::Map(Map::of(
                call.args[0].map()?.order,
                call.args[0].map()?.entries()?,
            )?)
            .frozen())
        },
    ),
    ("Collections", "emptyMap/0", |_| {
        Map::of(Order::Hash, Vec::new()).map(Value::Map)
    }),
    ("Collections", "singletonMap/2", |call| {
        Map::of(Order::Hash, vec![(call.arg(0), call.arg(1))]).map(Value::Map)
    }),
];

pub(super) fn order_of(class: &str) -> Order {
    match class {
        "LinkedHashMap" | "LinkedHashSet" => Order::Insertion,
        "TreeMap" => Order::Sorted,
        _ => Order::Hash,
    }
}

/// A map orders its keys without running script code, so it takes no lambda.
fn order_by(comparator: &Value) -> Flow<Order> {
    match comparator.row()?.kind {
        ListKind::Function("naturalOrder") => Ok(Order::Sorted),
        ListKind::Function("reverseOrder") if comparator.length() == 0 => Ok(Order::Descending),
        _ => throw!(
            UnsupportedOperation,
            "A TreeMap or a TreeSet has the natural order or its reverse."
        ),
    }
}

/// The value of the key that is the first argument.
fn current(call: &Call<'_, '_>) -> Flow<Option<Value>> {
    call.this.map()?.get(&call.args[0])
}

fn put(call: &mut Call<'_, '_>) -> Flow<Value> {
    Ok(call.this.map()?.put(call.arg(0), call.arg(1))?.into())
}

/// Propagates the removal of an item from a view to its map.
pub(super) fn remove_from_origin(view: &List, item: &Value) -> Flow<()> {
    let Some(map) = view.origin_map() else {
        return Ok(());
    };
    let key = match view.kind {
        ListKind::Keys => Some(item.clone()),
        ListKind::Values => map
            .entries()?
            .into_iter()
            .find(|(_, value)| value.is_same(item))
            .map(|(key, _)| key),
        _ => Some(item.row()?.get(0)?),
    };
    if let Some(key) = key {
        map.remove(&key)?;
    }
    Ok(())
}

fn compute(call: &mut Call<'_, '_>) -> Flow<Value> {
    let map = call.this.map()?;
    let key = call.arg(0);
    let new = match (call.name, current(call)?.into()) {
        ("computeIfAbsent", Value::Null) => call.apply_to(&key)?,
        ("computeIfAbsent", old) | ("computeIfPresent", old @ Value::Null) => return Ok(old),
        ("merge", Value::Null) => call.arg(1),
        ("merge", old) => call.apply(&[old, call.arg(1)])?,
        (_, old) => call.apply(&[key.clone(), old])?,
    };
    if new.is_null() {
        map.remove(&key)
    } else {
        map.put(key, new.clone())
    }
    .map(|_| new)
}

fn get_by_path(call: &mut Call<'_, '_>) -> Flow<Value> {
    let path = call.text(0)?;
    let mut value = call.this.clone();
    for (index, part) in path.split('.').enumerate() {
        let next = match (&value, part.parse()) {
            (Value::Map(map), _) => map.get(&part.into())?,
            (Value::List(list), Ok(position)) => list.get(position).ok(),
            (Value::List(_), _) => {
                throw!(
                    IllegalArgument,
                    "Could not parse [{part}] as a int index into list at path [{path}] and index [{index}]"
                )
            }
            _ => throw!(
                IllegalArgument,
                "Non-container [{}] at [{part}], index [{index}] in path [{path}]",
                value.class_name()
            ),
        };
        value = match (next, call.args.get(1)) {
            (Some(next), _) => next,
            (None, Some(default)) => return Ok(default.clone()),
            (None, None) => throw!(IllegalArgument, "Could not find value at path [{path}]"),
        };
    }
    Ok(value)
}
