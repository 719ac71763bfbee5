//! Reads a file of lost writes, of any release, into a table of its documents that is sorted by id.
//! Pure.

use super::entry::{Branch, Key, Rank};
use crate::peers::replay::ForkPoint;
use serde::Deserialize;
use serde_json::value::RawValue;
use tandem_common::Checkpoint;
use tandem_common::hash::murmur3;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Reason {
    Dropped,
    /// A lost deletion, with the version of the document that the leader had.
    BroughtBack,
    DroppedDelete,
}

/// A line, as `tandem_shard` saves it.
#[derive(Debug, Deserialize)]
pub(super) struct Line<'a> {
    pub(super) reason: Reason,
    #[serde(rename = "_id")]
    pub(super) id: String,
    #[serde(rename = "_routing")]
    pub(super) routing: Option<String>,
    #[serde(rename = "_seq_no")]
    pub(super) seq_no: i64,
    #[serde(rename = "_primary_term")]
    pub(super) op_term: u64,
    #[serde(rename = "_version")]
    pub(super) version: i64,
    fork: Option<Checkpoint>,
    #[serde(default)]
    created: bool,
    #[serde(rename = "_source", borrow)]
    pub(super) source: Option<&'a RawValue>,
}

impl<'a> Line<'a> {
    /// Returns `None` for a damaged line.
    pub(super) fn parse(bytes: &'a [u8]) -> Option<Self> {
        serde_json::from_slice::<Self>(bytes)
            .ok()
            .filter(|line| line.reason != Reason::Dropped || line.source.is_some())
    }
}

/// The last operation of a file on one document.
#[derive(Debug)]
pub(super) struct Row {
    pub(super) id: String,
    pub(super) rank: Rank,
    pub(super) operations: u32,
    pub(super) is_new: bool,
    /// A hash of its line.
    pub(super) digest: u64,
    /// The number of its line, from 0.
    pub(super) line: usize,
    pub(super) offset: u64,
    pub(super) length: usize,
}

#[derive(Debug)]
pub(super) struct Table {
    pub(super) rows: Vec<Row>,
    pub(super) branch: Branch,
    pub(super) fork: ForkPoint,
    pub(super) unreadable_lines: u64,
}

impl Table {
    pub(super) fn of(contents: &[u8]) -> Table {
        let mut rows = Vec::new();
        let mut unreadable_lines = 0;
        let mut end = 0;
        let mut recorded: Option<Checkpoint> = None;
        for (number, bytes) in contents.split_inclusive(|byte| *byte == b'\n').enumerate() {
            let offset = end;
            end += bytes.len() as u64;
            let Some(line) = Line::parse(bytes) else {
                unreadable_lines += u64::from(!bytes.trim_ascii().is_empty());
                continue;
            };
            let rank = Rank {
                is_brought_back: line.reason == Reason::BroughtBack,
                op_term: line.op_term,
                seq_no: line.seq_no,
            };
            let is_new = line.created || (line.reason == Reason::Dropped && line.version == 1);
            recorded = recorded.or(line.fork);
            let digest = murmur3(bytes.trim_ascii());
            rows.push(Row {
                id: line.id,
                rank,
                operations: 1,
                is_new,
                digest,
                line: number,
                offset,
                length: bytes.len(),
            });
        }
        let first = rows
            .iter()
            .map(|row| row.rank)
            .filter(|rank| !rank.is_brought_back)
            .min();
        let op_term = first.map_or(0, |rank| rank.op_term);
        let (branch, fork) = match recorded {
            Some(fork) => {
                let history = murmur3(fork.history.as_str().as_bytes());
                (
                    Branch::Fork {
                        seq_no: fork.seq_no.0,
                        op_term,
                        history,
                    },
                    ForkPoint::At(fork),
                )
            }
            None => (
                Branch::Term(op_term),
                ForkPoint::Before(first.map_or(i64::MAX, |rank| rank.seq_no)),
            ),
        };
        rows.sort_unstable_by(|one, other| one.id.cmp(&other.id).then(other.rank.cmp(&one.rank)));
        rows.dedup_by(|earlier, last| {
            let is_earlier = earlier.id == last.id;
            if is_earlier {
                last.operations = last.operations.saturating_add(1);
                last.is_new |= earlier.is_new;
            }
            is_earlier
        });
        rows.shrink_to_fit();
        Table {
            rows,
            branch,
            fork,
            unreadable_lines,
        }
    }

    pub(super) fn key(&self, row: &Row, shard: u32) -> Key {
        let line = matches!(self.branch, Branch::Term(_)).then_some((row.rank.seq_no, row.digest));
        Key {
            id: row.id.clone(),
            shard,
            branch: self.branch,
            line,
        }
    }

    pub(super) fn find(&self, id: &str) -> Option<&Row> {
        self.rows
            .binary_search_by(|row| row.id.as_str().cmp(id))
            .ok()
            .map(|position| &self.rows[position])
    }

    pub(super) fn bytes(&self) -> usize {
        self.rows
            .iter()
            .map(|row| size_of::<Row>() + row.id.len())
            .sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_of_an_earlier_release_gives_the_last_operation_on_each_document() {
        let lines = [
            r#"{"reason":"dropped","_id":"b","_seq_no":7,"_primary_term":2,"_version":1,"_source":{"n":1}}"#,
            r#"{"reason":"dropped_delete","_id":"a","_seq_no":8,"_primary_term":2,"_version":4}"#,
            r#"{"reason":"dropped","_id":"c","_seq_no":"#,
            r#"{"reason":"dropped","_id":"b","_seq_no":10,"_primary_term":2,"_version":2,"_source":{"n": 2.50}}"#,
        ];
        let contents = lines.join("\n") + "\n\n";
        let table = Table::of(contents.as_bytes());
        let rows: Vec<_> = table
            .rows
            .iter()
            .map(|row| (row.id.as_str(), row.line, row.operations, row.is_new))
            .collect();
        assert_eq!(rows, [("a", 1, 1, false), ("b", 3, 2, true)]);
        assert_eq!(
            (table.branch, &table.fork, table.unreadable_lines),
            (Branch::Term(2), &ForkPoint::Before(7), 1)
        );
        let row = table.find("b").unwrap();
        let line = Line::parse(&contents.as_bytes()[row.offset as usize..][..row.length]).unwrap();
        assert_eq!(line.source.unwrap().get(), r#"{"n": 2.50}"#);
    }

    #[test]
    fn writes_of_two_files_have_one_key_only_if_they_were_lost_together() {
        let key = |(history, op_term, seq_no, value): (Option<&str>, u64, i64, u32)| {
            let fork = history.map(|history| serde_json::json!({"history": history, "seq_no": 20}));
            let line = serde_json::json!({
                "reason": "dropped", "_id": "x", "_seq_no": seq_no, "_primary_term": op_term, "_version": 1,
                "fork": fork, "_source": {"v": value},
            });
            let table = Table::of(line.to_string().as_bytes());
            table.key(&table.rows[0], 0)
        };
        for (one, other, is_same) in [
            ((Some("h"), 1, 23, 1), (Some("h"), 1, 21, 2), true),
            ((Some("h"), 1, 23, 1), (Some("made anew"), 1, 21, 2), false),
            ((Some("h"), 1, 23, 1), (Some("h"), 3, 21, 2), false),
            ((None, 1, 21, 1), (None, 1, 21, 1), true),
            ((None, 1, 21, 1), (None, 1, 21, 2), false),
        ] {
            assert_eq!(key(one) == key(other), is_same, "{one:?} {other:?}");
        }
    }
}
