//! Sequences of values. Every container other than a map is stored as one, so that the checks in
//! `nesting` cover them all.

use super::nesting::Depth;
use super::view::Origin;
use super::{Cast, Class, Primitive, Value};
use crate::budget;
use crate::fault::{Fault, Flow, fault, throw};
use parking_lot::{Mutex, RwLock, RwLockReadGuard, RwLockWriteGuard};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

/// The Java type that a [`List`] represents.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ListKind {
    List,
    /// A list that pushes and pops at its end.
    Stack,
    Record(&'static Class),
    /// `doc['field']`, which is read-only.
    DocValues,
    Array(Option<Primitive>),
    /// `keySet()`, `values()` and `entrySet()` of a map.
    Keys,
    Values,
    Entries,
    /// A key and a value.
    Entry,
    /// The attributes of a token.
    Token,
    /// Streams are evaluated eagerly.
    Stream(Option<Primitive>),
    /// No value or one.
    Optional(Option<Primitive>),
    /// The collection, the next position, and the position of the last element or -1.
    Iterator,
    /// A function of the program, with its captured values.
    Lambda(usize),
    /// A method reference of the program, with its receiver if it is bound.
    Reference(usize),
    /// A comparator or function of the library, with the arguments of the method that made it.
    Function(&'static str),
    /// A collector of the library, with the arguments of the method that made it.
    Collector(&'static str),
}

impl ListKind {
    /// Makes a value, charged to the budget.
    pub(crate) fn of(self, items: Vec<Value>) -> Flow<Value> {
        self.with_origin(items, None)
    }

    pub(super) fn with_origin(
        self,
        items: Vec<Value>,
        origin: Option<Box<Mutex<Origin>>>,
    ) -> Flow<Value> {
        budget::values(items.capacity() + 4)?;
        let depth = Depth::new(0);
        items.iter().try_for_each(|item| depth.adopt(item))?;
        Ok(Value::List(Arc::new(List {
            kind: self,
            depth,
            version: AtomicUsize::new(0),
            items: RwLock::new(items),
            origin,
        })))
    }
}

/// A sequence of values.
#[derive(Debug)]
pub struct List {
    pub(crate) kind: ListKind,
    /// What a view shows.
    pub(super) origin: Option<Box<Mutex<Origin>>>,
    pub(super) depth: Depth,
    version: AtomicUsize,
    items: RwLock<Vec<Value>>,
}

impl List {
    /// The containers among `items` must be deeper than `depth`.
    pub(crate) fn at_depth(kind: ListKind, depth: usize, items: Vec<Value>) -> Value {
        Value::List(Arc::new(List {
            kind,
            depth: Depth::new(depth),
            version: AtomicUsize::new(0),
            items: RwLock::new(items),
            origin: None,
        }))
    }

    pub fn read(&self) -> RwLockReadGuard<'_, Vec<Value>> {
        self.items.read()
    }

    fn write(&self) -> Flow<RwLockWriteGuard<'_, Vec<Value>>> {
        if self.kind == ListKind::DocValues {
            throw!(UnsupportedOperation, "doc values are unmodifiable");
        }
        self.depth.check_writable()?;
        self.version.store(self.version() + 1, Relaxed);
        Ok(self.items.write())
    }

    /// A number that grows with every change.
    pub fn version(&self) -> usize {
        self.version.load(Relaxed)
    }

    pub fn len(&self) -> usize {
        self.read().len()
    }

    pub fn get(&self, index: i32) -> Flow<Value> {
        let items = self.read();
        Ok(items[self.position(index, items.len())?].clone())
    }

    /// Returns the previous element.
    pub fn set(&self, index: i32, mut value: Value) -> Flow<Value> {
        if let ListKind::Array(Some(element)) = self.kind {
            value = value.to_primitive(element, Cast::Implicit)?;
        }
        self.depth.adopt(&value)?;
        let mut items = self.write()?;
        let position = self.position(index, items.len())?;
        let old = std::mem::replace(&mut items[position], value);
        self.finish(items).map(|()| old)
    }

    pub fn push(&self, value: Value) -> Flow<()> {
        budget::values(1)?;
        self.depth.adopt(&value)?;
        let mut items = self.write()?;
        items.push(value);
        self.finish(items)
    }

    pub fn insert(&self, index: i32, values: Vec<Value>) -> Flow<()> {
        budget::values(values.len())?;
        values
            .iter()
            .try_for_each(|value| self.depth.adopt(value))?;
        let mut items = self.write()?;
        let Some(at) = usize::try_from(index).ok().filter(|at| *at <= items.len()) else {
            throw!(IndexOutOfBounds, "Index: {index}, Size: {}", items.len());
        };
        budget::steps((items.len() - at) / 4)?;
        items.splice(at..at, values);
        self.finish(items)
    }

    pub fn remove(&self, index: i32) -> Flow<Value> {
        let mut items = self.write()?;
        let position = self.position(index, items.len())?;
        budget::steps((items.len() - position) / 4)?;
        let old = items.remove(position);
        self.finish(items).map(|()| old)
    }

    /// Replaces the elements. There must be no more new elements than old ones.
    pub fn replace(&self, values: Vec<Value>) -> Flow<()> {
        values
            .iter()
            .try_for_each(|value| self.depth.adopt(value))?;
        let mut items = self.write()?;
        *items = values;
        self.finish(items)
    }

    /// Replaces the range that a `subList` shows.
    pub(super) fn splice(&self, range: std::ops::Range<usize>, values: Vec<Value>) -> Flow<()> {
        if range.end > self.len() {
            throw!(ConcurrentModification, "");
        }
        budget::steps(self.len() / 4 + values.len())?;
        budget::values(values.len().saturating_sub(range.len()))?;
        values
            .iter()
            .try_for_each(|value| self.depth.adopt(value))?;
        self.write()?.splice(range, values);
        Ok(())
    }

    /// Gives a view the present contents of its origin.
    pub(super) fn refill(&self, values: Vec<Value>) -> Flow<()> {
        values
            .iter()
            .try_for_each(|value| self.depth.adopt(value))?;
        *self.items.write() = values;
        Ok(())
    }

    /// Ends a change.
    #[inline]
    fn finish(&self, items: RwLockWriteGuard<'_, Vec<Value>>) -> Flow<()> {
        drop(items);
        if self.origin.is_some() {
            self.write_through()
        } else {
            Ok(())
        }
    }

    fn position(&self, index: i32, length: usize) -> Flow<usize> {
        usize::try_from(index)
            .ok()
            .filter(|position| *position < length)
            .ok_or_else(|| match self.kind {
                ListKind::DocValues if length == 0 => List::no_doc_value(),
                ListKind::Array(_) => fault!(
                    ArrayIndexOutOfBounds,
                    "Index {index} out of bounds for length {length}"
                ),
                _ => fault!(
                    IndexOutOfBounds,
                    "Index {index} out of bounds for length {length}"
                ),
            })
    }

    pub(crate) fn no_doc_value() -> Box<Fault> {
        let advice = "Use doc[<field>].size()==0 to check if a document is missing a field!";
        fault!(
            IllegalState,
            "A document doesn't have a value for a field! {advice}"
        )
    }
}
