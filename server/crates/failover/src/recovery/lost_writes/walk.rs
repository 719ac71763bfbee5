//! Pages through the lost writes of one index on all nodes, in the order of their ids.

use super::entry::{Counts, Entry, Key, Mark, merge};
use super::files::{ListEntries, ReadWrites};
use super::nodes::Nodes;
use crate::peers::replay::LostWrite;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_common::NodeId;
use tandem_common::env::clock;

/// How many entries a node lists at a time, and the most in a page.
pub(super) const ENTRIES_MAX: usize = 1_000;
/// A page ends with the line that takes it beyond this size.
const PAGE_BYTES: usize = 4 << 20;
/// A page ends after this time, even if all entries so far were skipped.
const SKIP_LIMIT: Duration = Duration::from_secs(10);

/// Where a further request goes on. Clients treat it as opaque.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Cursor {
    pub(super) index: String,
    after: Option<Key>,
}

pub(super) struct Walk {
    pub(super) index: String,
    ids: Vec<String>,
    after: Option<Key>,
    pub(super) is_done: bool,
}

impl Walk {
    /// Walks the documents with these ids, or all if there are none. A cursor of another index is
    /// ignored.
    pub(super) fn new(index: &str, ids: &[String], cursor: Option<&Cursor>) -> Self {
        let mut ids = ids.to_vec();
        ids.sort_unstable();
        ids.dedup();
        let after = cursor
            .filter(|cursor| cursor.index == index)
            .and_then(|cursor| cursor.after.clone());
        Self {
            index: index.to_owned(),
            ids,
            after,
            is_done: false,
        }
    }

    pub(super) fn cursor(&self) -> Option<Cursor> {
        (!self.is_done).then(|| Cursor {
            index: self.index.clone(),
            after: self.after.clone(),
        })
    }

    /// Counts what is left.
    pub(super) async fn count(mut self, nodes: &mut Nodes<'_>) -> Counts {
        let mut counts = Counts::default();
        while !self.is_done {
            self.entries(nodes, ENTRIES_MAX, Mark::Replayed)
                .await
                .iter()
                .for_each(|entry| counts.count(entry.mark));
        }
        counts
    }

    /// Returns the next entries whose mark is at most `highest`.
    pub(super) async fn entries(
        &mut self,
        nodes: &mut Nodes<'_>,
        size: usize,
        highest: Mark,
    ) -> Vec<Entry> {
        let mut page = Vec::new();
        let mut bytes = 0;
        let deadline = clock::now() + SKIP_LIMIT;
        while !self.is_done && clock::now() < deadline {
            let request = ListEntries(
                self.index.clone(),
                self.ids.clone(),
                self.after.clone(),
                ENTRIES_MAX,
            );
            let listed = merge(
                nodes.ask_all(request).await.into_iter().flatten().collect(),
                ENTRIES_MAX,
            );
            let is_last = listed.len() < ENTRIES_MAX;
            for entry in listed {
                let is_wanted = entry.mark <= highest;
                if is_wanted && (page.len() >= size || bytes >= PAGE_BYTES) {
                    return page;
                }
                self.after = Some(entry.key.clone());
                if is_wanted {
                    bytes += entry.place.length;
                    page.push(entry);
                }
            }
            self.is_done = is_last;
        }
        page
    }

    /// As [`Self::entries`], each with its write. If a node fails in between, the page is made
    /// again without it.
    pub(super) async fn writes(
        &mut self,
        nodes: &mut Nodes<'_>,
        size: usize,
        highest: Mark,
    ) -> Vec<(Entry, LostWrite)> {
        let start = self.after.clone();
        'page: loop {
            let mut by_node: BTreeMap<NodeId, Vec<Entry>> = BTreeMap::new();
            for entry in self.entries(nodes, size, highest).await {
                by_node.entry(entry.node.clone()).or_default().push(entry);
            }
            let mut page: Vec<(Entry, LostWrite)> = Vec::new();
            for (node, entries) in by_node {
                let Some(writes) = nodes
                    .ask_one(&node, ReadWrites(self.index.clone(), entries.clone()))
                    .await
                else {
                    (self.after, self.is_done) = (start.clone(), false);
                    continue 'page;
                };
                page.extend(entries.into_iter().zip(writes));
            }
            page.sort_by(|one, other| one.0.key.cmp(&other.0.key));
            return page;
        }
    }
}
