//! Breaks ties between equal scores as OpenSearch does.
//!
//! OpenSearch sorts significant terms by score alone. The order of ties, and so which of them are
//! cut off, results from the iteration order of a Java `HashMap` and from Lucene's `PriorityQueue`.
//! Both are reproduced here.

use tandem_common::hash::java_hash;

/// The slot of a string in a Java `HashMap` of this capacity.
fn slot(name: &str, slots: usize) -> usize {
    let hash = java_hash(name).cast_unsigned();
    (hash ^ hash >> 16) as usize & (slots - 1)
}

/// Sorts items into the iteration order of a Java `HashMap` with their names as keys.
pub(super) fn map_order<T>(items: &mut [T], name: impl Fn(&T) -> &str) {
    let mut slots = 16_usize;
    // The load factor is 0.75.
    while items.len() > slots / 4 * 3 {
        slots *= 2;
    }
    items.sort_by_cached_key(|item| slot(name(item), slots));
}

/// The top items by score, the highest first.
pub(super) fn best_first<T>(
    items: impl IntoIterator<Item = (f64, T)>,
    size: usize,
) -> Vec<(f64, T)> {
    let mut queue = Queue(Vec::new());
    for item in items {
        if queue.0.len() < size {
            queue.0.push(item);
            queue.rise();
        } else if let Some(worst) = queue.0.first_mut().filter(|worst| worst.0 < item.0) {
            *worst = item;
            queue.sink();
        }
    }
    let mut sorted = Vec::with_capacity(queue.0.len());
    while !queue.0.is_empty() {
        sorted.push(queue.0.swap_remove(0));
        queue.sink();
    }
    sorted.reverse();
    sorted
}

/// A binary heap with the lowest score on top.
struct Queue<T>(Vec<(f64, T)>);

impl<T> Queue<T> {
    fn is_worse(&self, a: usize, b: usize) -> bool {
        self.0
            .get(a)
            .zip(self.0.get(b))
            .is_some_and(|(a, b)| a.0 < b.0)
    }

    /// Moves the last item up.
    fn rise(&mut self) {
        let mut at = self.0.len().saturating_sub(1);
        while at > 0 && self.is_worse(at, (at - 1) / 2) {
            self.0.swap(at, (at - 1) / 2);
            at = (at - 1) / 2;
        }
    }

    /// Moves the first item down.
    fn sink(&mut self) {
        let mut at = 0;
        loop {
            let left = 2 * at + 1;
            let right = 2 * at + 2;
            let worse = if self.is_worse(right, left) {
                right
            } else {
                left
            };
            if !self.is_worse(worse, at) {
                return;
            }
            self.0.swap(at, worse);
            at = worse;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Ranks the names as a shard and then the coordinating node would.
    fn ranked(names: &[&'static str], size: usize) -> Vec<&'static str> {
        let found = best_first(names.iter().map(|name| (1.0, *name)), 50);
        let mut all: Vec<(f64, &str)> = found;
        map_order(&mut all, |(_, name)| *name);
        best_first(all, size)
            .into_iter()
            .map(|(_, name)| name)
            .collect()
    }

    #[test]
    fn ties_are_ordered_as_in_opensearch() {
        assert_eq!(
            ranked(&["blue", "green", "odd", "rare", "red"], 10),
            ["green", "blue", "rare", "odd", "red"]
        );
        assert_eq!(
            ranked(&["blue", "green", "odd", "rare"], 10),
            ["blue", "rare", "odd", "green"]
        );
        let numbers = ["2", "3", "4", "5", "6", "7", "8", "9", "10", "11"];
        assert_eq!(ranked(&numbers, 1), ["11"]);
        assert_eq!(ranked(&numbers, 3), ["2", "3", "11"]);
        assert_eq!(ranked(&numbers, 5), ["2", "3", "4", "5", "11"]);
    }

    #[test]
    fn the_highest_scores_come_first() {
        let scores = [0.5, 3.0, 1.0, 2.0, 0.1, 2.5];
        let best = best_first(
            (0..)
                .zip(scores)
                .map(|(at, score): (usize, f64)| (score, at)),
            3,
        );
        assert_eq!(best, [(3.0, 1), (2.5, 5), (2.0, 3)]);
    }
}
