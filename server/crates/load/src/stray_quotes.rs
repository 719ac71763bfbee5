//! Notices where two stray quotes, such as ditto marks, have made one row or cell of several. That
//! is valid CSV, so it is only a doubt.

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
    /// Counts a row that begins in `line` if its quotes seem to be text.
    pub(crate) fn check(&mut self, row: &str, line: u64, delimiter: u8, width: usize) {
        let row = row.trim_end_matches(['\r', '\n']);
        if !row.contains('"') {
            return;
        }
        budget::spend(row.len() / 16);
        if are_stray(row, char::from(delimiter), width) {
            self.rows += 1;
            self.first
                .get_or_insert((line, line.saturating_add(super::csv::count_lines(row))));
        }
    }

    pub(crate) fn warning(&self, file: &str) -> Option<Question> {
        let (first, last) = self.first?;
        let text = format!(
            "{file}: quotes join what looks like several rows or cells, {} in all, the first from line {first} to {last}; if such a quote is text, \
             double it and put its cell in quotes",
            self.rows
        );
        Some(Question {
            text,
            choices: Vec::new(),
        })
    }
}

/// Whether a line would have the width of the table if two lone quotes were cells; or, of several
/// lines, most have that width, all are short rows, or the first is a row behind an open quote.
fn are_stray(row: &str, delimiter: char, width: usize) -> bool {
    let Some((first, _)) = row.split_once(['\r', '\n']) else {
        return row.split(delimiter).filter(|cell| *cell == "\"").count() > 1
            && row.split(delimiter).count() == width;
    };
    let opened = first.strip_prefix('"').filter(|rest| !rest.contains('"'));
    if width < 2 {
        return opened == Some("");
    }
    let lines = || row.split(['\r', '\n']).filter(|text| !text.is_empty());
    let fitting = lines()
        .filter(|text| text.split(delimiter).count() == width)
        .count();
    let is_row = |text: &str| {
        text.contains(delimiter)
            && (text.starts_with(delimiter) || delimiter != ',' || has_tight_comma(text))
    };
    2 * fitting > lines().count()
        || opened.is_some_and(is_row)
        || are_short_rows(lines, delimiter, width)
}

/// A comma before a space, or at the end of a line, is prose.
fn has_tight_comma(text: &str) -> bool {
    text.split(',')
        .skip(1)
        .any(|after| after.starts_with(|first: char| first != ' '))
}

/// Whether all lines have delimiters, and the quotes open and close in the same column. A comma
/// before a space is prose.
fn are_short_rows<'a, Lines: Iterator<Item = &'a str>>(
    lines: impl Fn() -> Lines,
    delimiter: char,
    width: usize,
) -> bool {
    let opening = lines().next().and_then(|text| text.rsplit_once('"'));
    let closing = lines().last().and_then(|text| text.split_once('"'));
    let Some(((before_opening, _), (before_closing, _))) = opening.zip(closing) else {
        return false;
    };
    before_opening.matches(delimiter).count() == before_closing.matches(delimiter).count()
        && before_closing.contains(delimiter)
        && !(delimiter == ',' && before_closing.contains(", "))
        && lines().all(|text| (1..width).contains(&text.matches(delimiter).count()))
}
