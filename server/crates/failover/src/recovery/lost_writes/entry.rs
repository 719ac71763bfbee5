//! What nodes tell each other of their files, and how the answers for several copies become one.
//! Pure.

use crate::peers::replay::ForkPoint;
use serde::{Deserialize, Serialize};
use tandem_common::NodeId;

/// Tells apart the times that a shard has lost writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Branch {
    /// By the lowest op term that was dropped, in a file that does not record its fork.
    Term(u64),
    /// By the fork, and by the op term: a shard can lose writes twice at one fork, but not twice
    /// under one term.
    Fork {
        /// The sequence number of the fork.
        seq_no: i64,
        /// The lowest op term that was dropped.
        op_term: u64,
        /// A hash of the history of the fork. An index that is made anew has another.
        history: u64,
    },
}

/// Operations on a document have one key only if their files show that they were lost together.
/// Then the last stands for all.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Key {
    pub id: String,
    pub shard: u32,
    pub branch: Branch,
    /// The sequence number and a hash of the line, if the file does not record its fork. Only the
    /// same line is a copy then.
    pub line: Option<(i64, u64)>,
}

/// Orders the operations of one key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(super) struct Rank {
    /// Such a line has the numbers of the leader's version, and stands for a deletion that came
    /// last.
    pub is_brought_back: bool,
    pub op_term: u64,
    pub seq_no: i64,
}

/// What has been done about a lost write. A mark only rises. Its number is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Mark {
    /// Nothing.
    Pending = 0,
    /// A person does not want it.
    Discarded = 1,
    /// The leader has had it.
    Replayed = 2,
}

/// A number of lost writes for each mark.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counts {
    /// Those that nobody has dealt with.
    pub pending: u64,
    /// Those that a person does not want.
    pub discarded: u64,
    /// Those that the leader has had.
    pub replayed: u64,
}

impl Counts {
    pub(super) fn count(&mut self, mark: Mark) {
        match mark {
            Mark::Pending => self.pending += 1,
            Mark::Discarded => self.discarded += 1,
            Mark::Replayed => self.replayed += 1,
        }
    }

    pub(super) fn add(&mut self, other: Counts) {
        self.pending += other.pending;
        self.discarded += other.discarded;
        self.replayed += other.replayed;
    }
}

/// One file of a node.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[allow(
    unreachable_pub,
    reason = "the response type of a request between nodes must be public"
)]
pub struct FileSummary {
    /// The name of the node.
    pub node: String,
    pub index: String,
    pub name: String,
    pub shard: u32,
    pub branch: Branch,
    /// Equal for files with the same lines and marks.
    pub digest: u64,
    pub counts: Counts,
    pub unreadable_lines: u64,
    pub is_rolled_back: bool,
    pub bytes: u64,
    pub saved_at_millis: i64,
}

/// Where a line is, in the folder of an index.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Place {
    pub file: String,
    pub offset: u64,
    pub length: usize,
}

/// The last lost operation on a document, without its source.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[allow(
    unreachable_pub,
    reason = "the response type of a request between nodes must be public"
)]
pub struct Entry {
    pub key: Key,
    pub rank: Rank,
    pub mark: Mark,
    /// How many operations on the document were saved.
    pub operations: u32,
    pub is_new: bool,
    pub fork: ForkPoint,
    pub saved_at_millis: i64,
    pub node: NodeId,
    pub place: Place,
}

/// Returns the first `size` keys, each with its last operation, and with the highest mark that a
/// copy has for that operation.
pub(super) fn merge(mut entries: Vec<Entry>, size: usize) -> Vec<Entry> {
    entries.sort_by(|one, other| {
        one.key
            .cmp(&other.key)
            .then((other.rank, other.mark).cmp(&(one.rank, one.mark)))
    });
    entries.dedup_by(|copy, kept| {
        let is_copy = copy.key == kept.key;
        if is_copy {
            kept.is_new |= copy.is_new;
            kept.operations = kept.operations.max(copy.operations);
        }
        is_copy
    });
    entries.truncate(size);
    entries
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(id: &str, seq_no: i64, mark: Mark) -> Entry {
        Entry {
            key: Key {
                id: id.into(),
                shard: 0,
                branch: Branch::Fork {
                    seq_no: 3,
                    op_term: 1,
                    history: 0,
                },
                line: None,
            },
            rank: Rank {
                is_brought_back: false,
                op_term: 1,
                seq_no,
            },
            mark,
            operations: 1,
            is_new: false,
            fork: ForkPoint::Unrelated,
            saved_at_millis: 0,
            node: NodeId("n".into()),
            place: Place {
                file: String::new(),
                offset: 0,
                length: 0,
            },
        }
    }

    #[test]
    fn copies_count_once_and_a_mark_does_not_cover_a_later_operation() {
        let one = [
            entry("a", 4, Mark::Pending),
            entry("b", 5, Mark::Replayed),
            entry("c", 6, Mark::Pending),
        ];
        let other = [entry("a", 4, Mark::Replayed), entry("b", 7, Mark::Pending)];
        let merged = merge(one.into_iter().chain(other).collect(), 2);
        let merged: Vec<_> = merged
            .iter()
            .map(|entry| (entry.key.id.as_str(), entry.rank.seq_no, entry.mark))
            .collect();
        assert_eq!(merged, [("a", 4, Mark::Replayed), ("b", 7, Mark::Pending)]);
    }
}
