//! Finds the format of a file, and cuts its chunks into rows.

use super::csv::{self, Split};
use super::decoder::{Decoder, MALFORMED};
use super::numbers::{self, DecimalMark};
use super::table::Table;
use super::{Options, json};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::borrow::Cow;
use tandem_common::{Error, Result, budget};

/// The text from which the format is told.
const HEAD_BYTES: usize = 256 << 10;
/// The default of `http.max_content_length`.
const ROW_BYTES_MAX: usize = 100 << 20;
const ACTIONS: [&str; 4] = ["create", "delete", "index", "update"];
const TOTALS: [&str; 8] = ["total", "totals", "grand total", "sum", "summe", "gesamt", "totale", "totaal"];

/// The kinds of files.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Format {
    /// Cells with commas, semicolons, tabs or bars between them
    Csv,
    /// An array of objects, or objects one after the other
    Json,
    /// One object in each line
    Ndjson,
    /// The body of a bulk request
    Bulk,
}

/// A row with data.
pub(crate) struct Row<'a> {
    pub(crate) line: u64,
    /// As it stands in the file.
    pub(crate) text: &'a str,
    /// Or why it is refused.
    pub(crate) content: Result<Content<'a>, String>,
}

pub(crate) enum Content<'a> {
    /// The names of the columns, and the cells.
    Cells(&'a [String], &'a [Cow<'a, str>]),
    Document(Map<String, Value>),
    /// An action with its metadata, and the line after it, as text and parsed.
    Action(String, Map<String, Value>, Option<(&'a str, Map<String, Value>)>),
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Reader {
    decoder: Decoder,
    /// The text that is not yet cut into rows.
    text: String,
    lines_read: u64,
    format: Option<Format>,
    table: Table,
    is_in_array: bool,
}

impl Reader {
    pub(crate) fn delimiter(&self) -> Option<u8> {
        (self.format == Some(Format::Csv)).then(|| self.table.delimiter())
    }

    /// Says how the file is read.
    pub(crate) fn describe(&self) -> String {
        let format = match self.format {
            Some(Format::Csv) => self.table.describe(),
            Some(Format::Json) => "JSON".to_owned(),
            Some(Format::Ndjson) => "JSON lines".to_owned(),
            Some(Format::Bulk) => "a bulk file".to_owned(),
            None => "empty".to_owned(),
        };
        format!("{format}, {}", self.decoder.encoding())
    }

    /// Passes the rows that end in this chunk to `take`.
    pub(crate) fn read(&mut self, chunk: &[u8], is_last: bool, options: &Options, take: &mut dyn FnMut(Row<'_>)) -> Result<()> {
        let mut text = std::mem::take(&mut self.text);
        self.decoder.decode(chunk, is_last, options.encoding.as_deref(), &mut text)?;
        if self.format.is_none() && (is_last || (text.len() >= HEAD_BYTES && text.contains(['\n', '\r', '{']))) {
            if text.trim().is_empty() && is_last {
                return Err(Error::illegal_argument("the file is empty"));
            }
            let format = options.format.unwrap_or_else(|| format_of(&text));
            if format == Format::Csv {
                self.table = Table::detect(&text, is_last, options)?;
            }
            self.format = Some(format);
        }
        let (mut rest, mut cells) = (text.as_str(), Vec::new());
        while let Some(format) = self.format.filter(|_| !rest.is_empty()) {
            budget::spend(8);
            let line = self.lines_read.saturating_add(1);
            let step = match format {
                Format::Csv => table_row(&self.table, rest, line, is_last, &mut cells),
                Format::Json => array_item(&mut self.is_in_array, rest, is_last),
                Format::Ndjson => csv::line_length(rest, is_last).map(|length| (length, line_of(&rest[..length]).map(document))),
                Format::Bulk => action(rest, is_last),
            };
            let Some((length, content)) = step else { break };
            let (row, after) = rest.split_at(length);
            if let Some(content) = content {
                let malformed = || format!("it has bytes that are not {}", self.decoder.encoding());
                let content = if row.contains(MALFORMED) { Err(malformed()) } else { content };
                take(Row { line, text: row.trim_end_matches(['\r', '\n']), content });
            }
            (rest, self.lines_read) = (after, self.lines_read.saturating_add(csv::count_lines(row)));
        }
        let line = self.lines_read.saturating_add(1);
        if is_last && self.is_in_array {
            take(Row { line, text: "", content: Err("the array is not closed, so the file may be cut off".to_owned()) });
        }
        if rest.len() + self.decoder.waiting_bytes() > ROW_BYTES_MAX {
            return Err(Error::illegal_argument(format!("the row in line {line} has more than [{ROW_BYTES_MAX}] bytes")));
        }
        self.text = rest.to_owned();
        Ok(())
    }
}

/// The length of the next part of a text, and its content unless it has no data. `None` if it goes on in the next chunk.
type Step<'a> = Option<(usize, Option<Result<Content<'a>, String>>)>;

fn format_of(head: &str) -> Format {
    let head = head.trim_start();
    if head.strip_prefix('[').is_some_and(|inside| inside.trim_start().starts_with(['{', '[', ']', '"'])) {
        return Format::Json;
    }
    // The first lines may be a comment, or damaged. Objects that take several lines are indented.
    let mut lines = head.split(['\n', '\r']).filter(|line| line_of(line).is_some()).take(3).filter(|line| line.starts_with('{'));
    match lines.find_map(|line| object(line).ok()) {
        Some(first) if is_action(&first) => Format::Bulk,
        Some(_) => Format::Ndjson,
        None if head.starts_with('{') => Format::Json,
        None => Format::Csv,
    }
}

fn is_action(line: &Map<String, Value>) -> bool {
    line.len() == 1 && line.iter().all(|(name, metadata)| ACTIONS.contains(&name.as_str()) && metadata.is_object())
}

/// Returns a line unless it is blank. Joined files have a byte order mark in the middle.
fn line_of(text: &str) -> Option<&str> {
    Some(text.trim_start_matches('\u{feff}').trim()).filter(|line| !line.is_empty())
}

fn object(text: &str) -> Result<Map<String, Value>, String> {
    budget::spend(text.len() / 16);
    match tandem_common::json::parse(text.as_bytes()) {
        Ok(Value::Object(fields)) => Ok(fields),
        Ok(_) => Err("it is not a JSON object".to_owned()),
        Err(error) => Err(format!("it is not valid JSON: {}", error.to_string().lines().next().unwrap_or_default())),
    }
}

fn document(text: &str) -> Result<Content<'static>, String> {
    object(text).map(Content::Document)
}

fn array_item(is_in_array: &mut bool, text: &str, is_last: bool) -> Step<'static> {
    let blank = text.len() - text.trim_start_matches(|letter: char| letter.is_whitespace() || letter == ',').len();
    if blank > 0 {
        return (blank < text.len() || is_last).then_some((blank, None));
    }
    if text.starts_with(if *is_in_array { ']' } else { '[' }) {
        *is_in_array = !*is_in_array;
        return Some((1, None));
    }
    json::value_length(text, is_last).map(|length| (length, Some(document(&text[..length]))))
}

fn action(text: &str, is_last: bool) -> Step<'_> {
    let length = csv::line_length(text, is_last)?;
    let Some(line) = line_of(&text[..length]) else { return Some((length, None)) };
    let first = object(line).map(|line| Some(line).filter(is_action).and_then(|line| line.into_iter().next()));
    let (name, metadata) = match first {
        Ok(Some((name, Value::Object(metadata)))) => (name, metadata),
        Ok(_) => return Some((length, Some(Err("it is not an action, and none stands before it".to_owned())))),
        Err(reason) => return Some((length, Some(Err(reason)))),
    };
    if name == "delete" {
        return Some((length, Some(Ok(Content::Action(name, metadata, None)))));
    }
    let start = text.len() - text[length..].trim_start().len();
    let end = start + csv::line_length(&text[start..], is_last)?;
    let source = text[start..end].trim_end();
    match object(source) {
        Ok(fields) if !is_action(&fields) => Some((end, Some(Ok(Content::Action(name, metadata, Some((source, fields))))))),
        Err(reason) if !source.is_empty() => Some((end, Some(Err(reason)))),
        _ => Some((length, Some(Err("the action has no document".to_owned())))),
    }
}

fn table_row<'a: 'b, 'b>(table: &'b Table, text: &'a str, line: u64, is_last: bool, cells: &'b mut Vec<Cow<'a, str>>) -> Step<'b> {
    let length = match csv::split(text, table.delimiter(), is_last, cells) {
        Split::Incomplete => return None,
        Split::Row(length) | Split::Unclosed(length) if line < table.first_line => return Some((length, None)),
        Split::Unclosed(length) => return Some((length, Some(Err("a quote is not closed".to_owned())))),
        Split::Row(length) => length,
    };
    let cells: &'b [Cow<'a, str>] = cells;
    let Some(filled) = cells.iter().rposition(|cell| !cell.is_empty()).map(|last| last + 1) else { return Some((length, None)) };
    let is_header = cells.iter().map(|cell| cell.trim_start_matches('\u{feff}')).eq(table.header.iter().map(String::as_str));
    let fits = cells.len() >= table.width && filled <= table.columns.len();
    if (is_header && table.width > 1) || (text.starts_with("# ") && !fits) || &text[..length] == "\u{1a}" {
        return Some((length, None));
    }
    if !fits {
        return Some((length, Some(Err(format!("the table has {} columns, but the row {}", table.width, cells.len())))));
    }
    let is_padding = |byte: u8| byte.is_ascii_whitespace() || byte == table.delimiter();
    if is_totals(cells) && text[length..].bytes().all(is_padding) {
        return is_last.then(|| (length, Some(Err("it is a row of totals".to_owned()))));
    }
    Some((length, Some(Ok(Content::Cells(&table.columns, cells)))))
}

/// Whether a row has a word for a sum, numbers, and nothing else.
fn is_totals(cells: &[Cow<'_, str>]) -> bool {
    let mut filled = cells.iter().filter(|cell| !cell.is_empty());
    let is_number = |cell: &Cow<'_, str>| DecimalMark::ALL.into_iter().any(|mark| numbers::read(cell, mark).is_some());
    let is_named = filled.next().is_some_and(|first| TOTALS.iter().any(|word| word.eq_ignore_ascii_case(first.trim_end_matches(':'))));
    is_named && cells.len() > 1 && filled.all(is_number)
}
