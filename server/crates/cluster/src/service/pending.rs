//! The pending cluster state changes of this node, for `_cluster/pending_tasks`.

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use tandem_common::env::clock;
use tandem_state::command::Command;

/// A change that is queued or being committed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingChange {
    /// Its insertion order.
    pub order: u64,
    /// Its source, in OpenSearch's wording.
    pub source: String,
    /// Its priority, by OpenSearch's name.
    pub priority: String,
    /// Whether it is being committed.
    pub executing: bool,
    /// How long it has waited, in milliseconds.
    pub in_queue_millis: u64,
}

/// The pending changes of this node, in insertion order.
#[derive(Default)]
pub(super) struct PendingChanges {
    next: AtomicU64,
    waiting: Mutex<BTreeMap<u64, (PendingChange, clock::Instant)>>,
}

impl PendingChanges {
    pub(super) fn add(&self, command: &Command) -> u64 {
        let order = self.next.fetch_add(1, Ordering::Relaxed);
        let (priority, source) = command.source();
        let change = PendingChange {
            order,
            source,
            priority: priority.to_owned(),
            executing: false,
            in_queue_millis: 0,
        };
        self.waiting.lock().insert(order, (change, clock::now()));
        order
    }

    pub(super) fn begin(&self, orders: &[u64]) {
        let mut waiting = self.waiting.lock();
        for order in orders {
            if let Some((change, _)) = waiting.get_mut(order) {
                change.executing = true;
            }
        }
    }

    pub(super) fn end(&self, orders: &[u64]) {
        let mut waiting = self.waiting.lock();
        orders.iter().for_each(|order| drop(waiting.remove(order)));
    }

    pub(super) fn list(&self) -> Vec<PendingChange> {
        let now = clock::now();
        let waiting = self.waiting.lock();
        let millis = |since: clock::Instant| {
            u64::try_from(now.saturating_duration_since(since).as_millis()).unwrap_or(u64::MAX)
        };
        waiting
            .values()
            .map(|(change, since)| PendingChange {
                in_queue_millis: millis(*since),
                ..change.clone()
            })
            .collect()
    }
}
