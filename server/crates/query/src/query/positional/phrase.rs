//! Matches a phrase with slop or with alternative terms, as Lucene does.
//!
//! Each slot of the phrase has a cursor on one of its positions in the document. Slots that share a
//! term must use different positions. A slot's position minus its offset in the phrase gives the
//! implied start of the phrase. The phrase matches if the lowest and the highest implied start
//! differ by at most the slop. tantivy's phrase query handles neither repeated terms nor match
//! distances.

use super::operators::List;
use super::source::{Source, Span};
use tandem_common::budget;

pub(super) struct PhraseMatcher {
    offsets: Vec<i64>,
    slop: i64,
    /// For each slot, the next one with the same terms.
    repeats: Vec<Option<usize>>,
    /// The pairs of slots that share only some terms.
    rivals: Vec<(usize, usize)>,
}

impl PhraseMatcher {
    pub(super) fn new(slots: &[Source], offsets: &[usize], slop: u32) -> Self {
        let later = |slot: usize| (slot + 1..slots.len()).inspect(|_| budget::tick());
        let share_some = |one: &Source, other: &Source| {
            one != other
                && one
                    .own_terms()
                    .iter()
                    .any(|term| other.own_terms().contains(term))
        };
        let pairs = (0..slots.len()).flat_map(|slot| later(slot).map(move |other| (slot, other)));
        PhraseMatcher {
            offsets: offsets.iter().map(|offset| *offset as i64).collect(),
            slop: slop.into(),
            repeats: (0..slots.len())
                .map(|slot| later(slot).find(|other| slots[*other] == slots[slot]))
                .collect(),
            rivals: pairs
                .filter(|(slot, other)| share_some(&slots[*slot], &slots[*other]))
                .collect(),
        }
    }

    pub(super) fn find(&self, lists: &mut [List], out: &mut Vec<Span>) {
        if self.slop > 0 {
            return self.find_sloppy(lists, out);
        }
        let (Some((first, others)), Some(last_offset)) =
            (lists.split_first_mut(), self.offsets.last())
        else {
            return;
        };
        for head in &first.spans {
            budget::spend(self.offsets.len());
            let origin = head.start - self.offsets[0];
            let mut slots = others.iter_mut().zip(&self.offsets[1..]);
            if slots.all(|(list, offset)| {
                list.seek(origin + offset)
                    .is_some_and(|span| span.start == origin + offset)
            }) {
                out.push(Span {
                    end: origin + last_offset + 1,
                    ..*head
                });
            }
        }
    }

    fn find_sloppy(&self, lists: &mut [List], out: &mut Vec<Span>) {
        let slots = || 0..self.offsets.len();
        let start = |lists: &[List], slot: usize| {
            lists[slot]
                .current()
                .map_or(i64::MAX, |span| span.start - self.offsets[slot])
        };
        let mut has_more = slots().all(|slot| self.separate(lists, slot).is_some());
        while has_more {
            let Some(first) = slots().min_by_key(|slot| start(lists, *slot)) else {
                break;
            };
            let second_start = slots()
                .filter(|slot| *slot != first)
                .map(|slot| start(lists, slot))
                .min()
                .unwrap_or(start(lists, first));
            // While this slot has the lowest start, advancing it only narrows the same match.
            let mut best: Option<Span> = None;
            while has_more && start(lists, first) <= second_start {
                budget::spend(self.offsets.len());
                let slack = slots()
                    .map(|slot| start(lists, slot))
                    .fold(second_start, i64::max)
                    - start(lists, first);
                if slack <= best.map_or(self.slop, |best| best.slack) {
                    let around = |all: Span, one: Span| Span {
                        start: all.start.min(one.start),
                        end: all.end.max(one.end),
                        slack,
                    };
                    best = lists.iter().filter_map(List::current).reduce(around);
                }
                lists[first].at += 1;
                has_more = self.separate(lists, first).is_some();
            }
            out.extend(best);
        }
    }

    /// After `slot` has advanced, advances slots until no two use the same occurrence. Returns
    /// `None` if a slot runs out of positions.
    fn separate(&self, lists: &mut [List], mut slot: usize) -> Option<()> {
        loop {
            budget::spend(1 + self.rivals.len());
            let taken = lists[slot].current()?;
            if let Some(repeat) = self.repeats[slot] {
                lists[repeat].seek(taken.end)?;
                slot = repeat;
            } else if let Some((_, later)) = self
                .rivals
                .iter()
                .find(|(one, other)| lists[*one].current() == lists[*other].current())
            {
                slot = *later;
                lists[slot].at += 1;
            } else {
                return Some(());
            }
        }
    }
}
