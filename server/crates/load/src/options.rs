//! The options of a load.

use super::numbers::DecimalMark;
use super::reader::Format;
use super::shown;
use indexmap::{IndexMap, IndexSet};
use serde::{Deserialize, Deserializer, Serialize};
use tandem_common::{Error, Result};

/// What a user may say instead of leaving it to detection.
#[derive(Clone, Debug, Default, clap::Args, Serialize, Deserialize)]
#[serde(default)]
pub struct Options {
    /// The field whose value becomes the id of a document, or _index:_id for a dump of several
    /// indices; default: _id if there is one, else one made of the content and the line
    #[arg(long, value_name = "FIELD")]
    pub(crate) id: Option<String>,
    /// The type of a field, such as zip=keyword or place=geo_point; may be given many times
    #[arg(long = "type", value_name = "FIELD=TYPE")]
    #[serde(rename = "type")]
    pub(crate) types: Vec<String>,
    /// Set ignore_malformed in the mapping of a field, so that a value of another type is stored,
    /// but not indexed; may be given many times
    #[arg(long, value_name = "FIELD")]
    #[serde(rename = "ignore-malformed")]
    pub(crate) ignore_malformed: Vec<String>,
    /// The format of dates, such as dd/MM/yyyy; for one field also epoch_second, or serial for the
    /// day numbers of spreadsheets
    #[arg(long = "date-format", value_name = "[FIELD=]FORMAT")]
    #[serde(rename = "date-format")]
    date_formats: Vec<String>,
    /// The time zone of times that name none, such as Europe/Berlin; default: UTC
    #[arg(long, value_name = "ZONE")]
    #[serde(rename = "time-zone")]
    pub(crate) time_zone: Option<String>,
    /// The decimal mark of numbers in CSV, point or comma; may be given many times
    #[arg(long, value_name = "[FIELD=]MARK", value_parser = parse_decimal)]
    #[serde(deserialize_with = "one_or_many")]
    decimal: Vec<String>,
    /// What the files are
    #[arg(long)]
    pub(crate) format: Option<Format>,
    /// The encoding, such as windows-1252 or shift_jis
    #[arg(long, value_name = "NAME")]
    pub(crate) encoding: Option<String>,
    /// The character between the cells of CSV, or one of the words tab, spaces and none
    #[arg(long, value_name = "CHARACTER")]
    pub(crate) delimiter: Option<String>,
    /// The line of a table that names the columns; 0 for none
    #[arg(long, value_name = "LINE")]
    #[serde(rename = "header-line")]
    pub(crate) header_line: Option<u64>,
    /// Load the rows below the header that look like units, totals, notes or another table
    #[arg(long)]
    #[serde(rename = "all-rows")]
    pub(crate) all_rows: bool,
    /// The sheet of a workbook
    #[arg(long, value_name = "NAME")]
    pub(crate) sheet: Option<String>,
    /// Where a JSON object has the documents, such as data.items; * for its members, and . for the
    /// object itself
    #[arg(long, value_name = "PATH")]
    pub(crate) records: Option<String>,
    /// Add rows without ids even if the same content has been loaded before; they get generated ids
    #[arg(long)]
    pub again: bool,
    /// Set by the command line, and never by a request. A node must not allocate what its budget
    /// cannot stop.
    #[arg(skip = true)]
    #[serde(skip)]
    pub(crate) is_of_command: bool,
}

fn mark_of(word: &str) -> Result<DecimalMark> {
    let mark = DecimalMark::ALL
        .into_iter()
        .find(|mark| mark.word() == word);
    mark.ok_or_else(|| {
        Error::illegal_argument(format!(
            "the decimal mark must be point or comma, not {}",
            shown(word)
        ))
    })
}

fn parse_decimal(value: &str) -> Result<String, String> {
    mark_of(value.rsplit('=').next().unwrap_or(value))
        .map(|_| value.to_owned())
        .map_err(|error| error.to_string())
}

fn one_or_many<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<String>, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged)]
    enum Given {
        One(Option<String>),
        Many(Vec<String>),
    }
    Ok(match Given::deserialize(deserializer)? {
        Given::One(value) => value.into_iter().collect(),
        Given::Many(values) => values,
    })
}

pub(crate) fn by_field(pairs: &[String]) -> IndexMap<&str, &str> {
    pairs
        .iter()
        .filter_map(|pair| pair.rsplit_once('='))
        .collect()
}

/// Returns the last value that is given for a field, or with `None` for all fields.
fn value_for<'a>(values: &'a [String], field: Option<&str>) -> Option<&'a str> {
    let split = |value: &'a String| {
        value
            .rsplit_once('=')
            .map_or((None, value.as_str()), |(name, value)| (Some(name), value))
    };
    values
        .iter()
        .map(split)
        .rfind(|(name, _)| *name == field)
        .map(|(_, value)| value)
}

impl Options {
    /// Returns the decimal mark of a field, or with `None` that of all fields.
    pub(crate) fn decimal_for(&self, field: Option<&str>) -> Result<Option<DecimalMark>> {
        value_for(&self.decimal, field)
            .or_else(|| value_for(&self.decimal, None))
            .map(mark_of)
            .transpose()
    }

    /// Whether a format is given for this very field, which makes it a date.
    pub(crate) fn has_date_format(&self, field: &str) -> bool {
        value_for(&self.date_formats, Some(field)).is_some()
    }

    pub(crate) fn date_format_for(&self, field: &str) -> Option<&str> {
        value_for(&self.date_formats, Some(field)).or_else(|| value_for(&self.date_formats, None))
    }

    /// Returns the format that is given without a field.
    pub(crate) fn common_date_format(&self) -> Option<&str> {
        value_for(&self.date_formats, None)
    }

    /// Whether the user has said how dates are to be read.
    pub(crate) fn speaks_of_dates(&self) -> bool {
        !self.date_formats.is_empty() || self.time_zone.is_some()
    }

    pub(crate) fn speaks_of_decimals(&self) -> bool {
        !self.decimal.is_empty()
    }

    /// Refuses options that name other fields than these.
    pub(crate) fn check(&self, fields: &IndexSet<&str>) -> Result<()> {
        if let Some(bare) = self.types.iter().find(|pair| !pair.contains('=')) {
            return Err(Error::illegal_argument(format!(
                "the type {} must be given as FIELD=TYPE",
                shown(bare)
            )));
        }
        let named = [&self.types, &self.date_formats, &self.decimal]
            .into_iter()
            .flat_map(|pairs| by_field(pairs).into_keys());
        let unknown = named
            .chain(self.ignore_malformed.iter().map(String::as_str))
            .chain(self.id.as_deref())
            .find(|name| !fields.contains(name));
        unknown.map_or(Ok(()), |name| {
            Err(Error::illegal_argument(format!(
                "no file has a field {}",
                shown(name)
            )))
        })
    }
}
