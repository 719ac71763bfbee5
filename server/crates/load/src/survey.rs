//! The first reading of a file, which counts its rows and what the values of each field look like.

use super::account::Skipped;
use super::clock_changes::ClockChanges;
use super::metadata::{ID, INDEX, action_id};
use super::patterns::{Origin, Sorter};
use super::reader::{Content, Reader, Row};
use super::row_ids::Fingerprint;
use super::shared_ids::{QUALIFIED_ID, SharedIds};
use super::tally::{Count, Tally};
use super::{Options, own_format, shown};
use indexmap::IndexMap;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::borrow::Cow;
use std::collections::BTreeSet;
use tandem_common::{Error, Result, budget};

/// Further fields of JSON documents are left to dynamic mapping.
const FIELDS_MAX: usize = 10_000;
/// How many rows are kept to be shown, and how long they may be.
const FIRST_ROWS: usize = 5;
const FIRST_ROW_BYTES_MAX: usize = 64 << 10;
const GEOMETRIES: [&str; 6] = [
    "Point",
    "MultiPoint",
    "LineString",
    "MultiLineString",
    "Polygon",
    "MultiPolygon",
];

/// What is known about a file.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Survey {
    /// The name of the file, for messages.
    pub(crate) name: String,
    /// Reads the file.
    pub(crate) reader: Reader,
    /// The rows seen so far, without those that are skipped.
    pub(crate) rows: Count,
    pub(crate) skipped: Vec<Skipped>,
    pub(crate) first_rows: Vec<FirstRow>,
    /// What their values were like, by field.
    pub(crate) fields: IndexMap<String, Tally>,
    /// The same for the documents of `update` actions, which are sent as they are and decide no
    /// type.
    pub(crate) updated: IndexMap<String, Tally>,
    /// The metadata that JSON documents have had.
    pub(crate) metadata: BTreeSet<String>,
    /// The keys of JSON documents that are reserved, and get other names.
    pub(crate) renamed: BTreeSet<String>,
    /// The first line with a `_source` that is not that of a search hit.
    pub(crate) reshaped_source: Option<u64>,
    /// The first indices that the actions of a bulk file name.
    indices: BTreeSet<String>,
    pub(crate) ids: SharedIds,
    content: Fingerprint,
    /// The formats that date fields have in the index.
    own_formats: IndexMap<String, String>,
}

/// A row that is kept to be shown.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct FirstRow {
    pub(crate) line: u64,
    pub(crate) text: String,
    pub(crate) parts: Parts,
    #[serde(default)]
    pub(crate) as_shown: Vec<(usize, String)>,
}

/// What is needed to convert a row again.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Parts {
    Cells(Vec<String>),
    Document {
        source: String,
        id: Option<String>,
        routing: Option<String>,
        index: Option<String>,
    },
    /// The text has it all.
    Action,
}

fn is_geometry(object: &Map<String, Value>) -> bool {
    match (
        object.get("type").and_then(Value::as_str),
        object.get("geometries"),
    ) {
        (Some("GeometryCollection"), Some(parts)) => parts[0].as_object().is_some_and(is_geometry),
        (kind, _) => {
            kind.is_some_and(|kind| GEOMETRIES.contains(&kind))
                && object.get("coordinates").is_some_and(Value::is_array)
        }
    }
}

/// Calls `visit` with each geometry, each other value that is neither an object nor an array, and
/// its path. The JSON parser has bounded the depth.
fn visit_leaves(value: &Value, path: &mut String, visit: &mut dyn FnMut(&str, &Value)) {
    budget::tick();
    match value {
        Value::Array(items) => items
            .iter()
            .for_each(|item| visit_leaves(item, path, visit)),
        Value::Object(fields) if path.is_empty() || !is_geometry(fields) => {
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
    /// Starts the survey of a file. `mapping` is the one that the index has, or would get from
    /// templates.
    pub fn new(name: String, mapping: &Value) -> Self {
        let known = mapping["properties"]
            .as_object()
            .into_iter()
            .flat_map(Map::keys)
            .cloned()
            .collect();
        Self {
            name,
            reader: Reader::new(known),
            own_formats: own_format::all(mapping, 0),
            ..Self::default()
        }
    }

    /// Takes over the ids that the survey of the previous file has seen, so that those of all files
    /// are compared.
    pub fn continue_after(&mut self, previous: &mut Survey) {
        self.ids.seen = std::mem::take(&mut previous.ids.seen);
    }

    /// Reads the next chunk of the file.
    ///
    /// # Errors
    /// The file is empty, is of no known format, is for several indices, or lacks what an option
    /// names.
    pub fn read(&mut self, chunk: &[u8], is_last: bool, options: &Options) -> Result<()> {
        self.content.add(chunk);
        let mut reader = std::mem::take(&mut self.reader);
        let mut changes = ClockChanges::new(options);
        let mut sorter = Sorter::new(options, &self.own_formats);
        let read = reader.read(chunk, is_last, options, &mut |row| {
            self.add(row, &mut changes, &mut sorter)
        });
        reader
            .remarks
            .mark_texts(&mut self.fields, reader.table.first_line);
        self.reader = reader;
        let names = self
            .indices
            .iter()
            .map(|name| shown(name))
            .collect::<Vec<_>>();
        let reason = match (read, &options.records) {
            (Err(error), _) => error.to_string(),
            _ if names.len() > 1 && options.id.as_deref() != Some(QUALIFIED_ID) => format!(
                "its actions name several indices, {}; send it to _bulk instead, or merge them with --id {QUALIFIED_ID}",
                names.join(" and ")
            ),
            (_, Some(path)) if is_last && self.rows.0 == 0 => {
                format!("it has no records in {}", shown(path))
            }
            _ => return Ok(()),
        };
        Err(Error::illegal_argument(format!("{}: {reason}", self.name)))
    }

    pub(crate) fn fingerprint(&self) -> String {
        self.content.of_part(self.reader.part())
    }

    fn keep(
        &mut self,
        line: u64,
        text: &str,
        as_shown: Vec<(usize, String)>,
        parts: impl FnOnce() -> Parts,
    ) {
        if self.first_rows.len() < FIRST_ROWS && text.len() <= FIRST_ROW_BYTES_MAX {
            self.first_rows.push(FirstRow {
                line,
                text: text.to_owned(),
                parts: parts(),
                as_shown,
            });
        }
    }

    fn add(
        &mut self,
        Row {
            line,
            text,
            content,
            as_shown,
        }: Row<'_>,
        changes: &mut Option<ClockChanges<'_>>,
        sorter: &mut Sorter<'_>,
    ) {
        self.rows += u64::from(!matches!(content, Ok(Content::Skipped(_))));
        let source = match content {
            Err(_) => return,
            Ok(Content::Skipped(kind)) => return Skipped::add(&mut self.skipped, kind, line, text),
            Ok(Content::Cells(columns, cells)) => {
                if self.fields.is_empty() {
                    self.fields = columns
                        .iter()
                        .map(|name| (name.clone(), Tally::default()))
                        .collect();
                }
                let cell = |name: &str| {
                    Some(&**cells.get(columns.iter().position(|column| column == name)?)?)
                        .filter(|cell| !cell.is_empty())
                };
                self.ids.add(line, cell(INDEX), cell(ID));
                self.keep(line, text, as_shown, || {
                    Parts::Cells(cells.iter().map(|cell| cell.to_string()).collect())
                });
                for ((name, tally), cell) in self.fields.iter_mut().zip(cells) {
                    if !cell.is_empty() {
                        sorter.add(&mut tally.patterns, name, cell, Origin::Cell, line);
                        tally.traits.add(cell, Origin::Cell, line);
                    }
                    tally.add_cell(cell, line);
                    changes
                        .iter_mut()
                        .for_each(|changes| changes.count(name, cell, line, tally));
                }
                return;
            }
            Ok(Content::Document(document)) => {
                self.reshaped_source = self
                    .reshaped_source
                    .or(document.is_reshaped.then_some(line));
                self.metadata.extend(
                    document
                        .left_out
                        .into_iter()
                        .chain(document.id.as_ref().map(|_| ID.to_owned())),
                );
                self.renamed.extend(document.renamed);
                self.ids
                    .add(line, document.index.as_deref(), document.id.as_deref());
                let id = document.id;
                let routing = document.routing;
                let index = document.index;
                self.keep(line, text, as_shown, || Parts::Document {
                    source: document.source.into_owned(),
                    id,
                    routing,
                    index,
                });
                document.fields
            }
            Ok(Content::Action(action, metadata, source)) => {
                self.ids.add(
                    line,
                    metadata.get(INDEX).and_then(Value::as_str),
                    action_id(&metadata).as_deref(),
                );
                if self.indices.len() < 2 {
                    let index = metadata.get("_index").and_then(Value::as_str);
                    self.indices.extend(index.map(str::to_owned));
                }
                self.keep(line, text, as_shown, || Parts::Action);
                let (_, mut fields) = source.unwrap_or_default();
                if action == "update" {
                    for document in ["doc", "upsert"]
                        .into_iter()
                        .filter_map(|key| fields.remove(key))
                    {
                        add_document(&mut self.updated, &document, line, &mut None, sorter);
                    }
                    return;
                }
                fields
            }
        };
        add_document(
            &mut self.fields,
            &Value::Object(source),
            line,
            changes,
            sorter,
        );
    }
}

fn add_document(
    fields: &mut IndexMap<String, Tally>,
    document: &Value,
    line: u64,
    changes: &mut Option<ClockChanges<'_>>,
    sorter: &mut Sorter<'_>,
) {
    visit_leaves(document, &mut String::new(), &mut |path, value| {
        if !fields.contains_key(path) && fields.len() < FIELDS_MAX {
            fields.insert(path.to_owned(), Tally::default());
        }
        let Some(tally) = fields.get_mut(path) else {
            return;
        };
        tally.add_json(value, line);
        let (text, origin) = match value {
            Value::String(text) => (Cow::Borrowed(text.as_str()), Origin::JsonString),
            Value::Number(number) => (Cow::Owned(number.to_string()), Origin::JsonNumber),
            _ => return,
        };
        sorter.add(&mut tally.patterns, path, &text, origin, line);
        tally.traits.add(&text, origin, line);
        if let Some(changes) = changes.as_mut() {
            changes.count(path, &text, line, tally);
        }
    });
}
