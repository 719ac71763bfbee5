//! Decides from the operations of a shard which deleted documents come back, and where their
//! sources are. Pure.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use tandem_common::SeqNo;
use tandem_shard::{LoggedKind, LoggedOperation};

/// A deleted document. It has a digest in place of its id, so that its size is fixed.
pub(super) struct Candidate {
    digest: [u64; 2],
    deleted: SeqNo,
    /// The last write before the delete; [`SeqNo::NONE`] if that is in the restore point;
    /// [`TOUCHED`] if it does not come back.
    written: SeqNo,
}

const TOUCHED: SeqNo = SeqNo::UNASSIGNED;

/// Where the source of a document is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SourceLocation {
    /// In the shard at the restore point before the request.
    RestorePoint,
    /// In the operation itself.
    Operation,
}

/// Some of the deletes of a request.
pub(super) struct Candidates(Vec<Candidate>);

impl Candidate {
    pub(super) fn new(delete: &LoggedOperation) -> Self {
        Self {
            digest: digest(&delete.id),
            deleted: delete.seq_no,
            written: SeqNo::NONE,
        }
    }
}

impl Candidates {
    /// Sorts them, so it blocks.
    pub(super) fn new(mut all: Vec<Candidate>) -> Self {
        all.sort_unstable_by_key(|candidate| candidate.digest);
        all.dedup_by_key(|candidate| candidate.digest);
        Self(all)
    }

    /// Takes an operation into account. It must be given all since the restore point, in their
    /// order.
    pub(super) fn observe(&mut self, operation: &LoggedOperation) {
        let Some(position) = self.position(&operation.id) else {
            return;
        };
        let candidate = &mut self.0[position];
        if candidate.written == TOUCHED || operation.seq_no == candidate.deleted {
            return;
        }
        // After an earlier delete, the id was written or deleted since.
        let is_earlier_write =
            operation.seq_no < candidate.deleted && operation.kind != LoggedKind::Delete;
        candidate.written = if is_earlier_write {
            operation.seq_no
        } else {
            TOUCHED
        };
    }

    /// Says where the source is, for exactly one operation of each document that comes back.
    pub(super) fn source_for(&self, operation: &LoggedOperation) -> Option<SourceLocation> {
        let candidate = &self.0[self.position(&operation.id)?];
        if candidate.written == operation.seq_no {
            return Some(SourceLocation::Operation);
        }
        (candidate.written == SeqNo::NONE && candidate.deleted == operation.seq_no)
            .then_some(SourceLocation::RestorePoint)
    }

    /// Whether no operation has touched the id since its deletion.
    pub(super) fn is_untouched(&self, id: &str) -> bool {
        self.position(id)
            .is_some_and(|position| self.0[position].written != TOUCHED)
    }

    /// Whether a document may have to come from the shard at the restore point.
    pub(super) fn needs_restore_point(&self) -> bool {
        self.0
            .iter()
            .any(|candidate| candidate.written == SeqNo::NONE)
    }

    pub(super) fn count(&self) -> u64 {
        self.0.len() as u64
    }

    pub(super) fn count_untouched(&self) -> u64 {
        self.0
            .iter()
            .filter(|candidate| candidate.written != TOUCHED)
            .count() as u64
    }

    fn position(&self, id: &str) -> Option<usize> {
        self.0
            .binary_search_by_key(&digest(id), |candidate| candidate.digest)
            .ok()
    }
}

fn digest(id: &str) -> [u64; 2] {
    [0u8, 1].map(|half| {
        let mut hasher = DefaultHasher::new();
        (half, id).hash(&mut hasher);
        hasher.finish()
    })
}

#[cfg(test)]
mod tests {
    use super::SourceLocation::{Operation, RestorePoint};
    use super::*;
    use tandem_common::PrimaryTerm;

    #[test]
    fn a_document_comes_back_as_it_was_deleted_unless_its_id_was_touched_since() {
        // `w` is a write, `d` a delete, and `D` a delete among the candidates.
        for (history, expected) in [
            ("D", vec![(0, RestorePoint)]),
            ("wwD", vec![(1, Operation)]),
            ("Dw", vec![]),
            ("Dd", vec![]),
            ("Dwd", vec![]),
            ("DwD", vec![]),
            ("dwD", vec![]),
        ] {
            let operation = |(number, letter): (usize, char)| LoggedOperation {
                seq_no: SeqNo(number as i64),
                op_term: PrimaryTerm(1),
                mapping_version: 1,
                operation_id: 0,
                version: 1,
                id: "a".to_owned(),
                routing: None,
                fresh: false,
                kind: if letter == 'w' {
                    LoggedKind::Index {
                        source: "{}".into(),
                    }
                } else {
                    LoggedKind::Delete
                },
            };
            let operations: Vec<_> = history.char_indices().map(operation).collect();
            let mut candidates = Candidates::new(
                history
                    .match_indices('D')
                    .map(|(at, _)| Candidate::new(&operations[at]))
                    .collect(),
            );
            operations
                .iter()
                .for_each(|operation| candidates.observe(operation));
            let found: Vec<_> = operations
                .iter()
                .filter_map(|one| Some((one.seq_no.0, candidates.source_for(one)?)))
                .collect();
            assert_eq!(
                candidates.count_untouched(),
                expected.len() as u64,
                "{history}"
            );
            assert_eq!(found, expected, "{history}");
        }
    }
}
