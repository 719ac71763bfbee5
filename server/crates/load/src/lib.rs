//! Turns people's files into bulk requests: CSV, JSON arrays, JSON lines and bulk files.
//!
//! - *What it is*: what `tandem load` and the console's drop target share. A file is read twice, in chunks: a [`Survey`] counts what its
//!   values look like, a [`Plan`] chooses the mapping from the surveys, and a [`Conversion`] makes the lines of bulk requests.
//! - *Types to know*: those three, and [`Options`]. They can be serialized, since the console keeps them between its requests.
//! - **Invariants**: it does no I/O, and holds one chunk and one row at most. Nothing ambiguous is guessed: the plan has a question. Every
//!   row with data is either converted or refused.
//! - *How it fails*: a row is refused with its line and the reason. A file that cannot be read at all gives an error with the cause.
//! - *How it is tested*: by tables of files here, and by process tests of the command.
#![warn(missing_docs)]

mod conversion;
mod csv;
mod dates;
mod decoder;
mod json;
mod numbers;
mod plan;
mod reader;
mod survey;
mod table;
#[cfg(test)]
mod tests;

pub use conversion::Batch;
pub use conversion::Conversion;
pub use conversion::Item;
pub use conversion::Refusal;
pub(crate) use numbers::DecimalMark;
pub use plan::Plan;
pub use plan::Question;
pub(crate) use reader::Format;
pub use survey::Survey;

use serde::{Deserialize, Serialize};

/// What a user may say instead of leaving it to detection.
#[derive(Clone, Debug, Default, clap::Args, Serialize, Deserialize)]
#[serde(default)]
pub struct Options {
    /// The field whose value becomes the id of a document; default: _id if there is one, else generated ids
    #[arg(long, value_name = "FIELD")]
    id: Option<String>,
    /// The type of a field, such as zip=keyword or place=geo_point; may be given many times
    #[arg(long = "type", value_name = "FIELD=TYPE")]
    #[serde(rename = "type")]
    types: Vec<String>,
    /// The format of dates, such as dd/MM/yyyy; for one field also epoch_second, or serial for the day numbers of spreadsheets
    #[arg(long = "date-format", value_name = "[FIELD=]FORMAT")]
    #[serde(rename = "date-format")]
    date_formats: Vec<String>,
    /// The time zone of times that name none, such as Europe/Berlin; default: UTC
    #[arg(long, value_name = "ZONE")]
    #[serde(rename = "time-zone")]
    time_zone: Option<String>,
    /// The decimal mark of numbers in CSV
    #[arg(long)]
    decimal: Option<DecimalMark>,
    /// What the files are
    #[arg(long)]
    format: Option<Format>,
    /// The encoding, such as windows-1252 or shift_jis
    #[arg(long, value_name = "NAME")]
    encoding: Option<String>,
    /// The character between the cells of CSV, or the word tab
    #[arg(long, value_name = "CHARACTER")]
    delimiter: Option<String>,
    /// The line of a CSV file that names the columns; 0 for none
    #[arg(long, value_name = "LINE")]
    #[serde(rename = "header-line")]
    header_line: Option<u64>,
}

/// Returns the beginning of a value, in brackets, for a message.
fn shown(value: &str) -> String {
    const BYTES_MAX: usize = 60;
    format!("[{}{}]", &value[..value.floor_char_boundary(BYTES_MAX)], if value.len() > BYTES_MAX { "…" } else { "" })
}
