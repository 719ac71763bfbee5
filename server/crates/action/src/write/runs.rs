//! Divides the items of a shard bulk into runs. A run is sequenced together, and waits for one translog sync.
//!
//! The items of a run that have the id of an update form a [chain](super::chains). Where a chain breaks, its rest was planned in vain. So
//! chains get shorter after a break and longer without one, which keeps the work linear in the number of items.

use super::DocumentAction;
use super::shard_bulk::ShardItem;
use std::collections::{HashMap, VecDeque};
use tandem_shard::Condition;

/// The bounds of the limit on the length of a chain.
const CHAIN_LIMIT_MIN: usize = 2;
const CHAIN_LIMIT_MAX: usize = 1_024;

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

    fn is_conditional(&self) -> bool {
        self.item.condition != Condition::None || matches!(self.item.action, DocumentAction::Create { .. })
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

/// What a run has of one document so far.
#[derive(Default)]
struct DocumentItems {
    number: usize,
    count: usize,
    has_update: bool,
    /// Whether an item after the first has a condition.
    has_later_condition: bool,
}

/// The pending items, in the order of the request.
pub(super) struct RunQueue {
    items: VecDeque<PendingItem>,
    has_updates: bool,
    chain_limit: usize,
    chain_limit_max: usize,
}

impl RunQueue {
    pub(super) fn new(items: Vec<(usize, ShardItem)>) -> Self {
        let items: VecDeque<_> = items.into_iter().map(|(position, item)| PendingItem { position, item, conflicts: 0 }).collect();
        Self {
            has_updates: items.iter().any(PendingItem::is_update),
            items,
            chain_limit: CHAIN_LIMIT_MAX,
            chain_limit_max: CHAIN_LIMIT_MAX,
        }
    }

    /// Ends a run at each repeated id, for updates whose result is changed after it was planned.
    pub(super) fn forbid_repeats(&mut self) {
        self.chain_limit_max = 1;
    }

    pub(super) fn next_run(&mut self) -> Option<Run> {
        if self.items.is_empty() {
            return None;
        }
        if !self.has_updates {
            return Some(Run { plain: std::mem::take(&mut self.items).into(), chains: Vec::new() });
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
        let mut seen: HashMap<&str, DocumentItems> = HashMap::new();
        let mut documents = Vec::new();
        for pending in &self.items {
            let next = seen.len();
            let document = seen.entry(&pending.item.id).or_insert(DocumentItems { number: next, ..DocumentItems::default() });
            document.has_update |= pending.is_update();
            document.has_later_condition |= document.count > 0 && pending.is_conditional();
            // The rest of a broken chain is sequenced after later items of other documents, so a likely break ends the run instead.
            let is_likely_to_break = document.has_update && document.has_later_condition;
            if is_likely_to_break || document.count >= self.chain_limit.min(self.chain_limit_max) {
                break;
            }
            document.count += 1;
            documents.push(document.number);
        }
        documents
    }

    /// Ends a run, and puts the items that it left without an outcome first in the queue.
    pub(super) fn end_run(&mut self, mut unsettled: Vec<PendingItem>) {
        let limit = if unsettled.is_empty() { self.chain_limit * 2 } else { self.chain_limit / 4 };
        self.chain_limit = limit.clamp(CHAIN_LIMIT_MIN, CHAIN_LIMIT_MAX);
        unsettled.sort_unstable_by_key(|pending| pending.position);
        for pending in unsettled.into_iter().rev() {
            self.items.push_front(pending);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::write::UpdateBody;

    fn updates_of_one_document(count: usize) -> RunQueue {
        let action = DocumentAction::Update(UpdateBody { body: "{}".into(), retry_on_conflict: 0, source_filter: None });
        let item = ShardItem { id: "1".to_owned(), generated: false, action, routing: None, condition: Condition::None };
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
