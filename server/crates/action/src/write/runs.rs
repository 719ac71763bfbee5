//! Divides the items of a shard bulk into runs. A run is sequenced together, and waits for one
//! translog sync.
//!
//! The items of a run that have the id of an update form a [chain](super::chains). Where a chain
//! breaks, the rest of the run was planned in vain. So runs get shorter after a break and longer
//! without one, which keeps the work linear in the number of items.

use super::DocumentAction;
use super::shard_bulk::ShardItem;
use std::collections::{HashMap, HashSet, VecDeque};

/// The most items that a run has from its first chained one on.
const LOOKAHEAD_MAX: usize = 1_024;

/// An item that has no outcome yet.
pub(super) struct PendingItem {
    /// Its position in the request.
    pub(super) position: usize,
    pub(super) item: ShardItem,
    /// How often it has met a version conflict.
    pub(super) conflicts: u32,
}

impl PendingItem {
    fn is_update(&self) -> bool {
        matches!(self.item.action, DocumentAction::Update(_))
    }

    /// Whether `retry_on_conflict` allows another attempt.
    pub(super) fn may_retry(&self) -> bool {
        matches!(&self.item.action, DocumentAction::Update(body) if self.conflicts < body.retry_on_conflict)
    }
}

/// The items that are sequenced together.
#[derive(Default)]
pub(super) struct Run {
    /// The items of the documents that the run does not update, which need not be read.
    pub(super) plain: Vec<PendingItem>,
    /// The items of each other document, in order.
    pub(super) chains: Vec<Vec<PendingItem>>,
}

/// The pending items, in the order of the request.
pub(super) struct RunQueue {
    items: VecDeque<PendingItem>,
    has_updates: bool,
    lookahead: usize,
    lookahead_max: usize,
}

impl RunQueue {
    pub(super) fn new(items: Vec<(usize, ShardItem)>) -> Self {
        let items: VecDeque<_> = items
            .into_iter()
            .map(|(position, item)| PendingItem {
                position,
                item,
                conflicts: 0,
            })
            .collect();
        Self {
            has_updates: items.iter().any(PendingItem::is_update),
            items,
            lookahead: LOOKAHEAD_MAX,
            lookahead_max: LOOKAHEAD_MAX,
        }
    }

    /// Ends a run at each repeated id, for updates whose result is changed after it was planned.
    pub(super) fn forbid_repeats(&mut self) {
        self.lookahead_max = 0;
    }

    pub(super) fn next_run(&mut self) -> Option<Run> {
        if self.items.is_empty() {
            return None;
        }
        if !self.has_updates {
            return Some(Run {
                plain: std::mem::take(&mut self.items).into(),
                chains: Vec::new(),
            });
        }

        let mut by_document: Vec<Vec<PendingItem>> = Vec::new();
        let documents = self.documents_of_next_run();
        for (pending, document) in self.items.drain(..documents.len()).zip(documents) {
            match by_document.get_mut(document) {
                Some(items) => items.push(pending),
                None => by_document.push(vec![pending]),
            }
        }

        let mut run = Run::default();
        for items in by_document {
            if items.iter().any(PendingItem::is_update) {
                run.chains.push(items);
            } else {
                run.plain.extend(items);
            }
        }
        Some(run)
    }

    /// Returns the number of each item's document. Documents are numbered as they first occur.
    fn documents_of_next_run(&self) -> Vec<usize> {
        let mut seen: HashMap<&str, (usize, bool)> = HashMap::new();
        let mut documents = Vec::new();
        let mut end = usize::MAX;

        for pending in &self.items {
            let next = seen.len();
            let (document, has_update) = seen.entry(&pending.item.id).or_insert((next, false));
            *has_update |= pending.is_update();

            if *document < next && *has_update {
                end = end.min(documents.len() + self.lookahead.min(self.lookahead_max));
            }
            if documents.len() >= end {
                break;
            }

            documents.push(*document);
        }
        documents
    }

    /// Removes the items, and returns their positions.
    pub(super) fn abandon(&mut self) -> Vec<usize> {
        self.items
            .drain(..)
            .map(|pending| pending.position)
            .collect()
    }

    /// Ends a run, and puts the items that it left without an outcome first in the queue.
    pub(super) fn end_run(&mut self, mut unsettled: Vec<PendingItem>) {
        self.lookahead = if unsettled.is_empty() {
            LOOKAHEAD_MAX.min(self.lookahead * 2 + 1)
        } else {
            self.lookahead / 4
        };
        unsettled.sort_unstable_by_key(|pending| pending.position);
        for pending in unsettled.into_iter().rev() {
            self.items.push_front(pending);
        }
    }
}

/// Returns the ids of the documents that have several items.
pub(super) fn repeated_documents(items: &[(usize, ShardItem)]) -> HashSet<String> {
    let mut seen: HashSet<&str> = HashSet::new();
    let mut repeated = HashSet::new();
    for (_, item) in items {
        if !item.generated && !seen.insert(&item.id) {
            repeated.insert(item.id.clone());
        }
    }
    repeated
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::write::UpdateBody;
    use tandem_shard::Condition;

    fn updates_of_one_document(count: usize) -> RunQueue {
        let action = DocumentAction::Update(UpdateBody {
            body: "{}".into(),
            retry_on_conflict: 0,
            source_filter: None,
        });
        let item = ShardItem {
            id: "1".to_owned(),
            generated: false,
            action,
            routing: None,
            condition: Condition::None,
        };
        RunQueue::new(std::iter::repeat_n(item, count).enumerate().collect())
    }

    #[test]
    fn the_updates_of_one_counter_share_a_run() {
        let mut queue = updates_of_one_document(500);
        assert_eq!(queue.next_run().unwrap().chains[0].len(), 500);
        assert!(queue.next_run().is_none());
    }

    #[test]
    fn chains_that_always_break_keep_their_order_and_take_linear_work() {
        let mut queue = updates_of_one_document(2_000);
        let mut planned = 0;
        for position in 0..2_000 {
            let mut chain = queue.next_run().unwrap().chains.remove(0);
            planned += chain.len();
            assert_eq!(chain.remove(0).position, position);
            queue.end_run(chain);
        }
        assert!(queue.next_run().is_none() && planned < 6_000, "{planned}");
    }
}
