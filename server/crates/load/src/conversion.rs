//! The second reading of a file, which turns its rows into the lines of bulk requests.

use super::converter::{Converter, Fault};
use super::dates::Order;
use super::decoder::MALFORMED;
use super::document::Document;
use super::numbers::DecimalMark;
use super::reader::{Content, Reader};
use super::row_ids::{self, RowIds};
use super::survey::{FirstRow, Parts, Survey};
use super::{Options, bulk};
use indexmap::{IndexMap, IndexSet};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use tandem_common::Result;

/// The date format for the day numbers of spreadsheets.
pub(crate) const SERIAL: &str = "serial";

/// How the values of a field are read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Reading {
    Text,
    /// As text, but without the marks for missing values.
    #[serde(alias = "Address")]
    Verbatim,
    /// Not a part of the document.
    Metadata,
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
    pub(crate) readings: IndexMap<String, Reading>,
    /// The formats of the date fields that do not take ISO 8601.
    pub(crate) stored_formats: IndexMap<String, String>,
    /// The fields with `ignore_malformed`, which get a cell that does not fit as text.
    pub(crate) lenient: IndexSet<String>,
    /// `None` if the server generates the ids.
    row_ids: Option<RowIds>,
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
    /// The id under which it takes the place of any other document.
    pub id: Option<String>,
    /// The id that it has for want of one of its own. A document with this id is this very row.
    pub row_id: Option<String>,
}

impl Item {
    /// Leaves it to the server to generate an id, unless the row has one of its own.
    fn remove_row_id(&mut self) {
        if let Some(id) = self.row_id.take() {
            row_ids::remove(&mut self.bulk, &id);
        }
    }

    /// Gives an `index` action of a bulk file its name back, which it has lost for the sake of its
    /// row id. Returns whether it is one.
    pub fn restore_index_action(&mut self) -> bool {
        let is_index = self.row_id.is_some()
            && matches!(bulk::action(&self.row, true), Some((_, Some(Ok(Content::Action(name, ..))))) if name == "index");
        if is_index {
            self.remove_row_id();
            self.bulk = self.bulk.replacen("create", "index", 1);
        }
        is_index
    }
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
    /// Whether one of its values does not fit the type of its field.
    pub is_misfit: bool,
}

/// One of the first rows of a file.
#[derive(Debug, Serialize)]
pub struct Preview {
    /// The line at which the row begins.
    pub line: u64,
    /// The row as it was read.
    pub row: String,
    /// Its cells that are not empty, each with the name of its field; none for JSON.
    pub cells: Vec<(String, String)>,
    /// The id, if it has one of its own.
    pub id: Option<String>,
    /// The JSON that will be stored; `None` if the row is refused, or deletes a document.
    pub stored: Option<String>,
    /// Why the row is refused.
    pub refusal: Option<String>,
}

impl Conversion {
    pub(crate) fn new(survey: &Survey, options: &Options) -> Self {
        let row_ids = (!options.again).then(|| RowIds::new(survey.fingerprint()));
        Self {
            reader: Reader::new(survey.reader.known.clone()),
            row_ids,
            ..Self::default()
        }
    }

    /// Converts the rows that end in the next chunk of the file. All rows of a workbook come with
    /// its last chunk.
    ///
    /// # Errors
    /// The file is no longer the one that was surveyed.
    pub fn read(&mut self, chunk: &[u8], is_last: bool, options: &Options) -> Result<Batch> {
        let converter =
            Converter::new(&self.readings, &self.stored_formats, &self.lenient, options)?;
        let mut batch = Batch::default();
        self.reader.read(chunk, is_last, options, &mut |row| {
            let line = row.line;
            let is_skipped = matches!(row.content, Ok(Content::Skipped(_)));
            let row_id = if is_skipped {
                None
            } else {
                self.row_ids.as_mut().map(|ids| ids.advance(line))
            };
            match row
                .content
                .map_err(Fault::other)
                .and_then(|content| converter.convert(content, &row.as_shown))
            {
                Ok(Some((id, mut bulk))) => {
                    let row_id =
                        row_id.filter(|row_id| id.is_none() && row_ids::insert(&mut bulk, row_id));
                    batch.items.push(Item {
                        line,
                        row: row.text.to_owned(),
                        bulk,
                        id,
                        row_id,
                    });
                }
                Ok(None) => {}
                Err(Fault { reason, is_misfit }) => {
                    batch.refusals.push(Refusal {
                        line,
                        reason,
                        row: row.text.replace(MALFORMED, "\u{fffd}"),
                        is_misfit,
                    });
                }
            }
        })?;
        Ok(batch)
    }

    pub(crate) fn converter<'a>(&'a self, options: &'a Options) -> Result<Converter<'a>> {
        Converter::new(&self.readings, &self.stored_formats, &self.lenient, options)
    }

    /// Converts the rows that a survey has kept.
    pub(crate) fn preview(&self, survey: &Survey, converter: &Converter<'_>) -> Vec<Preview> {
        let preview = |FirstRow {
                           line,
                           text,
                           parts,
                           as_shown,
                       }: &FirstRow| {
            let cells: Vec<Cow<'_, str>> = if let Parts::Cells(cells) = parts {
                cells.iter().map(Cow::from).collect()
            } else {
                Vec::new()
            };
            let content = match parts {
                Parts::Cells(_) => Ok(Content::Cells(&[], &cells)),
                Parts::Document {
                    source,
                    id,
                    routing,
                    index,
                } => Ok(Content::Document(Document {
                    source: source.into(),
                    id: id.clone(),
                    routing: routing.clone(),
                    index: index.clone(),
                    ..Document::default()
                })),
                Parts::Action => bulk::action(text, true)?.1?,
            };
            let (converted, refusal) = content
                .and_then(|content| {
                    converter
                        .convert(content, as_shown)
                        .map_err(|fault| fault.reason)
                })
                .map_or_else(|why| (None, Some(why)), |to| (to, None));
            let (id, stored) = converted.map_or((None, None), |(id, bulk)| {
                (id, bulk.lines().nth(1).map(str::to_owned))
            });
            let named = self
                .readings
                .keys()
                .zip(&cells)
                .filter(|(_, cell)| !cell.is_empty());
            let cells = named
                .map(|(name, cell)| (name.clone(), cell.to_string()))
                .collect();
            Some(Preview {
                line: *line,
                row: text.clone(),
                cells,
                id,
                stored,
                refusal,
            })
        };
        survey.first_rows.iter().filter_map(preview).collect()
    }
}
