//! Notices where two stray quotes, such as ditto marks, have made one row of several. That is valid CSV, so it is only a doubt.

use super::Question;
use super::tally::Count;
use serde::{Deserialize, Serialize};
use tandem_common::budget;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct StrayQuotes {
    rows: Count,
    /// The first and the last line of the first such row.
    first: Option<(u64, u64)>,
}

impl StrayQuotes {
    /// Counts a row that begins in `line` if it has several lines, of which most have the width of the table, or which are short rows.
    pub(crate) fn check(&mut self, row: &str, line: u64, delimiter: u8, width: usize) {
        let row = row.trim_end_matches(['\r', '\n']);
        if width < 2 || memchr::memchr2(b'\r', b'\n', row.as_bytes()).is_none() {
            return;
        }
        budget::spend(row.len() / 16);
        let lines = || row.split(['\r', '\n']).filter(|text| !text.is_empty());
        let fitting = lines().filter(|text| text.split(char::from(delimiter)).count() == width).count();
        if 2 * fitting > lines().count() || are_short_rows(lines, char::from(delimiter), width) {
            self.rows += 1;
            self.first.get_or_insert((line, line.saturating_add(super::csv::count_lines(row))));
        }
    }

    pub(crate) fn warning(&self, file: &str) -> Option<Question> {
        let (first, last) = self.first?;
        let text = format!(
            "{file}: quotes join lines that look like rows, {} in all, the first from line {first} to {last}; if such a quote is text, \
             double it and put its cell in quotes",
            self.rows
        );
        Some(Question { text, choices: Vec::new() })
    }
}

/// Whether all lines have delimiters, and the quotes open and close in the same column. A comma before a space is prose.
fn are_short_rows<'a, Lines: Iterator<Item = &'a str>>(lines: impl Fn() -> Lines, delimiter: char, width: usize) -> bool {
    let opening = lines().next().and_then(|text| text.rsplit_once('"'));
    let closing = lines().last().and_then(|text| text.split_once('"'));
    let Some(((before_opening, _), (before_closing, _))) = opening.zip(closing) else { return false };
    before_opening.matches(delimiter).count() == before_closing.matches(delimiter).count()
        && before_closing.contains(delimiter)
        && !(delimiter == ',' && before_closing.contains(", "))
        && lines().all(|text| (1..width).contains(&text.matches(delimiter).count()))
}
