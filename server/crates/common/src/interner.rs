//! Keeps one copy of equal values in a process, for as long as it is in use.

use parking_lot::Mutex;
use std::hash::Hash;
use std::sync::{Arc, LazyLock, Weak};
use weak_table::WeakValueHashMap;

/// The values that are in use, by a key that determines them. It is meant to be a `static`.
pub struct Interner<K, V> {
    values: LazyLock<Mutex<WeakValueHashMap<K, Weak<V>>>>,
}

impl<K: Eq + Hash, V> Interner<K, V> {
    /// Creates an interner without values.
    #[allow(
        clippy::new_without_default,
        reason = "a static needs a const function"
    )]
    pub const fn new() -> Self {
        Self {
            values: LazyLock::new(Mutex::default),
        }
    }

    /// Returns the value of `key`, and makes it if none is in use. `make` runs without a lock.
    pub fn get_or_insert_with(&self, key: K, make: impl FnOnce() -> V) -> Arc<V> {
        if let Some(known) = self.values.lock().get(&key) {
            return known;
        }
        let made = Arc::new(make());
        self.values.lock().entry(key).or_insert(made)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_is_shared_while_it_is_in_use() {
        let interner = Interner::new();
        let first = interner.get_or_insert_with("a", || 1);
        assert_eq!(
            (
                *interner.get_or_insert_with("a", || 2),
                *interner.get_or_insert_with("b", || 3)
            ),
            (1, 3)
        );
        drop(first);
        assert_eq!(*interner.get_or_insert_with("a", || 4), 4);
    }
}
