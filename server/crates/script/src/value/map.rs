//! Maps and sets, which iterate in the order of their Java class.

use super::nesting::Depth;
use super::{Value, sorted};
use crate::budget;
use crate::fault::Flow;
use indexmap::IndexMap;
use parking_lot::RwLock;
use std::hash::{Hash, Hasher};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use tandem_common::hash::java_hash;

/// The order of iteration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum Order {
    /// `HashMap`. Its order is unspecified, but it shows in results and people compare them.
    Hash,
    /// `LinkedHashMap`.
    Insertion,
    /// `TreeMap`.
    Sorted,
    /// `descendingMap()`.
    Descending,
}

/// A key with its `hashCode()`.
#[derive(Clone, Debug)]
pub struct Key {
    pub value: Value,
    hash: i32,
}

impl Key {
    pub(crate) fn new(value: Value) -> Flow<Key> {
        Ok(Key {
            hash: value.hash_code()?,
            value,
        })
    }

    pub fn named(name: &str) -> Key {
        Key {
            value: name.into(),
            hash: java_hash(name),
        }
    }

    pub fn name(&self) -> &str {
        self.value.as_str().unwrap_or_default()
    }
}

impl Hash for Key {
    fn hash<H: Hasher>(&self, state: &mut H) {
        // Collisions of Java's string hash are easy to construct, so hash the text itself.
        match &self.value {
            Value::Text(text) => text.hash(state),
            _ => self.hash.hash(state),
        }
    }
}

impl PartialEq for Key {
    fn eq(&self, other: &Key) -> bool {
        // If the budget is exhausted here, the script fails at its next step.
        self.hash == other.hash && self.value.equals(&other.value).unwrap_or(false)
    }
}

impl Eq for Key {}

/// A map, or a set of its keys.
#[derive(Debug)]
pub struct Map {
    pub order: Order,
    pub(super) depth: Depth,
    version: AtomicUsize,
    entries: RwLock<IndexMap<Key, Value, foldhash::fast::RandomState>>,
}

impl Map {
    /// Makes a map, charged to the budget.
    pub fn of(order: Order, entries: Vec<(Value, Value)>) -> Flow<Arc<Map>> {
        budget::bytes(size_of::<Map>())?;
        let map = Map::at_depth(order, 0, Vec::new());
        for (key, value) in entries {
            map.put(key, value)?;
        }
        Ok(map)
    }

    pub(crate) fn set_of(order: Order, items: Vec<Value>) -> Flow<Value> {
        Map::of(
            order,
            items.into_iter().map(|item| (item, Value::Null)).collect(),
        )
        .map(Value::Set)
    }

    /// The containers among `entries` must be deeper than `depth`.
    pub(super) fn at_depth(order: Order, depth: usize, entries: Vec<(Key, Value)>) -> Arc<Map> {
        Arc::new(Map {
            order,
            depth: Depth::new(depth),
            version: AtomicUsize::new(1),
            entries: RwLock::new(entries.into_iter().collect()),
        })
    }

    /// A positive number that grows with every change.
    #[inline]
    pub fn version(&self) -> usize {
        self.version.load(Relaxed)
    }

    fn touch(&self) -> Flow<()> {
        self.depth.check_writable()?;
        self.version.store(self.version() + 1, Relaxed);
        Ok(())
    }

    pub fn len(&self) -> usize {
        self.entries.read().len()
    }

    pub fn find(&self, key: &Key) -> Option<Value> {
        self.entries.read().get(key).cloned()
    }

    pub fn get(&self, key: &Value) -> Flow<Option<Value>> {
        Ok(self.find(&Key::new(key.clone())?))
    }

    /// Returns the previous value.
    pub fn put(&self, key: Value, value: Value) -> Flow<Option<Value>> {
        self.insert(&Key::new(key)?, value)
    }

    pub fn insert(&self, key: &Key, value: Value) -> Flow<Option<Value>> {
        self.depth.adopt(&key.value)?;
        self.depth.adopt(&value)?;
        self.touch()?;
        let mut entries = self.entries.write();
        if let Some(known) = entries.get_mut(key) {
            return Ok(Some(std::mem::replace(known, value)));
        }
        budget::values(3)?;
        Ok(entries.insert(key.clone(), value))
    }

    pub fn remove(&self, key: &Value) -> Flow<Option<Value>> {
        // The key may hold this map, so it is compared under the read lock.
        let key = Key::new(key.clone())?;
        let Some(index) = self.entries.read().get_index_of(&key) else {
            return Ok(None);
        };
        budget::steps((self.len() - index) / 2)?;
        self.touch()?;
        Ok(self
            .entries
            .write()
            .shift_remove_index(index)
            .map(|(_, value)| value))
    }

    pub fn clear(&self) -> Flow<()> {
        self.touch()?;
        *self.entries.write() = IndexMap::default();
        Ok(())
    }

    /// Visits every key and value.
    pub(super) fn visit(&self, visitor: &mut dyn FnMut(&Value) -> Flow<()>) -> Flow<()> {
        self.entries
            .read()
            .iter()
            .try_for_each(|(key, value)| visitor(&key.value).and_then(|()| visitor(value)))
    }

    /// A copy of the entries, in order.
    pub fn entries(&self) -> Flow<Vec<(Value, Value)>> {
        let guard = self.entries.read();
        budget::steps(guard.len() * 8)?;
        let entries: Vec<_> = guard.iter().collect();
        let table_size = (entries.len() * 4).div_ceil(3).next_power_of_two().max(16);
        let bucket = |index: usize| {
            let hash = entries[index].0.hash as u32;
            (hash ^ (hash >> 16)) as usize & (table_size - 1)
        };
        let order = match self.order {
            Order::Insertion => (0..entries.len()).collect(),
            Order::Hash => sorted(entries.len(), &mut |a, b| Ok(bucket(a) > bucket(b)))?,
            Order::Sorted => sorted(entries.len(), &mut |a, b| {
                Ok(entries[a].0.value.compare_to(&entries[b].0.value)? > 0)
            })?,
            Order::Descending => sorted(entries.len(), &mut |a, b| {
                Ok(entries[a].0.value.compare_to(&entries[b].0.value)? < 0)
            })?,
        };
        Ok(order
            .into_iter()
            .map(|index| (entries[index].0.value.clone(), entries[index].1.clone()))
            .collect())
    }

    pub fn keys(&self) -> Flow<Vec<Value>> {
        Ok(self.entries()?.into_iter().map(|(key, _)| key).collect())
    }
}
