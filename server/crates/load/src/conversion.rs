//! The second reading of a file, which turns its rows into the lines of bulk requests.

use super::dates::{self, Order};
use super::decoder::MALFORMED;
use super::numbers::{self, DecimalMark};
use super::reader::{Content, Reader};
use super::survey::{is_missing, read_boolean, source_of, visit_leaves};
use super::{Options, shown};
use indexmap::IndexMap;
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use std::borrow::Cow;
use tandem_common::{Result, budget};
use tandem_mapping::field_types::{DateFormat, Rounding, parse_zone};

/// The date format for the day numbers of spreadsheets.
pub(crate) const SERIAL: &str = "serial";

/// How the values of a field are read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Reading {
    Text,
    Address,
    Boolean,
    Whole(DecimalMark),
    Number(DecimalMark),
    /// With the format that the user has given for the field.
    Date(Order, Option<String>),
    Serial(DecimalMark),
}

/// Converts one file.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Conversion {
    reader: Reader,
    /// For CSV, in the order of the columns.
    readings: IndexMap<String, Reading>,
}

/// The rows of a chunk.
#[derive(Debug, Default, Serialize)]
pub struct Batch {
    /// The rows that became documents.
    pub items: Vec<Item>,
    /// The rows that did not.
    pub refusals: Vec<Refusal>,
}

/// A row that is ready to be sent.
#[derive(Debug, Serialize)]
pub struct Item {
    /// The line at which the row begins.
    pub line: u64,
    /// The row as it was read.
    pub row: String,
    /// Its lines in a bulk request.
    pub bulk: String,
}

/// A row that is not loaded.
#[derive(Debug, Serialize)]
pub struct Refusal {
    /// The line at which the row begins.
    pub line: u64,
    /// Why it is refused.
    pub reason: String,
    /// The row as it was read.
    pub row: String,
}

impl Conversion {
    pub(crate) fn new(readings: IndexMap<String, Reading>, options: &Options) -> Result<Self> {
        Converter::new(&readings, options)?;
        Ok(Self { reader: Reader::default(), readings })
    }

    /// Converts the rows that end in the next chunk of the file.
    ///
    /// # Errors
    /// The file is no longer the one that was surveyed.
    pub fn read(&mut self, chunk: &[u8], is_last: bool, options: &Options) -> Result<Batch> {
        let (converter, mut batch) = (Converter::new(&self.readings, options)?, Batch::default());
        self.reader.read(chunk, is_last, options, &mut |row| {
            let line = row.line;
            match row.content.and_then(|content| converter.bulk(content, row.text)) {
                Ok(bulk) => batch.items.push(Item { line, row: row.text.to_owned(), bulk }),
                Err(reason) => batch.refusals.push(Refusal { line, reason, row: row.text.replace(MALFORMED, "\u{fffd}") }),
            }
        })?;
        Ok(batch)
    }
}

struct Converter<'a> {
    fields: IndexMap<&'a str, Field<'a>>,
    id: Option<&'a str>,
    zone: Option<TimeZone>,
}

struct Field<'a> {
    /// The name as JSON, and a colon.
    key: String,
    reading: &'a Reading,
    format: Option<DateFormat>,
}

impl<'a> Converter<'a> {
    fn new(readings: &'a IndexMap<String, Reading>, options: &'a Options) -> Result<Self> {
        let field = |(name, reading): (&'a String, &'a Reading)| {
            budget::spend(8);
            let format = if let Reading::Date(_, Some(format)) = reading { Some(DateFormat::new(format)?) } else { None };
            Ok((name.as_str(), Field { key: format!("{}:", json!(name)), reading, format }))
        };
        let zone = options.time_zone.as_deref().map(parse_zone).transpose()?;
        Ok(Self { fields: readings.iter().map(field).collect::<Result<_>>()?, id: options.id.as_deref(), zone })
    }

    fn bulk(&self, content: Content<'_>, text: &str) -> Result<String, String> {
        match content {
            Content::Cells(_, cells) => self.of_cells(cells),
            Content::Document(mut fields) => {
                let is_wrapped = fields.contains_key("_id") || fields.contains_key("_source");
                let mut source = Value::Object(source_of(&mut fields));
                let named = |name: &str| source.get(name).unwrap_or_else(|| name.split('.').fold(&source, |parent, part| &parent[part]));
                // MongoDB exports an id as `{"$oid": …}`.
                let own = fields.get("_id").map(|id| id.get("$oid").unwrap_or(id));
                let id = self.id.filter(|name| *name != "_id").map(named).or(own).filter(|id| id.is_string() || id.is_number());
                let action = self.action(id.map(|id| id.as_str().map_or_else(|| id.to_string(), str::to_owned)).as_deref())?;
                Ok(match self.rewrite_dates(&mut source)? || is_wrapped {
                    true => format!("{action}{source}\n"),
                    false => format!("{action}{}\n", text.trim_start_matches('\u{feff}').replace(['\n', '\r'], " ")),
                })
            }
            Content::Action(action, mut metadata, source) => {
                metadata.retain(|key, _| key != "_index" && key != "_type");
                let is_update = action == "update";
                let action = Value::Object(Map::from_iter([(action, Value::Object(metadata))]));
                let Some((text, mut source)) = source.map(|(text, fields)| (text, Value::Object(fields))) else {
                    return Ok(format!("{action}\n"));
                };
                Ok(if !is_update && self.rewrite_dates(&mut source)? {
                    format!("{action}\n{source}\n")
                } else {
                    format!("{action}\n{text}\n")
                })
            }
        }
    }

    /// Data streams take only `create`.
    fn action(&self, id: Option<&str>) -> Result<Cow<'static, str>, String> {
        match (id.filter(|id| !id.is_empty()), self.id) {
            (Some(id), _) => Ok(Cow::Owned(format!("{}\n", json!({"index": {"_id": id}})))),
            (None, Some(name)) => Err(format!("{} is missing, which is the id", shown(name))),
            (None, None) => Ok(Cow::Borrowed("{\"create\":{}}\n")),
        }
    }

    fn of_cells(&self, cells: &[Cow<'_, str>]) -> Result<String, String> {
        let id = self.fields.get_index_of(self.id.unwrap_or("_id")).and_then(|column| cells.get(column));
        let mut bulk = Vec::with_capacity(256);
        bulk.extend_from_slice(self.action(id.map(AsRef::as_ref))?.as_bytes());
        bulk.push(b'{');
        for ((name, field), cell) in self.fields.iter().zip(cells) {
            if cell.is_empty() || *name == "_id" || (*field.reading != Reading::Text && is_missing(cell)) {
                continue;
            }
            bulk.extend((bulk.last() != Some(&b'{')).then_some(b','));
            bulk.extend_from_slice(field.key.as_bytes());
            let not = |what: &str| format!("{} in {} is not {what}", shown(cell), shown(name));
            let json = match field.reading {
                Reading::Text | Reading::Address => {
                    serde_json::to_writer(&mut bulk, cell.as_ref()).map_err(|error| error.to_string())?;
                    continue;
                }
                Reading::Boolean => Cow::Borrowed(if read_boolean(cell).ok_or_else(|| not("true or false"))? { "true" } else { "false" }),
                Reading::Whole(mark) => {
                    numbers::read(cell, *mark).filter(|number| number.is_whole).ok_or_else(|| not("a whole number"))?.json
                }
                Reading::Number(mark) => numbers::read(cell, *mark).ok_or_else(|| not("a number"))?.json,
                Reading::Date(..) | Reading::Serial(_) => {
                    Cow::Owned(format!("\"{}\"", self.date(field, cell).ok_or_else(|| not("a date"))?))
                }
            };
            bulk.extend_from_slice(json.as_bytes());
        }
        bulk.extend_from_slice(b"}\n");
        String::from_utf8(bulk).map_err(|error| error.to_string())
    }

    fn date(&self, field: &Field<'_>, text: &str) -> Option<String> {
        let zone = self.zone.as_ref();
        match field.reading {
            Reading::Serial(mark) => dates::read_serial(numbers::read(text, *mark)?.json.parse().ok()?)?.iso(Order::Year, zone),
            Reading::Date(order, _) => dates::read(text).and_then(|spelling| spelling.iso(*order, zone)).or_else(|| {
                let millis = field.format.as_ref()?.parse(text, Rounding::Down, zone).ok()?;
                Some(jiff::Timestamp::from_millisecond(millis).ok()?.to_string())
            }),
            _ => None,
        }
    }

    /// Rewrites the dates of a JSON document that the server would not read, and returns whether there were any.
    fn rewrite_dates(&self, source: &mut Value) -> Result<bool, String> {
        let mut outcome = Ok(false);
        visit_leaves(source, &mut String::new(), &mut |path, value| {
            let Some(field) = self.fields.get(path).filter(|field| matches!(field.reading, Reading::Date(..) | Reading::Serial(_))) else {
                return;
            };
            let text = match &*value {
                Value::String(text) if self.zone.is_none() && is_iso(text) => return,
                Value::String(text) => text.clone(),
                Value::Number(number) if field.format.is_some() || matches!(field.reading, Reading::Serial(_)) => number.to_string(),
                _ => return,
            };
            let date = self.date(field, &text);
            if date.is_none() && !text.is_empty() {
                outcome = Err(format!("{} in {} is not a date", shown(&text), shown(path)));
            } else if outcome.is_ok() {
                (*value, outcome) = (json!(date), Ok(true));
            }
        });
        outcome
    }
}

fn is_iso(text: &str) -> bool {
    matches!(text.as_bytes(), [_, _, _, _, b'-', _, _, b'-', _, _] | [_, _, _, _, b'-', _, _, b'-', _, _, b'T', ..])
}
