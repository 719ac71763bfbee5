//! The layout of a table, as the beginning of its file shows it.

use super::csv::NO_DELIMITER;
use super::header::{self, Start};
use super::patterns::begins_like_iso;
use super::preamble::{self, Below};
use super::sample::{Head, Kind, Row, column_kinds, first_block};
use super::units::{self, SecondRow};
use super::{Options, Question, delimiter, metadata, shown};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::{Error, Result, budget};

const COLUMNS_MAX: usize = 10_000;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Table {
    delimiter: u8,
    /// The cells of the header; none if there is no header.
    pub(crate) header: Vec<String>,
    pub(crate) header_line: u64,
    /// Whether it is only likely that there is a header, or none.
    is_header_assumed: bool,
    /// The names of the fields.
    pub(crate) columns: Vec<String>,
    /// What the first cells of each column look like.
    pub(crate) kinds: Vec<Kind>,
    /// The lines before this one are titles, the header, and units.
    pub(crate) first_line: u64,
    /// The line of a first row that is loaded although it may be units.
    doubtful_units: Option<u64>,
    /// The line of a first row that is loaded although it may be the lower row of the header.
    lower_header: Option<u64>,
}

impl Table {
    pub(crate) fn delimiter(&self) -> u8 {
        self.delimiter & 0x7f
    }

    /// Returns the likeliest layout, with a question unless it is certain. `known` has the fields
    /// of the index.
    pub(crate) fn detect(
        head: Head<'_>,
        options: &Options,
        known: &[String],
    ) -> Result<(Table, Option<Question>)> {
        let (table, question) = Self::with_header(head, options, options.header_line, known)?;
        let is_said = head.is_sheet
            || options.delimiter.is_some()
            || options.header_line.is_some()
            || known.contains(&table.columns[0]);
        match (table.columns.len() == 1 && !is_said)
            .then(|| preamble::find(head))
            .flatten()
        {
            Some(Below::Table(line)) => Self::with_header(head, options, Some(line), known),
            Some(Below::Doubt(doubt)) => Ok((table, question.or(Some(doubt)))),
            None => Ok((table, question)),
        }
    }

    fn with_header(
        head: Head<'_>,
        options: &Options,
        header_line: Option<u64>,
        known: &[String],
    ) -> Result<(Table, Option<Question>)> {
        let first = head
            .text
            .lines()
            .next()
            .unwrap_or_default()
            .trim_matches(['"', '\r']);
        let declared = first
            .strip_prefix("sep=")
            .and_then(|rest| rest.bytes().next())
            .filter(u8::is_ascii);
        let skipped_lines = header_line
            .filter(|line| *line > 0)
            .map_or(declared.is_some().into(), |line| line - 1);
        let given = if head.is_sheet {
            Some(b',')
        } else {
            options
                .delimiter
                .as_deref()
                .map(delimiter::parse)
                .transpose()?
                .or(declared)
        };
        let (delimiter, question) = given.map_or_else(
            || delimiter::detect(head, skipped_lines),
            |given| (given, None),
        );
        let rows = head.rows(delimiter, skipped_lines);
        if rows.iter().any(|row| row.cells.len() > COLUMNS_MAX) {
            return Err(Error::illegal_argument(format!(
                "the file has more than [{COLUMNS_MAX}] columns"
            )));
        }
        let Some(top) = rows.first() else {
            return Err(Error::illegal_argument(format!(
                "there is no row from line {} on",
                skipped_lines + 1
            )));
        };
        if given.is_none()
            && ["<?xml", "<!doctype", "<html"]
                .iter()
                .any(|tag| top.text.to_lowercase().starts_with(tag))
            || (given.is_none() && delimiter == NO_DELIMITER && top.text.starts_with('<'))
        {
            return Err(Error::illegal_argument(format!(
                "the file is XML or HTML: it begins with {}",
                shown(top.text)
            )));
        }
        let start = match header_line {
            // The line that is named may be blank, or have a quote that is not closed.
            Some(line) => Start {
                position: 0,
                is_header: line > 0,
                is_assumed: line > 0 && top.line != line,
                question: None,
            },
            None => header::find(&rows, known),
        };
        let first = &rows[start.position];
        let below = &rows[start.position + 1..];
        // A word above a date of a workbook is a name.
        let is_above_date = |next: &Row<'_>| {
            (0..first.cells.len())
                .any(|at| first.kind(at) == Kind::Text && begins_like_iso(next.cell(at)))
        };
        let is_proven = head.is_sheet
            && header_line.is_none()
            && start.is_header
            && !first.has_values()
            && below.first().is_some_and(is_above_date);
        let mut table = Table {
            delimiter,
            first_line: first.line,
            is_header_assumed: start.is_assumed && !is_proven,
            ..Table::default()
        };
        let (names, data) = if start.is_header {
            table.header = first.cells.iter().map(|cell| cell.to_string()).collect();
            table.header[0] = table.header[0].trim_start_matches("# ").to_owned();
            let second = if options.all_rows {
                None
            } else {
                below.split_first()
            };
            let verdict = second.map_or(SecondRow::Data, |(next, data)| units::judge(next, data));
            table.doubtful_units = if verdict == SecondRow::MaybeUnits {
                second.map(|(next, _)| next.line)
            } else {
                None
            };
            let may_go_on =
                header_line.is_none() && verdict != SecondRow::Units && table.repeats_a_name();
            table.lower_header = second
                .filter(|(next, data)| may_go_on && has_words_above_numbers(next, data))
                .map(|(next, _)| next.line);
            let units = if verdict == SecondRow::Units {
                second
            } else {
                None
            };
            (table.header_line, table.first_line) = (
                first.line,
                units.map_or(first, |(units, _)| units).next_line,
            );
            let unnamed = has_row_names(first, below, delimiter).then(String::new);
            (
                unnamed
                    .into_iter()
                    .chain(table.header.iter().cloned())
                    .collect(),
                units.map_or(below, |(_, data)| data),
            )
        } else {
            let data = &rows[start.position..];
            (
                vec![
                    String::new();
                    first_block(data)
                        .iter()
                        .map(|row| row.cells.len())
                        .max()
                        .unwrap_or(1)
                ],
                data,
            )
        };
        (table.columns, table.kinds) = (
            field_names(&names),
            column_kinds(names.len(), first_block(data)),
        );
        Ok((table, question.or(start.question)))
    }

    pub(crate) fn repeats_a_name(&self) -> bool {
        let mut names = BTreeSet::new();
        self.header
            .iter()
            .any(|name| !name.is_empty() && !names.insert(name))
    }

    /// Says so if the first row may be something else than it is taken for.
    pub(crate) fn warning(&self, file: &str) -> Option<Question> {
        let (text, lines) = match self.header_line {
            0 => (
                format!(
                    "line {} is taken for data, but may name the columns",
                    self.first_line
                ),
                [0, self.first_line],
            ),
            line => (
                format!("line {line} is taken for the names of the columns, but may be data"),
                [line, 0],
            ),
        };
        self.is_header_assumed.then(|| {
            Question::new(
                format!("{file}: {text}"),
                lines.map(|line| ("header-line", line)),
            )
        })
    }

    /// Says so if the row below the header may be more of the header, or units.
    pub(crate) fn units_warning(&self, file: &str) -> Option<Question> {
        if let Some(line) = self.lower_header {
            let text = format!(
                "{file}: line {line} is loaded as a row, but may be the lower row of the header, whose names repeat"
            );
            return Some(Question::new(
                text,
                [line, self.header_line].map(|line| ("header-line", line)),
            ));
        }
        let text = format!(
            "{file}: line {} is loaded as a row, but may be units; if so, take it out of the file",
            self.doubtful_units?
        );
        Some(Question {
            text,
            choices: Vec::new(),
        })
    }

    pub(crate) fn row_names_warning(&self, file: &str) -> Option<Question> {
        let text = format!(
            "{file}: the header has one cell less than the rows, so their first cells are taken for their names, as R writes them, \
             and become [column_1]; if another name is missing, add it to the file"
        );
        (!self.header.is_empty() && self.header.len() < self.columns.len()).then_some(Question {
            text,
            choices: Vec::new(),
        })
    }

    pub(crate) fn describe(&self) -> String {
        let header = if self.header.is_empty() {
            "no header".to_owned()
        } else {
            format!("header in line {}", self.header_line)
        };
        format!("{header}, data from line {}", self.first_line)
    }
}

/// Whether a row has only words, and some of them above numbers. Pandas may write further lines of
/// its header below it.
fn has_words_above_numbers(row: &Row<'_>, below: &[Row<'_>]) -> bool {
    let data = &below[below.iter().take_while(|other| !other.has_values()).count()..];
    let kinds = column_kinds(row.cells.len(), first_block(data));
    !row.has_values()
        && kinds
            .into_iter()
            .enumerate()
            .any(|(column, usual)| usual == Kind::Number && row.kind(column) == Kind::Text)
}

/// R writes no cell above the names of the rows. Without its quotes, a comma too many is more
/// likely to be part of a value.
fn has_row_names(header: &Row<'_>, below: &[Row<'_>], delimiter: u8) -> bool {
    let is_longer = |row: &Row<'_>| row.cells.len() == header.cells.len() + 1;
    let is_quoted =
        header.text.starts_with('"') && below.iter().all(|row| row.text.starts_with('"'));
    let filled = below
        .iter()
        .filter(|row| !row.cell(header.cells.len()).is_empty())
        .count();
    let is_plain =
        delimiter != b',' && header.cells.len() > 1 && filled > 1 && 2 * filled > below.len();
    ((is_quoted && filled > 0) || is_plain)
        && below.iter().all(is_longer)
        && below
            .iter()
            .map(|row| row.cell(0))
            .collect::<BTreeSet<_>>()
            .len()
            == below.len()
}

/// Makes names that a mapping takes, each once. A dot stays where it can stand for an object.
pub(crate) fn field_names(header: &[String]) -> Vec<String> {
    let all = header.iter().map(String::as_str).collect::<BTreeSet<_>>();
    let mut taken = BTreeMap::<String, usize>::new();
    let name_of = |(position, cell): (usize, &String)| {
        budget::spend(cell.len());
        let is_path = cell
            .split('.')
            .all(|part| !part.is_empty() && part.trim() == part)
            && cell
                .match_indices('.')
                .enumerate()
                .all(|(depth, (at, _))| depth < 10 && !all.contains(&cell[..at]));
        let name = cell.split_whitespace().collect::<Vec<_>>().join(" ");
        let name = if is_path {
            name
        } else {
            name.trim_matches('.').replace(". ", " ").replace('.', "_")
        };
        let base = if name.is_empty() {
            format!("column_{}", position + 1)
        } else {
            metadata::usable_name(name)
        };
        let mut name = base.clone();
        while taken.contains_key(&name) {
            let count = taken.entry(base.clone()).or_default();
            *count += 1;
            name = format!("{base}_{count}");
        }
        taken.insert(name.clone(), 1);
        name
    };
    header.iter().enumerate().map(name_of).collect()
}
