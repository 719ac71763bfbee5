//! Counts the rows of CSV that have fewer cells than their table. Their cells fill the first
//! columns, whichever is really missing.

use super::Question;
use super::table::Table;
use super::tally::Count;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct ShortRows {
    count: Count,
    first_line: Option<u64>,
    /// The line of such a row without a line end.
    unended: Option<u64>,
}

impl ShortRows {
    /// Looks at a row of data with this many `cells`. Its `text` includes its line end.
    pub(crate) fn check(&mut self, table: &Table, text: &str, line: u64, cells: usize) {
        // A delimiter at the end of the header names no column.
        let unnamed = table
            .header
            .iter()
            .rev()
            .take_while(|name| name.is_empty())
            .count();
        if cells + unnamed < table.columns.len() {
            self.count += 1;
            self.first_line.get_or_insert(line);
            self.unended = (!text.ends_with(['\n', '\r'])).then_some(line);
        }
    }

    pub(crate) fn describe(&self) -> Option<String> {
        let line = self.first_line?;
        let count = self.count;
        Some(format!(
            "rows with fewer cells than the table are taken to lack the last ones, {count} in all, the first in line {line}"
        ))
    }

    pub(crate) fn warning(&self, file: &str) -> Option<Question> {
        let text = format!(
            "{file}: line {} lacks cells and a line end, so the file may be cut off",
            self.unended?
        );
        Some(Question {
            text,
            choices: Vec::new(),
        })
    }
}
