//! The first rows of a table, and what their cells look like.

use super::csv::{self, Split};
use super::numbers::{self, DecimalMark};
use super::tally::{is_missing, read_boolean};
use super::{dates, rulers};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::net::IpAddr;
use tandem_common::budget;

const ROWS_MAX: usize = 300;

/// What a cell looks like.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Kind {
    /// Or a mark for a missing value.
    Empty,
    Text,
    Number,
    Date,
    Time,
    Boolean,
    /// Of a computer, a mailbox or a page.
    Address,
}

impl Kind {
    pub(crate) fn of(cell: &str) -> Kind {
        budget::tick();
        let is_link = || {
            !cell.contains(' ')
                && (cell.contains("://")
                    || cell
                        .find('@')
                        .is_some_and(|at| at > 0 && cell[at..].contains('.')))
        };
        match cell {
            _ if cell.is_empty() || is_missing(cell) => Kind::Empty,
            _ if cell.parse::<IpAddr>().is_ok() || is_link() => Kind::Address,
            _ if DecimalMark::ALL
                .into_iter()
                .any(|mark| numbers::read(cell, mark).is_some()) =>
            {
                Kind::Number
            }
            _ if dates::read(cell).is_some() => Kind::Date,
            _ if dates::is_time(cell) => Kind::Time,
            _ if read_boolean(cell).is_some() => Kind::Boolean,
            _ => Kind::Text,
        }
    }

    /// Whether it is something that names of columns rarely are.
    pub(crate) fn is_value(self) -> bool {
        self > Kind::Text
    }
}

/// A row that is not blank.
pub(crate) struct Row<'a> {
    pub(crate) line: u64,
    pub(crate) next_line: u64,
    /// The same, but after any rulers and lines with an unclosed quote, which are no rows and no
    /// gap either.
    reach: u64,
    pub(crate) text: &'a str,
    pub(crate) cells: Vec<Cow<'a, str>>,
    kinds: OnceCell<Vec<Kind>>,
}

impl Row<'_> {
    pub(crate) fn filled(&self) -> usize {
        self.cells.iter().filter(|cell| !cell.is_empty()).count()
    }

    pub(crate) fn cell(&self, column: usize) -> &str {
        self.cells.get(column).map_or("", AsRef::as_ref)
    }

    pub(crate) fn kind(&self, column: usize) -> Kind {
        let kinds = self
            .kinds
            .get_or_init(|| self.cells.iter().map(|cell| Kind::of(cell)).collect());
        kinds.get(column).copied().unwrap_or(Kind::Empty)
    }

    pub(crate) fn has_values(&self) -> bool {
        (0..self.cells.len()).any(|column| self.kind(column).is_value())
    }

    /// Whether it begins with a `#` that is no part of a word.
    pub(crate) fn is_comment(&self) -> bool {
        self.text
            .strip_prefix('#')
            .is_some_and(|rest| rest.is_empty() || rest.starts_with([' ', '#']))
    }

    /// Whether no blank line stands between this row and the next.
    pub(crate) fn touches(&self, next: &Row<'_>) -> bool {
        self.reach == next.line
    }
}

/// The beginning of a file.
#[derive(Clone, Copy)]
pub(crate) struct Head<'a> {
    pub(crate) text: &'a str,
    pub(crate) is_whole: bool,
    /// The rows of a sheet are numbered, whereas those of a file have the number of their line.
    pub(crate) is_sheet: bool,
}

impl<'a> Head<'a> {
    pub(crate) fn rows(self, delimiter: u8, skipped_lines: u64) -> Vec<Row<'a>> {
        let mut rest = self.text;
        let mut rows = Vec::<Row<'a>>::new();
        let mut line = 1;
        while !rest.is_empty() && rows.len() < ROWS_MAX {
            let mut cells = Vec::new();
            let length = match csv::split(rest, delimiter, self.is_whole, &mut cells) {
                Split::Row(length) if rulers::kind_of(&rest[..length]).is_none() => length,
                Split::Row(length) | Split::Unclosed(length) => {
                    cells.clear();
                    length
                }
                Split::Incomplete => break,
            };
            let text = &rest[..length];
            let lines = if self.is_sheet {
                1
            } else {
                csv::count_lines(text).max(1)
            };
            let row = Row {
                line,
                next_line: line + lines,
                reach: line + lines,
                text: text.trim(),
                cells,
                kinds: OnceCell::new(),
            };
            (rest, line) = (&rest[length..], row.next_line);
            if row.line > skipped_lines && row.filled() > 0 {
                rows.push(row);
            } else if let Some(last) = rows
                .last_mut()
                .filter(|last| row.cells.is_empty() && last.touches(&row))
            {
                last.reach = row.reach;
            }
        }
        rows
    }
}

/// Returns how often the most frequent item occurs, and that item.
pub(crate) fn most_frequent<T: Ord>(items: impl Iterator<Item = T>) -> Option<(usize, T)> {
    let mut counts = BTreeMap::new();
    items.for_each(|item| *counts.entry(item).or_insert(0) += 1);
    counts.into_iter().map(|(item, count)| (count, item)).max()
}

/// Returns the rows up to the first blank line that comes after two of them, since another table
/// may follow.
pub(crate) fn first_block<'a, 'b>(rows: &'a [Row<'b>]) -> &'a [Row<'b>] {
    let gap = (2..rows.len())
        .find(|at| rows[at - 2].touches(&rows[at - 1]) && !rows[at - 1].touches(&rows[*at]));
    &rows[..gap.unwrap_or(rows.len())]
}

/// Returns for each column the kind that two thirds of its cells have, or else text.
pub(crate) fn column_kinds(width: usize, rows: &[Row<'_>]) -> Vec<Kind> {
    let kind_of = |column: usize| {
        budget::spend(rows.len());
        let kinds = || {
            rows.iter()
                .map(|row| row.kind(column))
                .filter(|kind| *kind != Kind::Empty)
        };
        most_frequent(kinds()).map_or(Kind::Empty, |(count, kind)| {
            if 3 * count >= 2 * kinds().count() {
                kind
            } else {
                Kind::Text
            }
        })
    };
    (0..width).map(kind_of).collect()
}
