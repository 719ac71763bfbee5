//! Turns people's files into bulk requests: CSV, workbooks, JSON, bulk files and access logs.
//!
//! - *What it is*: what `tandem load` and the console's drop target share. A file is read twice, in
//!   chunks: a [`Survey`] counts what its values look like, a [`Plan`] chooses the mapping from the
//!   surveys, and a [`Conversion`] makes the lines of bulk requests.
//! - *Types to know*: those three, and [`Options`]. They can be serialized, since the console keeps
//!   them between its requests.
//! - **Invariants**: it does no I/O, and holds one chunk and one row at most, or one workbook. A
//!   value whose meaning is not certain stays text, or the plan has a [`Question`]. Every line is
//!   converted, refused, or counted as [`Skipped`]. Every value that is not stored as it is written
//!   is counted in a [`Change`].
//! - *How it fails*: a row is refused with its line and the reason. A file that cannot be read at
//!   all gives an error with the cause.
//! - *How it is tested*: by tables of files and a round trip of generated ones here, and by process
//!   tests of the command.
#![warn(missing_docs)]

mod account;
mod body;
mod bulk;
mod by_columns;
mod cell_format;
mod cell_text;
mod changes;
mod clock_changes;
mod column;
mod comments;
mod common_format;
mod conversion;
mod converter;
mod csv;
mod date_style;
mod dates;
mod decoder;
mod delimiter;
mod document;
mod doubts;
mod encoding;
mod envelope;
mod export;
mod field_limit;
mod frame;
mod header;
mod idle_options;
mod json;
mod likeness;
mod logs;
mod mapping;
mod markup;
mod meanings;
mod metadata;
mod misfits;
mod names;
mod numbers;
mod options;
mod own_format;
mod patterns;
mod plan;
mod preamble;
mod reader;
mod remarks;
mod row_ids;
mod rulers;
mod sample;
mod shared_ids;
mod short_rows;
mod stray_quotes;
mod survey;
mod table;
mod tally;
mod templated;
#[cfg(test)]
mod tests;
mod traits;
mod types;
mod units;
mod unkept;
mod votes;
mod words;
mod workbook;

pub use account::{Replacements, Skip, Skipped};
pub use changes::Change;
pub use conversion::{Batch, Conversion, Item, Preview, Refusal};
pub use export::ExportHeader;
pub use options::Options;
pub use plan::{Destination, FieldPlan, FilePlan, Plan};
pub use survey::Survey;

use serde::{Deserialize, Serialize};

/// Something that only the user knows.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Question {
    /// The question, as it is shown.
    pub text: String,
    /// The answers, each an option and its value.
    pub choices: Vec<(String, String)>,
}

impl Question {
    fn new<V: ToString>(
        text: String,
        choices: impl IntoIterator<Item = (&'static str, V)>,
    ) -> Self {
        Self {
            text,
            choices: choices
                .into_iter()
                .map(|(option, value)| (option.to_owned(), value.to_string()))
                .collect(),
        }
    }
}

/// Returns the beginning of a value, in brackets, for a message.
fn shown(value: &str) -> String {
    const BYTES_MAX: usize = 60;
    format!(
        "[{}{}]",
        &value[..value.floor_char_boundary(BYTES_MAX)],
        if value.len() > BYTES_MAX { "…" } else { "" }
    )
}
