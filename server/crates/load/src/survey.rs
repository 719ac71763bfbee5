//! The first reading of a file, which counts what the values of each field look like.

use super::dates::{self, Order};
use super::numbers::{self, DecimalMark};
use super::reader::{Content, Reader, Row};
use super::{Options, shown};
use indexmap::IndexMap;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::collections::BTreeSet;
use std::net::IpAddr;
use tandem_common::{Error, Result, budget};

/// Further fields of JSON documents are left to dynamic mapping.
const FIELDS_MAX: usize = 10_000;
/// What exports write for a missing value. In a field of text they are text.
const MISSING: [&str; 9] = ["na", "n/a", "#n/a", "null", "none", "nan", "\\n", "-", "?"];

/// What stands for a calculation that has failed. It says nothing about the type of its field.
const ERRORS: [&str; 8] = ["#DIV/0!", "#VALUE!", "#REF!", "#NAME?", "#NUM!", "inf", "-inf", "infinity"];

/// What is known about a file.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Survey {
    /// The name of the file, for messages.
    pub(crate) name: String,
    /// Reads the file.
    pub(crate) reader: Reader,
    /// The rows seen so far.
    pub(crate) rows: Count,
    /// What their values were like, by field.
    pub(crate) fields: IndexMap<String, Tally>,
    /// The first indices that the actions of a bulk file name.
    indices: BTreeSet<String>,
}

pub(crate) type Count = std::num::Saturating<u64>;

/// How many values of a field can be read in each way.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Tally {
    pub(crate) values: Count,
    pub(crate) booleans: Count,
    pub(crate) addresses: Count,
    /// For each [`DecimalMark`].
    pub(crate) numbers: [Count; 2],
    pub(crate) has_fractions: [bool; 2],
    /// Whether a number would lose something: leading zeros, or which of several currencies it is in.
    pub(crate) has_codes: bool,
    currency: Option<char>,
    /// The numbers that could be recent days in a spreadsheet.
    pub(crate) serials: Count,
    pub(crate) dates: Count,
    /// For each [`Order`].
    pub(crate) orders: [Count; 3],
    /// The first value of each kind, with its line.
    pub(crate) ambiguous_number: Option<String>,
    pub(crate) ambiguous_date: Option<String>,
    pub(crate) text: Option<String>,
}

pub(crate) fn is_missing(cell: &str) -> bool {
    MISSING.iter().any(|word| word.eq_ignore_ascii_case(cell))
}

pub(crate) fn read_boolean(cell: &str) -> Option<bool> {
    ["false", "true"].iter().position(|word| word.eq_ignore_ascii_case(cell)).map(|position| position == 1)
}

/// Returns the document in a search hit, as tools export them, or else `fields` itself.
pub(crate) fn source_of(fields: &mut Map<String, Value>) -> Map<String, Value> {
    match fields.remove("_source") {
        Some(Value::Object(source)) => source,
        other => {
            let id = fields.shift_remove("_id");
            let mut source = std::mem::replace(fields, id.map(|id| ("_id".to_owned(), id)).into_iter().collect());
            source.extend(other.map(|value| ("_source".to_owned(), value)));
            source
        }
    }
}

/// Calls `visit` with each value that is neither an object nor an array, and its path. The JSON parser has bounded the depth.
pub(crate) fn visit_leaves(value: &mut Value, path: &mut String, visit: &mut dyn FnMut(&str, &mut Value)) {
    budget::tick();
    match value {
        Value::Array(items) => items.iter_mut().for_each(|item| visit_leaves(item, path, visit)),
        Value::Object(fields) => {
            let length = path.len();
            for (name, field) in fields {
                path.extend([if length == 0 { "" } else { "." }, name]);
                visit_leaves(field, path, visit);
                path.truncate(length);
            }
        }
        leaf => visit(path, leaf),
    }
}

impl Survey {
    /// Starts the survey of a file.
    pub fn new(name: String) -> Self {
        Self { name, ..Self::default() }
    }

    /// Reads the next chunk of the file.
    ///
    /// # Errors
    /// The file is empty, is of no known format, or is for several indices.
    pub fn read(&mut self, chunk: &[u8], is_last: bool, options: &Options) -> Result<()> {
        let mut reader = std::mem::take(&mut self.reader);
        let read = reader.read(chunk, is_last, options, &mut |row| self.add(row));
        self.reader = reader;
        let failure = read.err().map(|error| error.to_string()).or_else(|| {
            let names = self.indices.iter().map(|name| shown(name)).collect::<Vec<_>>();
            (names.len() > 1).then(|| format!("its actions name several indices, {}; send it to _bulk instead", names.join(" and ")))
        });
        failure.map_or(Ok(()), |reason| Err(Error::illegal_argument(format!("{}: {reason}", self.name))))
    }

    fn add(&mut self, row: Row<'_>) {
        self.rows += 1;
        let source = match row.content {
            Err(_) => return,
            Ok(Content::Cells(columns, cells)) => {
                if self.fields.is_empty() {
                    self.fields = columns.iter().map(|name| (name.clone(), Tally::default())).collect();
                }
                return self.fields.values_mut().zip(cells).for_each(|(tally, cell)| tally.add_cell(cell, row.line));
            }
            Ok(Content::Document(mut fields)) => source_of(&mut fields),
            Ok(Content::Action(action, metadata, source)) => {
                let index = metadata.get("_index").and_then(Value::as_str).filter(|_| self.indices.len() < 2);
                self.indices.extend(index.map(str::to_owned));
                source.filter(|_| action != "update").map(|(_, fields)| fields).unwrap_or_default()
            }
        };
        visit_leaves(&mut Value::Object(source), &mut String::new(), &mut |path, value| {
            if !self.fields.contains_key(path) && self.fields.len() < FIELDS_MAX {
                self.fields.insert(path.to_owned(), Tally::default());
            }
            self.fields.get_mut(path).into_iter().for_each(|tally| tally.add_json(value, row.line));
        });
    }
}

fn remember(first: &mut Option<String>, value: &str, line: u64) {
    first.get_or_insert_with(|| format!("{} in line {line}", shown(value)));
}

impl Tally {
    fn add_cell(&mut self, cell: &str, line: u64) {
        if cell.is_empty() || is_missing(cell) || ERRORS.iter().any(|error| error.eq_ignore_ascii_case(cell)) {
            return;
        }
        self.has_codes |= numbers::is_code(cell);
        let numbers = DecimalMark::ALL.map(|mark| numbers::read(cell, mark));
        let Some(number) = numbers.iter().flatten().next() else {
            return if read_boolean(cell).is_some() { self.add_json(&Value::Bool(true), line) } else { self.add_text(cell, line) };
        };
        self.values += 1;
        self.addresses += u64::from(numbers[0].is_none() && cell.parse::<IpAddr>().is_ok());
        self.serials += u64::from(number.json.parse().is_ok_and(|days: f64| (25_000.0..55_000.0).contains(&days)));
        self.has_codes |= number.currency.is_some_and(|currency| currency != *self.currency.get_or_insert(currency));
        for (mark, number) in numbers.iter().enumerate() {
            self.numbers[mark] += u64::from(number.is_some());
            self.has_fractions[mark] |= number.as_ref().is_some_and(|number| !number.is_whole);
        }
        if matches!(&numbers, [Some(one), Some(other)] if one.json != other.json) {
            remember(&mut self.ambiguous_number, cell, line);
        }
    }

    fn add_json(&mut self, value: &Value, line: u64) {
        match value {
            Value::String(text) if !text.is_empty() => return self.add_text(text, line),
            Value::Bool(_) => self.booleans += 1,
            Value::Number(number) => {
                self.numbers.iter_mut().for_each(|count| *count += 1);
                self.has_fractions.iter_mut().for_each(|has| *has |= !number.is_i64());
            }
            _ => return,
        }
        self.values += 1;
    }

    fn add_text(&mut self, text: &str, line: u64) {
        self.values += 1;
        if let Some(spelling) = dates::read(text) {
            self.dates += 1;
            Order::ALL.into_iter().filter(|order| spelling.fits(*order)).for_each(|order| self.orders[order as usize] += 1);
            if spelling.is_ambiguous() {
                remember(&mut self.ambiguous_date, text, line);
            }
        } else if text.parse::<IpAddr>().is_ok() {
            self.addresses += 1;
        } else {
            remember(&mut self.text, text, line);
        }
    }
}
