//! Finds the delimiter and the header of a CSV file from its beginning.

use super::csv::{self, Split};
use super::numbers::{self, DecimalMark};
use super::{Options, dates, shown};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::{Error, Result, budget};

/// The last of equally good ones is chosen, so the comma, which also stands in numbers and in prose, comes first.
const DELIMITERS: [u8; 4] = [b',', b'|', b';', b'\t'];
/// The delimiter of a file with one column. No text has it.
const UNIT_SEPARATOR: u8 = 0x1f;
const SAMPLE_ROWS: usize = 200;
const COLUMNS_MAX: usize = 10_000;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Table {
    delimiter: u8,
    /// The cells of the header; none if there is no header.
    pub(crate) header: Vec<String>,
    pub(crate) header_line: u64,
    /// The names of the fields.
    pub(crate) columns: Vec<String>,
    /// The number of cells that a row needs.
    pub(crate) width: usize,
    /// The lines before this one are titles, the header, and units.
    pub(crate) first_line: u64,
}

/// A row of the sample.
struct Row<'a> {
    line: u64,
    next_line: u64,
    cells: Vec<Cow<'a, str>>,
}

impl Row<'_> {
    fn filled(&self) -> usize {
        self.cells.iter().filter(|cell| !cell.is_empty()).count()
    }

    fn has_value(&self, column: usize) -> bool {
        self.cells.get(column).is_some_and(|cell| is_value(cell))
    }

    fn has_values(&self) -> bool {
        self.cells.iter().any(|cell| is_value(cell))
    }
}

/// Whether a cell is a number or a date, which names of columns rarely are.
fn is_value(cell: &str) -> bool {
    DecimalMark::ALL.into_iter().any(|mark| numbers::read(cell, mark).is_some()) || dates::read(cell).is_some()
}

impl Table {
    pub(crate) fn delimiter(&self) -> u8 {
        self.delimiter & 0x7f
    }

    pub(crate) fn detect(head: &str, is_whole: bool, options: &Options) -> Result<Table> {
        let first = head.lines().next().unwrap_or_default().trim_matches(['"', '\r']);
        let declared = first.strip_prefix("sep=").and_then(|rest| rest.bytes().next()).filter(u8::is_ascii);
        let skipped_lines = options.header_line.map_or(declared.is_some().into(), |line| line.saturating_sub(1));
        let sample = |delimiter: u8| sample(head, is_whole, delimiter, skipped_lines);
        let delimiter = match options.delimiter.as_deref().map(str::as_bytes) {
            Some(b"tab" | b"\\t") => b'\t',
            Some(&[byte]) if !b"\"\r\n".contains(&byte) => byte,
            Some(_) => return Err(Error::illegal_argument("the delimiter must be one ASCII character, or the word tab")),
            None => declared.unwrap_or_else(|| {
                let fits = DELIMITERS.into_iter().filter_map(|delimiter| {
                    let rows = sample(delimiter);
                    let (count, width) = usual_width(&rows);
                    (width > 1 && 3 * count > rows.len()).then_some((100 * count / rows.len().max(1), width, delimiter))
                });
                fits.max_by_key(|(share, width, _)| (*share, *width)).map_or(UNIT_SEPARATOR, |(.., delimiter)| delimiter)
            }),
        };
        let rows = sample(delimiter);
        if rows.iter().any(|row| row.cells.len() > COLUMNS_MAX) {
            return Err(Error::illegal_argument(format!("the file has more than [{COLUMNS_MAX}] columns")));
        }
        let position = if options.header_line.is_some() { 0 } else { header_position(&rows) };
        let Some((first, below)) = rows.get(position..).and_then(<[Row<'_>]>::split_first) else {
            return Err(Error::illegal_argument(format!("there is no row from line {} on", skipped_lines + 1)));
        };
        if delimiter == UNIT_SEPARATOR && first.cells[0].starts_with('<') {
            return Err(Error::illegal_argument(format!("the file is XML or HTML: it begins with {}", shown(&first.cells[0]))));
        }
        let width = first.cells.len();
        if options.header_line.map_or_else(|| is_data(first, below), |line| line == 0) {
            return Ok(Table {
                delimiter,
                columns: field_names(&vec![String::new(); width]),
                width,
                first_line: first.line,
                ..Table::default()
            });
        }
        let mut header: Vec<String> = first.cells.iter().map(|cell| cell.to_string()).collect();
        header[0] = header[0].trim_start_matches("# ").to_owned();
        let last = below.split_first().filter(|(next, data)| is_units(next, data)).map_or(first, |(units, _)| units);
        Ok(Table {
            delimiter,
            columns: field_names(&header),
            width: header.iter().rposition(|name| !name.is_empty()).map_or(width, |last| last + 1),
            header,
            header_line: first.line,
            first_line: last.next_line,
        })
    }

    pub(crate) fn describe(&self) -> String {
        let delimiter = match self.delimiter() {
            b',' => "commas".to_owned(),
            b';' => "semicolons".to_owned(),
            b'\t' => "tabs".to_owned(),
            UNIT_SEPARATOR => "one column".to_owned(),
            other => format!("[{}] between cells", char::from(other)),
        };
        let header = if self.header.is_empty() { "no header".to_owned() } else { format!("header in line {}", self.header_line) };
        format!("CSV with {delimiter}, {header}, data from line {}", self.first_line)
    }
}

/// Returns the first rows that are not blank.
fn sample(mut rest: &str, is_whole: bool, delimiter: u8, skipped_lines: u64) -> Vec<Row<'_>> {
    let (mut rows, mut line) = (Vec::new(), 1);
    while !rest.is_empty() && rows.len() < SAMPLE_ROWS {
        let mut cells = Vec::new();
        let length = match csv::split(rest, delimiter, is_whole, &mut cells) {
            Split::Row(length) => length,
            Split::Unclosed(length) => {
                cells.clear();
                length
            }
            Split::Incomplete => break,
        };
        let row = Row { line, next_line: line + csv::count_lines(&rest[..length]).max(1), cells };
        (rest, line) = (&rest[length..], row.next_line);
        if row.line > skipped_lines && row.filled() > 0 {
            rows.push(row);
        }
    }
    rows
}

/// Returns how many rows have the most frequent number of cells, and that number.
fn usual_width(rows: &[Row<'_>]) -> (usize, usize) {
    let mut counts = BTreeMap::new();
    rows.iter().for_each(|row| *counts.entry(row.cells.len()).or_insert(0) += 1);
    counts.into_iter().map(|(width, count)| (count, width)).max().unwrap_or_default()
}

/// A spreadsheet pads a title with delimiters, so the header is the first row that fills most columns.
fn header_position(rows: &[Row<'_>]) -> usize {
    let (_, width) = usual_width(rows);
    let used = (0..width).filter(|column| rows.iter().any(|row| row.cells.get(*column).is_some_and(|cell| !cell.is_empty()))).count();
    let first = rows.iter().position(|row| row.cells.len() + 1 >= width && 3 * row.filled() >= 2 * used).unwrap_or(0);
    match rows.get(first..first + 3) {
        // Names of groups above the names of columns.
        Some([upper, lower, data]) if lower.filled() > upper.filled() && !lower.has_values() && data.has_values() => first + 1,
        // Data that fills more columns than the header names.
        _ if first > 0 && rows[first].has_values() && !rows[first - 1].has_values() && rows[first - 1].filled() > 1 => first - 1,
        _ => first,
    }
}

/// The columns in which every cell is a number or a date, or empty.
fn value_columns(width: usize, rows: &[Row<'_>]) -> Vec<usize> {
    let is_text = |row: &Row<'_>, column: usize| row.cells.get(column).is_some_and(|cell| !cell.is_empty() && !is_value(cell));
    let is_typed = |column: &usize| {
        budget::spend(rows.len());
        rows.iter().any(|row| row.has_value(*column)) && !rows.iter().any(|row| is_text(row, *column))
    };
    (0..width).filter(is_typed).collect()
}

/// Whether the first row is like the others. Years are names of columns in many tables.
fn is_data(first: &Row<'_>, below: &[Row<'_>]) -> bool {
    let columns = value_columns(first.cells.len(), below);
    let is_year = |column: &usize| first.cells[*column].parse().is_ok_and(|year: u16| (1800..2200).contains(&year));
    columns.iter().all(|column| first.has_value(*column)) && !columns.iter().all(is_year)
}

/// Whether a row has text above columns of values, and nothing else.
fn is_units(row: &Row<'_>, data: &[Row<'_>]) -> bool {
    let columns = value_columns(row.cells.len(), data);
    !row.has_values() && row.cells.iter().enumerate().all(|(column, cell)| cell.is_empty() || columns.binary_search(&column).is_ok())
}

/// Makes names that a mapping takes, each once. A dot stays where it can stand for an object.
fn field_names(header: &[String]) -> Vec<String> {
    let (all, mut taken) = (header.iter().map(String::as_str).collect::<BTreeSet<_>>(), BTreeMap::<String, usize>::new());
    let name_of = |(position, cell): (usize, &String)| {
        budget::spend(cell.len());
        let is_path = cell.split('.').all(|part| !part.is_empty() && part.trim() == part)
            && cell.match_indices('.').enumerate().all(|(depth, (at, _))| depth < 10 && !all.contains(&cell[..at]));
        let name = cell.split_whitespace().collect::<Vec<_>>().join(" ");
        let name = if is_path { name } else { name.trim_matches('.').replace(". ", " ").replace('.', "_") };
        let base = if name.is_empty() { format!("column_{}", position + 1) } else { name };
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
