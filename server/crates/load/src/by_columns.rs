//! Recognises a table in JSON that is listed by columns: `{"a": [1, 2], "b": [3, 4]}`, or pandas'
//! `{"a": {"0": 1, "1": 2}, …}`. Its first row ends with the file, so it cannot be read in chunks.

use super::json::{after_commas, member, value_length};
use super::{Question, numbers};

/// Counts the cells of an array of plain values, or of an object that numbers them. It may be cut
/// off.
fn count_cells(column: &str) -> Option<usize> {
    let mut rest = after_commas(column.strip_prefix(['[', '{'])?);
    let mut count = 0;
    while !rest.is_empty() && !rest.starts_with([']', '}']) {
        if column.starts_with('{') {
            let Some((label, value)) = member(rest) else {
                break;
            };
            rest = numbers::is_digits(&label).then_some(value)?;
        }
        if rest.starts_with(['[', '{']) {
            return None;
        }
        (rest, count) = (after_commas(&rest[value_length(rest, true)?..]), count + 1);
    }
    Some(count)
}

/// Returns a question if all members of an object, which may be cut off, are columns of one length.
pub(crate) fn question(object: &str) -> Option<Question> {
    let mut rest = &object[1..];
    let mut lengths = Vec::new();
    let mut has_labels = false;
    while let Some((_, after)) = member(after_commas(rest)) {
        let (column, next) = after.split_at(value_length(after, true)?);
        lengths.push(count_cells(column)?);
        has_labels |= column
            .strip_prefix('{')
            .and_then(|inside| member(after_commas(inside)))
            .is_some_and(|(label, _)| label != "0");
        rest = next;
    }
    let first = *lengths.first()?;
    let is_cut = rest.is_empty();
    let whole = &lengths[..lengths.len() - usize::from(is_cut)];
    let text = "it seems to list a table by columns, whose rows cannot be read; save it as CSV, or in pandas with \
                to_json(orient=\"records\"). As it is, it can be one document";
    // Members such as `{"2023": 1, "2024": 2}` may be documents.
    let choices = ["."]
        .into_iter()
        .chain(has_labels.then_some("*"))
        .map(|path| ("records", path));
    (first > 1 && (is_cut || whole.len() > 1) && whole.iter().all(|length| *length == first))
        .then(|| Question::new(text.to_owned(), choices))
}
