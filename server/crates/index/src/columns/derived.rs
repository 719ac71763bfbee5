//! A cache of results that are computed over all documents of a segment or of a shard.

use super::filter_cache::Reserved;
use parking_lot::Mutex;
use std::any::Any;
use std::sync::Arc;
use tandem_common::Result;

/// How many results a segment keeps.
const KEPT: usize = 64;

struct Entry {
    key: Box<str>,
    value: Arc<dyn Any + Send + Sync>,
    /// Released when the entry is evicted.
    _memory: Reserved,
}

/// Results by key, with the most recently used last.
#[derive(Default)]
pub struct Derived(Mutex<Vec<Entry>>);

impl Derived {
    /// Returns the cached result for a key. A key must always be used with the same type. `make` computes the result on a miss, and `bytes`
    /// returns its size.
    ///
    /// # Errors
    /// `make` fails.
    pub fn get<T: Any + Send + Sync>(
        &self,
        key: &str,
        bytes: impl FnOnce(&T) -> usize,
        make: impl FnOnce() -> Result<T>,
    ) -> Result<Arc<T>> {
        if let Some(known) = self.find(key) {
            return Ok(known);
        }
        let value = Arc::new(make()?);
        self.keep(key, &value, bytes(&value));
        Ok(value)
    }

    /// Caches a result in place of the key's earlier one, if there is room.
    pub fn keep<T: Any + Send + Sync>(&self, key: &str, value: &Arc<T>, bytes: usize) {
        let mut all = self.0.lock();
        all.retain(|entry| *entry.key != *key);
        if let Some(memory) = Reserved::new(key.len() + bytes) {
            if all.len() >= KEPT {
                all.remove(0);
            }
            all.push(Entry { key: key.into(), value: Arc::<T>::clone(value), _memory: memory });
        }
    }

    /// Returns the cached result for a key.
    pub fn find<T: Any + Send + Sync>(&self, key: &str) -> Option<Arc<T>> {
        let mut all = self.0.lock();
        let at = all.iter().rposition(|entry| *entry.key == *key)?;
        let entry = all.remove(at);
        let value = Arc::clone(&entry.value);
        all.push(entry);
        value.downcast().ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_result_is_made_once() {
        let derived = Derived::default();
        let get = |key: &str, value: u32| *derived.get(key, |_| 4, || Ok(value)).unwrap();
        assert_eq!((get("a", 1), get("a", 2), get("b", 3)), (1, 1, 3));
        (0..KEPT as u32).for_each(|other| assert_eq!(get(&other.to_string(), other), other));
        assert_eq!(get("a", 2), 2);
    }
}
