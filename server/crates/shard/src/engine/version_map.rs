//! The live version map: the last operation on each document whose change is not yet refreshed.
//!
//! An entry is kept for one extra refresh, so that an index lookup made just before a refresh is
//! still valid after it. Deletes are kept as *tombstones* for a while, so that a document that is
//! soon indexed again continues its version numbers.

use std::collections::hash_map::Entry;
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::Instant;
use tandem_common::{PrimaryTerm, SeqNo};

/// The maximum number of tombstones, regardless of their age.
const TOMBSTONES_MAX: usize = 200_000;

/// The last operation on a document.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Version {
    pub(crate) seq_no: SeqNo,
    pub(crate) op_term: PrimaryTerm,
    pub(crate) version: i64,
    /// Whether the operation is a delete.
    pub(crate) deleted: bool,
}

/// Maps document ids to their last operation. Pure: the time is passed in.
#[derive(Debug, Default)]
pub(crate) struct VersionMap {
    recent: HashMap<Arc<str>, Version, foldhash::fast::RandomState>,
    order: VecDeque<(SeqNo, Arc<str>)>,
    tombstones: HashMap<Arc<str>, Version, foldhash::fast::RandomState>,
    tombstone_order: VecDeque<(Instant, SeqNo, Arc<str>)>,
    pruned: Option<SeqNo>,
}

impl VersionMap {
    /// Returns the last operation on `id`, if it is recent or has a tombstone.
    pub(crate) fn get(&self, id: &str) -> Option<Version> {
        self.recent
            .get(id)
            .or_else(|| self.tombstones.get(id))
            .copied()
    }

    /// Records an operation. Operations must arrive in translog order.
    pub(crate) fn put(&mut self, id: &str, version: Version) {
        let id: Arc<str> = id.into();
        if !self.tombstones.is_empty() {
            self.tombstones.remove(&id);
        }
        self.order.push_back((version.seq_no, id.clone()));
        self.recent.insert(id, version);
    }

    /// Removes the entries at or below `refreshed`. Deletes become tombstones that age from `now`.
    pub(crate) fn prune(&mut self, refreshed: SeqNo, now: Instant) {
        self.pruned = self.pruned.max(Some(refreshed));
        while let Some((seq_no, _)) = self.order.front()
            && *seq_no <= refreshed
        {
            let Some((seq_no, id)) = self.order.pop_front() else {
                break;
            };
            if let Entry::Occupied(entry) = self.recent.entry(id)
                && entry.get().seq_no == seq_no
            {
                let (id, version) = entry.remove_entry();
                if version.deleted {
                    self.tombstone_order.push_back((now, seq_no, id.clone()));
                    self.tombstones.insert(id, version);
                }
            }
        }
        if self.order.is_empty() {
            self.order.shrink_to(64);
            self.recent.shrink_to(64);
        }
    }

    /// Rolls back after the translog was truncated above `last`. `documents` maps each affected id
    /// to its last operation still in the translog, if any.
    pub(crate) fn undo(
        &mut self,
        last: SeqNo,
        documents: &HashMap<String, Option<Version>>,
        now: Instant,
    ) {
        while self.order.back().is_some_and(|(seq_no, _)| *seq_no > last) {
            self.order.pop_back();
        }
        for (id, before) in documents {
            let id: Arc<str> = id.as_str().into();
            self.recent.remove(&id);
            match before {
                // Its entry in `order` still exists.
                Some(before) if self.pruned.is_none_or(|pruned| before.seq_no > pruned) => {
                    self.recent.insert(id, *before);
                }
                Some(before) if before.deleted => {
                    self.tombstone_order
                        .push_back((now, before.seq_no, id.clone()));
                    self.tombstones.insert(id, *before);
                }
                _ => {}
            }
        }
    }

    /// Removes the tombstones older than `age`, and the oldest ones beyond `TOMBSTONES_MAX`.
    pub(crate) fn expire(&mut self, now: Instant, age: Duration) {
        while let Some((since, _, _)) = self.tombstone_order.front()
            && (now.saturating_duration_since(*since) > age
                || self.tombstone_order.len() > TOMBSTONES_MAX)
        {
            let Some((_, seq_no, id)) = self.tombstone_order.pop_front() else {
                break;
            };
            if self
                .tombstones
                .get(&id)
                .is_some_and(|version| version.seq_no == seq_no)
            {
                self.tombstones.remove(&id);
            }
        }
        if self.tombstone_order.is_empty() {
            self.tombstones.shrink_to(0);
            self.tombstone_order.shrink_to(0);
        }
    }

    /// Adds a tombstone received from another copy. The map must have no newer operation on the
    /// document.
    pub(crate) fn remember(&mut self, id: &str, version: Version, now: Instant) {
        let id: Arc<str> = id.into();
        self.tombstone_order
            .push_back((now, version.seq_no, id.clone()));
        self.tombstones.insert(id, version);
    }

    /// Returns the known deletes up to `checkpoint`, unordered.
    pub(crate) fn deletions(&self, checkpoint: SeqNo) -> impl Iterator<Item = (&str, Version)> {
        let all = self.recent.iter().chain(&self.tombstones);
        all.filter(move |(_, version)| version.deleted && version.seq_no <= checkpoint)
            .map(|(id, version)| (&**id, *version))
    }

    /// Returns when the newest tombstone expires. Adds 1 ms, because a tombstone must be strictly
    /// older than `age`.
    pub(crate) fn expires_at(&self, age: Duration) -> Option<Instant> {
        self.tombstone_order
            .back()
            .map(|(since, _, _)| *since + age + Duration::from_millis(1))
    }

    /// Whether a lookup in a searcher at `checkpoint` is still valid for an id that is not in the
    /// map.
    pub(crate) fn lookup_holds(&self, checkpoint: SeqNo) -> bool {
        self.pruned.is_none_or(|pruned| checkpoint >= pruned)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::env::clock;

    fn version(seq_no: i64, deleted: bool) -> Version {
        Version {
            seq_no: SeqNo(seq_no),
            op_term: PrimaryTerm(1),
            version: seq_no + 1,
            deleted,
        }
    }

    #[test]
    fn a_refreshed_entry_is_pruned_unless_it_was_overwritten() {
        let now = clock::now();
        let mut map = VersionMap::default();
        map.put("a", version(0, false));
        map.put("b", version(1, false));
        map.put("a", version(2, false));
        map.prune(SeqNo(1), now);
        assert_eq!(map.get("a"), Some(version(2, false)));
        assert_eq!(map.get("b"), None);
        map.prune(SeqNo(2), now);
        assert_eq!(map.get("a"), None);
    }

    #[test]
    fn a_tombstone_is_kept_until_it_expires_or_the_document_is_indexed_again() {
        let start = clock::now();
        let minute = Duration::from_secs(60);
        let mut map = VersionMap::default();
        map.put("a", version(0, true));
        map.put("b", version(1, true));
        map.prune(SeqNo(1), start);
        map.expire(start + minute, minute);
        assert_eq!(map.get("a"), Some(version(0, true)));
        map.put("b", version(2, false));
        map.prune(SeqNo(2), start);
        assert_eq!(map.get("b"), None);
        map.expire(start + minute * 2, minute);
        assert_eq!(map.get("a"), None);
    }

    #[test]
    fn undo_restores_the_previous_versions() {
        let now = clock::now();
        let mut map = VersionMap::default();
        map.put("refreshed", version(0, false));
        map.put("deleted", version(1, true));
        map.prune(SeqNo(1), now);
        map.put("pending", version(2, false));
        for (seq_no, id) in (3..).zip(["refreshed", "deleted", "pending", "new"]) {
            map.put(id, version(seq_no, true));
        }
        let undone = [
            ("refreshed", Some(version(0, false))),
            ("deleted", Some(version(1, true))),
            ("pending", Some(version(2, false))),
            ("new", None),
        ];
        map.undo(
            SeqNo(2),
            &undone.map(|(id, before)| (id.to_owned(), before)).into(),
            now,
        );
        assert_eq!(map.get("refreshed"), None, "the index knows it");
        assert_eq!(map.get("deleted"), Some(version(1, true)));
        assert_eq!(map.get("pending"), Some(version(2, false)));
        assert_eq!(map.get("new"), None);
        map.prune(SeqNo(2), now);
        assert_eq!(
            map.get("pending"),
            None,
            "and what came back is forgotten in its turn"
        );
    }

    #[test]
    fn a_lookup_from_before_the_last_prune_is_invalid() {
        let mut map = VersionMap::default();
        assert!(map.lookup_holds(SeqNo::NONE));
        map.put("a", version(0, false));
        map.prune(SeqNo(0), clock::now());
        assert!(!map.lookup_holds(SeqNo::NONE));
        assert!(map.lookup_holds(SeqNo(0)));
    }
}
