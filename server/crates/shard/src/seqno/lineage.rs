//! The lineage of a translog: the history it belongs to, and the op term of each operation.
//!
//! By comparing (history id, op term, sequence number), two copies can find their last shared
//! operation, even across clusters. The list of terms is short: one entry for each primary that
//! sequenced an operation.

use serde::{Deserialize, Serialize};
use tandem_common::{HistoryId, PrimaryTerm, SeqNo};

/// The first operation that was sequenced under a term.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TermStart {
    /// The term.
    pub op_term: PrimaryTerm,
    /// Its first operation.
    pub first_seq_no: SeqNo,
}

/// The point where a history forked from its parent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fork {
    /// The parent history.
    pub parent: HistoryId,
    /// The last operation that both share.
    pub fork: SeqNo,
}

/// The identity of a translog: its history, op terms and forks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lineage {
    /// The current history.
    pub history: HistoryId,
    /// The op terms, oldest first. Both the terms and their first sequence numbers increase.
    pub terms: Vec<TermStart>,
    /// The forks from earlier histories, oldest first.
    pub forks: Vec<Fork>,
}

impl Lineage {
    /// Creates the lineage of an empty history.
    pub fn new(history: HistoryId) -> Self {
        Self {
            history,
            terms: Vec::new(),
            forks: Vec::new(),
        }
    }

    /// Returns the op term of `seq_no`. The caller must check that `seq_no` is not past the end of
    /// the translog.
    pub fn op_term_at(&self, seq_no: SeqNo) -> Option<PrimaryTerm> {
        if seq_no < SeqNo(0) {
            return None;
        }
        self.terms
            .iter()
            .rev()
            .find(|start| start.first_seq_no <= seq_no)
            .map(|start| start.op_term)
    }

    /// Returns the history in which `seq_no` was, or will be, sequenced.
    pub fn history_at(&self, seq_no: SeqNo) -> &HistoryId {
        let mut history = &self.history;
        for Fork { parent, fork } in self.forks.iter().rev() {
            if seq_no > *fork {
                break;
            }
            history = parent;
        }
        history
    }

    /// Returns the last operation of the common prefix of two translogs, which end at `end` and
    /// `other_end`. An operation is shared if it has the same history and op term in both, so a
    /// fork shares nothing with its parent above the fork point. Returns `None` if the translogs
    /// have no history in common.
    pub fn last_shared(&self, end: SeqNo, other: &Lineage, other_end: SeqNo) -> Option<SeqNo> {
        if self.history_at(SeqNo::NONE) != other.history_at(SeqNo::NONE) {
            return None;
        }
        // History and op term change only at these sequence numbers.
        let terms = [self, other]
            .into_iter()
            .flat_map(|lineage| lineage.terms.iter().map(|start| start.first_seq_no));
        let forks = [self, other]
            .into_iter()
            .flat_map(|lineage| lineage.forks.iter().map(|fork| fork.fork.next()));
        let mut boundaries: Vec<SeqNo> = terms
            .chain(forks)
            .filter(|seq_no| *seq_no >= SeqNo(0))
            .collect();
        boundaries.sort_unstable();
        let last = end.min(other_end);
        let differs = |seq_no: &&SeqNo| {
            self.history_at(**seq_no) != other.history_at(**seq_no)
                || self.op_term_at(**seq_no) != other.op_term_at(**seq_no)
        };
        let parting = boundaries
            .iter()
            .filter(|seq_no| **seq_no <= last)
            .find(differs);
        Some(parting.map_or(last, |seq_no| SeqNo(seq_no.0 - 1)))
    }

    /// Returns the last sequence number at which both lineages are in the same history, however
    /// long their translogs are. Returns `None` if they never part, or have no history in common.
    pub fn fork_point(&self, other: &Lineage) -> Option<SeqNo> {
        let differs = |seq_no: SeqNo| self.history_at(seq_no) != other.history_at(seq_no);
        if differs(SeqNo::NONE) {
            return None;
        }
        let forks = self.forks.iter().chain(&other.forks).map(|fork| fork.fork);
        forks
            .filter(|fork| differs(SeqNo(fork.0.saturating_add(1))))
            .min()
    }

    /// Returns the highest op term in the translog.
    pub fn last_op_term(&self) -> Option<PrimaryTerm> {
        self.terms.last().map(|start| start.op_term)
    }

    /// Records that the operation at `seq_no` has `op_term`. Adds an entry only for a new term.
    pub fn note(&mut self, seq_no: SeqNo, op_term: PrimaryTerm) {
        if self.last_op_term() != Some(op_term) {
            self.terms.push(TermStart {
                op_term,
                first_seq_no: seq_no,
            });
        }
    }

    /// Drops the terms that start above `last`, after the translog was truncated there.
    pub fn truncate(&mut self, last: SeqNo) {
        self.terms.retain(|start| start.first_seq_no <= last);
    }

    /// Adopts the history and forks of `other`. This translog must be a prefix of the other, so the
    /// op terms already agree.
    pub fn follow(&mut self, other: &Lineage) {
        self.history = other.history.clone();
        self.forks.clone_from(&other.forks);
    }

    /// Starts a new history. `fork` is the last operation shared with the current one.
    pub fn fork(&mut self, history: HistoryId, fork: SeqNo) {
        let parent = std::mem::replace(&mut self.history, history);
        self.forks.push(Fork { parent, fork });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lineage() -> Lineage {
        let mut lineage = Lineage::new(HistoryId("a".into()));
        for (seq_no, op_term) in [(0, 1), (1, 1), (2, 4), (3, 4), (4, 9)] {
            lineage.note(SeqNo(seq_no), PrimaryTerm(op_term));
        }
        lineage
    }

    #[test]
    fn each_operation_has_the_term_that_sequenced_it() {
        let lineage = lineage();
        let terms: Vec<_> = (-1..6)
            .map(|n| lineage.op_term_at(SeqNo(n)).map(|op_term| op_term.0))
            .collect();
        assert_eq!(
            terms,
            [None, Some(1), Some(1), Some(4), Some(4), Some(9), Some(9)]
        );
        assert_eq!(lineage.terms.len(), 3);
    }

    #[test]
    fn truncation_drops_the_terms_above_it() {
        let mut lineage = lineage();
        lineage.truncate(SeqNo(3));
        assert_eq!(lineage.last_op_term(), Some(PrimaryTerm(4)));
        lineage.truncate(SeqNo(-1));
        assert_eq!(lineage.last_op_term(), None);
    }

    #[test]
    fn two_logs_share_operations_with_the_same_history_and_term() {
        let history = |name: &str| HistoryId(name.into());
        let base = lineage();
        let forked = |mut lineage: Lineage, name: &str, at: i64, terms: &[(i64, u64)]| {
            lineage.truncate(SeqNo(at));
            lineage.fork(history(name), SeqNo(at));
            terms
                .iter()
                .for_each(|(seq_no, op_term)| lineage.note(SeqNo(*seq_no), PrimaryTerm(*op_term)));
            lineage
        };
        let leader = {
            let mut leader = base.clone();
            leader.note(SeqNo(6), PrimaryTerm(12));
            leader
        };
        let promoted = forked(base.clone(), "b", 4, &[(5, 1000)]);
        let twice = forked(promoted.clone(), "c", 7, &[(8, 2000)]);
        let earlier = forked(promoted.clone(), "d", 2, &[(3, 3000)]);
        let stranger = Lineage::new(history("x"));
        let lost = {
            let mut lost = base.clone();
            lost.truncate(SeqNo(3));
            lost.note(SeqNo(4), PrimaryTerm(10));
            lost
        };
        let table = [
            (&base, 5, &leader, 9, Some(5)),
            (&leader, 9, &promoted, 9, Some(4)),
            (&leader, 9, &promoted, 3, Some(3)),
            (&promoted, 9, &twice, 12, Some(7)),
            (&leader, 9, &twice, 12, Some(4)),
            (&earlier, 9, &leader, 9, Some(2)),
            (&earlier, 9, &promoted, 9, Some(2)),
            (&earlier, 9, &twice, 9, Some(2)),
            (&lost, 9, &leader, 9, Some(3)),
            (&leader, -1, &promoted, 9, Some(-1)),
            (&leader, 9, &stranger, 9, None),
        ];
        for (one, one_end, other, other_end, expected) in table {
            let shared = one.last_shared(SeqNo(one_end), other, SeqNo(other_end));
            assert_eq!(shared, expected.map(SeqNo), "{one:?} {other:?}");
            assert_eq!(
                other.last_shared(SeqNo(other_end), one, SeqNo(one_end)),
                shared,
                "it is the same from both sides"
            );
        }
        let forks = [
            (&leader, &twice, Some(4)),
            (&promoted, &twice, Some(7)),
            (&twice, &earlier, Some(2)),
            (&lost, &leader, None),
        ];
        for (one, other, expected) in forks.into_iter().chain([(&promoted, &stranger, None)]) {
            assert_eq!(
                [one.fork_point(other), other.fork_point(one)],
                [expected.map(SeqNo); 2],
                "{one:?} {other:?}"
            );
        }
    }

    #[test]
    fn a_fork_remembers_its_parent() {
        let mut lineage = lineage();
        lineage.fork(HistoryId("b".into()), SeqNo(4));
        assert_eq!(lineage.history, HistoryId("b".into()));
        assert_eq!(
            lineage.forks,
            [Fork {
                parent: HistoryId("a".into()),
                fork: SeqNo(4)
            }]
        );
    }
}
