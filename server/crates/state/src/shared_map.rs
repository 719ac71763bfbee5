//! An ordered map whose copies share what neither has changed.
//!
//! The cluster state is copied several times for each change, and compared with its predecessor.
//! The entries lie in leaves behind `Arc`s, so both cost a pointer for each leaf, and a change
//! copies one leaf. Its order and its JSON are those of a `BTreeMap`.

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::borrow::Borrow;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::{fmt, ops, slice};

/// A leaf with more entries is split.
const LEAF_MAX: usize = 64;

/// Sorted, and never empty.
type Leaf<K, V> = Arc<Vec<(K, V)>>;

/// An ordered map that is cheap to clone. Its methods do what those of `BTreeMap` do.
#[derive(Clone)]
pub struct SharedMap<K, V> {
    leaves: Vec<Leaf<K, V>>,
}

impl<K, V> SharedMap<K, V> {
    /// Counts the entries.
    pub fn len(&self) -> usize {
        self.leaves.iter().map(|leaf| leaf.len()).sum()
    }

    /// Whether there are no entries.
    pub fn is_empty(&self) -> bool {
        self.leaves.is_empty()
    }

    /// Iterates over the entries, in the order of their keys.
    pub fn iter(&self) -> Iter<'_, K, V> {
        Iter {
            entries: slice::Iter::default(),
            leaves: self.leaves.iter(),
        }
    }

    /// Iterates over the keys, in their order.
    pub fn keys(&self) -> Keys<'_, K, V> {
        Keys(self.iter())
    }

    /// Iterates over the values, in the order of their keys.
    pub fn values(&self) -> Values<'_, K, V> {
        Values(self.iter())
    }

    /// Iterates over the entries whose keys are not below `key`.
    pub fn iter_from<Q: Ord + ?Sized>(&self, key: &Q) -> Iter<'_, K, V>
    where
        K: Borrow<Q>,
    {
        let (leaf, Ok(place) | Err(place)) = self.find(key);
        let mut leaves = self.leaves[leaf..].iter();
        let entries = leaves
            .next()
            .map(|first| first[place..].iter())
            .unwrap_or_default();
        Iter { entries, leaves }
    }

    /// Returns the value of a key.
    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        let (leaf, place) = self.find(key);
        place.ok().map(|place| &self.leaves[leaf][place].1)
    }

    /// Whether a key has a value.
    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.find(key).1.is_ok()
    }

    /// Returns the leaf of a key, and the place that the key has in it or would get.
    fn find<Q: Ord + ?Sized>(&self, key: &Q) -> (usize, Result<usize, usize>)
    where
        K: Borrow<Q>,
    {
        let order = |entry: &(K, V)| Q::cmp(<K as Borrow<Q>>::borrow(&entry.0), key);
        let leaf = self
            .leaves
            .partition_point(|leaf| order(&leaf[0]).is_le())
            .saturating_sub(1);
        (
            leaf,
            self.leaves
                .get(leaf)
                .map_or(Err(0), |entries| entries.binary_search_by(order)),
        )
    }
}

impl<K: Ord + Clone, V: Clone> SharedMap<K, V> {
    /// Returns the value of a key for modification.
    pub fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        let (leaf, Ok(place)) = self.find(key) else {
            return None;
        };
        Some(&mut Arc::make_mut(&mut self.leaves[leaf])[place].1)
    }

    /// Sets the value of a key, and returns the one that it had.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        if self.leaves.is_empty() {
            self.leaves.push(Arc::new(vec![(key, value)]));
            return None;
        }
        let (leaf, place) = self.find::<K>(&key);
        let entries = Arc::make_mut(&mut self.leaves[leaf]);
        match place {
            Ok(place) => return Some(std::mem::replace(&mut entries[place].1, value)),
            Err(place) => entries.insert(place, (key, value)),
        }
        if entries.len() > LEAF_MAX {
            let upper = entries.split_off(LEAF_MAX / 2);
            self.leaves.insert(leaf + 1, Arc::new(upper));
        }
        None
    }

    /// Removes a key, and returns its value.
    pub fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        let (leaf, Ok(place)) = self.find(key) else {
            return None;
        };
        let (_, value) = Arc::make_mut(&mut self.leaves[leaf]).remove(place);
        if self.leaves[leaf].is_empty() {
            self.leaves.remove(leaf);
        }
        Some(value)
    }

    /// Iterates over all values for modification. This copies every leaf that is shared.
    pub fn values_mut(&mut self) -> impl Iterator<Item = &mut V> {
        self.matching_mut(|_| true)
    }

    /// Iterates over some values for modification. The leaves without any stay shared.
    pub(crate) fn matching_mut(
        &mut self,
        is_wanted: impl Fn(&V) -> bool + Copy,
    ) -> impl Iterator<Item = &mut V> {
        let leaves = self
            .leaves
            .iter_mut()
            .filter(move |leaf| leaf.iter().any(|entry| is_wanted(&entry.1)));
        leaves
            .flat_map(|leaf| Arc::make_mut(leaf).iter_mut())
            .filter(move |entry| is_wanted(&entry.1))
            .map(|entry| &mut entry.1)
    }
}

impl<K: Ord, V> SharedMap<K, Arc<V>> {
    /// Returns the keys that are in only one map or point to different `Arc`s, in their order. The
    /// shared leaves are not read.
    pub(crate) fn differing_keys<'a>(&'a self, other: &'a Self) -> Vec<&'a K> {
        let mut ours = self.leaves.iter().peekable();
        let mut theirs = other.leaves.iter().peekable();
        let mut only_ours = Vec::<&Leaf<K, Arc<V>>>::new();
        let mut only_theirs = Vec::<&Leaf<K, Arc<V>>>::new();
        while let (Some(&one), Some(&another)) = (ours.peek(), theirs.peek()) {
            if Arc::ptr_eq(one, another) {
                ours.next();
                theirs.next();
            } else if one[0].0 <= another[0].0 {
                only_ours.extend(ours.next());
            } else {
                only_theirs.extend(theirs.next());
            }
        }
        only_ours.extend(ours);
        only_theirs.extend(theirs);
        crate::differing_entries(entries_of(only_ours), entries_of(only_theirs)).collect()
    }
}

fn entries_of<K, V>(leaves: Vec<&Leaf<K, V>>) -> impl Iterator<Item = (&K, &V)> {
    leaves
        .into_iter()
        .flat_map(|leaf| leaf.iter())
        .map(|entry| (&entry.0, &entry.1))
}

impl<K, V> Default for SharedMap<K, V> {
    fn default() -> Self {
        Self { leaves: Vec::new() }
    }
}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for SharedMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self).finish()
    }
}

impl<K: PartialEq, V: PartialEq> PartialEq for SharedMap<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other)
    }
}

impl<K: Borrow<Q>, Q: Ord + ?Sized, V> ops::Index<&Q> for SharedMap<K, V> {
    type Output = V;

    fn index(&self, key: &Q) -> &V {
        self.get(key)
            .expect("the caller knows that the key is there")
    }
}

impl<K: Ord + Clone, V: Clone> FromIterator<(K, V)> for SharedMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        let mut map = Self::default();
        for (key, value) in entries {
            map.insert(key, value);
        }
        map
    }
}

impl<K: Serialize, V: Serialize> Serialize for SharedMap<K, V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self)
    }
}

impl<'de, K: Deserialize<'de> + Ord + Clone, V: Deserialize<'de> + Clone> Deserialize<'de>
    for SharedMap<K, V>
{
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(BTreeMap::<K, V>::deserialize(deserializer)?
            .into_iter()
            .collect())
    }
}

impl<'a, K, V> IntoIterator for &'a SharedMap<K, V> {
    type Item = (&'a K, &'a V);
    type IntoIter = Iter<'a, K, V>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

/// The entries of a [`SharedMap`].
#[derive(Clone)]
pub struct Iter<'a, K, V> {
    entries: slice::Iter<'a, (K, V)>,
    leaves: slice::Iter<'a, Leaf<K, V>>,
}

impl<'a, K, V> Iterator for Iter<'a, K, V> {
    type Item = (&'a K, &'a V);

    fn next(&mut self) -> Option<Self::Item> {
        if self.entries.as_slice().is_empty() {
            self.entries = self.leaves.next()?.iter();
        }
        self.entries.next().map(|entry| (&entry.0, &entry.1))
    }
}

/// The keys of a [`SharedMap`].
#[derive(Clone)]
pub struct Keys<'a, K, V>(Iter<'a, K, V>);

impl<'a, K, V> Iterator for Keys<'a, K, V> {
    type Item = &'a K;

    fn next(&mut self) -> Option<&'a K> {
        self.0.next().map(|(key, _)| key)
    }
}

/// The values of a [`SharedMap`].
#[derive(Clone)]
pub struct Values<'a, K, V>(Iter<'a, K, V>);

impl<'a, K, V> Iterator for Values<'a, K, V> {
    type Item = &'a V;

    fn next(&mut self) -> Option<&'a V> {
        self.0.next().map(|(_, value)| value)
    }
}

#[cfg(test)]
mod tests;
