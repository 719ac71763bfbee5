//! Reads a table in JSON whose rows are arrays, as pandas writes it:
//! `{"columns": ["a", "b"], "data": [[1, 2], [3, 4]]}`. Google Sheets has the names in the first
//! row instead.

use super::document::Document;
use super::json::{after_commas, member, value_length};
use super::reader::{Content, Step};
use super::sample::Kind;
use serde_json::Value;
use serde_json::value::RawValue;

/// The member with the names of the columns. It must come before the rows.
pub(crate) const COLUMNS: &str = "columns";
/// The member in which Google Sheets says whether its arrays are rows or columns.
pub(crate) const DIMENSION: &str = "majorDimension";
/// The member with the labels of the rows.
const LABELS: &str = "index";

/// Returns the names in an array of strings or numbers.
pub(crate) fn names(array: &str) -> Option<Vec<String>> {
    tandem_common::budget::spend(array.len() / 16);
    let name = |name: &&RawValue| match name.get().as_bytes().first()? {
        b'"' => serde_json::from_str::<String>(name.get()).ok(),
        b'0'..=b'9' => Some(name.get().to_owned()),
        _ => None,
    };
    serde_json::from_str::<Vec<&RawValue>>(array)
        .ok()?
        .iter()
        .map(name)
        .collect()
}

/// Returns the names in a first row, unless it looks like data.
pub(crate) fn header(row: &str) -> Option<Vec<String>> {
    let names: Vec<String> = serde_json::from_str(row).ok()?;
    (!Kind::of(names.first()?).is_value()).then_some(names)
}

/// Returns the member of an object that has the rows, and the first member that is neither rows nor
/// columns. The object may be cut off.
pub(crate) fn find(object: &str) -> Option<(String, Option<String>)> {
    let mut rest = &object[1..];
    let mut has_columns = false;
    let mut rows = None;
    let mut others = Vec::new();
    let mut is_sheet = false;
    while let Some((name, after)) = member(after_commas(rest)) {
        let (value, next) = after.split_at(value_length(after, true)?);
        let has_arrays = value
            .strip_prefix('[')
            .is_some_and(|items| items.trim_start().starts_with('['));
        is_sheet |= name == DIMENSION && value.trim_end() == "\"ROWS\"";
        if is_sheet && has_arrays && name == "values" {
            return Some((name, None));
        } else if name == COLUMNS {
            has_columns = names(value).is_some();
        } else if has_columns && has_arrays && name != LABELS && rows.is_none() {
            rows = Some(name);
        } else {
            others.push(name);
        }
        rest = next;
    }
    // The labels of a long table fill all that has been read.
    let is_cut_in_labels = has_columns && rest.is_empty() && others == [LABELS];
    Some((
        rows.or_else(|| is_cut_in_labels.then(|| "data".to_owned()))?,
        others.into_iter().next(),
    ))
}

/// Makes a document of the row at the beginning of a text. It may lack its last values.
pub(crate) fn record<'a>(columns: &[String], text: &'a str, is_last: bool) -> Step<'a> {
    let length = value_length(text, is_last)?;
    Some((
        length,
        Some(document(columns, &text[..length]).map(Content::Document)),
    ))
}

fn document<'a>(columns: &[String], row: &str) -> Result<Document<'a>, String> {
    let cells: Vec<&RawValue> =
        serde_json::from_str(row).map_err(|error| super::json::fault(row, &error.to_string()))?;
    if cells.len() > columns.len() {
        return Err(format!(
            "the table has {} columns, but the row {} values",
            columns.len(),
            cells.len()
        ));
    }
    let members: Vec<String> = columns
        .iter()
        .zip(cells)
        .map(|(name, cell)| format!("{}:{cell}", Value::from(name.as_str())))
        .collect();
    let text = format!("{{{}}}", members.join(","));
    let Document {
        source,
        fields,
        id,
        routing,
        index,
        left_out,
        renamed,
        is_reshaped,
    } = Document::read(&text)?;
    Ok(Document {
        source: source.into_owned().into(),
        fields,
        id,
        routing,
        index,
        left_out,
        renamed,
        is_reshaped,
    })
}
