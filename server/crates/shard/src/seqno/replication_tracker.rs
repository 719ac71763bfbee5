//! Tracks the local checkpoints of a shard's copies on its primary.
//!
//! The global checkpoint is the lowest local checkpoint among the in-sync copies, so everything up
//! to it is durable on all of them. A new copy is *tracked* first. Once it is marked in sync, the
//! global checkpoint does not advance until that copy has caught up. Until the tracker is activated
//! as the primary's, it only stores the global checkpoint that it receives.
//!
//! A *ceiling* (set on a delayed follower) or a temporary *hold* caps the global checkpoint. The
//! *confirmed checkpoint* is the value that the global checkpoint would have without these caps.

use std::collections::BTreeMap;
use tandem_common::SeqNo;

/// The state of one copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct CopyState {
    local_checkpoint: SeqNo,
    in_sync: bool,
}

/// The copies of one shard, by allocation id. Pure.
#[derive(Clone, Debug)]
pub struct ReplicationTracker {
    copies: BTreeMap<String, CopyState>,
    global_checkpoint: SeqNo,
    confirmed: SeqNo,
    ceiling: Option<SeqNo>,
    /// The sequence numbers of the active holds. Several may be equal.
    holds: Vec<SeqNo>,
    /// The local checkpoint at activation, if a ceiling was set then. An earlier primary may have
    /// confirmed everything up to here.
    inherited: SeqNo,
    active: bool,
}

impl ReplicationTracker {
    /// Creates an inactive tracker with no copies and the last known global checkpoint.
    pub fn new(global_checkpoint: SeqNo) -> Self {
        Self {
            copies: BTreeMap::new(),
            global_checkpoint,
            confirmed: global_checkpoint,
            ceiling: None,
            holds: Vec::new(),
            inherited: SeqNo::NONE,
            active: false,
        }
    }

    /// Enters primary mode, with `own` as the primary and `others` as the other in-sync copies.
    /// Their checkpoints start as unknown: values recorded under another primary are discarded.
    pub fn activate<'a>(&mut self, own: &str, others: impl IntoIterator<Item = &'a str>) -> SeqNo {
        self.copies.retain(|name, _| name == own);
        self.inherited = match self.copies.get(own) {
            Some(state) if self.ceiling.is_some() => state.local_checkpoint,
            _ => SeqNo::NONE,
        };
        self.active = true;
        self.expect(others)
    }

    /// Adds these copies to the in-sync set. The checkpoint of a new one is unknown.
    pub fn expect<'a>(&mut self, others: impl IntoIterator<Item = &'a str>) -> SeqNo {
        for other in others {
            self.copies
                .entry(other.to_owned())
                .or_insert(CopyState {
                    local_checkpoint: SeqNo::NONE,
                    in_sync: true,
                })
                .in_sync = true;
        }
        self.recompute()
    }

    /// Whether this copy is the primary, and so computes the global checkpoint.
    pub fn is_active(&self) -> bool {
        self.active
    }

    /// Stops advancing the global checkpoint, because another copy is now the primary.
    pub fn deactivate(&mut self) {
        self.active = false;
    }

    /// Records the global checkpoint received from the primary.
    pub fn learn(&mut self, global_checkpoint: SeqNo) {
        if !self.active {
            self.confirmed = self.confirmed.max(global_checkpoint);
            self.recompute();
        }
    }

    /// Sets or removes the ceiling. A global checkpoint that is already above it is not lowered.
    pub fn set_ceiling(&mut self, ceiling: Option<SeqNo>) {
        self.ceiling = ceiling;
        self.recompute();
    }

    /// Caps the global checkpoint at the value that it would have now without other holds, and
    /// returns that value. Overlapping holds therefore do not add up to a longer one.
    pub fn hold(&mut self) -> SeqNo {
        let held_at = self
            .ceiling
            .map_or(self.confirmed, |ceiling| ceiling.min(self.confirmed))
            .max(self.global_checkpoint);
        self.holds.push(held_at);
        held_at
    }

    /// Releases one hold at `held_at`.
    pub fn release(&mut self, held_at: SeqNo) {
        if let Some(position) = self.holds.iter().position(|held| *held == held_at) {
            self.holds.swap_remove(position);
        }
        self.recompute();
    }

    /// Lowers the confirmed checkpoint to `last`, so that the global checkpoint cannot advance into
    /// operations that are being truncated.
    pub fn unconfirm_above(&mut self, last: SeqNo) {
        self.confirmed = self.confirmed.min(last).max(self.global_checkpoint);
    }

    /// Records that the translog of `copy` was truncated above `last`, which is never below the
    /// global checkpoint.
    pub fn cut(&mut self, copy: &str, last: SeqNo) {
        debug_assert!(
            last >= self.global_checkpoint,
            "what is committed is never undone"
        );
        if let Some(state) = self.copies.get_mut(copy) {
            state.local_checkpoint = state.local_checkpoint.min(last);
        }
    }

    /// Tracks a copy that is not in sync yet. The checkpoint of a known copy is overwritten, even
    /// with a lower one.
    pub fn track(&mut self, copy: &str, local_checkpoint: SeqNo) {
        let state = CopyState {
            local_checkpoint,
            in_sync: false,
        };
        self.copies
            .entry(copy.to_owned())
            .or_insert(state)
            .local_checkpoint = local_checkpoint;
        self.recompute();
    }

    /// Marks `copy` as in sync. Returns whether it is tracked.
    pub fn mark_in_sync(&mut self, copy: &str) -> bool {
        let known = self
            .copies
            .get_mut(copy)
            .map(|state| state.in_sync = true)
            .is_some();
        self.recompute();
        known
    }

    /// Removes `copy` from the in-sync set but keeps tracking it. The last in-sync copy is never
    /// removed.
    pub fn unmark(&mut self, copy: &str) {
        let others_in_sync = self
            .copies
            .iter()
            .any(|(name, state)| name != copy && state.in_sync);
        if others_in_sync && let Some(state) = self.copies.get_mut(copy) {
            state.in_sync = false;
        }
        self.recompute();
    }

    /// Whether `copy` is in sync.
    pub fn is_in_sync(&self, copy: &str) -> bool {
        self.copies.get(copy).is_some_and(|state| state.in_sync)
    }

    /// Whether `copy` is in sync and has every operation that may have been confirmed.
    pub fn has_caught_up(&self, copy: &str) -> bool {
        let caught_up = |state: &CopyState| {
            state.in_sync && state.local_checkpoint >= self.confirmed.max(self.inherited)
        };
        self.active && self.copies.get(copy).is_some_and(caught_up)
    }

    /// Whether `copy` has made everything up to `seq_no` durable.
    pub fn has_reached(&self, copy: &str, seq_no: SeqNo) -> bool {
        self.copies
            .get(copy)
            .is_some_and(|state| state.local_checkpoint >= seq_no)
    }

    /// The lowest local checkpoint of the in-sync copies other than `own`. It falls when a lagging
    /// copy is marked in sync.
    pub fn others_checkpoint(&self, own: &str) -> SeqNo {
        if !self.active {
            return SeqNo::NONE;
        }
        let others = self
            .copies
            .iter()
            .filter(|(name, state)| *name != own && state.in_sync);
        others
            .map(|(_, state)| state.local_checkpoint)
            .min()
            .unwrap_or(SeqNo(i64::MAX))
    }

    /// The lowest operation that a tracked copy still needs before it is in sync. In-sync copies
    /// have everything up to the global checkpoint.
    pub fn lowest_needed(&self) -> Option<SeqNo> {
        let joining = self
            .copies
            .values()
            .filter(|state| self.active && !state.in_sync);
        joining.map(|state| state.local_checkpoint.next()).min()
    }

    /// Records that `copy` has made everything up to `local_checkpoint` durable. Returns the global
    /// checkpoint.
    pub fn update_local_checkpoint(&mut self, copy: &str, local_checkpoint: SeqNo) -> SeqNo {
        if let Some(state) = self.copies.get_mut(copy) {
            state.local_checkpoint = state.local_checkpoint.max(local_checkpoint);
        }
        self.recompute()
    }

    /// Stops tracking `copy`, unless it is the last in-sync copy. Returns the global checkpoint.
    pub fn remove(&mut self, copy: &str) -> SeqNo {
        let others_in_sync = self
            .copies
            .iter()
            .any(|(name, state)| name != copy && state.in_sync);
        let counts = self.copies.get(copy).is_some_and(|state| state.in_sync);
        if !counts || others_in_sync {
            self.copies.remove(copy);
        }
        self.recompute()
    }

    /// The names of the in-sync copies.
    pub fn in_sync(&self) -> impl Iterator<Item = &str> {
        self.copies
            .iter()
            .filter(|(_, state)| state.in_sync)
            .map(|(name, _)| name.as_str())
    }

    /// Everything up to here is durable on every in-sync copy. Never decreases.
    pub fn global_checkpoint(&self) -> SeqNo {
        self.global_checkpoint
    }

    /// Everything up to here is durable on every in-sync copy. Ignores the ceiling and the holds.
    pub fn confirmed_checkpoint(&self) -> SeqNo {
        self.confirmed
    }

    fn recompute(&mut self) -> SeqNo {
        let lowest = self
            .copies
            .values()
            .filter(|state| state.in_sync)
            .map(|state| state.local_checkpoint)
            .min();
        if let (true, Some(lowest)) = (self.active, lowest) {
            self.confirmed = self.confirmed.max(lowest);
        }
        let allowed = self
            .ceiling
            .iter()
            .chain(&self.holds)
            .fold(self.confirmed, |allowed, limit| allowed.min(*limit));
        self.global_checkpoint = self.global_checkpoint.max(allowed);
        self.global_checkpoint
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn nothing_moves_before_the_primary_is_active() {
        let mut tracker = ReplicationTracker::new(SeqNo(3));
        tracker.track("a", SeqNo(9));
        tracker.mark_in_sync("a");
        assert_eq!(
            (tracker.global_checkpoint(), tracker.others_checkpoint("a")),
            (SeqNo(3), SeqNo::NONE)
        );
        tracker.learn(SeqNo(4));
        tracker.learn(SeqNo(2));
        assert_eq!(tracker.global_checkpoint(), SeqNo(4), "what it was told");
        assert_eq!(tracker.activate("a", []), SeqNo(9));
        tracker.learn(SeqNo(12));
        assert_eq!(
            tracker.global_checkpoint(),
            SeqNo(9),
            "it decides itself now"
        );
    }

    #[test]
    fn checkpoints_of_other_copies_are_unknown_after_a_promotion() {
        let mut tracker = ReplicationTracker::new(SeqNo(3));
        for (copy, checkpoint) in [("a", 9), ("b", 9), ("stranger", 1)] {
            tracker.track(copy, SeqNo(checkpoint));
            tracker.mark_in_sync(copy);
        }
        assert_eq!(tracker.activate("a", ["b", "c"]), SeqNo(3));
        assert_eq!(tracker.in_sync().collect::<Vec<_>>(), ["a", "b", "c"]);
        tracker.update_local_checkpoint("b", SeqNo(8));
        assert_eq!(
            tracker.global_checkpoint(),
            SeqNo(3),
            "nothing was heard of c"
        );
        tracker.track("c", SeqNo(6));
        assert_eq!(
            (tracker.global_checkpoint(), tracker.others_checkpoint("a")),
            (SeqNo(6), SeqNo(6))
        );
        tracker.track("c", SeqNo(4));
        assert_eq!(
            (tracker.global_checkpoint(), tracker.others_checkpoint("a")),
            (SeqNo(6), SeqNo(4)),
            "it lost something"
        );
        assert!(!tracker.has_caught_up("c") && tracker.has_caught_up("b"));
        assert_eq!(tracker.lowest_needed(), None);
        tracker.unmark("c");
        assert_eq!(tracker.lowest_needed(), Some(SeqNo(5)));
        assert_eq!(
            (tracker.global_checkpoint(), tracker.is_in_sync("c")),
            (SeqNo(8), false)
        );
    }

    #[test]
    fn the_slowest_in_sync_copy_sets_the_global_checkpoint() {
        let mut tracker = ReplicationTracker::new(SeqNo::NONE);
        tracker.track("a", SeqNo::NONE);
        tracker.mark_in_sync("a");
        tracker.activate("a", ["b"]);
        tracker.track("c", SeqNo::NONE);
        tracker.update_local_checkpoint("a", SeqNo(5));
        assert_eq!(tracker.global_checkpoint(), SeqNo::NONE);
        assert_eq!(tracker.update_local_checkpoint("b", SeqNo(2)), SeqNo(2));
        assert!(
            tracker.mark_in_sync("c"),
            "a copy that is behind holds the checkpoint where it is"
        );
        assert_eq!(tracker.update_local_checkpoint("b", SeqNo(5)), SeqNo(2));
        assert_eq!(tracker.remove("c"), SeqNo(5));
    }

    #[test]
    fn truncation_lowers_the_local_checkpoint() {
        let mut tracker = ReplicationTracker::new(SeqNo(3));
        tracker.track("a", SeqNo(9));
        tracker.mark_in_sync("a");
        tracker.cut("a", SeqNo(5));
        assert_eq!(tracker.activate("a", []), SeqNo(5));
        tracker.deactivate();
        assert_eq!(
            tracker.update_local_checkpoint("a", SeqNo(7)),
            SeqNo(5),
            "it stands still"
        );
    }

    #[test]
    fn the_last_in_sync_copy_is_never_removed() {
        let mut tracker = ReplicationTracker::new(SeqNo::NONE);
        tracker.track("a", SeqNo(1));
        tracker.mark_in_sync("a");
        tracker.remove("a");
        assert_eq!(tracker.in_sync().collect::<Vec<_>>(), ["a"]);
    }

    fn alone_at(local_checkpoint: i64, ceiling: Option<i64>) -> ReplicationTracker {
        let mut tracker = ReplicationTracker::new(SeqNo::NONE);
        tracker.set_ceiling(ceiling.map(SeqNo));
        tracker.track("a", SeqNo(local_checkpoint));
        tracker.mark_in_sync("a");
        tracker.activate("a", []);
        tracker
    }

    #[test]
    fn under_a_ceiling_a_joining_copy_needs_everything_that_is_confirmed() {
        let mut tracker = alone_at(9, Some(3));
        assert_eq!(
            (tracker.global_checkpoint(), tracker.confirmed_checkpoint()),
            (SeqNo(3), SeqNo(9))
        );
        tracker.track("b", SeqNo(5));
        tracker.mark_in_sync("b");
        assert!(!tracker.has_caught_up("b"));
        tracker.update_local_checkpoint("b", SeqNo(9));
        assert!(tracker.has_caught_up("b"));
        tracker.set_ceiling(Some(SeqNo(1)));
        assert_eq!(tracker.global_checkpoint(), SeqNo(3), "it never moves back");
        tracker.set_ceiling(None);
        assert_eq!(tracker.global_checkpoint(), SeqNo(9));
    }

    #[test]
    fn overlapping_holds_do_not_add_up() {
        let mut tracker = alone_at(2, None);
        let first = tracker.hold();
        assert_eq!(tracker.update_local_checkpoint("a", SeqNo(5)), SeqNo(2));
        let second = tracker.hold();
        assert_eq!(
            (
                first,
                second,
                tracker.update_local_checkpoint("a", SeqNo(8))
            ),
            (SeqNo(2), SeqNo(5), SeqNo(2))
        );
        tracker.release(first);
        assert_eq!(tracker.global_checkpoint(), SeqNo(5));
        tracker.release(second);
        assert_eq!(tracker.global_checkpoint(), SeqNo(8));
    }

    proptest! {
        #[test]
        fn the_global_checkpoint_never_moves_back(steps in proptest::collection::vec((0u8..5, 0usize..3, -1i64..50), 0..60)) {
            let names = ["a", "b", "c"];
            let mut tracker = ReplicationTracker::new(SeqNo::NONE);
            tracker.track("a", SeqNo::NONE);
            tracker.mark_in_sync("a");
            tracker.activate("a", []);
            let mut before = tracker.global_checkpoint();
            for (kind, copy, value) in steps {
                let copy = names[copy];
                match kind {
                    0 => tracker.track(copy, SeqNo(value)),
                    1 => { tracker.mark_in_sync(copy); }
                    2 => { tracker.update_local_checkpoint(copy, SeqNo(value)); }
                    3 => tracker.unmark(copy),
                    _ => { tracker.remove(copy); }
                }
                prop_assert!(tracker.global_checkpoint() >= before);
                prop_assert!(tracker.in_sync().count() > 0);
                before = tracker.global_checkpoint();
            }
        }
    }
}
