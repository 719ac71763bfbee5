//! Runs of documents with increasing sequence numbers.
//!
//! A flushed segment is in sequence number order, and a merge concatenates segments, so a segment
//! consists of a few runs. To find the oldest of several tied documents, only the first tie in each
//! run has to be checked.

use super::numbers::NumberColumn;
use super::packed::BLOCK;
use tantivy::DocId;
use tantivy::columnar::Cardinality;

/// With more runs than this, tracking them does not pay off.
const RUNS_MAX: usize = 256;

/// Consecutive documents with increasing sequence numbers. The last one is a root document.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Run {
    /// The first document.
    pub start: DocId,
    /// The document after the last.
    pub end: DocId,
    /// The sequence number of the first.
    pub seq_no: i64,
}

/// The runs of a column of sequence numbers, in the order of the documents.
pub(super) fn find(column: &NumberColumn) -> Option<Box<[Run]>> {
    if column.cardinality() == Cardinality::Multivalued {
        return None;
    }
    let rows = column.rows();
    let mut runs: Vec<Run> = Vec::new();
    let mut last = None;
    let mut add = |row: u32, number: u64, last: Option<u64>| {
        if last.is_none_or(|last| number <= last) {
            if let Some(before) = runs.last_mut() {
                before.end = row;
            }
            runs.push(Run {
                start: row,
                end: rows,
                seq_no: tantivy::u64_to_i64(number),
            });
        }
        runs.len() <= RUNS_MAX
    };
    let mut numbers = [0; BLOCK];
    for (block, first_row) in (0..rows).step_by(BLOCK).enumerate() {
        let count = (rows - first_row).min(BLOCK as u32);
        // Usually the numbers are consecutive, which the block header shows.
        if let Some(first) = column.counted_from(block) {
            if !add(first_row, first, last) {
                return None;
            }
            last = Some(first + u64::from(count) - 1);
            continue;
        }
        let numbers = numbers.get_mut(..count as usize)?;
        column.read(first_row, numbers);
        for (row, number) in (first_row..).zip(&*numbers) {
            if !add(row, *number, last) {
                return None;
            }
            last = Some(*number);
        }
    }
    // So far the runs are of rows. A nested document has none, and belongs to the run of the root
    // document after it.
    for run in &mut runs {
        (run.start, run.end) = (column.after_rows(run.start), column.after_rows(run.end));
    }
    Some(runs.into())
}
