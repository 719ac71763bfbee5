//! Writes a row as the lines of a bulk request.

use super::conversion::Reading;
use super::dates::{self, Order};
use super::document::visit_texts;
use super::mapping::prefixes;
use super::metadata::{ID, INDEX, ROUTING, action_id};
use super::own_format::OwnFormat;
use super::patterns::Origin;
use super::reader::Content;
use super::shared_ids::QUALIFIED_ID;
use super::tally::{is_missing, read_boolean};
use super::{Options, numbers, shown};
use indexmap::{IndexMap, IndexSet};
use jiff::tz::{Offset, TimeZone};
use serde_json::{Map, Value};
use std::borrow::Cow;
use tandem_common::{Result, budget};
use tandem_mapping::field_types::{DateFormat, Rounding, parse_zone};

pub(crate) struct Converter<'a> {
    fields: IndexMap<&'a str, Field<'a>>,
    /// The date fields and their parents.
    date_paths: IndexSet<&'a str>,
    lenient: &'a IndexSet<String>,
    id: Option<&'a str>,
    /// Whether an id begins with the name of the index that its row is from.
    qualifies_ids: bool,
    zone: Option<TimeZone>,
    iso: DateFormat,
}

/// Why a row is refused.
pub(crate) struct Fault {
    pub(crate) reason: String,
    /// Whether a value does not fit the type of its field.
    pub(crate) is_misfit: bool,
}

impl Fault {
    pub(crate) fn other(reason: String) -> Self {
        Self {
            reason,
            is_misfit: false,
        }
    }

    fn misfit(value: &str, field: &str, kind: &str) -> Self {
        Self {
            reason: format!("{} in {} is not {kind}", shown(value), shown(field)),
            is_misfit: true,
        }
    }
}

struct Field<'a> {
    /// The name as JSON, and a colon.
    key: String,
    reading: &'a Reading,
    /// The format that the user has given, and whether it is one of the usual orders.
    format: Option<(DateFormat, bool)>,
    stored_format: Option<OwnFormat>,
    /// Whether the user has given a date format that applies to it.
    is_said: bool,
}

impl Field<'_> {
    fn kind_of_date(&self) -> &'static str {
        if self.stored_format.is_some() {
            "a date that the format of the field can hold"
        } else {
            "a date"
        }
    }

    fn is_date(&self) -> bool {
        matches!(self.reading, Reading::Date(..) | Reading::Serial(_))
    }
}

fn action_line(name: &str, metadata: Map<String, Value>) -> String {
    format!("{{\"{name}\":{}}}\n", Value::Object(metadata))
}

impl<'a> Converter<'a> {
    pub(crate) fn new(
        readings: &'a IndexMap<String, Reading>,
        stored_formats: &IndexMap<String, String>,
        lenient: &'a IndexSet<String>,
        options: &'a Options,
    ) -> Result<Self> {
        let field = |(name, reading): (&'a String, &'a Reading)| {
            budget::spend(8);
            let given = if let Reading::Date(_, format) = reading {
                format.as_deref()
            } else {
                None
            };
            let format = given
                .map(DateFormat::new)
                .transpose()?
                .zip(given.map(|format| Order::of_format(format).is_some()));
            let stored_format = stored_formats
                .get(name)
                .map(|format| OwnFormat::new(format))
                .transpose()?;
            let is_said = options.date_format_for(name).is_some();
            Ok((
                name.as_str(),
                Field {
                    key: format!("{}:", Value::from(name.as_str())),
                    reading,
                    format,
                    stored_format,
                    is_said,
                },
            ))
        };
        let fields: IndexMap<&str, Field<'_>> =
            readings.iter().map(field).collect::<Result<_>>()?;
        let date_paths = fields
            .iter()
            .filter(|(_, field)| field.is_date())
            .flat_map(|(name, _)| prefixes(name))
            .collect();
        let zone = options.time_zone.as_deref().map(parse_zone).transpose()?;
        let qualifies_ids = options.id.as_deref() == Some(QUALIFIED_ID);
        let id = if qualifies_ids {
            None
        } else {
            options.id.as_deref()
        };
        Ok(Self {
            fields,
            date_paths,
            lenient,
            id,
            qualifies_ids,
            zone,
            iso: DateFormat::new("strict_date_optional_time")?,
        })
    }

    /// Returns the id that a row overwrites and its lines; `None` if it has no data; or why it is
    /// refused. Fields of text take the cells in `as_shown`.
    pub(crate) fn convert(
        &self,
        content: Content<'_>,
        as_shown: &[(usize, String)],
    ) -> Result<Option<(Option<String>, String)>, Fault> {
        let (id, routing, source) = match content {
            Content::Skipped(_) => return Ok(None),
            Content::Cells(_, cells) => {
                let cells = self.with_formats(cells, as_shown);
                let cell = |name: &str| {
                    Some(cells.get(self.fields.get_index_of(name)?)?.to_string())
                        .filter(|cell| !cell.is_empty())
                };
                let id = cell(self.id.unwrap_or(ID))
                    .map(|id| self.qualified(cell(INDEX).as_deref(), id));
                // Dashboards writes a dash for a document without routing.
                (
                    id,
                    cell(ROUTING).filter(|routing| routing != "-"),
                    self.of_cells(&cells)?,
                )
            }
            Content::Document(document) => {
                let id = self
                    .id
                    .filter(|name| *name != ID)
                    .map_or_else(|| document.id.clone(), |name| document.id_in(name));
                let id = id.map(|id| self.qualified(document.index.as_deref(), id));
                (
                    id,
                    document.routing,
                    self.with_dates(&document.source)?
                        .replace(['\n', '\r'], " "),
                )
            }
            Content::Action(action, mut metadata, source) => {
                if self.qualifies_ids
                    && let Some(id) = action_id(&metadata)
                {
                    let id = self.qualified(metadata.get(INDEX).and_then(Value::as_str), id);
                    metadata.insert(ID.to_owned(), id.into());
                }
                let kept = metadata.into_iter().filter(|(key, value)| {
                    key != "_index" && key != "_type" && !(key == ID && value.is_null())
                });
                let metadata: Map<_, _> = kept
                    .map(|(key, value)| {
                        (
                            if key == ROUTING {
                                "routing".to_owned()
                            } else {
                                key
                            },
                            value,
                        )
                    })
                    .collect();
                let id = if matches!(action.as_str(), "index" | "create") {
                    action_id(&metadata)
                } else {
                    None
                };
                let source = match source {
                    Some((text, _)) if action == "update" => format!("{text}\n"),
                    Some((text, _)) => format!("{}\n", self.with_dates(text)?),
                    None => String::new(),
                };
                return Ok(Some((id, action_line(&action, metadata) + &source)));
            }
        };
        if let (None, Some(name)) = (&id, self.id) {
            return Err(Fault::other(format!(
                "{} is missing, which is the id",
                shown(name)
            )));
        }
        let metadata = [(ID, id.clone()), ("routing", routing)]
            .into_iter()
            .filter_map(|(key, value)| Some((key.to_owned(), value?.into())));
        // Data streams take only `create`.
        let action = action_line(
            if id.is_some() { "index" } else { "create" },
            metadata.collect(),
        );
        Ok(Some((id, format!("{action}{source}\n"))))
    }

    /// No index has a colon in its name, so different pairs give different ids.
    fn qualified(&self, index: Option<&str>, id: String) -> String {
        match index {
            Some(index) if self.qualifies_ids => format!("{index}:{id}"),
            _ => id,
        }
    }

    fn with_formats<'b>(
        &self,
        cells: &'b [Cow<'b, str>],
        as_shown: &'b [(usize, String)],
    ) -> Cow<'b, [Cow<'b, str>]> {
        let mut cells = Cow::Borrowed(cells);
        for (column, text) in as_shown {
            if *column < cells.len()
                && self
                    .fields
                    .get_index(*column)
                    .is_some_and(|(_, field)| *field.reading == Reading::Text)
            {
                cells.to_mut()[*column] = Cow::Borrowed(text.as_str());
            }
        }
        cells
    }

    /// Returns the JSON that one value is stored as, or `null` if it is left out; `None` if it is
    /// refused.
    pub(crate) fn stored(&self, name: &str, written: &str, origin: Origin) -> Option<String> {
        let field = self.fields.get(name)?;
        let document = if origin == Origin::Cell {
            self.of_members(std::iter::once((name, field, written)))
                .ok()?
        } else {
            let json = if origin == Origin::JsonString {
                Value::from(written).to_string()
            } else {
                written.to_owned()
            };
            let source = format!("{{{}{json}}}", field.key);
            self.with_dates(&source).ok()?.into_owned()
        };
        Some(
            document
                .get(1 + field.key.len()..document.len() - 1)
                .unwrap_or("null")
                .to_owned(),
        )
    }

    fn of_cells(&self, cells: &[Cow<'_, str>]) -> Result<String, Fault> {
        self.of_members(
            self.fields
                .iter()
                .zip(cells)
                .map(|((name, field), cell)| (*name, field, &**cell)),
        )
    }

    fn of_members<'b>(
        &self,
        members: impl Iterator<Item = (&'b str, &'b Field<'b>, &'b str)>,
    ) -> Result<String, Fault> {
        let mut source = Vec::with_capacity(256);
        source.push(b'{');
        for (name, field, cell) in members {
            if cell.is_empty()
                || *field.reading == Reading::Metadata
                || (*field.reading != Reading::Text && is_missing(cell))
            {
                continue;
            }
            if source.len() > 1 {
                source.push(b',');
            }
            source.extend_from_slice(field.key.as_bytes());
            let (json, kind) = match field.reading {
                Reading::Text | Reading::Verbatim | Reading::Metadata => {
                    serde_json::to_writer(&mut source, cell)
                        .map_err(|error| Fault::other(error.to_string()))?;
                    continue;
                }
                Reading::Boolean => (
                    read_boolean(cell).map(|is| Cow::Borrowed(if is { "true" } else { "false" })),
                    "true or false",
                ),
                Reading::Whole(mark) => (
                    numbers::read(cell, *mark)
                        .filter(|number| number.is_whole)
                        .map(|number| number.json),
                    "a whole number",
                ),
                Reading::Number(mark) => (
                    numbers::read(cell, *mark).map(|number| number.json),
                    "a number",
                ),
                Reading::Date(..) | Reading::Serial(_) => (
                    self.date(field, cell)
                        .map(|date| Cow::Owned(Value::from(date).to_string())),
                    field.kind_of_date(),
                ),
            };
            let json = json.or_else(|| {
                self.lenient
                    .contains(name)
                    .then(|| Cow::Owned(Value::from(cell).to_string()))
            });
            let json = json.ok_or_else(|| Fault::misfit(cell, name, kind))?;
            source.extend_from_slice(json.as_bytes());
        }
        source.push(b'}');
        String::from_utf8(source).map_err(|error| Fault::other(error.to_string()))
    }

    /// Returns the milliseconds since 1970 that a value is read as; `None` if its field is not
    /// converted.
    pub(crate) fn time(&self, name: &str, text: &str) -> Option<i64> {
        self.millis(self.fields.get(name)?, text)
    }

    /// Whether a time zone decides what a value means.
    pub(crate) fn is_local_time(&self, name: &str, text: &str) -> bool {
        let in_zone = |hours: i8| {
            Self::in_iso(
                self.fields.get(name)?,
                text,
                Some(&TimeZone::fixed(Offset::constant(hours))),
            )
        };
        in_zone(0) != in_zone(1)
    }

    fn millis(&self, field: &Field<'_>, text: &str) -> Option<i64> {
        self.iso
            .parse(
                &Self::in_iso(field, text, self.zone.as_ref())?,
                Rounding::Down,
                None,
            )
            .ok()
    }

    /// Returns a date as its field takes it. The plan warns of those that the field's format cannot
    /// hold.
    fn date(&self, field: &Field<'_>, text: &str) -> Option<String> {
        let Some(stored) = &field.stored_format else {
            return Self::in_iso(field, text, self.zone.as_ref());
        };
        let as_written = stored.read(text);
        let millis = self
            .millis(field, text)
            .filter(|millis| as_written != Some(*millis));
        let converted = millis.and_then(|millis| {
            stored
                .write(millis)
                .or_else(|| field.is_said.then(|| stored.write_roughly(millis)))
        });
        converted.or_else(|| as_written.map(|_| text.to_owned()))
    }

    fn in_iso(field: &Field<'_>, text: &str, zone: Option<&TimeZone>) -> Option<String> {
        let exactly = || {
            let millis = field
                .format
                .as_ref()?
                .0
                .parse(text, Rounding::Down, zone)
                .ok()?;
            Some(jiff::Timestamp::from_millisecond(millis).ok()?.to_string())
        };
        match field.reading {
            Reading::Serial(mark) => {
                dates::read_serial(numbers::read(text, *mark)?.json.parse().ok()?)?
                    .iso(Order::Year, zone)
            }
            Reading::Date(order, _) => {
                let in_order = || dates::read(text)?.iso(*order, zone);
                if matches!(field.format, Some((_, false))) {
                    exactly().or_else(in_order)
                } else {
                    in_order().or_else(exactly)
                }
            }
            _ => None,
        }
    }

    /// Rewrites the dates of a JSON document that the server would not read, and nothing else.
    fn with_dates<'b>(&self, source: &'b str) -> Result<Cow<'b, str>, Fault> {
        if self.date_paths.is_empty() {
            return Ok(Cow::Borrowed(source));
        }
        let mut rewritten = String::new();
        let mut copied = 0;
        let mut failure = None;
        visit_texts(
            source,
            "",
            0,
            &|path| self.date_paths.contains(path),
            &mut |path, json| {
                let Some(field) = self.fields.get(path).filter(|field| field.is_date()) else {
                    return;
                };
                let is_given = field.format.is_some()
                    || field.stored_format.is_some()
                    || matches!(field.reading, Reading::Serial(_));
                let text = match serde_json::from_str(json) {
                    Ok(Value::String(text))
                        if self.zone.is_some() || is_given || !is_iso(&text) =>
                    {
                        text
                    }
                    Ok(Value::Number(_)) if is_given => json.to_owned(),
                    _ => return,
                };
                let date = self.date(field, &text);
                if date.is_none() && !text.is_empty() && !is_missing(&text) {
                    if !self.lenient.contains(path) {
                        failure = Some(Fault::misfit(&text, path, field.kind_of_date()));
                    }
                    return;
                }
                // The values are parts of the source, and come in its order.
                let start = json.as_ptr().addr() - source.as_ptr().addr();
                if let Some(before) = source.get(copied..start) {
                    rewritten.extend([before, &Value::from(date).to_string()]);
                    copied = start + json.len();
                }
            },
        );
        failure.map_or_else(
            || {
                Ok(if copied == 0 {
                    Cow::Borrowed(source)
                } else {
                    Cow::Owned(rewritten + &source[copied..])
                })
            },
            Err,
        )
    }
}

fn is_iso(text: &str) -> bool {
    matches!(
        text.as_bytes(),
        [_, _, _, _, b'-', _, _, b'-', _, _] | [_, _, _, _, b'-', _, _, b'-', _, _, b'T', ..]
    )
}
