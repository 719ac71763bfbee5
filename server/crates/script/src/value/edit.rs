//! Modifies maps and lists from outside a script. An ingest pipeline keeps its document as a value,
//! so that scripts need no conversion.

use super::{Key, ListKind, Map, Order, Value, family, sorted};
use crate::budget::{self, Budget};
use crate::fault::Flow;
use tandem_common::Result;

impl Value {
    /// An empty map that keeps its keys in the order of their insertion.
    pub fn new_map() -> Value {
        Value::Map(Map::at_depth(Order::Insertion, 0, Vec::new()))
    }

    /// Sets an entry of a map.
    ///
    /// # Errors
    /// This is not a map, or the value would be nested too deeply or contain itself.
    pub fn set_entry(&self, key: &str, value: Value) -> Result<()> {
        let _budget = Budget::open();
        self.map()?.insert(&Key::named(key), value)?;
        Ok(())
    }

    /// Removes an entry of a map, and returns its value.
    pub fn remove_entry(&self, key: &str) -> Option<Value> {
        let _budget = Budget::open();
        self.map().ok()?.remove(&key.into()).ok()?
    }

    /// The number of elements of a list.
    pub fn list_length(&self) -> Option<usize> {
        if let Value::List(list) = self {
            self.is(family::COLLECTION).then(|| list.len())
        } else {
            None
        }
    }

    /// An element of a list.
    pub fn item_at(&self, position: usize) -> Option<Value> {
        self.row().ok()?.read().get(position).cloned()
    }

    /// Replaces an element of a list.
    ///
    /// # Errors
    /// There is no such element, or the value would be nested too deeply or contain itself.
    pub fn set_item(&self, position: usize, value: Value) -> Result<()> {
        let _budget = Budget::open();
        self.row()?
            .set(i32::try_from(position).unwrap_or(i32::MAX), value)?;
        Ok(())
    }

    /// Removes an element of a list, and returns it.
    pub fn remove_item(&self, position: usize) -> Option<Value> {
        let _budget = Budget::open();
        self.row().ok()?.remove(i32::try_from(position).ok()?).ok()
    }

    /// Adds an element to a list.
    ///
    /// # Errors
    /// This is not a list, or the value would be nested too deeply or contain itself.
    pub fn push_item(&self, value: Value) -> Result<()> {
        let _budget = Budget::open();
        Ok(self.row()?.push(value)?)
    }

    /// Whether a collection has an element that equals `item`.
    pub fn has_item(&self, item: &Value) -> bool {
        let _budget = Budget::open();
        self.contains(item).unwrap_or(false)
    }

    /// The elements of a collection in their natural order.
    ///
    /// # Errors
    /// They are of different classes, or have no order.
    pub fn sorted_items(&self) -> Result<Vec<Value>> {
        let _budget = Budget::open();
        let items = self.elements()?;
        let order = sorted(items.len(), &mut |a, b| {
            Ok(items[a].compare_to(&items[b])? > 0)
        })?;
        Ok(order
            .into_iter()
            .map(|position| items[position].clone())
            .collect())
    }

    /// A copy that shares no map or list with the original.
    ///
    /// # Errors
    /// It is larger than a script may allocate.
    pub fn deep_copy(&self) -> Result<Value> {
        let _budget = Budget::open();
        Ok(self.copy_in(Order::Insertion)?)
    }

    /// As [`Value::to_text`], but prints map entries in `HashMap` order, because OpenSearch keeps a
    /// document in a `HashMap`.
    ///
    /// # Errors
    /// The text is larger than a script may allocate.
    pub fn to_hashed_text(&self) -> Result<String> {
        let _budget = Budget::open();
        Ok(self.copy_in(Order::Hash)?.string()?)
    }

    fn copy_in(&self, order: Order) -> Flow<Value> {
        budget::values(1)?;
        if let Value::Map(map) = self {
            let entries = map
                .entries()?
                .into_iter()
                .map(|(key, value)| Ok((key, value.copy_in(order)?)));
            Ok(Value::Map(Map::of(order, entries.collect::<Flow<_>>()?)?))
        } else if self.is(family::COLLECTION | family::ARRAY) {
            ListKind::List.of(self
                .elements()?
                .iter()
                .map(|item| item.copy_in(order))
                .collect::<Flow<_>>()?)
        } else {
            Ok(self.clone())
        }
    }
}
