//! Lists, sets, arrays and iterators.

use super::functions::{compare, extreme, sort};
use super::{Call, Members, Statics, maps, void};
use crate::budget;
use crate::fault::{Flow, fault, throw};
use crate::value::family::{ANY_LIST, ARRAY, COLLECTION, DOC_VALUES, ITERATOR, MAP, SET, STREAM};
use crate::value::{ListKind, Map, Order, Value};

pub(super) const MEMBERS: Members = &[
    (COLLECTION | MAP, "size/0", |call| {
        Ok(Value::size(call.this.length()))
    }),
    (ANY_LIST | ARRAY, "getLength/0", |call| {
        Ok(Value::size(call.this.length()))
    }),
    (COLLECTION | MAP, "isEmpty/0", |call| {
        Ok((call.this.length() == 0).into())
    }),
    (DOC_VALUES, "getValue/0", |call| call.this.row()?.get(0)),
    (COLLECTION, "contains/1", |call| {
        Ok(call.this.contains(&call.args[0])?.into())
    }),
    (COLLECTION, "containsAll/1", |call| {
        Ok((count_contained(call.this, &call.args[0])? == call.args[0].length()).into())
    }),
    (COLLECTION, "add/1", |call| {
        Ok(add(call.this, call.arg(0))?.into())
    }),
    (COLLECTION, "addAll/1", |call| {
        add_all(call.this, call.args[0].elements()?)
    }),
    (COLLECTION, "clear/0", |call| {
        void(remove_if(call.this, &mut |_| Ok(true)))
    }),
    (COLLECTION, "removeIf/1", |call| {
        remove_if(call.this, &mut |item| call.apply_to(item)?.boolean())
    }),
    (COLLECTION, "removeAll/1", |call| {
        remove_if(call.this, &mut |item| call.args[0].contains(item))
    }),
    (COLLECTION, "retainAll/1", |call| {
        remove_if(call.this, &mut |item| Ok(!call.args[0].contains(item)?))
    }),
    (COLLECTION, "toArray/0 toArray/1", |call| {
        ListKind::Array(None).of(call.this.elements()?)
    }),
    (ANY_LIST, "asList/0", |call| Ok(call.this.clone())),
    (COLLECTION, "asCollection/0", |call| Ok(call.this.clone())),
    (COLLECTION, "asList/0", |call| {
        ListKind::List.of(call.this.elements()?)
    }),
    (SET, "remove/1", |call| {
        remove_item(call.this, &call.args[0])
    }),
    (SET, "first/0 last/0", |call| {
        end(call.name, call.this.elements()?)
    }),
    (ANY_LIST, "get/1", |call| call.this.row()?.get(call.int(0)?)),
    (ANY_LIST, "set/2", |call| {
        call.this.row()?.set(call.int(0)?, call.arg(1))
    }),
    (ANY_LIST, "add/2", |call| {
        void(call.this.row()?.insert(call.int(0)?, vec![call.arg(1)]))
    }),
    (ANY_LIST, "addAll/2", |call| {
        call.this
            .row()?
            .insert(call.int(0)?, call.args[1].elements()?)
            .map(|()| (call.args[1].length() > 0).into())
    }),
    (ANY_LIST, "remove/1", |call| {
        call.this.row()?.remove(call.int(0)?)
    }),
    (ANY_LIST, "indexOf/1", |call| {
        Ok(call.args[0]
            .position_in(&call.this.row()?.read())?
            .map_or(Value::Int(-1), Value::size))
    }),
    (ANY_LIST, "lastIndexOf/1", |call| {
        let items = reversed(call.this)?;
        Ok(call.args[0]
            .position_in(&items)?
            .map_or(Value::Int(-1), |position| {
                Value::size(items.len() - 1 - position)
            }))
    }),
    (ANY_LIST, "subList/2", |call| match call.this {
        Value::List(list) => list.sub_list(range(call)?),
        other => Err(other.class_cast_fault("java.util.List")),
    }),
    (ANY_LIST, "trimToSize/0", |_| Ok(Value::Null)),
    (ANY_LIST, "clone/0", |call| {
        ListKind::List.of(call.this.elements()?)
    }),
    (ANY_LIST, "sort/1", |call| {
        void(
            call.this
                .row()?
                .replace(sort(call.machine, call.this, &call.args[0])?),
        )
    }),
    (ANY_LIST, "replaceAll/1", |call| {
        void(call.this.row()?.replace(super::iteration::mapped(call)?))
    }),
    (COLLECTION | STREAM, "iterator/0", |call| {
        // An iterator has a view of its own, whose order stays as it is while elements are removed.
        let row = match call.this {
            Value::Set(set) => set.view(ListKind::Keys)?,
            Value::List(view) if let Some(map) = view.origin_map() => map.view(view.kind)?,
            list => list.clone(),
        };
        iterator(row, 0)
    }),
    (ANY_LIST, "listIterator/0 listIterator/1", |call| {
        iterator(call.this.clone(), call.int_or(0, 0)?)
    }),
    (COLLECTION, "descendingIterator/0", |call| {
        iterator(ListKind::List.of(reversed(call.this)?)?.frozen(), 0)
    }),
    (
        ITERATOR,
        "hasNext/0 next/0 remove/0 hasPrevious/0 previous/0 nextIndex/0 previousIndex/0 set/1 add/1",
        iterate,
    ),
    (ITERATOR, "forEachRemaining/1", |call| {
        let items = call.this.field(0)?.held_elements()?;
        let position = call.this.field(1)?.int()?;
        call.this.set_field(1, Value::size(items.len()))?;
        for item in items.iter().skip(position as usize) {
            call.apply_to(item)?;
        }
        Ok(Value::Null)
    }),
];

pub(super) const STATICS: Statics = &[
    (
        "ArrayList LinkedList ArrayDeque Vector",
        "new/0 new/1",
        |call| ListKind::List.of(initial(call)?),
    ),
    ("HashSet LinkedHashSet", "new/0 new/1", |call| {
        Map::set_of(maps::order_of(call.class), initial(call)?)
    }),
    ("TreeSet", "new/0", |_| {
        Map::set_of(Order::Sorted, Vec::new())
    }),
    ("Arrays", "asList/1", |call| {
        ListKind::List.of(initial(call)?)
    }),
    ("Collections", "emptyList/0 singletonList/1", |call| {
        ListKind::List.of(call.args.to_vec())
    }),
    ("Collections", "emptySet/0 singleton/1", |call| {
        Map::set_of(Order::Hash, call.args.to_vec())
    }),
    (
        "Collections",
        "unmodifiableList/1 unmodifiableCollection/1",
        |call| Ok(ListKind::List.of(initial(call)?)?.frozen()),
    ),
    (
        "Collections",
        "unmodifiableSet/1 unmodifiableSortedSet/1 unmodifiableNavigableSet/1",
        |call| Ok(Map::set_of(Order::Insertion, initial(call)?)?.frozen()),
    ),
    ("Collections", "emptyIterator/0", |_| {
        iterator(ListKind::List.of(Vec::new())?, 0)
    }),
    (
        "Collections",
        "indexOfSubList/2 lastIndexOfSubList/2",
        |call| {
            let items = call.args[0].elements()?;
            let sought = call.args[1].elements()?;
            let mut found = Value::Int(-1);
            for start in 0..(items.len() + 1).saturating_sub(sought.len()) {
                if items[start..]
                    .iter()
                    .zip(&sought)
                    .map(|(a, b)| a.equals(b))
                    .find(|same| !matches!(same, Ok(true)))
                    .unwrap_or(Ok(true))?
                {
                    found = Value::size(start);
                    if call.name == "indexOfSubList" {
                        break;
                    }
                }
            }
            Ok(found)
        },
    ),
    ("Collections", "copy/2", |call| {
        let mut items = list(call)?.elements()?;
        let new = call.args[1].elements()?;
        items
            .get_mut(..new.len())
            .ok_or_else(|| fault!(IndexOutOfBounds, "Source does not fit in dest"))?
            .clone_from_slice(&new);
        void(list(call)?.row()?.replace(items))
    }),
    ("Collections", "shuffle/1 shuffle/2", |call| {
        let mut items = list(call)?.elements()?;
        let random = call
            .args
            .get(1)
            .cloned()
            .map_or_else(super::math::random, Ok)?;
        for count in (2..=items.len()).rev() {
            items.swap(
                count - 1,
                super::math::draw(&random, "nextInt", Some(count as i32))?.int()? as usize,
            );
        }
        void(list(call)?.row()?.replace(items))
    }),
    ("Collections", "addAll/2", |call| {
        add_all(&call.args[0], call.args[1].elements()?)
    }),
    ("Collections", "disjoint/2", |call| {
        Ok((count_contained(&call.args[0], &call.args[1])? == 0).into())
    }),
    ("Collections", "frequency/2", |call| {
        Ok(Value::size(count_contained(
            &ListKind::List.of(vec![call.arg(1)])?,
            &call.args[0],
        )?))
    }),
    ("Collections", "reverse/1", |call| {
        void(list(call)?.row()?.replace(reversed(list(call)?)?))
    }),
    ("Collections", "sort/1 sort/2", |call| {
        let list = list(call)?;
        let comparator = call.arg(1);
        void(list.row()?.replace(sort(call.machine, list, &comparator)?))
    }),
    ("Collections", "swap/3", |call| {
        let list = list(call)?.row()?;
        let a = call.int(1)?;
        let b = call.int(2)?;
        void(list.set(a, list.set(b, list.get(a)?)?))
    }),
    ("Collections", "rotate/2", |call| {
        let mut items = list(call)?.elements()?;
        let distance = call
            .int(1)?
            .checked_rem_euclid(i32::try_from(items.len()).unwrap_or(i32::MAX))
            .unwrap_or(0);
        items.rotate_right(distance as usize);
        void(list(call)?.row()?.replace(items))
    }),
    ("Collections", "fill/2", |call| {
        void(
            list(call)?.row()?.replace(
                list(call)?
                    .elements()?
                    .iter()
                    .map(|_| call.arg(1))
                    .collect(),
            ),
        )
    }),
    ("Collections", "replaceAll/3", |call| {
        let mut items = list(call)?.elements()?;
        let mut is_found = false;
        for item in &mut items {
            if item.equals(&call.args[1])? {
                (*item, is_found) = (call.arg(2), true);
            }
        }
        list(call)?.row()?.replace(items).map(|()| is_found.into())
    }),
    ("Collections", "binarySearch/2 binarySearch/3", |call| {
        let list = list(call)?.row()?;
        let mut low = 0;
        let mut high = i32::try_from(list.len()).unwrap_or(i32::MAX) - 1;
        while low <= high {
            let middle = low.midpoint(high);
            match compare(
                call.machine,
                call.args.get(2).unwrap_or(&Value::Null),
                &list.get(middle)?,
                &call.args[1],
            )? {
                0 => return Ok(middle.into()),
                ..0 => low = middle + 1,
                _ => high = middle - 1,
            }
        }
        Ok((-low - 1).into())
    }),
    ("Collections", "max/1 max/2 min/1 min/2", |call| {
        let comparator = call.arg(1);
        extreme(
            call.machine,
            call.name,
            call.args[0].held_elements()?,
            &comparator,
        )?
        .ok_or_else(|| fault!(NoSuchElement, ""))
    }),
    ("Collections", "nCopies/2", |call| {
        let count = call.int(0)?.max(0) as usize;
        budget::values(count)?;
        ListKind::List.of(vec![call.arg(1); count])
    }),
];

pub(super) fn constant(class: &str, name: &str) -> Option<Value> {
    let empty = match (class, name) {
        ("Collections", "EMPTY_LIST") => Value::list(Vec::new()).ok()?,
        ("Collections", "EMPTY_MAP") => Value::new_map(),
        ("Collections", "EMPTY_SET") => Value::Set(Value::new_map().map().ok()?.clone()),
        _ => return None,
    };
    Some(empty.frozen())
}

pub(super) fn remove_item(set: &Value, item: &Value) -> Flow<Value> {
    match set {
        Value::Set(set) => Ok(set.remove(item)?.is_some().into()),
        view => remove_if(view, &mut |known| known.equals(item)),
    }
}

/// The first argument, which is about to be changed.
fn list<'c>(call: &Call<'c, '_>) -> Flow<&'c Value> {
    Some(&call.args[0])
        .filter(|list| list.is(ANY_LIST))
        .ok_or_else(|| call.args[0].class_cast_fault("java.util.List"))
}

/// The index range that the arguments of `subList` denote.
fn range(call: &Call<'_, '_>) -> Flow<std::ops::Range<usize>> {
    match (call.int(0)?, call.int(1)?) {
        (from, _) if from < 0 => throw!(IndexOutOfBounds, "fromIndex = {from}"),
        (from, to) if from > to => throw!(IllegalArgument, "fromIndex({from}) > toIndex({to})"),
        (_, to) if to as usize > call.this.length() => throw!(IndexOutOfBounds, "toIndex = {to}"),
        (from, to) => Ok(from as usize..to as usize),
    }
}

fn initial(call: &Call<'_, '_>) -> Flow<Vec<Value>> {
    call.args.first().map_or(Ok(Vec::new()), Value::elements)
}

pub(super) fn reversed(collection: &Value) -> Flow<Vec<Value>> {
    Ok(collection.elements()?.into_iter().rev().collect())
}

/// Returns the first or the last item, depending on the method name.
pub(super) fn end(method: &str, mut items: Vec<Value>) -> Flow<Value> {
    let item = if method.to_lowercase().contains("last") {
        items.pop()
    } else {
        items.into_iter().next()
    };
    item.ok_or_else(|| fault!(NoSuchElement, ""))
}

/// How many of `items` the collection contains.
fn count_contained(collection: &Value, items: &Value) -> Flow<usize> {
    items
        .elements()?
        .iter()
        .map(|item| collection.contains(item).map(usize::from))
        .sum()
}

fn add(collection: &Value, item: Value) -> Flow<bool> {
    match collection {
        Value::Set(set) => Ok(set.put(item, Value::Null)?.is_none()),
        Value::List(list) if collection.is(ANY_LIST) => list.push(item).map(|()| true),
        _ => throw!(UnsupportedOperation, ""),
    }
}

pub(super) fn add_all(collection: &Value, items: Vec<Value>) -> Flow<Value> {
    items
        .into_iter()
        .try_fold(false, |has_changed, item| {
            Ok(add(collection, item)? || has_changed)
        })
        .map(Value::Bool)
}

fn remove_if(collection: &Value, test: &mut dyn FnMut(&Value) -> Flow<bool>) -> Flow<Value> {
    let mut kept = Vec::new();
    let mut removed = Vec::new();
    for item in collection.held_elements()? {
        if test(&item)? {
            removed.push(item)
        } else {
            kept.push(item)
        }
    }
    if let Value::Set(set) = collection {
        set.clear()?;
        add_all(collection, kept)?;
    } else {
        collection.row()?.replace(kept)?;
        removed
            .iter()
            .rev()
            .try_for_each(|item| maps::remove_from_origin(collection.row()?, item))?;
    }
    Ok((!removed.is_empty()).into())
}

fn iterator(row: Value, position: i32) -> Flow<Value> {
    if !(0..=row.length() as i32).contains(&position) {
        throw!(
            IndexOutOfBounds,
            "Index: {position}, Size: {}",
            row.length()
        );
    }
    ListKind::Iterator.of(vec![row, position.into(), Value::Int(-1)])
}

fn iterate(call: &mut Call<'_, '_>) -> Flow<Value> {
    let collection = call.this.field(0)?;
    let position = call.this.field(1)?.int()?;
    let last = call.this.field(2)?.int()?;
    let row = collection.row()?;
    let has_next = (position as usize) < collection.length();
    let (result, next, last) = match call.name {
        "hasNext" => return Ok(has_next.into()),
        "hasPrevious" => return Ok((position > 0).into()),
        "nextIndex" => return Ok(position.into()),
        "previousIndex" => return Ok((position - 1).into()),
        "next" if has_next => (row.get(position)?, position + 1, position),
        "previous" if position > 0 => (row.get(position - 1)?, position - 1, position - 1),
        "next" | "previous" => throw!(NoSuchElement, ""),
        "add" | "set" if !collection.is(ANY_LIST) => throw!(UnsupportedOperation, ""),
        "add" => (
            void(row.insert(position, vec![call.arg(0)]))?,
            position + 1,
            -1,
        ),
        _ if last < 0 => throw!(IllegalState, ""),
        "set" => return void(row.set(last, call.arg(0))),
        _ => (
            void(maps::remove_from_origin(row, &row.remove(last)?))?,
            last,
            -1,
        ),
    };
    call.this.set_field(1, next.into())?;
    call.this.set_field(2, last.into()).map(|()| result)
}
